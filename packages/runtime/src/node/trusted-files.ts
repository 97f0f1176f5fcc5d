// Checks that everything below a directory belongs to this process's user. Another owner could change a file at any time, and a
// symbolic link leads writes to files outside.
//
// The directory itself may be reached through a link. Root's files are trusted, because root could change any file anyway.
import { closeSync, constants, lstatSync, openSync, readdirSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface UntrustedFile {
  readonly path: string;
  readonly why: 'link' | 'other-owner';
  /** The owner's user id. */
  readonly owner: number;
}

const ROOT = 0;

/** Returns the first untrusted file, or undefined if there is none or the directory does not exist. */
export function findUntrusted(directory: string, user: number | undefined = process.getuid?.()): UntrustedFile | undefined {
  const stats = unlessRefused(() => statSync(directory));
  if (stats === undefined) return undefined;
  return objectionTo(directory, stats, user) ?? (stats.isDirectory() ? findBelow(directory, user) : undefined);
}

/** Replaces the file's content, and refuses to follow a link. */
export function writeOwnFile(path: string, text: string): void {
  const { O_CREAT, O_NOFOLLOW, O_TRUNC, O_WRONLY } = constants;
  const file = openSync(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0o600);
  try {
    writeFileSync(file, text);
  } finally {
    closeSync(file);
  }
}

function findBelow(directory: string, user: number | undefined): UntrustedFile | undefined {
  for (const name of unlessRefused(() => readdirSync(directory)) ?? []) {
    const path = join(directory, name);
    const stats = unlessRefused(() => lstatSync(path));
    if (stats === undefined) continue;
    const found = objectionTo(path, stats, user) ?? (stats.isDirectory() ? findBelow(path, user) : undefined);
    if (found !== undefined) return found;
  }
  return undefined;
}

function objectionTo(path: string, stats: Stats, user: number | undefined): UntrustedFile | undefined {
  if (stats.isSymbolicLink()) return { path, why: 'link', owner: stats.uid };
  const isOwn = user === undefined || user === ROOT || stats.uid === user || stats.uid === ROOT;
  return isOwn ? undefined : { path, why: 'other-owner', owner: stats.uid };
}

/** What cannot be examined cannot be used either. Whoever opens it reports the cause and the cure. */
function unlessRefused<T>(examine: () => T): T | undefined {
  try {
    return examine();
  } catch {
    return undefined;
  }
}
