// A cursor that seeks again and again. lmdb's ranges open a native cursor for each seek, and making and collecting that object costs
// several times as much as the seek. So this file calls the two native functions below them, which lmdb exports without types. Its
// version is pinned for that reason, and test/suite/pages.test.ts covers every outcome of a seek.
import type { Transaction } from 'lmdb';
import * as lmdb from 'lmdb';
import type { Table } from './lmdb-table.js';

interface NativeCursor {
  readonly address: number;
  close(): void;
}

interface NativeAddon {
  readonly Cursor: new (table: unknown, transaction: number) => NativeCursor;
  /** Returns the length of the found key, 0 at the end of the table, or a negative error number. */
  position(cursor: number, flags: number, offset: number, keyBytes: number, endAddress: number): number;
  lmdbError(error: number): never;
}

interface TableInternals {
  readonly db: unknown;
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number;
  getBinaryFast(key: Uint8Array, options: { readonly transaction: Transaction }): unknown;
}

const native = (lmdb as unknown as { readonly nativeAddon: NativeAddon }).nativeAddon;
/** The native side reads the searched key from the start of this buffer, and writes the found one at `FOUND_AT`. */
let keyBuffer: Uint8Array | undefined;
const FOUND_AT = 32;

export class LmdbCursor {
  readonly #cursor: NativeCursor;
  readonly #keyBuffer: Uint8Array;

  /** It must be closed before the transaction ends. */
  constructor(table: Table, transaction: Transaction) {
    const internals = table as unknown as TableInternals;
    keyBuffer ??= findKeyBuffer(internals, transaction);
    this.#keyBuffer = keyBuffer;
    this.#cursor = new native.Cursor(internals.db, (transaction as unknown as { readonly address: number }).address);
  }

  /** Returns a copy of the first key at or after `from`. */
  seek(from: Uint8Array): Uint8Array | undefined {
    const buffer = this.#keyBuffer;
    buffer.set(from);
    const length = native.position(this.#cursor.address, 0, 0, from.length, 0) | 0;
    if (length < 0) native.lmdbError(length);
    if (length === 0) return undefined;
    const key = new Uint8Array(length);
    for (let at = 0; at < length; at++) key[at] = buffer[FOUND_AT + at]!;
    return key;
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
