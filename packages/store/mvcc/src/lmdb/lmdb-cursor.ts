// A cursor that seeks again and again. lmdb's ranges open a native cursor for each seek, and making and collecting that object costs
// several times as much as the seek. test/slow/suite/pages.test.ts covers every outcome of a seek.
import type { Transaction } from 'lmdb';
import { ScratchBytes } from '../scratch-bytes.js';
import { internalsOf, type NativeCursor, native, type Table, type TableInternals } from './native.js';

/**
 * The native side reads the searched key from the start of this buffer. It writes the length of the found value there, and the found
 * key at `FOUND_AT`.
 */
let keyBuffer: Uint8Array | undefined;
const FOUND_AT = 32;
const WITH_VALUE = 0x100;
const foundKey = new ScratchBytes(2048);

/** Only values up to this size come with their key. They are never views of the file. */
const SMALL_VALUE_BYTES_MAX = 255;
/** The native side copies small values into one buffer. lmdb may replace that buffer at any read of a large value. */
let valueBuffer: ScratchBytes | undefined;
/** If this byte is still at the start of the buffer after a seek, the value may have gone to another one. */
const UNTOUCHED = 0xff;

/** Takes note of the buffer in which `getBinaryFast` has returned a value of this size. */
export function noteValueBuffer(buffer: ArrayBufferLike, offset: number, valueBytes: number): void {
  if (valueBytes > SMALL_VALUE_BYTES_MAX || buffer === valueBuffer?.buffer) return;
  valueBuffer = new ScratchBytes(SMALL_VALUE_BYTES_MAX, buffer, offset);
}

export class LmdbCursor {
  readonly #cursor: NativeCursor;
  readonly #address: number;
  readonly #keyBuffer: Uint8Array;

  /** It must be closed before the transaction ends. */
  constructor(table: Table, transaction: Transaction) {
    const internals = internalsOf(table);
    keyBuffer ??= findKeyBuffer(internals, transaction);
    this.#keyBuffer = keyBuffer;
    this.#cursor = new native.Cursor(internals.db, (transaction as unknown as { readonly address: number }).address);
    this.#address = this.#cursor.address;
  }

  /** Returns the first key at or after `from`. It is valid until the next seek of any cursor. */
  seek(from: Uint8Array, withValue: boolean): Uint8Array | undefined {
    const buffer = this.#keyBuffer;
    buffer.set(from);
    if (withValue && valueBuffer !== undefined) valueBuffer.bytes[0] = UNTOUCHED;
    const length = native.position(this.#address, withValue ? WITH_VALUE : 0, 0, from.length, 0) | 0;
    if (length < 0) native.lmdbError(length);
    if (length === 0) return undefined;
    const key = foundKey.first(length);
    for (let at = 0; at < length; at++) key[at] = buffer[FOUND_AT + at]!;
    return key;
  }

  /** Returns the borrowed value right after a seek with it, or undefined if it must be read by its key. */
  value(): Uint8Array | undefined {
    const buffer = this.#keyBuffer;
    if (valueBuffer === undefined || valueBuffer.bytes[0] === UNTOUCHED) return undefined;
    // The length is a u32 in the order of the machine, which is little-endian wherever the pages can be checked.
    return (buffer[1]! | buffer[2]! | buffer[3]!) === 0 ? valueBuffer.first(buffer[0]!) : undefined;
  }

  close(): void {
    this.#cursor.close();
  }
}

/** All environments of a thread share the buffer. lmdb shows it only to the function that encodes a key. */
function findKeyBuffer(table: TableInternals, transaction: Transaction): Uint8Array {
  let found!: Uint8Array;
  const observed: TableInternals = Object.create(table);
  observed.writeKey = (key, target, start) => {
    found = target;
    return table.writeKey(key, target, start);
  };
  observed.getBinaryFast(new Uint8Array(1), { transaction });
  return found;
}
