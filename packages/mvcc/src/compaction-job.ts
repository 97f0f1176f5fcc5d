// Physical compaction removes from the pages what a compaction has made invisible, in bounded batches. It only works up to a
// compact revision that is itself flushed, so that after a crash no reader may ask for a version that is gone.
//
// It visits the versions written since the last compaction, oldest first. It removes the version that each one supersedes, and the
// version itself if it is a tombstone and the newest of its key. Work that a crash interrupted is simply repeated. It collects
// many removals before it writes them, in the order that removals.ts gives.
import { copyOf, toBinaryString, unreachable } from '@reknit/base';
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
import { Removals, type Version } from './removals.js';
import { extraCost } from './slicing.js';
import type { Job, OperationCounts } from './types.js';

/** About a millisecond of work. */
const RECORDS_PER_STEP = 250;
/** This holds the removals of about 400,000 versions. The more are sorted together, the fewer pages are written. */
const COLLECTED_BYTES_MAX = 32 * 1024 * 1024;
/**
 * A flush waits for one batch at most. A batch must remove more versions than a flush adds, or compaction would fall behind the
 * writers. So it has one write for every so many bytes of a flush.
 */
const FLUSH_BYTES_PER_WRITE = 80;

export interface CompactionTarget {
  /** Physical compaction is complete up to here. */
  readonly from: number;
  readonly to: number;
  readonly counts: OperationCounts;
  readonly flushBytes: number;
  /** Returns the newest read view. Every step asks again, so that no old view prevents the reuse of pages. */
  readView(): ReadView;
  /** Returns false once an installed snapshot has replaced the pages, which leaves nothing to do. */
  isCurrent(): boolean;
  write(batch: Iterable<PageWrite>, done: (error: Error | undefined) => void): void;
  /** Called when a batch is durable and more will follow. */
  advanced(): void;
  /** Called once, when all removals are durable. */
  finished(): void;
  /** Called once if it ends without having finished. */
  cancelled(): void;
}

type State =
  | { readonly kind: 'scanning' }
  | { readonly kind: 'removing'; readonly scanEnded: boolean }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'finished' }
  | { readonly kind: 'closed' };

export class CompactionJob implements Job<true> {
  readonly #target: CompactionTarget;
  /** The key at which the scan continues. */
  readonly #from: Uint8Array;
  readonly #batchWritesMax: number;
  #removals = new Removals();
  #writing = false;
  #state: State = { kind: 'scanning' };

  constructor(target: CompactionTarget) {
    this.#target = target;
    this.#batchWritesMax = Math.ceil(target.flushBytes / FLUSH_BYTES_PER_WRITE);
    this.#from = copyOf(recordKey(Math.max(target.from, 0), 0));
  }

  step(): true | undefined {
    if (!this.#target.isCurrent()) this.cancel();
    const state = this.#state;
    switch (state.kind) {
      case 'scanning':
        this.#scanSome(this.#target.readView());
        if (this.#state.kind === 'removing') this.#writeNext(this.#state.scanEnded);
        return undefined;
      case 'removing':
        this.#writeNext(state.scanEnded);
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
    const range = { from: copyOf(this.#from), to: copyOf(recordKey(this.#target.to + 1, 0)) };
    // A flush that `direct` may show early adds only later records.
    const records = readView.view.range(RECORDS, { ...range, verified: true, direct: true });
    try {
      for (let left = RECORDS_PER_STEP; left > 0; left--) {
        const next = records.next();
        if (next.done === true) {
          this.#state = { kind: 'removing', scanEnded: true };
          return;
        }
        left -= extraCost(next.value[1].length);
        const version = { main: mainOfRecord(next.value[0]), sub: subOfRecord(next.value[0]) };
        this.#visit(readView, version, next.value[1]);
        this.#from.set(recordKey(version.main, version.sub + 1));
      }
    } finally {
      records.return?.();
    }
    if (this.#removals.bytes >= COLLECTED_BYTES_MAX) this.#state = { kind: 'removing', scanEnded: false };
  }

  #writeNext(scanEnded: boolean): void {
    if (this.#writing) return;
    const last = scanEnded && this.#removals.size <= this.#batchWritesMax;
    this.#writing = true;
    this.#target.write(this.#batch(last ? compactedWrite(this.#target.to, this.#target.readView().salt) : undefined), (error) => {
      this.#writing = false;
      if (this.#state.kind === 'closed') return;
      if (error !== undefined) this.#state = { kind: 'failed', error };
      else this.#written(last);
    });
  }

  *#batch(end: PageWrite | undefined): Generator<PageWrite> {
    for (const write of this.#removals.take(this.#batchWritesMax)) {
      if (write.table === RECORDS) this.#target.counts.compactedVersions++;
      yield write;
    }
    if (end !== undefined) yield end;
  }

  #written(last: boolean): void {
    if (this.#removals.size === 0) {
      this.#removals = new Removals();
      this.#state = { kind: last ? 'finished' : 'scanning' };
    }
    if (last) this.#target.finished();
    else this.#target.advanced();
  }

  #visit(readView: ReadView, version: Version, record: Uint8Array): void {
    const { main, sub } = version;
    checkRecord(main, sub, record, readView.salt);
    const key = toBinaryString(recordKeyView(record));
    const tombstone = recordDeleted(record) && main < this.#target.to;
    const older = this.#indexFrom(readView, key, sub > 0 ? main : main - 1, sub > 0 ? sub - 1 : SUB_MAX);
    // A version written exactly at the compact revision stays, because a watch may still start at it.
    if (older !== undefined && mainOfIndex(older) < this.#target.to) this.#removals.addSuperseded(version, tableOf(key), older);
    if (tombstone) this.#removeTombstone(readView, key, version);
  }

  /** A superseded tombstone is skipped here. It is removed when the version that supersedes it is visited. */
  #removeTombstone(readView: ReadView, key: string, version: Version): void {
    const { main, sub } = version;
    const newest = this.#indexFrom(readView, key, this.#target.to, SUB_MAX);
    if (newest !== undefined && isVersion(newest, main, sub)) return this.#removals.addTombstone(version, tableOf(key), newest);
    const own = this.#indexFrom(readView, key, main, sub);
    const halfRemoved = own === undefined || !isVersion(own, main, sub);
    if (halfRemoved) this.#removals.addTombstone(version, tableOf(key), undefined);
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
