// Gives disk space back after a compaction, by defragmenting once at least half of the file is free. The copy then costs less than
// writing what was freed did. Each member decides alone, and makes at most one attempt for each compaction.
import type { Millis } from '@reknit/base';
import type { KeySpace } from '@reknit/mvcc';

/** Free space is left for later writes, unless it is so many bytes and so many times the space in use. */
const WORTH_IT = { bytes: 32 * 1024 * 1024, times: 1 };
/** The delay is random, so that the members do not all keep their disks busy at once. */
const DELAY_MIN: Millis = 5000;
const DELAY_SPREAD: Millis = 15_000;
/** A store that fills and empties all the time is not copied more often than this. */
const PAUSE: Millis = 1_800_000;
/** The pause does not hold back this much free space. */
const URGENT = { bytes: 1024 ** 3, times: 10 };

type Space = Pick<KeySpace, 'compactRevision' | 'compactionFinished' | 'statistics'>;

export class AutoDefragmentation {
  readonly #random: () => number;
  /** The compact revision that was looked at last. */
  #handled = 0;
  #dueAt: Millis | undefined;
  #pausedUntil: Millis = Number.NEGATIVE_INFINITY;

  /** @param random returns a uniform number in [0, 1) */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** Returns true if a defragmentation should begin now. */
  isDue(space: Space, now: Millis): boolean {
    if (space.compactRevision <= this.#handled || !space.compactionFinished) return false;
    if (now < this.#pausedUntil && !hasFree(space, URGENT)) return false;
    if (this.#dueAt !== undefined && now < this.#dueAt) return false;
    const worthIt = hasFree(space, WORTH_IT);
    if (worthIt && this.#dueAt === undefined) {
      this.#dueAt = now + DELAY_MIN + this.#random() * DELAY_SPREAD;
      return false;
    }
    this.#handled = space.compactRevision;
    this.#dueAt = undefined;
    if (worthIt) this.#pausedUntil = now + PAUSE;
    return worthIt;
  }
}

function hasFree(space: Space, { bytes, times }: typeof WORTH_IT): boolean {
  const { sizeBytes, inUseBytes } = space.statistics();
  return sizeBytes - inUseBytes >= Math.max(bytes, times * inUseBytes);
}
