// Holds recent revisions in memory. Each version is written once, in the format of its durable record, into a slab that never
// changes afterwards. Reads return views of the slab, and a flush writes it as it is. A version is an object only while it is read,
// because objects that live for seconds are what the garbage collector spends its time on.
//
// A layer only grows, and each version carries its revision. A reader that keeps to the revision at which it began therefore sees
// an unchanging state while the layer is being written.
import { PackedKeyMap } from './packed-key-map.js';
import { type Head, headOfRecord, RECORD_HEADER_BYTES, type RecordSpace, recordBytes, writeRecord } from './record-codec.js';

const SLAB_BYTES_MIN = 16 * 1024;
const SLAB_BYTES_MAX = 1024 * 1024;
/** A version takes about this much besides its record and a copy of its key, both here and in the pages. */
const VERSION_OVERHEAD_BYTES = 100;

/** The row of a version says where its record is. `older` is the number of the key's version before it in this layer. */
const Row = { main: 0, sub: 1, slab: 2, at: 3, length: 4, older: 5, hash: 6 } as const;
const ROW_NUMBERS = 7;
const ROWS_AT_FIRST = 64;
const NONE = -1;

export class Entry implements Head {
  readonly main: number;
  readonly sub: number;
  readonly create: number;
  readonly version: number;
  readonly lease: bigint;
  readonly deleted: boolean;
  /** These bytes never change. */
  readonly record: Uint8Array;

  constructor(main: number, sub: number, record: Uint8Array) {
    const head = headOfRecord(main, sub, record);
    this.main = main;
    this.sub = sub;
    this.create = head.create;
    this.version = head.version;
    this.lease = head.lease;
    this.deleted = head.deleted;
    this.record = record;
  }
}

const NO_SLAB = new Uint8Array(0);
/** The compiler would drop a read whose result goes nowhere. */
const prefetched = new Uint8Array(1);

/** Versions are numbered from 0, in the order of their revisions. */
export class Layer {
  readonly #salt: number;
  readonly #newest = new PackedKeyMap();
  readonly #slabs: { readonly bytes: Uint8Array; readonly buffer: ArrayBufferLike }[] = [];
  #rows = new Float64Array(ROWS_AT_FIRST * ROW_NUMBERS);
  #size = 0;
  #slab: RecordSpace = { bytes: NO_SLAB, view: new DataView(NO_SLAB.buffer) };
  #slabUsed = 0;
  #bytes = 0;

  constructor(salt: number) {
    this.#salt = salt;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of versions. */
  get size(): number {
    return this.#size;
  }

  mainOf(number: number): number {
    return this.#rows[number * ROW_NUMBERS + Row.main]!;
  }

  subOf(number: number): number {
    return this.#rows[number * ROW_NUMBERS + Row.sub]!;
  }

  /** The hash of the version's key. */
  hashOf(number: number): number {
    return this.#rows[number * ROW_NUMBERS + Row.hash]! | 0;
  }

  recordOf(number: number): Uint8Array {
    const rows = this.#rows;
    const row = number * ROW_NUMBERS;
    return new Uint8Array(this.#slabs[rows[row + Row.slab]! | 0]!.buffer, rows[row + Row.at]! | 0, rows[row + Row.length]! | 0);
  }

  entry(number: number): Entry {
    return new Entry(this.mainOf(number), this.subOf(number), this.recordOf(number));
  }

  /** Returns the version of the same key before this one, if it is in this layer. */
  olderThan(number: number): number | undefined {
    const older = this.#rows[number * ROW_NUMBERS + Row.older]! | 0;
    return older === NONE ? undefined : older;
  }

  newestAt(key: string, hash: number, revision: number): Entry | undefined {
    let number = this.#newest.get(key, hash);
    while (number !== undefined && this.mainOf(number) > revision) number = this.olderThan(number);
    return number === undefined ? undefined : this.entry(number);
  }

  /** Yields the keys at or after `from` in order, each with the number of its newest version. */
  keys(from: string): Generator<readonly [key: string, newest: number], undefined> {
    return this.#newest.entries(from);
  }

  /** Yields the numbers of the keys' newest versions in the order of the keys, a few at a time. The layer must not grow meanwhile. */
  *newestInOrder(): Generator<readonly number[], undefined> {
    for (const numbers of this.#newest.valuesInOrder()) {
      this.#prefetch(numbers);
      yield numbers;
    }
  }

  /** Returns the number of the first version at or after this revision, or `size`. */
  firstFrom(main: number): number {
    let low = 0;
    let high = this.#size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.mainOf(middle) < main) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  add(key: string, hash: number, head: Head, value: Uint8Array): void {
    const length = recordBytes(key.length, value.length);
    if (length > this.#slab.bytes.length - this.#slabUsed) this.#newSlab(length);
    writeRecord(this.#slab, this.#slabUsed, head, key, value, this.#salt);
    const row = this.#size * ROW_NUMBERS;
    if (row === this.#rows.length) this.#growRows();
    const rows = this.#rows;
    rows[row + Row.main] = head.main;
    rows[row + Row.sub] = head.sub;
    rows[row + Row.slab] = this.#slabs.length - 1;
    rows[row + Row.at] = this.#slabUsed;
    rows[row + Row.length] = length;
    rows[row + Row.older] = this.#newest.set(key, this.#size++, hash) ?? NONE;
    rows[row + Row.hash] = hash;
    this.#slabUsed += length;
    this.#bytes += length + key.length + VERSION_OVERHEAD_BYTES;
  }

  /** These records lie far apart. In a short loop the processor fetches many at once, where their users would wait for each. */
  #prefetch(numbers: readonly number[]): void {
    const rows = this.#rows;
    for (const number of numbers) {
      const row = number * ROW_NUMBERS;
      const { bytes } = this.#slabs[rows[row + Row.slab]! | 0]!;
      const at = rows[row + Row.at]! | 0;
      prefetched[0] = bytes[at]! ^ bytes[at + RECORD_HEADER_BYTES]!;
    }
  }

  #growRows(): void {
    const rows = new Float64Array(2 * this.#rows.length);
    rows.set(this.#rows);
    this.#rows = rows;
  }

  /** Each shard has a layer, so little of the last slab may be empty. The next records are often as long as this one. */
  #newSlab(recordLength: number): void {
    const wanted = Math.min(Math.max(this.#bytes / 8, SLAB_BYTES_MIN), SLAB_BYTES_MAX);
    const bytes = new Uint8Array(recordLength * Math.max(1, Math.floor(wanted / recordLength)));
    this.#slab = { bytes, view: new DataView(bytes.buffer) };
    this.#slabs.push({ bytes, buffer: bytes.buffer });
    this.#slabUsed = 0;
  }
}
