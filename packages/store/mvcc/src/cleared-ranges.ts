// The key ranges in which one transaction has left no live key. Its later deletions skip them, so deletions that overlap cost one
// scan together.
import type { KeyInterval } from './key-scan.js';
import { SortedMap } from './sorted-map.js';

/** Keys are strings of bytes, so this character is greater than all of theirs. */
const NO_END = '\u0100';

export class ClearedRanges {
  /** Maps the end of each range to its start. No two ranges overlap or touch. */
  readonly #starts = new SortedMap<string>();

  /** Adds the interval, and returns in order those of its parts that were not cleared before. */
  add({ from, to = NO_END }: KeyInterval): KeyInterval[] {
    const parts: KeyInterval[] = [];
    let start = from;
    let next = from;
    for (const met = this.#starts.cursor(from); met.key !== undefined && met.value! <= to; met.advance()) {
      if (next < met.value!) parts.push({ from: next, to: met.value });
      if (met.value! < start) start = met.value!;
      next = met.key;
      this.#starts.delete(met.key);
    }
    if (next < to) parts.push({ from: next, to: to === NO_END ? undefined : to });
    this.#starts.set(next < to ? to : next, start);
    return parts;
  }

  /** Takes out a key that is written again. As in etcd, a transaction may do so after a deletion without an end. */
  remove(key: string): void {
    const after = `${key}\0`;
    const { key: end, value: start } = this.#starts.cursor(after);
    if (end === undefined || start! > key) return;
    if (start! < key) this.#starts.set(key, start!);
    if (after < end) this.#starts.set(end, after);
    else this.#starts.delete(end);
  }
}
