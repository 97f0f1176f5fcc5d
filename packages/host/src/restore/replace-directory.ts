// Runs a restore on a directory: it keeps everybody else out, builds the new entries beside the old ones, and swaps them.
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Disk, DiskError } from '@reknit/runtime';
import { createNodeDisk } from '@reknit/runtime/node';
import { commitSwap, finishSwap, StartError, stagingOf } from '@reknit/store';
import { checkDirectory } from '../member/check-directory.js';
import { DirectoryLocks } from './directory-locks.js';

export interface Replacement {
  readonly directory: string;
  /** Whether existing data may be moved aside. */
  readonly replace: boolean;
  /** Tells whether an entry of the directory belongs to what the restore replaces. */
  isOld(name: string): boolean;
}

export interface Replaced<T> {
  readonly built: T;
  /** The directory that holds the old data now, if there were any. */
  readonly keptAside: string | undefined;
}

const ASIDE_PREFIX = 'before-restore-';
const LOCK = 'lock';

/**
 * Rejects with StartError, or with the error of `build`. The old data are then unchanged.
 * @param build fills an empty directory durably
 */
export async function replaceDirectory<T>(replacement: Replacement, build: (staged: string) => Promise<T>): Promise<Replaced<T>> {
  const { directory } = replacement;
  const disk = createNodeDisk();
  const { root, entries } = stagingOf(directory);
  const locks = new DirectoryLocks();
  try {
    checkDirectory(directory);
    disk.makeDirectory(directory);
    locks.take(directory);
    finishSwap(disk, directory);
    claimOld(disk, replacement, locks);
    rmSync(root, { recursive: true, force: true });
    try {
      disk.makeDirectory(entries);
      const built = await build(entries);
      const old = claimOld(disk, replacement, locks);
      const aside = `${ASIDE_PREFIX}${new Date().toISOString().replace(/[-:]/g, '')}`;
      commitSwap(disk, directory, { old, aside });
      return { built, keptAside: old.length === 0 ? undefined : join(directory, aside) };
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    const cure = 'check its permissions and its free space, or choose another directory';
    throw new StartError('data-directory-unusable', `cannot restore into ${directory}: ${error.message}`, cure, { cause: error });
  } finally {
    locks.release();
  }
}

/** Finishes a restore that was killed after its commit. Throws StartError. */
export function finishRestore(directory: string): void {
  if (!existsSync(stagingOf(directory).committed)) return;
  const locks = new DirectoryLocks();
  try {
    locks.take(directory);
    finishSwap(createNodeDisk(), directory);
  } finally {
    locks.release();
  }
}

/** Returns the old entries, after it has locked those that are the directory of a member or an agent. */
function claimOld(disk: Disk, { directory, replace, isOld }: Replacement, locks: DirectoryLocks): readonly string[] {
  const isOwn = (name: string): boolean =>
    name === LOCK || name.startsWith(ASIDE_PREFIX) || `${directory}/${name}` === stagingOf(directory).root;
  const old = disk.list(directory).filter((name) => !isOwn(name) && isOld(name));
  for (const name of old) if (existsSync(join(directory, name, LOCK))) locks.take(join(directory, name));
  if (old.length === 0 || replace) return old;
  throw new StartError(
    'data-directory-not-empty',
    `${directory} holds data already (${old.slice(0, 3).join(', ')}${old.length > 3 ? ', …' : ''})`,
    'choose another directory, or add --force, which keeps the old data aside',
  );
}
