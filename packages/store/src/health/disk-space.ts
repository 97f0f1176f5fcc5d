// Tracks the free space on this member's disk, with three thresholds. Space is *scarce* while everything still works, which may
// raise the alarm. Below an eighth of a segment of reserved space only essential writes are proposed, and below a sixteenth only
// the cluster's own. Reserved space is the unused rest of existing segments, which a full disk cannot take away.
import type { Millis } from '@reknit/base';
import type { Disk } from '@reknit/runtime';
import type { Wal } from '@reknit/wal';
import type { Admits } from '../group/write-admission.js';

/** Other programs fill the disk too, so its free space is polled this often. */
const LOOK_EVERY: Millis = 1000;
const ESSENTIAL_BELOW = 1 / 8;
const NOTHING_BELOW = 1 / 16;
const NO_ENTRIES_BELOW = 1 / 64;
/** A defragmentation leaves this share of a segment free, which is enough for two flushes. */
const KEPT_FROM_COPIES = 1 / 4;
/** A message up to this size carries no entries worth counting. */
const SMALL_MESSAGE_BYTES = 512;

export interface DiskSpaceOptions {
  readonly disk: Pick<Disk, 'freeBytes' | 'totalBytes'>;
  readonly directory: string;
  readonly wal: Pick<Wal, 'statistics'>;
  readonly segmentBytes: number;
  readonly quotaBytes: number | undefined;
}

export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  #lookAt: Millis = 0;
  #scarcity: string | undefined;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  /** Describes the shortage for people. It is undefined while there is enough space. */
  get scarcity(): string | undefined {
    return this.#scarcity;
  }

  /** The limit for client data. Without a quota it is the size of the file system, or its free space if the size is unknown. */
  get quotaBytes(): number {
    const { disk, directory, quotaBytes } = this.#options;
    return quotaBytes ?? Math.max(1, disk.totalBytes?.(directory) ?? disk.freeBytes(directory));
  }

  /** Returns how many bytes a copy of the state may take. */
  spareBytes(): number {
    const { disk, directory, segmentBytes } = this.#options;
    return Math.max(0, disk.freeBytes(directory) - segmentBytes * KEPT_FROM_COPIES);
  }

  /** Tells which writes a leader may accept. The waiting bytes count as written, because a flood fills the rest in no time. */
  admits(wanted: () => number): Admits {
    const { wal, segmentBytes } = this.#options;
    const { diskFull, room } = wal.statistics();
    return diskFull ? admitsWith((room - wanted()) / segmentBytes) : 'all';
  }

  /** Tells whether a follower may accept a message. It cannot choose among entries, and keeps the very last space for votes. */
  takes(messageBytes: number): boolean {
    if (messageBytes <= SMALL_MESSAGE_BYTES) return true;
    const { wal, segmentBytes } = this.#options;
    const { diskFull, room } = wal.statistics();
    return !diskFull || room >= segmentBytes * NO_ENTRIES_BELOW;
  }

  tick(now: Millis): void {
    if (now < this.#lookAt) return;
    this.#lookAt = now + LOOK_EVERY;
    this.#scarcity = this.#look(this.#options.wal.statistics().diskFull);
  }

  #look(diskFull: boolean): string | undefined {
    const { disk, directory, segmentBytes } = this.#options;
    const free = disk.freeBytes(directory);
    if (diskFull || free < segmentBytes)
      return `${free} bytes are free on the disk of ${directory}, less than a log segment of ${segmentBytes}`;
    return undefined;
  }
}

function admitsWith(share: number): Admits {
  if (share < NOTHING_BELOW) return 'nothing';
  return share < ESSENTIAL_BELOW ? 'essential' : 'all';
}
