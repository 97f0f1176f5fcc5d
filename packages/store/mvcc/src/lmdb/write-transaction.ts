// One write transaction, as a list of instructions for lmdb's writer thread. lmdb's own `put` writes the same instructions, but makes
// several objects for each, and needs all of them within one turn. These can be gathered over many turns, and leave no garbage.
//
//   instruction  flags u32, table u32, key length u32, key, zeroes up to a multiple of 8 that leaves at least 9 bytes
//   of a put     the last four of those bytes hold the value's length, and its address follows as f64
//
// The native side marks each instruction with its outcome. LMDB skips an append whose key is not above all others, and commits the rest.
import { assert } from '@reknit/base';
import { type NativeEnvironment, native } from './native.js';

const Flag = { end: 0, nextChunk: 3, remove: 13, put: 15, append: 0x2_0000, skipped: 0x400_0000 } as const;
const KEY_AT = 12;
const KEY_BYTES_MAX = 1978;
/** A larger value is not copied. The writer thread reads it where it is. */
const COPIED_BYTES_MAX = 2048;
/** Beside its key and value, an instruction and the one that ends its chunk need at most this much. */
const OVERHEAD_BYTES = 64;
/** The native side writes the transaction's number just before the last instruction. */
const FIRST_AT = 8;
const CHUNK_BYTES = 128 * 1024;
const SPARE_CHUNKS_MAX = 16;

/** Instructions grow from the start, and copied values from the end. */
class Chunk {
  readonly bytes = new Uint8Array(CHUNK_BYTES);
  readonly words = new Uint32Array(this.bytes.buffer);
  readonly doubles = new Float64Array(this.bytes.buffer);
  readonly address = native.getAddress(this.bytes.buffer);
  /** The words that hold the flags of appends. */
  appends: number[] = [];
}

const spareChunks: Chunk[] = [];

export type CommitOutcome = 'committed' | 'append-skipped' | Error;

export class WriteTransaction {
  /** The writer thread reads all of these, so they stay referenced until it is done. */
  readonly #chunks: Chunk[] = [];
  readonly #largeValues: Uint8Array[] = [];
  #chunk: Chunk;
  #at = FIRST_AT;
  #valuesAt = CHUNK_BYTES;
  #writes = 0;
  #bytes = 0;

  constructor() {
    this.#chunk = this.#takeChunk();
  }

  get writes(): number {
    return this.#writes;
  }

  /** The size of all keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The key is copied. The value must not change. */
  put(table: number, key: Uint8Array, value: Uint8Array, appends: boolean): void {
    const isCopied = value.length <= COPIED_BYTES_MAX;
    this.#begin(appends ? Flag.put | Flag.append : Flag.put, table, key, isCopied ? value.length : 0);
    const { words, doubles } = this.#chunk;
    words[(this.#at >> 2) - 1] = value.length;
    doubles[this.#at >> 3] = isCopied ? this.#copy(value) : this.#keep(value);
    this.#at += 8;
    this.#bytes += value.length;
  }

  remove(table: number, key: Uint8Array): void {
    this.#begin(Flag.remove, table, key, 0);
  }

  /** Call this once, and only when no other transaction of the environment is under way. */
  commit(environment: NativeEnvironment, done: (outcome: CommitOutcome) => void): void {
    this.#chunk.words[this.#at >> 2] = Flag.end;
    environment.startWriting(this.#chunks[0]!.address + FIRST_AT, (status) => {
      const isSkipped = this.#chunks.some(({ words, appends }) => appends.some((at) => (words[at]! & Flag.skipped) !== 0));
      for (const chunk of this.#chunks.splice(0)) if (spareChunks.length < SPARE_CHUNKS_MAX) spareChunks.push(chunk);
      if (status !== 0) done(errorOf(status));
      else done(isSkipped ? 'append-skipped' : 'committed');
    });
  }

  #begin(flags: number, table: number, key: Uint8Array, copiedBytes: number): void {
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw new Error(`a key of ${key.length} bytes cannot be stored`);
    assert(this.#chunks.length > 0, 'a committed transaction takes no writes');
    if (this.#at + key.length + OVERHEAD_BYTES > this.#valuesAt - copiedBytes) this.#nextChunk();
    const { bytes, words, appends } = this.#chunk;
    const word = this.#at >> 2;
    const keyEnd = this.#at + KEY_AT + key.length;
    const end = (keyEnd + 16) & ~7;
    for (let at = keyEnd >> 2; at < end >> 2; at++) words[at] = 0;
    words[word] = flags;
    words[word + 1] = table;
    words[word + 2] = key.length;
    bytes.set(key, this.#at + KEY_AT);
    if ((flags & Flag.append) !== 0) appends.push(word);
    this.#at = end;
    this.#writes++;
    this.#bytes += key.length;
  }

  /** Returns the address of the copy. */
  #copy(value: Uint8Array): number {
    this.#valuesAt -= value.length;
    this.#chunk.bytes.set(value, this.#valuesAt);
    return this.#chunk.address + this.#valuesAt;
  }

  /** Returns the address of the value. */
  #keep(value: Uint8Array): number {
    this.#largeValues.push(value);
    return native.getAddress(value.buffer) + value.byteOffset;
  }

  #nextChunk(): void {
    const next = this.#takeChunk();
    this.#chunk.words[this.#at >> 2] = Flag.nextChunk;
    this.#chunk.doubles[(this.#at >> 3) + 1] = next.address + FIRST_AT;
    this.#chunk = next;
    this.#at = FIRST_AT;
    this.#valuesAt = CHUNK_BYTES;
  }

  #takeChunk(): Chunk {
    const chunk = spareChunks.pop() ?? new Chunk();
    chunk.appends = [];
    this.#chunks.push(chunk);
    return chunk;
  }
}

/** Only lmdb knows the texts for its numbers, and it tells them by throwing. */
function errorOf(status: number): Error {
  try {
    return native.lmdbError(status);
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
