// The native functions below lmdb's JavaScript, which it exports without types. Its version is pinned for that reason.
import * as lmdb from 'lmdb';

export type Table = lmdb.Database<Uint8Array, Uint8Array>;

export interface NativeCursor {
  readonly address: number;
  close(): void;
}

export interface NativeEnvironment {
  /** Carries out the instructions at this address as one transaction, on another thread. `done` gets 0 or an error number. */
  startWriting(address: number, done: (status: number) => void): void;
}

interface NativeAddon {
  readonly Cursor: new (table: unknown, transaction: number) => NativeCursor;
  /** Returns the length of the found key, 0 at the end of the table, or a negative error number. */
  position(cursor: number, flags: number, offset: number, keyBytes: number, endAddress: number): number;
  getAddress(buffer: ArrayBufferLike): number;
  lmdbError(error: number): never;
}

/** The members of a table that lmdb's type declarations omit. */
export interface TableInternals {
  readonly env: NativeEnvironment;
  readonly db: { readonly dbi: number };
  /** The length of what `getBinaryFast` gave: its buffer is larger. */
  readonly lastSize: number;
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number;
  getBinaryFast(key: Uint8Array, options: { readonly transaction: lmdb.Transaction }): Uint8Array | undefined;
}

export const native: NativeAddon = (lmdb as unknown as { readonly nativeAddon: NativeAddon }).nativeAddon;

export const internalsOf = (table: Table): TableInternals => table as unknown as TableInternals;
