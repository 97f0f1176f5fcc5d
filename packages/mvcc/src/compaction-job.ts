// Physical compaction removes from the pages what a compaction has made invisible, in bounded batches. It only works up to a
// compact revision that is itself flushed, so that after a crash no reader may ask for a version that is gone.
//
// It visits the versions written since the last compaction, oldest first. It removes the version that each one supersedes, and the
// version itself if it is a tombstone and the newest of its key. Work that a crash interrupted is simply repeated. The order
// within a batch makes every prefix safe: a superseded record is removed before the index entry that leads to it, and a
// tombstone's index entry before the record that leads to it.
import { toBinaryString, unreachable } from '@reknit/base';
import { copyOf } from './copy.js';
import { compactedWrite } from './meta.js';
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
} from './page-keys.js';
import type { PageWrite } from './pages.js';
import type { ReadView } from './read-view.js';
import { checkRecord, recordDeleted, recordKeyView } from './record-codec.js';
import { extraCost } from './slicing.js';
import type { Job, OperationCounts } from './types.js';

/** About half a millisecond of work. */
const RECORDS_PER_STEP = 100;
/**
 * The writes that may accumulate while a batch is under way. It must exceed one flush, or compaction would fall behind the
 * writers.
 */
const BATCH_WRITES_MAX = 50_000;

export interface CompactionTarget {
  /** Physical compaction is complete up to here. */
  readonly from: number;
  readonly to: number;
  readonly counts: OperationCounts;
  /** Returns the newest read view. Every step asks again, so that no old view prevents the reuse of pages. */
  readView(): ReadView;
  /** Returns false once an installed snapshot has replaced the pages, which leaves nothing to do. */
  isCurrent(): boolean;
  write(batch: readonly PageWrite[], done: (error: Error | undefined) => void): void;
  /** Called when a batch is durable and more will follow. */
  advanced(): void;
  /** Called once, when all removals are durable. */
  finished(): void;
  /** Called once if it ends without having finished. */
  cancelled(): void;
}

type State =
  | { readonly kind: 'scanning' | 'scanned' }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'finished' }
  | { readonly kind: 'closed' };

export class CompactionJob implements Job<true> {
  readonly #target: CompactionTarget;
  /** The key at which the scan continues. */
  #from: Uint8Array;
  #batch: PageWrite[] = [];
  #writing = false;
  #state: State = { kind: 'scanning' };

  constructor(target: CompactionTarget) {
    this.#target = target;
    this.#from = copyOf(recordKey(Math.max(target.from, 0), 0));
  }

  step(): true | undefined {
    if (!this.#target.isCurrent()) this.cancel();
    const state = this.#state;
    switch (state.kind) {
      case 'scanning':
        if (this.#batch.length < BATCH_WRITES_MAX) this.#scanSome(this.#target.readView());
        this.#writeNext();
        return undefined;
      case 'scanned':
        this.#writeNext();
        return undefined;
      case 'failed':
        this.cancel();
        throw state.error;
      case 'finished':
      case 'closed':
        return true;
      default:
        return unreachable(state);
    }
  }

  cancel(): void {
    if (this.#state.kind === 'closed' || this.#state.kind === 'finished') return;
    this.#state = { kind: 'closed' };
    this.#target.cancelled();
  }

  #scanSome(readView: ReadView): void {
    const range = { from: this.#from, to: copyOf(recordKey(this.#target.to + 1, 0)) };
    const records = readView.view.range(RECORDS, { ...range, verified: true });
    try {
      for (let left = RECORDS_PER_STEP; left > 0; left--) {
        const next = records.next();
        if (next.done === true) return this.#endScan(readView.salt);
        left -= extraCost(next.value[1].length);
        this.#visit(readView, next.value[0], next.value[1], this.#batch);
      }
    } finally {
      records.return?.();
    }
  }

  #endScan(salt: number): void {
    this.#batch.push(compactedWrite(this.#target.to, salt));
    this.#state = { kind: 'scanned' };
  }

  /** The scan goes on while a batch is under way: it may have to wait for a whole flush. */
  #writeNext(): void {
    if (this.#writing || this.#batch.length === 0) return;
    const batch = this.#batch;
    const last = this.#state.kind === 'scanned';
    this.#batch = [];
    this.#writing = true;
    for (const { table } of batch) if (table === RECORDS) this.#target.counts.compactedVersions++;
    this.#target.write(batch, (error) => {
      this.#writing = false;
      if (this.#state.kind === 'closed') return;
      if (error !== undefined) this.#state = { kind: 'failed', error };
      else this.#written(last);
    });
  }

  #written(last: boolean): void {
    if (last) this.#state = { kind: 'finished' };
    if (last) this.#target.finished();
    else this.#target.advanced();
  }

  #visit(readView: ReadView, at: Uint8Array, record: Uint8Array, batch: PageWrite[]): void {
    const main = mainOfRecord(at);
    const sub = subOfRecord(at);
    this.#from = copyOf(recordKey(main, sub + 1));
    checkRecord(main, sub, record, readView.salt);
    const key = toBinaryString(recordKeyView(record));
    const tombstone = recordDeleted(record) && main < this.#target.to;
    const table = isLong(key) ? LONG : INDEX;
    const older = this.#indexFrom(readView, key, sub > 0 ? main : main - 1, sub > 0 ? sub - 1 : SUB_MAX);
    // A version written exactly at the compact revision stays, because a watch may still start at it.
    if (older !== undefined && mainOfIndex(older) < this.#target.to) {
      batch.push(removal(RECORDS, recordKey(mainOfIndex(older), subOfIndex(older)).slice()), removal(table, older));
    }
    if (tombstone) this.#removeTombstone(readView, key, main, sub, batch);
  }

  /** A superseded tombstone is skipped here. It is removed when the version that supersedes it is visited. */
  #removeTombstone(readView: ReadView, key: string, main: number, sub: number, batch: PageWrite[]): void {
    const newest = this.#indexFrom(readView, key, this.#target.to, SUB_MAX);
    if (newest !== undefined && isVersion(newest, main, sub)) {
      batch.push(removal(isLong(key) ? LONG : INDEX, newest), removal(RECORDS, recordKey(main, sub).slice()));
      return;
    }
    const own = this.#indexFrom(readView, key, main, sub);
    const halfRemoved = own === undefined || !isVersion(own, main, sub);
    if (halfRemoved) batch.push(removal(RECORDS, recordKey(main, sub).slice()));
  }

  /** The place in the index of the newest version at or before (main, sub). */
  #indexFrom(readView: ReadView, key: string, main: number, sub: number): Uint8Array | undefined {
    const from = place(readView, key, main, sub);
    if (from === undefined) return undefined;
    const entry = readView.view.first(isLong(key) ? LONG : INDEX, { from });
    return entry !== undefined && isSameKey(entry[0], from) ? copyOf(entry[0]) : undefined;
  }
}

function place(readView: ReadView, key: string, main: number, sub: number): Uint8Array | undefined {
  if (!isLong(key)) return indexKey(key, main, sub);
  const id = readView.longKeys.idOf(key);
  return id === undefined ? undefined : longIndexKey(id, main, sub);
}

const isVersion = (place: Uint8Array, main: number, sub: number): boolean =>
  mainOfIndex(place) === main && subOfIndex(place) === sub;

const removal = (table: string, key: Uint8Array): PageWrite => ({ table, key, value: undefined });
