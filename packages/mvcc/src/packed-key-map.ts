// An ordered map from binary strings to small numbers that only grows. It keeps its keys in one buffer and their order in chunks of
// offsets, so the garbage collector has nothing to do for a key, and a comparison takes four bytes at a time.
//
//   item  key length u32, value u32, key padded with zeroes to whole words
import { toBinaryString } from '@reknit/base';

const VALUE_AT = 4;
const KEY_AT = 8;
const BYTES_AT_FIRST = 1024;
/** An insertion moves at most this many offsets. */
const CHUNK_ITEMS_MAX = 128;

export class PackedKeyMap {
  #bytes = new Uint8Array(BYTES_AT_FIRST);
  #view = new DataView(this.#bytes.buffer);
  /** Where the next item begins. A key that is searched for is written there too. */
  #end = 0;
  /** No chunk is empty. */
  readonly #chunks: number[][] = [];
  /** The first item of each chunk. */
  readonly #firsts: number[] = [];
  /** Where the last search ended: at its key, or at the place where that key belongs. */
  #chunk = 0;
  #at = 0;

  get(key: string): number | undefined {
    const item = this.#end === 0 ? undefined : this.#search(key);
    return item === undefined ? undefined : this.#view.getUint32(item + VALUE_AT);
  }

  /** Returns the value that the key had before. */
  set(key: string, value: number): number | undefined {
    const item = this.#search(key);
    const before = item === undefined ? undefined : this.#view.getUint32(item + VALUE_AT);
    this.#view.setUint32((item ?? this.#insertSearched(key.length)) + VALUE_AT, value);
    return before;
  }

  /** Yields the keys at or after `from` in order. A key that is added meanwhile is yielded if it comes after the last one. */
  *entries(from: string): Generator<readonly [key: string, value: number], undefined> {
    this.#search(from);
    let chunk = this.#chunk;
    let at = this.#at;
    for (;;) {
      if (at === this.#chunks[chunk]?.length) {
        chunk++;
        at = 0;
      }
      const item = this.#chunks[chunk]?.[at++];
      if (item === undefined) return;
      const key = toBinaryString(new Uint8Array(this.#bytes.buffer, item + KEY_AT, this.#view.getUint32(item)));
      const end = this.#end;
      yield [key, this.#view.getUint32(item + VALUE_AT)];
      if (end === this.#end) continue;
      this.#search(key);
      chunk = this.#chunk;
      at = this.#at + 1;
    }
  }

  /** Returns the key's item, if it has one. */
  #search(key: string): number | undefined {
    this.#writeAtEnd(key);
    this.#chunk = Math.max(0, this.#countUpToSearched(this.#firsts) - 1);
    const items = this.#chunks[this.#chunk] ?? [];
    const count = this.#countUpToSearched(items);
    const found = count > 0 && compareItems(this.#view, items[count - 1]!, this.#end) === 0;
    this.#at = found ? count - 1 : count;
    return found ? items[count - 1] : undefined;
  }

  /** Counts the sorted items that are not above the searched key. */
  #countUpToSearched(items: readonly number[]): number {
    const view = this.#view;
    const searched = this.#end;
    let low = 0;
    let high = items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareItems(view, items[middle]!, searched) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #writeAtEnd(key: string): void {
    const end = this.#end + itemBytes(key.length);
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#bytes.length));
      larger.set(this.#bytes);
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    const bytes = this.#bytes;
    const keyAt = this.#end + KEY_AT;
    this.#view.setUint32(end - 4, 0);
    this.#view.setUint32(this.#end, key.length);
    for (let at = 0; at < key.length; at++) bytes[keyAt + at] = key.charCodeAt(at);
  }

  #insertSearched(keyBytes: number): number {
    const item = this.#end;
    this.#end += itemBytes(keyBytes);
    const chunk = this.#chunk;
    this.#chunks[chunk] ??= [];
    const items = this.#chunks[chunk];
    let at = items.push(item) - 1;
    for (; at > this.#at; at--) items[at] = items[at - 1]!;
    items[at] = item;
    this.#firsts[chunk] = items[0]!;
    if (items.length <= CHUNK_ITEMS_MAX) return item;
    const right = items.splice(CHUNK_ITEMS_MAX / 2);
    this.#chunks.splice(chunk + 1, 0, right);
    this.#firsts.splice(chunk + 1, 0, right[0]!);
    return item;
  }
}

const itemBytes = (keyBytes: number): number => KEY_AT + ((keyBytes + 3) & ~3);

/** If the padded words of the shorter key all match, it is a prefix of the other. */
function compareItems(view: DataView, left: number, right: number): number {
  const leftLength = view.getInt32(left);
  const rightLength = view.getInt32(right);
  const end = KEY_AT + (leftLength < rightLength ? leftLength : rightLength);
  for (let at = KEY_AT; at < end; at += 4) {
    const leftWord = view.getUint32(left + at);
    const rightWord = view.getUint32(right + at);
    if (leftWord !== rightWord) return leftWord < rightWord ? -1 : 1;
  }
  return leftLength - rightLength;
}
