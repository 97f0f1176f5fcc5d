import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * Creates the missing parents of a private directory so that all can enter them, because the data of a program that runs as another
 * user may come to lie beside it. Returns the topmost one that was made.
 */
export function makeOpenParents(path: string): string | undefined {
  const parent = dirname(resolve(path));
  // If it is a file, the caller's own attempt gets the clearer error.
  if (existsSync(parent)) return undefined;
  const first = mkdirSync(parent, { recursive: true });
  // The umask may have closed them.
  if (first !== undefined) for (let at = parent; at.startsWith(first); at = dirname(at)) chmodSync(at, 0o755);
  return first;
}
