// The number of live keys in each block of the key space, at one revision. Blocks are adjacent and cover all keys. They are found by
// range-count.ts and block-split.ts, so a block may be of any size, and its count may be unknown.
import type { Front } from './block-split.js';

/** Counting cuts blocks of this many keys. Scanning one takes about half a millisecond. */
export const BLOCK_KEYS = 256;
/** It stays unknown whatever is added to it. */
export const UNKNOWN: number = Number.NaN;

export class Tally {
  /** The first key of each block as a binary string, rising. The first is the empty string. */
  readonly starts: readonly string[];
  readonly counts: number[];

  constructor(starts: readonly string[], counts: number[]) {
    this.starts = starts;
    this.counts = counts;
  }

  /** Returns the position of the block that holds `key`. */
  blockOf(key: string): number {
    let low = 0;
    let high = this.starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.starts[middle]! <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns the new count of the key's block. */
  add(key: string, keys: number): number {
    const at = this.blockOf(key);
    this.counts[at]! += keys;
    return this.counts[at]!;
  }

  /** Returns a tally in which the counted front of a block is cut off. It joins the block before if both have few keys. */
  split(at: number, { count, rest }: Front, joinedKeysMax: number): Tally {
    const { starts, counts } = this;
    if (rest === undefined) return new Tally(starts, counts.with(at, count));
    const [joined, left] = [(counts[at - 1] ?? UNKNOWN) + count, counts[at]! - count];
    if (joined <= joinedKeysMax) return new Tally(starts.with(at, rest), counts.toSpliced(at - 1, 2, joined, left));
    return new Tally(starts.toSpliced(at + 1, 0, rest), counts.toSpliced(at, 1, count, left));
  }

  copy(): Tally {
    return new Tally(this.starts, this.counts.slice());
  }

  /** Returns a tally in which some blocks, named by their positions, are replaced by their parts. */
  refined(parts: ReadonlyMap<number, readonly Block[]>): Tally {
    const starts: string[] = [];
    const counts: number[] = [];
    const append = (start: string, count: number): void => {
      if (counts.length > 0 && shouldJoin(counts.at(-1)!, count)) counts[counts.length - 1]! += count;
      else {
        starts.push(start);
        counts.push(count);
      }
    };
    for (let at = 0; at < this.starts.length; at++) {
      const blocks = parts.get(at);
      if (blocks === undefined) append(this.starts[at]!, this.counts[at]!);
      else for (const { start, count } of blocks) append(start, count);
    }
    return new Tally(starts, counts);
  }
}

export interface Block {
  readonly start: string;
  readonly count: number;
}

/** Joining keeps the number of blocks proportional to the number of keys, also after many were deleted. */
const shouldJoin = (left: number, right: number): boolean =>
  Number.isNaN(left + right) ? (left || right || 0) < BLOCK_KEYS / 8 : left + right <= BLOCK_KEYS;
