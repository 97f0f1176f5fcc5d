// Keys that are too long for the durable index are stored there under a number. This table maps numbers to keys and keeps the keys
// in order, in memory (as etcd does for all keys). It is rebuilt from the records at every start.
//
// The numbers are local to this member: nothing that is sent or compared depends on them. A key is forgotten some time after a
// compaction has removed its last version. Each read view has its own snapshot of the table, so long-running readers stay correct.
import { toBinaryString } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { idOfLong, LONG, longCeiling, mainOfIndex, RECORDS, recordKey, subOfIndex } from './page-keys.js';
import type { PagesView } from './pages.js';
import { checkRecord, recordKeyView } from './record-codec.js';
import { extraCost, Slice, type Work } from './slicing.js';
import { type SortedCursor, SortedMap } from './sorted-map.js';

/** A sweep looks at all keys, so it waits until the removed versions amount to this share of them. */
const REMOVED_SHARE_MIN = 0.25;

export class LongKeys {
  readonly #ids: SortedMap<number>;
  #next = 1;
  /** The versions that compactions have removed since the last sweep. */
  #removed = 0;

  constructor(ids: SortedMap<number> = new SortedMap()) {
    this.#ids = ids;
  }

  /** Returns the table as it is now, for reading only. */
  snapshot(): LongKeys {
    return new LongKeys(this.#ids.snapshot());
  }

  idOf(key: string): number | undefined {
    return this.#ids.get(key);
  }

  cursor(from: string): SortedCursor<number> {
    return this.#ids.cursor(from);
  }

  idFor(key: string): number {
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    this.#ids.set(key, this.#next);
    return this.#next++;
  }

  /**
   * Returns the work of forgetting the keys without versions, or undefined if that is not due yet.
   * @param removed the versions of long keys that a compaction has just removed
   * @param isInUse is asked about each key in the slice that would forget it
   */
  sweep(removed: number, isInUse: (key: string, id: number) => boolean): Work<void> | undefined {
    this.#removed += removed;
    return this.#removed > this.#ids.size * REMOVED_SHARE_MIN ? this.#forget(isInUse) : undefined;
  }

  *#forget(isInUse: (key: string, id: number) => boolean): Work<void> {
    const slice = new Slice();
    for (const cursor = this.#ids.cursor(''); cursor.key !== undefined; cursor.advance()) {
      if (!isInUse(cursor.key, cursor.value!)) this.#ids.delete(cursor.key);
      if (slice.spend(1 + extraCost(cursor.key.length))) yield;
    }
    this.#removed = 0;
  }

  static *read(view: PagesView, salt: number): Work<LongKeys> {
    const keys = new LongKeys();
    const slice = new Slice();
    let entry = view.first(LONG, {});
    while (entry !== undefined) {
      const id = idOfLong(entry[0]);
      const key = readKey(view, entry[0], salt);
      keys.#ids.set(key, id);
      keys.#next = id + 1;
      if (slice.spend(1 + extraCost(key.length))) yield;
      entry = view.first(LONG, { from: longCeiling(id) });
    }
    return keys;
  }
}

export function hasVersions(view: PagesView, id: number): boolean {
  const entry = view.first(LONG, { from: longCeiling(id - 1), keysOnly: true });
  return entry !== undefined && idOfLong(entry[0]) === id;
}

function readKey(view: PagesView, at: Uint8Array, salt: number): string {
  const main = mainOfIndex(at);
  const sub = subOfIndex(at);
  const record = view.get(RECORDS, recordKey(main, sub));
  if (record === undefined)
    throw new CorruptRecordError(RECORDS, recordKey(main, sub), 'a record that the index names is missing');
  checkRecord(main, sub, record, salt);
  return toBinaryString(recordKeyView(record));
}
