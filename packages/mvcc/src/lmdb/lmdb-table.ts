// Hands the writes of one table to lmdb. A large value whose key is above all others is appended, which leaves full pages behind.
// LMDB's usual split moves one entry to the new page, so pages of a few large records would stay up to half empty.
//
// LMDB skips an append that damage has put out of order, and commits the rest. What depends on an append must therefore wait
// for its outcome, unless the generation is staged.
import { compareBytes, EMPTY_BYTES } from '@reknit/base';
import type { Database } from 'lmdb';

export type Table = Database<Uint8Array, Uint8Array>;

/** lmdb declares the options only for its synchronous puts. */
interface AppendingTable {
  put(key: Uint8Array, value: Uint8Array, options: typeof APPEND): Promise<boolean>;
}

const APPEND = { append: true } as const;
/** Each append costs a promise of its own, which smaller values do not repay. */
const APPENDED_BYTES_MIN = 512;

export const isWorthAppending = (value: Uint8Array | undefined): boolean =>
  value !== undefined && value.length >= APPENDED_BYTES_MIN;

export class TableWriter {
  readonly #table: Table;
  readonly #appended: (appended: boolean) => void;
  /** No key of the table is above this one, including those that are still being written. */
  #highest: Uint8Array;

  /** @param refused called if LMDB has skipped an append, within one microtask after the promise of its batch is fulfilled */
  constructor(table: Table, refused: () => void) {
    this.#table = table;
    this.#appended = (appended) => {
      if (!appended) refused();
    };
    const [last = EMPTY_BYTES] = table.getKeys({ reverse: true, limit: 1 });
    this.#highest = last;
  }

  /** Call this inside a batch, whose promise reports a failed commit. The key must not change afterwards. */
  write(key: Uint8Array, value: Uint8Array | undefined, mayAppend: boolean): void {
    if (value === undefined) return void this.#table.remove(key);
    // A table that may not append now never will.
    const isHighest = mayAppend && compareBytes(key, this.#highest) > 0;
    if (isHighest) this.#highest = key;
    if (!isHighest || !isWorthAppending(value)) void this.#table.put(key, value);
    else (this.#table as unknown as AppendingTable).put(key, value, APPEND).then(this.#appended, reportedByBatch);
  }
}

const reportedByBatch = (): void => {};
