// The union of the key ranges that a user may read, or may write.
import { toBinaryString } from '@reknit/base';
import { OPEN_END, type PermissionRecord } from './record.js';

/** No byte has this value, so it sorts after every key. */
const AFTER_ALL_KEYS = '\u0100';

interface Interval {
  readonly from: string;
  /** The first key after the interval. */
  to: string;
}

/** A range that ends before it begins counts as its first key. */
function intervalOf(key: string, rangeEnd: string): Interval {
  if (rangeEnd === OPEN_END) return { from: key, to: AFTER_ALL_KEYS };
  return { from: key, to: rangeEnd > key ? rangeEnd : `${key}\0` };
}

export class KeyRanges {
  /** The intervals are sorted, and neither overlap nor touch. */
  readonly #intervals: Interval[] = [];

  constructor(permissions: readonly PermissionRecord[]) {
    const sorted = permissions.map(({ key, rangeEnd }) => intervalOf(key, rangeEnd));
    sorted.sort((left, right) => (left.from < right.from ? -1 : left.from > right.from ? 1 : 0));
    for (const next of sorted) {
      const last = this.#intervals.at(-1);
      if (last === undefined || next.from > last.to) this.#intervals.push(next);
      else if (next.to > last.to) last.to = next.to;
    }
  }

  /** Tells whether every key of the requested range lies within the union. */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const { from, to } = intervalOf(toBinaryString(key), toBinaryString(rangeEnd));
    let [low, high] = [0, this.#intervals.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#intervals[middle]!.from <= from) low = middle + 1;
      else high = middle;
    }
    return low > 0 && to <= this.#intervals[low - 1]!.to;
  }
}
