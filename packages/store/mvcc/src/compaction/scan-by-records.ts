// Finds a compaction's removals from the versions written since the last one, oldest first. It looks up the version that each one
// supersedes, and takes the version itself if it is a tombstone and the newest of its key. It also finds all that an interrupted
// compaction has left.
import { copyOf, toBinaryString } from '@reknit/base';
import {
  INDEX,
  indexKey,
  isLong,
  isSameKey,
  LONG,
  longIndexKey,
  mainOfIndex,
  mainOfRecord,
  RECORDS,
  recordKey,
  SUB_MAX,
  subOfIndex,
  subOfRecord,
} from '../page-keys.js';
import type { ReadView } from '../read-view.js';
import { checkRecord, recordDeleted, recordKeyView, type Version } from '../record-codec.js';
import { extraCost } from '../slicing.js';
import type { RemovalScan, Removals, ScanOutcome } from './removals.js';

/** About a millisecond of work. */
const RECORDS_PER_STEP = 250;

export class ScanByRecords implements RemovalScan {
  readonly #to: number;
  /** The key at which the scan continues. */
  readonly #from: Uint8Array;

  constructor(from: number, to: number) {
    this.#from = copyOf(recordKey(Math.max(from, 0), 0));
    this.#to = to;
  }

  step(readView: ReadView, removals: Removals): ScanOutcome {
    const range = { from: copyOf(this.#from), to: copyOf(recordKey(this.#to + 1, 0)) };
    // A flush that `direct` may show early adds only later records.
    const records = readView.view.range(RECORDS, { ...range, verified: true, direct: true });
    try {
      for (let left = RECORDS_PER_STEP; left > 0; left--) {
        const next = records.next();
        if (next.done === true) return 'ended';
        left -= extraCost(next.value[1].length);
        const version = { main: mainOfRecord(next.value[0]), sub: subOfRecord(next.value[0]) };
        this.#visit(readView, removals, version, next.value[1]);
        this.#from.set(recordKey(version.main, version.sub + 1));
      }
    } finally {
      records.return?.();
    }
    return removals.fullness >= 1 ? 'full' : 'more';
  }

  #visit(readView: ReadView, removals: Removals, version: Version, record: Uint8Array): void {
    const { main, sub } = version;
    checkRecord(main, sub, record, readView.salt);
    const key = toBinaryString(recordKeyView(record));
    const tombstone = recordDeleted(record) && main < this.#to;
    const older = this.#indexFrom(readView, key, sub > 0 ? main : main - 1, sub > 0 ? sub - 1 : SUB_MAX);
    // A version written exactly at the compact revision stays, because a watch may still start at it.
    if (older !== undefined && mainOfIndex(older) < this.#to)
      removals.addSuperseded(tableOf(key), older, removals.depths.add(version, older));
    if (tombstone) this.#removeTombstone(readView, removals, key, version);
  }

  /** A superseded tombstone is skipped here. It is removed when the version that supersedes it is visited. */
  #removeTombstone(readView: ReadView, removals: Removals, key: string, version: Version): void {
    const { main, sub } = version;
    const newest = this.#indexFrom(readView, key, this.#to, SUB_MAX);
    const depth = Math.max(removals.depths.foundBy(version), 0);
    if (newest !== undefined && isVersion(newest, main, sub)) return removals.addTombstone(version, tableOf(key), newest, depth);
    const own = this.#indexFrom(readView, key, main, sub);
    const halfRemoved = own === undefined || !isVersion(own, main, sub);
    if (halfRemoved) removals.addTombstone(version, tableOf(key), undefined, depth);
  }

  /** The place in the index of the newest version at or before (main, sub). It is borrowed until the next read. */
  #indexFrom(readView: ReadView, key: string, main: number, sub: number): Uint8Array | undefined {
    const from = place(readView, key, main, sub);
    if (from === undefined) return undefined;
    const entry = readView.view.first(tableOf(key), { from, keysOnly: true });
    return entry !== undefined && isSameKey(entry[0], from) ? entry[0] : undefined;
  }
}

function place(readView: ReadView, key: string, main: number, sub: number): Uint8Array | undefined {
  if (!isLong(key)) return indexKey(key, main, sub);
  const id = readView.longKeys.idOf(key);
  return id === undefined ? undefined : longIndexKey(id, main, sub);
}

const isVersion = (place: Uint8Array, main: number, sub: number): boolean =>
  mainOfIndex(place) === main && subOfIndex(place) === sub;

const tableOf = (key: string): string => (isLong(key) ? LONG : INDEX);
