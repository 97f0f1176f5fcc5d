// The storage errors of a keyspace. Damage leads to one of these errors and never to a wrong answer.
import { copyOf, toHex } from '@reknit/base';

const KEY_BYTES_SHOWN = 64;

/** The disk returned other bytes for a record than were written. The data must come from a peer instead. */
export class CorruptRecordError extends Error {
  override readonly name: string = 'CorruptRecordError';
  readonly table: string;
  readonly key: Uint8Array;

  constructor(table: string, key: Uint8Array, what: string) {
    super(`${what} in table ${table} at ${toHex(key.subarray(0, KEY_BYTES_SHOWN))}`);
    this.table = table;
    this.key = copyOf(key);
  }
}

/** The pieces of a snapshot are damaged, incomplete or of another state; nothing was changed. */
export class SnapshotError extends Error {
  override readonly name: string = 'SnapshotError';
}

/** The stored state has a form that this version does not know, or a file of it is missing. Nothing was changed. */
export class FormatError extends Error {
  override readonly name: string = 'FormatError';
}

/** A file of the state differs from what was written and must not be read. Nothing was changed. */
export class DamagedStateError extends Error {
  override readonly name: string = 'DamagedStateError';
}

/** The files of the state cannot be accessed: the disk is full or broken, or permission is denied. Nothing was changed. */
export class AccessError extends Error {
  override readonly name: string = 'AccessError';
}
