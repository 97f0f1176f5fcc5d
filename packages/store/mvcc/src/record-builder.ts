// Gives a builder the records of a new generation, in the order of their revisions, and makes the index from them.
import { toBinaryString } from '@reknit/base';
import { LongKeys } from './long-keys.js';
import { INDEX, indexKeyOfBytes, isLong, LONG, longIndexKey, RECORDS, recordKey } from './page-keys.js';
import type { PagesBuilder } from './pages.js';
import { indexValueOfRecord, recordKeyView } from './record-codec.js';

export class RecordBuilder {
  readonly #builder: PagesBuilder<unknown>;
  readonly #salt: number;
  readonly #longKeys: Pick<LongKeys, 'idFor'>;

  constructor(builder: PagesBuilder<unknown>, salt: number, longKeys: Pick<LongKeys, 'idFor'> = new LongKeys()) {
    this.#longKeys = longKeys;
    this.#builder = builder;
    this.#salt = salt;
  }

  /** The record is borrowed. */
  add(main: number, sub: number, record: Uint8Array): void {
    const key = recordKeyView(record);
    const at = this.placeOf(key, main, sub);
    this.#builder.insert(isLong(key) ? LONG : INDEX, at, indexValueOfRecord(at, record, this.#salt));
    this.#builder.append(RECORDS, recordKey(main, sub), record);
  }

  /** Returns the key of a version's index entry, in scratch space. */
  placeOf(key: Uint8Array, main: number, sub: number): Uint8Array {
    return isLong(key)
      ? longIndexKey(this.#longKeys.idFor(toBinaryString(key)), main, sub)
      : indexKeyOfBytes(key, 0, key.length, main, sub);
  }
}
