// Holds recent revisions in memory. Each version is written once, in the format of its durable record, into a slab that never
// changes afterwards. Reads return views of the slab, and a flush writes it as it is.
//
// A layer only grows, and each version carries its revision. A reader that keeps to the revision at which it began therefore sees
// an unchanging state while the layer is being written.
import { CRC_BYTES, type Head, RECORD_HEADER_BYTES, type RecordSpace, recordBytes, writeRecord } from './record-codec.js';
import { type SortedCursor, SortedMap } from './sorted-map.js';

const SLAB_BYTES_MIN = 16 * 1024;
const SLAB_BYTES_MAX = 1024 * 1024;
/** The memory that an entry takes besides its record: the object, its key as a string, and its slots in map, list and index. */
const ENTRY_OVERHEAD_BYTES = 250;
/** New keys are sorted in batches, which is faster than one by one. The limit also bounds the sorting that a range may have to do. */
const UNORDERED_MAX = 256;

export class Entry implements Head {
  readonly key: string;
  readonly main: number;
  readonly sub: number;
  readonly create: number;
  readonly version: number;
  readonly lease: bigint;
  readonly deleted: boolean;
  /** The version before this one, when it is in the same layer. */
  readonly older: Entry | undefined;
  #slab: Uint8Array = NO_SLAB;
  #at = 0;
  #length = 0;

  constructor(key: string, head: Head, older: Entry | undefined) {
    this.key = key;
    this.main = head.main;
    this.sub = head.sub;
    this.create = head.create;
    this.version = head.version;
    this.lease = head.lease;
    this.deleted = head.deleted;
    this.older = older;
  }

  place(slab: Uint8Array, at: number, length: number): void {
    this.#slab = slab;
    this.#at = at;
    this.#length = length;
  }

  recordView(): Uint8Array {
    return this.#slab.subarray(this.#at, this.#at + this.#length);
  }

  valueView(): Uint8Array {
    return this.#slab.subarray(this.#at + RECORD_HEADER_BYTES + this.key.length, this.#at + this.#length - CRC_BYTES);
  }
}

const NO_SLAB = new Uint8Array(0);

export class Layer {
  readonly #salt: number;
  readonly #newest = new Map<string, Entry>();
  readonly #entries: Entry[] = [];
  readonly #order = new SortedMap<true>();
  /** Keys that are in `#newest` and not yet in `#order`. */
  readonly #unordered: string[] = [];
  #slab: RecordSpace = { bytes: NO_SLAB, view: new DataView(NO_SLAB.buffer) };
  #slabUsed = 0;
  #bytes = 0;

  constructor(salt: number) {
    this.#salt = salt;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The entries in revision order. */
  get entries(): readonly Entry[] {
    return this.#entries;
  }

  newest(key: string): Entry | undefined {
    return this.#newest.get(key);
  }

  newestAt(key: string, revision: number): Entry | undefined {
    let entry = this.#newest.get(key);
    while (entry !== undefined && entry.main > revision) entry = entry.older;
    return entry;
  }

  cursor(from: string): SortedCursor<true> {
    this.#arrange();
    return this.#order.cursor(from);
  }

  add(key: string, head: Head, value: Uint8Array): void {
    const older = this.#newest.get(key);
    if (older === undefined && this.#unordered.push(key) === UNORDERED_MAX) this.#arrange();
    const entry = new Entry(key, head, older);
    this.#store(entry, value);
    this.#newest.set(key, entry);
    this.#entries.push(entry);
  }

  #arrange(): void {
    for (const key of this.#unordered.sort()) this.#order.set(key, true);
    this.#unordered.length = 0;
  }

  #store(entry: Entry, value: Uint8Array): void {
    const length = recordBytes(entry.key.length, value.length);
    if (length > this.#slab.bytes.length - this.#slabUsed) this.#newSlab(length);
    const at = this.#slabUsed;
    writeRecord(this.#slab, at, entry, entry.key, value, this.#salt);
    entry.place(this.#slab.bytes, at, length);
    this.#slabUsed += length;
    this.#bytes += length + entry.key.length + ENTRY_OVERHEAD_BYTES;
  }

  #newSlab(bytesMin: number): void {
    const doubled = Math.min(Math.max(this.#slab.bytes.length * 2, SLAB_BYTES_MIN), SLAB_BYTES_MAX);
    const bytes = new Uint8Array(Math.max(doubled, bytesMin));
    this.#slab = { bytes, view: new DataView(bytes.buffer) };
    this.#slabUsed = 0;
  }
}
