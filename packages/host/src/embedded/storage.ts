// The storage of an embedded member. It outlives the member, which continues where it stopped when it is started on it again.
import { setImmediate } from 'node:timers';
import { memoryPagesHome, type PagesHome } from '@reknit/mvcc';
import { type Clock, createMemoryDisk, type Disk, type Runtime } from '@reknit/runtime';
import { checkDirectory } from '../member/check-directory.js';
import { claimDirectory, inUseHere } from '../member/claim-directory.js';
import { memberPagesHome } from '../member/pages-home.js';

export interface MemberStorage {
  readonly directory: string;
  /** Throws StartError. */
  disk(runtime: Runtime): Disk;
  pagesHome(keyspace: string, directory: string, salt?: string): PagesHome;
  /** Frees the pages of a deleted replica, if they are not files in its directory. */
  forgetPages?(keyspace: string): void;
}

/** Keeps a write-ahead log and LMDB in the directory, as a member process does. */
export const directoryStorage = (directory: string): MemberStorage => ({
  directory,
  disk: (runtime) => {
    checkDirectory(directory);
    return runtime.disk;
  },
  pagesHome: memberPagesHome,
});

/** Keeps the data in memory, for as long as the returned object lives. */
export function memoryStorage(): MemberStorage {
  const homes = new Map<string, PagesHome>();
  const soon: Clock['soon'] = (callback) => void setImmediate(callback);
  const disk = createMemoryDisk(soon);
  return {
    directory: '/member',
    disk: () => disk,
    pagesHome: (keyspace) => {
      return homes.getOrInsertComputed(keyspace, () => memoryPagesHome({ schedule: soon }));
    },
    forgetPages: (keyspace) => void homes.delete(keyspace),
  };
}

const disksInUse = new WeakSet<Disk>();

/**
 * Gives the storage to one member, until that calls the returned function, which it does once. Throws StartError.
 * @param directory undefined for storage outside the file system
 */
export function claimStorage(directory: string | undefined, disk: Disk, warn: (text: string) => void): () => void {
  if (directory !== undefined) return claimDirectory(directory, warn);
  if (disksInUse.has(disk)) throw inUseHere('this storage');
  disksInUse.add(disk);
  return () => void disksInUse.delete(disk);
}
