// An ordered map from binary strings to small numbers that only grows. It keeps its keys in one buffer, so the garbage collector has
// nothing to do for a key. A hash table finds them. They are put in order only when that is needed, and many at a time.
//
// The hash is no secret, so a key gets only a few tries in the table. One that finds no place there is found by its order.
import { toBinaryString } from '@reknit/base';
import { ItemOrder, isSameItem, itemBytes, KEY_AT, VALUE_AT } from './item-order.js';
import { hashOfKey } from './key-hash.js';

const BYTES_AT_FIRST = 1024;
const SLOTS_AT_FIRST = 64;
/** Growing a larger table would block the member. Only one entry that deletes very many keys fills it. */
const SLOTS_MAX = 2 ** 20;
const TRIES_MAX = 24;
const NONE = -1;

export class PackedKeyMap {
  #bytes = new Uint8Array(BYTES_AT_FIRST);
  #view = new DataView(this.#bytes.buffer);
  /** Where the next item begins. A key that is searched for is written there too. */
  #end = 0;
  #size = 0;
  /** Each slot holds a hash and its item plus one, or two zeroes. At most half of them are used. */
  #slots = new Int32Array(2 * SLOTS_AT_FIRST);
  /** The hashes and items, in pairs, that have found no slot. They try again when the table grows. */
  #homeless: number[] = [];
  readonly #order = new ItemOrder(() => this.#view);

  get(key: string, hash: number = hashOfKey(key)): number | undefined {
    const item = this.#size === 0 ? NONE : this.#find(key, hash);
    return item === NONE ? undefined : this.#view.getUint32(item + VALUE_AT);
  }

  /** Returns the value that the key had before. */
  set(key: string, value: number, hash: number = hashOfKey(key)): number | undefined {
    const item = this.#find(key, hash);
    const before = item === NONE ? undefined : this.#view.getUint32(item + VALUE_AT);
    this.#view.setUint32((item === NONE ? this.#addSearched(hash, key.length) : item) + VALUE_AT, value);
    return before;
  }

  /** Yields the keys at or after `from` in order. A key that is added meanwhile is yielded if it comes after the last one. */
  *entries(from: string): Generator<readonly [key: string, value: number], undefined> {
    this.#writeAtEnd(from);
    for (const item of this.#order.from(this.#order.placeOf(this.#end))) {
      const key = toBinaryString(new Uint8Array(this.#bytes.buffer, item + KEY_AT, this.#view.getUint32(item)));
      yield [key, this.#view.getUint32(item + VALUE_AT)];
    }
  }

  /** Yields all values in the order of their keys, a few at a time. Nothing may be added meanwhile. */
  *valuesInOrder(): Generator<readonly number[], undefined> {
    for (const items of this.#order.chunks()) yield items.map((item) => this.#view.getUint32(item + VALUE_AT));
  }

  /** Returns the key's item. */
  #find(key: string, hash: number): number {
    this.#writeAtEnd(key);
    const slots = this.#slots;
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const slot = ((hash + tries) << 1) & (slots.length - 1);
      const item = slots[slot + 1]! - 1;
      if (item === NONE || (slots[slot] === hash && isSameItem(this.#view, item, this.#end))) return item;
    }
    return this.#order.find(this.#end) ?? NONE;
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

  #addSearched(hash: number, keyBytes: number): number {
    const item = this.#end;
    this.#end += itemBytes(keyBytes);
    this.#size++;
    if (4 * this.#size > this.#slots.length && this.#mayGrow) this.#growTable();
    this.#enter(hash, item);
    this.#order.add(item);
    return item;
  }

  get #mayGrow(): boolean {
    return this.#slots.length < 2 * SLOTS_MAX;
  }

  #growTable(): void {
    const [old, homeless] = [this.#slots, this.#homeless];
    this.#slots = new Int32Array(2 * old.length);
    this.#homeless = [];
    for (let slot = 0; slot < old.length; slot += 2) if (old[slot + 1] !== 0) this.#enter(old[slot]!, old[slot + 1]! - 1);
    for (let at = 0; at < homeless.length; at += 2) this.#enter(homeless[at]!, homeless[at + 1]!);
  }

  #enter(hash: number, item: number): void {
    const slots = this.#slots;
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const slot = ((hash + tries) << 1) & (slots.length - 1);
      if (slots[slot + 1] !== 0) continue;
      slots[slot] = hash;
      slots[slot + 1] = item + 1;
      return;
    }
    if (this.#mayGrow) this.#homeless.push(hash, item);
  }
}
