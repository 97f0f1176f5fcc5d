import { originIn } from '@reknit/host/agent';
import { invalidError } from '@reknit/operations/common';
import { digestOfFile } from '@reknit/operations/fleet';

/** A command from another host reads this host's copy of the caller's file. @throws OperationError */
export function requireCallersFile(file: string): void {
  const digest = originIn(process.env)?.digest;
  if (digest !== undefined && digest !== digestOfFile(file))
    throw invalidError(`this host has another ${file}`, 'copy the file to every host, and run the command again');
}
