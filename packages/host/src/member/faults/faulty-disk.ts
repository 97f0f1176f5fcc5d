// A disk for drills that can be made slow or full, or fail once, with the errors of a real one. It affects only what is written
// through the runtime: the log and the small files beside it, but not LMDB.
import type { Millis } from '@reknit/base';
import { type Clock, type Disk, DiskError, type DiskFile } from '@reknit/runtime';

export interface FaultyDisk {
  readonly disk: Disk;
  /** Delays each durable write of the log by `delayMs`, for `forMs`. */
  slow(delayMs: Millis, forMs: Millis): void;
  /** Refuses every write that needs new space, for `forMs`. */
  fill(forMs: Millis): void;
  /** The next sync of the log fails. */
  failNextSync(): void;
  /** Writes all but the last sector of the log's next write, calls `then`, and never completes that write. */
  tearNextWrite(then: () => void): void;
}

/** A disk writes a sector completely or not at all. */
const SECTOR_BYTES = 512;

export function createFaultyDisk(disk: Disk, clock: Clock): FaultyDisk {
  const faults = { delayMs: 0, slowUntil: 0, fullUntil: 0, failsNext: false };
  let torn: (() => void) | undefined;
  const full = (): boolean => clock.now() < faults.fullUntil;
  const refuseIfFull = (path: string): void => {
    if (full()) throw new DiskError('no-space', path, `${path}: no space left on device (injected by a fault switch)`);
  };
  const withFaults = (file: DiskFile): DiskFile => ({
    path: file.path,
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    write: (offset, data) => {
      if (offset + data.length > file.size()) refuseIfFull(file.path);
      file.write(offset, data);
    },
    sync: () => file.sync(),
    writeAndSync: (offset, chunks, done) => {
      // A segment that is still being preallocated has another suffix.
      if (torn !== undefined && file.path.endsWith('.log')) {
        file.write(offset, Buffer.concat(chunks).subarray(0, -SECTOR_BYTES));
        return torn();
      }
      const fails = faults.failsNext;
      faults.failsNext = false;
      file.writeAndSync(offset, chunks, (error) => {
        const outcome = fails
          ? new DiskError('io', file.path, `${file.path}: input/output error (injected by a fault switch)`)
          : error;
        if (clock.now() < faults.slowUntil) clock.after(faults.delayMs, () => done(outcome));
        else done(outcome);
      });
    },
    preallocate: (size) => {
      refuseIfFull(file.path);
      file.preallocate(size);
    },
    truncate: (size) => file.truncate(size),
    close: () => file.close(),
  });
  return {
    disk: {
      makeDirectory: (path) => disk.makeDirectory(path),
      list: (path) => disk.list(path),
      exists: (path) => disk.exists(path),
      open: (path, mode) => withFaults(disk.open(path, mode)),
      rename: (from, to) => disk.rename(from, to),
      remove: (path) => disk.remove(path),
      syncDirectory: (path) => disk.syncDirectory(path),
      freeBytes: (path) => (full() ? 0 : disk.freeBytes(path)),
      totalBytes: (path) => disk.totalBytes?.(path) ?? disk.freeBytes(path),
      lock: (path) => disk.lock(path),
    },
    slow: (delayMs, forMs) => {
      faults.delayMs = delayMs;
      faults.slowUntil = clock.now() + forMs;
    },
    fill: (forMs) => {
      faults.fullUntil = clock.now() + forMs;
    },
    failNextSync: () => {
      faults.failsNext = true;
    },
    tearNextWrite: (then) => {
      torn = then;
    },
  };
}
