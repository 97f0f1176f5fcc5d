// A quantile over the most recent values, bounded in number and age. It shows what is typical of a stream, where a maximum would
// show only its worst moment.
import { assert, type Millis } from '@reknit/base';

export class RecentQuantile {
  readonly #values: Float64Array;
  readonly #times: Float64Array;
  readonly #windowMs: Millis;
  #added = 0;

  /** @param capacity older values make room for newer ones */
  constructor(capacity: number, windowMs: Millis) {
    assert(Number.isInteger(capacity) && capacity >= 1, 'a window holds a value or more', () => capacity);
    assert(windowMs > 0, 'what is recent ends', () => windowMs);
    this.#values = new Float64Array(capacity);
    this.#times = new Float64Array(capacity);
    this.#windowMs = windowMs;
  }

  add(value: number, now: Millis): void {
    const at = this.#added++ % this.#values.length;
    this.#values[at] = value;
    this.#times[at] = now;
  }

  /**
   * Returns the smallest value that this share of all values does not exceed, or 0 if there is none. If there are too few values
   * for a share below 1, the worst is left out; otherwise one slow moment among ten would dominate after a restart. It sorts the
   * values, so call it only occasionally.
   */
  value(share: number, now: Millis): number {
    const recent: number[] = [];
    for (let at = 0; at < Math.min(this.#added, this.#values.length); at++)
      if (now - this.#times[at]! <= this.#windowMs) recent.push(this.#values[at]!);
    recent.sort((a, b) => a - b);
    const last = recent.length - (share < 1 && recent.length > 1 ? 2 : 1);
    return recent[Math.max(0, Math.min(last, Math.ceil(share * recent.length) - 1))] ?? 0;
  }
}
