import { chmodSync, chownSync } from 'node:fs';
import { DiskError } from '../disk.js';
import { type ReplaceOptions, replaceFile } from '../replace-file.js';
import { createNodeDisk } from './disk.js';

export interface ReplaceNodeFileOptions extends Pick<ReplaceOptions, 'durability'> {
  /** By default only the owner may read and write. The umask does not apply. */
  readonly mode?: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

/** `replaceFile` on the real file system. @throws the system's error, with its `code` */
export function replaceNodeFile(path: string, content: string | Uint8Array, options: ReplaceNodeFileOptions = {}): void {
  const { mode, owner } = options;
  const finishDraft = (draft: string): void => {
    if (owner !== undefined) chownSync(draft, owner.uid, owner.gid);
    if (mode !== undefined) chmodSync(draft, mode);
  };
  try {
    replaceFile(createNodeDisk(), path, content, { ...options, finishDraft });
  } catch (error) {
    throw error instanceof DiskError ? (error.cause ?? error) : error;
  }
}
