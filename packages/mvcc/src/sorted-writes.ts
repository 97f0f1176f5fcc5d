// Collects many small writes and returns them in the order of their keys. A write to a random place costs the pages a copy of a whole
// page, while neighbours share one, so sorting cuts what reaches the disk by a factor of ten and more.
//
// Writes are packed into chunks, because a million objects would cause garbage collection pauses. Each chunk is sorted when it is
// full, and the chunks are merged as the writes are taken, so no call takes long.
//
//   entry  key length u16, value length u8, phase u32, table u8, key, value   (big-endian; sorted by phase, table and key)
import { assert } from '@reknit/base';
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
  /** Where the entries begin, in their order. */
  readonly offsets: Uint16Array;
  taken: number;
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
    const offsets = this.#offsets.sort((left, right) => compareEntries(bytes, left, bytes, right));
    if (offsets.length > 0) this.#chunks.push({ bytes, offsets: new Uint16Array(offsets), taken: 0 });
    this.#offsets = [];
    this.#used = 0;
  }

  #takeFirst(): PageWrite {
    const heap = this.#chunks;
    const chunk = heap[0]!;
    const { bytes, offsets } = chunk;
    const at = offsets[chunk.taken++]!;
    const moved = chunk.taken < offsets.length ? chunk : heap.pop()!;
    if (heap.length > 0) siftDown(heap, moved);
    this.#size--;
    const valueAt = endOfKey(bytes, at);
    const value = bytes[at + 2] === 0 ? undefined : bytes.subarray(valueAt, valueAt + bytes[at + 2]!);
    return { table: TABLES[bytes[at + TABLE_AT]!]!, key: bytes.subarray(at + KEY_AT, valueAt), value };
  }
}

/** Puts `chunk` in the place of the heap's first. */
function siftDown(heap: Chunk[], chunk: Chunk): void {
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && compareNext(heap[child + 1]!, heap[child]!) < 0) child++;
    if (compareNext(chunk, heap[child]!) <= 0) break;
    heap[at] = heap[child]!;
    at = child;
  }
  heap[at] = chunk;
}

const endOfKey = (bytes: Uint8Array, at: number): number => at + KEY_AT + ((bytes[at]! << 8) | bytes[at + 1]!);

const compareNext = (left: Chunk, right: Chunk): number =>
  compareEntries(left.bytes, left.offsets[left.taken]!, right.bytes, right.offsets[right.taken]!);

function compareEntries(left: Uint8Array, leftAt: number, right: Uint8Array, rightAt: number): number {
  const leftLength = endOfKey(left, leftAt) - leftAt;
  const rightLength = endOfKey(right, rightAt) - rightAt;
  const shorter = Math.min(leftLength, rightLength);
  for (let at = PHASE_AT; at < shorter; at++) {
    const difference = left[leftAt + at]! - right[rightAt + at]!;
    if (difference !== 0) return difference;
  }
  return leftLength - rightLength;
}
