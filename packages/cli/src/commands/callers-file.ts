import { invalidError } from '@reknit/operations/common';
import { digestOfFile } from '@reknit/operations/fleet';
import * as v from 'valibot';

export const CALLERS_FILE = v.object({ by: v.string(), file: v.exactOptional(v.string()), digest: v.optional(v.string()) });
export type CallersFile = v.InferOutput<typeof CALLERS_FILE>;

/** @throws OperationError */
export function requireCallersFile({ file, digest }: CallersFile): void {
  if (file !== undefined && digest !== undefined && digest !== digestOfFile(file))
    throw invalidError(`this host has another ${file}`, 'copy the file to every host, and run the command again');
}
