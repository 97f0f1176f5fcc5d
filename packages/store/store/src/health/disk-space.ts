// Tracks the free space on this member's disk, with three thresholds. Space is *scarce* while everything still works, which may
// raise the alarm. Below an eighth of a segment of reserved space only essential writes are proposed, and below a sixteenth only
// the cluster's own. Reserved space is the unused rest of existing segments, which a full disk cannot take away.
//
// A write to a state that meets a full disk ends the member. So flushes and compactions claim their space first, and wait while it
// is lacking. The log and the overlay keep the data meanwhile.
import type { Millis } from '@reknit/base';
import type { KeySpace } from '@reknit/mvcc';
import type { Disk } from '@reknit/runtime';
import type { Wal } from '@reknit/wal';
import type { Permit } from '../group/storage-maintenance.js';
import type { Admits } from '../group/write-admission.js';

/** Other programs fill the disk too, so its free space is polled this often. */
const LOOK_EVERY: Millis = 1000;
/** An alarm that is disarmed right after space was freed must not be raised again. */
const LOOK_EVERY_WHILE_SCARCE: Millis = 100;
/** A flood fills a segment in less than a second, so the disk is also polled whenever the log has grown by this share of one. */
const LOOK_AFTER_GROWTH = 1 / 32;
/** Pages may be only half full, so a flush may take this many times the size of its overlay. */
const FLUSH_SIZE_FACTOR = 2;
/** Writes to a state leave this share of a segment free, for the pages that they copy and for the next start. */
const KEPT_FROM_STATES = 1 / 8;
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
  readonly groups: Iterable<{ readonly space: KeySpace; flush(): void }>;
  readonly segmentBytes: number;
  readonly quotaBytes: number | undefined;
}

export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  #lookAt: Millis = 0;
  #logRoomAtLook = 0;
  #claimedBytes = 0;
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

  /** The free space that the running flushes count on. */
  get claimedBytes(): number {
    return this.#claimedBytes;
  }

  /**
   * Returns a permit to write to a state, which is given only while the disk has room.
   * @param also a permit that is needed too
   */
  permit(overlayBytes: () => number, also: Permit | undefined): Permit {
    const { disk, directory, segmentBytes } = this.#options;
    let claimed = 0;
    const claim = (bytes: number): void => {
      this.#claimedBytes += bytes - claimed;
      claimed = bytes;
    };
    return {
      take: () => {
        const needed = overlayBytes() * FLUSH_SIZE_FACTOR;
        const free = disk.freeBytes(directory) - (this.#claimedBytes - claimed);
        if (free < needed + segmentBytes * KEPT_FROM_STATES || also?.take() === false) return false;
        claim(needed);
        return true;
      },
      release: () => {
        claim(0);
        also?.release();
      },
    };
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
    const { wal, segmentBytes } = this.#options;
    const { diskFull, room } = wal.statistics();
    if (now < this.#lookAt && Math.abs(room - this.#logRoomAtLook) < segmentBytes * LOOK_AFTER_GROWTH) return;
    this.#logRoomAtLook = room;
    this.#scarcity = this.#look(diskFull);
    this.#lookAt = now + (this.#scarcity === undefined ? LOOK_EVERY : LOOK_EVERY_WHILE_SCARCE);
  }

  #look(diskFull: boolean): string | undefined {
    const { disk, directory, segmentBytes, groups } = this.#options;
    const free = disk.freeBytes(directory);
    const found = `${free} bytes are free on the disk of ${directory}`;
    if (free < segmentBytes) return `${found}, less than a log segment of ${segmentBytes}`;
    let unflushed = 0;
    for (const { space } of groups) if (space.applied.index !== space.flushed.index) unflushed += space.statistics().overlayBytes;
    // Near the limit flushes come earlier, which replaces the estimate by the real size.
    if (unflushed * FLUSH_SIZE_FACTOR > (free - segmentBytes) / 2) for (const group of groups) group.flush();
    const isScarce = diskFull || free < segmentBytes + unflushed * FLUSH_SIZE_FACTOR;
    return isScarce
      ? `${found}, too few for a log segment of ${segmentBytes} and the writes that are not flushed yet`
      : undefined;
  }
}

function admitsWith(share: number): Admits {
  if (share < NOTHING_BELOW) return 'nothing';
  return share < ESSENTIAL_BELOW ? 'essential' : 'all';
}
