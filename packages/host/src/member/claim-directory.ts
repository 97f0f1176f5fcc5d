// Makes a member the only writer of its data directory, before it opens anything there.
import { join } from 'node:path';
import { DiskError } from '@reknit/runtime';
import { borrowLock, createNodeDisk, lockWarning } from '@reknit/runtime/node';
import { StartError, unusableDirectory } from '@reknit/store';

/** Creates a missing directory. Returns the function that gives it up. Throws StartError. */
export function claimDirectory(directory: string, warn: (text: string) => void): () => void {
  const [disk, path] = [createNodeDisk(), join(directory, 'lock')];
  try {
    disk.makeDirectory(directory);
    const release = borrowLock(path);
    if (release === 'held-here') throw inUseHere(`the data directory ${directory}`);
    if (release === 'held-elsewhere')
      throw new StartError(
        'data-directory-in-use',
        `the data directory ${directory} is in use by another process, container or thread`,
        'stop that process, or choose another --data-dir',
      );
    const warning = lockWarning(path);
    if (warning !== undefined) warn(warning);
    return release;
  } catch (error) {
    throw error instanceof DiskError ? unusableDirectory(disk, directory, error) : error;
  }
}

export const inUseHere = (what: string): StartError =>
  new StartError(
    'data-directory-in-use',
    `${what} is in use by another member or a restore in this process`,
    'keep using that member, or await its stop() first',
  );
