// The order of the items of packed-key-map.ts, as chunks of their offsets. New items wait until the order is needed or many have come.
// They are then sorted roughly, so that each is inserted next to the one before, where the processor's cache has all that it needs.
//
//   item  key length u32, value u32, key padded with zeroes to whole words   (big-endian)

export const VALUE_AT = 4;
export const KEY_AT = 8;
/** An insertion moves at most this many offsets. */
const CHUNK_ITEMS_MAX = 128;
/** Inserting this many takes a few milliseconds. A word and a position below this number together fit into a double. */
const WAITING_MAX = 8192;
/** Fewer neighbours than this are not sorted further, and neither are those that are still together after so many sorts. */
const SORTED_ITEMS_MIN = 16;
const SORTS_MAX = 4;

export const itemBytes = (keyBytes: number): number => KEY_AT + ((keyBytes + 3) & ~3);

export interface Place {
  readonly chunk: number;
  readonly at: number;
}

export class ItemOrder {
  readonly #items: () => DataView;
  /** No chunk is empty. */
  readonly #chunks: number[][] = [];
  /** The first item of each chunk. */
  readonly #firsts: number[] = [];
  #waiting: number[] = [];
  #added = 0;
  /** The chunk at which the last search ended. */
  #chunk = 0;

  /** @param items returns the buffer of the items, which may be replaced by a larger one */
  constructor(items: () => DataView) {
    this.#items = items;
  }

  /** Its key must differ from all others. */
  add(item: number): void {
    this.#added++;
    if (this.#waiting.push(item) === WAITING_MAX) this.#insertWaiting();
  }

  /** Returns the added item with the same key as this one. */
  find(searched: number): number | undefined {
    const { chunk, at } = this.placeOf(searched);
    const item = this.#chunks[chunk]?.[at];
    return item !== undefined && isSameItem(this.#items(), item, searched) ? item : undefined;
  }

  /** Returns the place of this item's key, or the one where it belongs. */
  placeOf(searched: number): Place {
    this.#insertWaiting();
    const view = this.#items();
    const items = this.#chunkOf(view, searched);
    const count = countUpTo(view, items, searched);
    return { chunk: this.#chunk, at: count > 0 && isSameItem(view, items[count - 1]!, searched) ? count - 1 : count };
  }

  /** Yields the items from a place that was just found. One that is added meanwhile is yielded if it comes after the last one. */
  *from(place: Place): Generator<number, undefined> {
    let { chunk, at } = place;
    for (;;) {
      if (at === this.#chunks[chunk]?.length) {
        chunk++;
        at = 0;
      }
      const item = this.#chunks[chunk]?.[at];
      if (item === undefined) return;
      const added = this.#added;
      yield item;
      if (added !== this.#added) ({ chunk, at } = this.placeOf(item));
      at++;
    }
  }

  chunks(): readonly (readonly number[])[] {
    this.#insertWaiting();
    return this.#chunks;
  }

  #insertWaiting(): void {
    if (this.#waiting.length === 0) return;
    const view = this.#items();
    const waiting = this.#waiting;
    this.#waiting = [];
    sortRoughly(view, waiting, 0, waiting.length, SORTS_MAX);
    for (const item of waiting) this.#insert(view, item);
  }

  #insert(view: DataView, item: number): void {
    const items = this.#chunkOf(view, item);
    const chunk = this.#chunk;
    const isLast = items.length === 0 || compareItems(view, items[items.length - 1]!, item) < 0;
    const place = isLast ? items.length : countUpTo(view, items, item);
    let at = items.push(item) - 1;
    for (; at > place; at--) items[at] = items[at - 1]!;
    items[at] = item;
    this.#chunks[chunk] = items;
    this.#firsts[chunk] = items[0]!;
    if (items.length <= CHUNK_ITEMS_MAX) return;
    const right = items.splice(CHUNK_ITEMS_MAX / 2);
    this.#chunks.splice(chunk + 1, 0, right);
    this.#firsts.splice(chunk + 1, 0, right[0]!);
  }

  #chunkOf(view: DataView, item: number): number[] {
    const firsts = this.#firsts;
    const chunk = this.#chunk;
    const isSame =
      (chunk === 0 || compareItems(view, firsts[chunk]!, item) <= 0) &&
      (chunk + 1 >= firsts.length || compareItems(view, firsts[chunk + 1]!, item) > 0);
    if (!isSame) this.#chunk = Math.max(0, countUpTo(view, firsts, item) - 1);
    return this.#chunks[this.#chunk] ?? [];
  }
}

/** Sorts a part of the items by the first word in which their keys differ, and those that agree in it again. */
function sortRoughly(view: DataView, items: number[], from: number, to: number, sortsLeft: number): void {
  if (to - from < SORTED_ITEMS_MIN || sortsLeft === 0) return;
  const part = items.slice(from, to);
  const first = part[0]!;
  let wordAt = itemBytes(view.getInt32(first));
  for (const item of part) wordAt = firstDifference(view, first, item, wordAt);
  const ranks = new Float64Array(part.length);
  for (let at = 0; at < part.length; at++) ranks[at] = wordOf(view, part[at]!, wordAt) * WAITING_MAX + at;
  ranks.sort();
  let groupAt = from;
  for (let at = 0; at < ranks.length; at++) {
    const word = Math.floor(ranks[at]! / WAITING_MAX);
    items[from + at] = part[ranks[at]! - word * WAITING_MAX]!;
    if (at + 1 < ranks.length && ranks[at + 1]! < (word + 1) * WAITING_MAX) continue;
    sortRoughly(view, items, groupAt, from + at + 1, sortsLeft - 1);
    groupAt = from + at + 1;
  }
}

const wordOf = (view: DataView, item: number, at: number): number =>
  at - KEY_AT < view.getInt32(item) ? view.getUint32(item + at) : 0;

function firstDifference(view: DataView, left: number, right: number, most: number): number {
  let at = KEY_AT;
  while (at < most && wordOf(view, left, at) === wordOf(view, right, at)) at += 4;
  return at;
}

/** Counts the sorted items that are not above the searched one. */
function countUpTo(view: DataView, items: readonly number[], searched: number): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareItems(view, items[middle]!, searched) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const isSameItem = (view: DataView, left: number, right: number): boolean => compareItems(view, left, right) === 0;

/** If the padded words of the shorter key all match, it is a prefix of the other. */
function compareItems(view: DataView, left: number, right: number): number {
  const leftLength = view.getInt32(left);
  const rightLength = view.getInt32(right);
  const end = KEY_AT + Math.min(leftLength, rightLength);
  for (let at = KEY_AT; at < end; at += 4) {
    const leftWord = view.getUint32(left + at);
    const rightWord = view.getUint32(right + at);
    if (leftWord !== rightWord) return leftWord < rightWord ? -1 : 1;
  }
  return leftLength - rightLength;
}
