// Puts the writes of one table into transactions. A key above all others may be appended, which needs no search and leaves full pages
// behind. LMDB's usual split moves one entry to the new page, so pages of a few large records would stay up to half empty.
//
// LMDB skips an append that damage has put out of order, and commits the rest. What depends on an append must therefore wait
// for its outcome, unless the generation is staged.
import { internalsOf, type Table } from './native.js';
import type { WriteTransaction } from './write-transaction.js';

export class TableWriter {
  readonly #number: number;
  /** No key of the table is above the first `#highestBytes` of these, including those that are still being written. */
  #highest: Uint8Array;
  #highestBytes: number;

  constructor(table: Table) {
    this.#number = internalsOf(table).db.dbi;
    const [last = []] = table.getKeys({ reverse: true, limit: 1 });
    this.#highest = new Uint8Array(last);
    this.#highestBytes = last.length;
  }

  /** Returns whether the write is an append. */
  write(transaction: WriteTransaction, key: Uint8Array, value: Uint8Array | undefined, mayAppend: boolean): boolean {
    if (value === undefined) {
      transaction.remove(this.#number, key);
      return false;
    }
    const isHighest = this.#isAboveAll(key);
    if (isHighest) this.#raise(key);
    transaction.put(this.#number, key, value, mayAppend && isHighest);
    return mayAppend && isHighest;
  }

  #isAboveAll(key: Uint8Array): boolean {
    const highest = this.#highest;
    const length = Math.min(key.length, this.#highestBytes);
    for (let at = 0; at < length; at++) if (key[at] !== highest[at]) return key[at]! > highest[at]!;
    return key.length > this.#highestBytes;
  }

  #raise(key: Uint8Array): void {
    if (key.length > this.#highest.length) this.#highest = new Uint8Array(key.length);
    this.#highest.set(key);
    this.#highestBytes = key.length;
  }
}
