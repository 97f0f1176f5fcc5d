// Reads every stored row once and checks it against its checksum, in slices, each over the newest view: no old one is held that would
// keep pages from being used again. It also proves that no version is missing: each is stored twice, as a record and as an index entry,
// in different pages and in a different order, and each of the two must find the other.
// Versions that are stored after the first step are left to the next scrub, or steady writes would keep this one from ending.
// A scrub *at once* first tries index-match.ts, and looks at records and index one by one only if that fails.
import { copyOf, toBinaryString } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { indexMatchesRecords } from './index-match.js';
import { decodeRow } from './leases/lease-rows.js';
import { readCompacted, readState, type StoredState } from './meta.js';
import {
  INDEX,
  indexKey,
  isLong,
  LEASES,
  LONG,
  longIndexKey,
  META,
  mainOfIndex,
  mainOfRecord,
  placeAtRevision,
  RECORDS,
  recordKey,
  subOfIndex,
  subOfRecord,
} from './page-keys.js';
import type { ReadView } from './read-view.js';
import { checkRecord, decodeIndexEntry, recordDeleted, recordKeyView } from './record-codec.js';
import { extraCost } from './slicing.js';
import type { Job, ScrubResult } from './types.js';

/** About a millisecond of work at 256-byte values. */
const CHECKED_PER_STEP = 200;
/** New index entries lie among the old ones. Passing one costs this share of a check. */
const SKIP_COST = 1 / 20;
/** One scan reports at most this many damaged rows. A longer list would not change what has to be done. */
const FOUND_MAX = 16;

export interface ScrubTarget {
  readonly readView: ReadView;
  readonly stored: StoredState;
}

export class ScrubJob implements Job<ScrubResult> {
  readonly #target: () => ScrubTarget | undefined;
  #tables: readonly string[] = [RECORDS, INDEX, LONG, LEASES, META];
  #from: Uint8Array = new Uint8Array(1);
  #lastRevision: number | undefined;
  #checked = 0;
  readonly #damaged: CorruptRecordError[] = [];

  /** @param target returns the newest target, or undefined once the key space is closed */
  constructor(target: () => ScrubTarget | undefined, pace: 'in-slices' | 'at-once' = 'in-slices') {
    this.#target = target;
    const readView = pace === 'at-once' ? target()?.readView : undefined;
    if (readView !== undefined && indexMatchesRecords(readView)) this.#tables = [LEASES, META];
  }

  step(): ScrubResult | undefined {
    const target = this.#target();
    const [table] = this.#tables;
    if (target === undefined || table === undefined) return { checked: this.#checked, damaged: this.#damaged };
    // The scan goes on behind a damaged row, but cannot get past a damaged page.
    if (this.#noting(() => this.#scanSome(table, target)) === 'more') return undefined;
    this.#tables = this.#tables.slice(1);
    this.#from = new Uint8Array(1);
    return undefined;
  }

  cancel(): void {
    this.#tables = [];
  }

  #scanSome(table: string, target: ScrubTarget): 'more' | 'done' {
    this.#lastRevision ??= target.stored.revision;
    let left = CHECKED_PER_STEP;
    for (const [borrowed, value] of target.readView.view.range(table, { from: this.#from, verified: true })) {
      if (left <= 0) {
        this.#from = copyOf(borrowed);
        return 'more';
      }
      if ((table === INDEX || table === LONG) && mainOfIndex(borrowed) > this.#lastRevision) {
        left -= SKIP_COST;
        continue;
      }
      const at = copyOf(borrowed);
      left -= 1 + extraCost(value.length);
      this.#checked++;
      this.#noting(() => checkRow(table, at, value, target));
      // This test follows the check, because a damaged key can look like a new one.
      if (table === RECORDS && mainOfRecord(at) > this.#lastRevision) break;
    }
    return 'done';
  }

  #noting<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof CorruptRecordError)) throw error;
      if (this.#damaged.length < FOUND_MAX) this.#damaged.push(error);
      return undefined;
    }
  }
}

function checkRow(table: string, at: Uint8Array, value: Uint8Array, target: ScrubTarget): void {
  const { view, salt } = target.readView;
  if (table === RECORDS) return checkIndexed(at, value, target);
  if (table === LEASES) return void decodeRow(at, value, salt);
  if (table !== META) return checkRecorded(table, at, value, target);
  readCompacted(view, salt);
  if (readState(view, salt) === undefined) throw new CorruptRecordError(META, at, 'the state record is missing');
}

function checkIndexed(at: Uint8Array, record: Uint8Array, { readView, stored }: ScrubTarget): void {
  const [main, sub] = [mainOfRecord(at), subOfRecord(at)];
  checkRecord(main, sub, record, readView.salt);
  // An unfinished flush has written the record first. An unfinished compaction has removed a tombstone's index entry first.
  if (main > stored.revision || (main < stored.compactRevision && recordDeleted(record))) return;
  const key = toBinaryString(recordKeyView(record));
  const [table, place] = isLong(key)
    ? [LONG, longIndexKey(readView.longKeys.idOf(key) ?? 0, main, sub)]
    : [INDEX, indexKey(key, main, sub)];
  if (readView.view.get(table, place) === undefined)
    throw new CorruptRecordError(table, place, 'the entry of a stored record is missing');
}

function checkRecorded(table: string, at: Uint8Array, value: Uint8Array, { readView, stored }: ScrubTarget): void {
  const { main, sub, deleted } = decodeIndexEntry('', at, value, readView.salt);
  if (main > stored.revision || readView.view.get(RECORDS, recordKey(main, sub)) !== undefined) return;
  // An unfinished compaction has removed the record of a superseded version first.
  if (main < stored.compactRevision) {
    const newest = readView.view.first(table, { from: placeAtRevision(at, stored.compactRevision) });
    if (deleted || newest === undefined || mainOfIndex(newest[0]) !== main || subOfIndex(newest[0]) !== sub) return;
  }
  throw new CorruptRecordError(RECORDS, recordKey(main, sub), 'a record that the index names is missing');
}
