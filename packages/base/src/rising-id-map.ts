// A map for short-lived values whose ids rise, such as open streams or waiting writes.
//
// A `Map` with such a turnover replaces its table all the time, and each old table points to the next. Once one of them has been
// promoted, it keeps all later ones alive until the next full collection, with every value that they ever held. This map reuses two
// sorted arrays instead, so that its values die young.
import { assert } from './assert.js';

/** Fewer gaps than this are not worth closing. */
const GAPS_MIN = 16;
/** Longer arrays are shortened once they are mostly unused. */
const KEPT_LENGTH_MAX = 4096;

export class RisingIdMap<Value extends object> {
  readonly #ids: number[] = [];
  readonly #values: (Value | undefined)[] = [];
  /** The positions in use, including gaps. */
  #end = 0;
  #size = 0;
  /** The position that was found last. It or its neighbour is usually asked for next. */
  #hint = 0;

  get size(): number {
    return this.#size;
  }

  /** The id must be above all earlier ones. */
  add(id: number, value: Value): void {
    if (this.#end - this.#size >= Math.max(GAPS_MIN, this.#size)) this.#closeGaps();
    assert(this.#end === 0 || id > this.#ids[this.#end - 1]!, 'ids rise');
    this.#ids[this.#end] = id;
    this.#values[this.#end] = value;
    this.#hint = this.#end++;
    this.#size++;
  }

  get(id: number): Value | undefined {
    const at = this.#find(id);
    return at < 0 ? undefined : this.#values[at];
  }

  delete(id: number): void {
    const at = this.#find(id);
    if (at < 0 || this.#values[at] === undefined) return;
    this.#values[at] = undefined;
    if (--this.#size === 0) this.#end = 0;
  }

  clear(): void {
    this.#values.fill(undefined, 0, this.#end);
    this.#end = 0;
    this.#size = 0;
  }

  /** Yields the values in the order of their ids. The map may be changed meanwhile, and what is added is yielded too. */
  *values(): Generator<Value, undefined> {
    for (let at = 0; at < this.#end;) {
      const [id, value] = [this.#ids[at]!, this.#values[at]];
      if (value !== undefined) yield value;
      at = at < this.#end && this.#ids[at] === id ? at + 1 : this.#countUpTo(id);
    }
  }

  /** Returns -1 if the id has no position. */
  #find(id: number): number {
    const ids = this.#ids;
    const hint = this.#hint;
    if (hint < this.#end && ids[hint] === id) return hint;
    const at = hint + 1 < this.#end && ids[hint + 1] === id ? hint + 1 : this.#countUpTo(id) - 1;
    if (at < 0 || ids[at] !== id) return -1;
    this.#hint = at;
    return at;
  }

  #countUpTo(id: number): number {
    let low = 0;
    let high = this.#end;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ids[middle]! <= id) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #closeGaps(): void {
    const ids = this.#ids;
    const values = this.#values;
    let end = 0;
    for (let at = 0; at < this.#end; at++) {
      const value = values[at];
      if (value === undefined) continue;
      values[at] = undefined;
      values[end] = value;
      ids[end++] = ids[at]!;
    }
    this.#end = end;
    if (ids.length <= Math.max(KEPT_LENGTH_MAX, 8 * end)) return;
    ids.length = end;
    values.length = end;
  }
}
