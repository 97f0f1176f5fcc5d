// Collects many small writes and returns them in the order of their keys. A write to a random place costs the pages a copy of a whole
// page, while neighbours share one, so sorting cuts what reaches the disk by a factor of ten and more.
//
// Writes are packed into chunks, because a million objects would cause garbage collection pauses. Each chunk is sorted when it is
// full, and the chunks are merged as the writes are taken, so no call takes long.
//
//   entry  key length u16, value length u8, phase u32, table u8, key, value   (big-endian; sorted by phase, table and key)
import { assert } from '@reknit/base';
import { reorderFirst } from './merge-heap.js';
import { TABLES } from './page-keys.js';
import type { PageWrite } from './pages.js';

/** A chunk is sorted in about a millisecond. */
const CHUNK_BYTES_MAX = 64 * 1024;
/** The longest entry fits into this. */
const CHUNK_BYTES_MIN = 4096;
const PHASE_AT = 3;
const TABLE_AT = 7;
const KEY_AT = 8;

interface Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Where the entries begin, in their order. */
  readonly offsets: Uint16Array;
  taken: number;
  /** The offset of the next entry. */
  next: number;
}

export class SortedWrites {
  /** Once writes are taken, this is a heap by each chunk's next entry. */
  readonly #chunks: Chunk[] = [];
  #open = new Uint8Array(0);
  #offsets: number[] = [];
  #used = 0;
  #bytes = 0;
  #size = 0;
  #taking = false;

  /** The memory that it holds. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of writes that have not been taken. */
  get size(): number {
    return this.#size;
  }

  /**
   * Copies the write. Its value must have 1 to 255 bytes, unless it is a removal.
   * @param phase all writes of a lower phase come first
   */
  add({ table, key, value }: PageWrite, phase = 0): void {
    assert(!this.#taking, 'all writes are added before the first is taken');
    const length = KEY_AT + key.length + (value?.length ?? 0);
    if (this.#used + length > this.#open.length) this.#nextChunk();
    const bytes = this.#open;
    const at = this.#used;
    bytes[at] = key.length >>> 8;
    bytes[at + 1] = key.length;
    bytes[at + 2] = value?.length ?? 0;
    for (let byte = 0; byte < 4; byte++) bytes[at + PHASE_AT + byte] = phase >>> (24 - 8 * byte);
    bytes[at + TABLE_AT] = TABLES.indexOf(table);
    bytes.set(key, at + KEY_AT);
    if (value !== undefined) bytes.set(value, at + KEY_AT + key.length);
    this.#offsets.push(at);
    this.#used += length;
    this.#size++;
  }

  /** Yields the next writes, at most `count`. */
  *take(count: number = Number.POSITIVE_INFINITY): Generator<PageWrite> {
    if (!this.#taking) {
      this.#taking = true;
      this.#seal();
      this.#chunks.sort(compareNext);
    }
    for (let left = count; left > 0 && this.#size > 0; left--) yield this.#takeFirst();
  }

  #nextChunk(): void {
    this.#seal();
    this.#open = new Uint8Array(Math.min(Math.max(2 * this.#open.length, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX));
    this.#bytes += this.#open.length;
  }

  #seal(): void {
    const bytes = this.#open;
    const view = new DataView(bytes.buffer);
    const offsets = this.#offsets.sort((left, right) => compareEntries(view, left, view, right));
    if (offsets.length > 0) this.#chunks.push({ bytes, view, offsets: new Uint16Array(offsets), taken: 0, next: offsets[0]! });
    this.#offsets = [];
    this.#used = 0;
  }

  #takeFirst(): PageWrite {
    const heap = this.#chunks;
    const chunk = heap[0]!;
    const { bytes, offsets } = chunk;
    const at = chunk.next;
    chunk.next = ++chunk.taken < offsets.length ? offsets[chunk.taken]! : 0;
    reorderFirst(heap, chunk.taken === offsets.length, compareNext);
    this.#size--;
    const valueAt = endOfKey(bytes, at);
    const value = bytes[at + 2] === 0 ? undefined : bytes.subarray(valueAt, valueAt + bytes[at + 2]!);
    return { table: TABLES[bytes[at + TABLE_AT]!]!, key: bytes.subarray(at + KEY_AT, valueAt), value };
  }
}

const endOfKey = (bytes: Uint8Array, at: number): number => at + KEY_AT + ((bytes[at]! << 8) | bytes[at + 1]!);

const compareNext = (left: Chunk, right: Chunk): number => compareEntries(left.view, left.next, right.view, right.next);

function compareEntries(left: DataView, leftAt: number, right: DataView, rightAt: number): number {
  const leftLength = left.getUint16(leftAt);
  const rightLength = right.getUint16(rightAt);
  const end = KEY_AT + Math.min(leftLength, rightLength);
  let at = PHASE_AT;
  while (at + 4 <= end && left.getInt32(leftAt + at) === right.getInt32(rightAt + at)) at += 4;
  for (; at < end; at++) {
    const difference = left.getUint8(leftAt + at) - right.getUint8(rightAt + at);
    if (difference !== 0) return difference;
  }
  return leftLength - rightLength;
}
