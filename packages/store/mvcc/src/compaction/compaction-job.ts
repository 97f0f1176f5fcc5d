// Physical compaction removes from the pages what a compaction has made invisible, in bounded batches. It only works up to a
// compact revision that is itself flushed, so that after a crash no reader may ask for a version that is gone.
//
// A scan collects many removals, which are then written in the order that removals.ts gives. Work that a crash interrupted is
// simply repeated.
import { unreachable } from '@reknit/base';
import { compactedWrite } from '../meta.js';
import { LONG, RECORDS } from '../page-keys.js';
import type { PageWrite } from '../pages.js';
import type { ReadView } from '../read-view.js';
import type { Work } from '../slicing.js';
import type { Job, OperationCounts } from '../types.js';
import { collectedBytesFor, type RemovalScan, Removals } from './removals.js';
import { isWorthScanningIndex, ScanByIndex } from './scan-by-index.js';
import { ScanByRecords } from './scan-by-records.js';

/**
 * A flush waits for one batch at most. A batch must remove more versions than a flush adds, or compaction would fall behind the
 * writers. So it has one write for every so many bytes of a flush.
 */
const FLUSH_BYTES_PER_WRITE = 80;

export interface CompactionTarget {
  /** Physical compaction is complete up to here. */
  readonly from: number;
  readonly to: number;
  /** The last compaction of these pages may have stopped halfway. */
  readonly resumes: boolean;
  /** The number of live keys. */
  readonly keys: number;
  readonly counts: OperationCounts;
  readonly flushBytes: number;
  /** The memory for removals that are not written yet; removals.ts has the default. */
  readonly collectedBytesMax?: number;
  /** Returns the newest read view. Every step asks again, so that no old view prevents the reuse of pages. */
  readView(): ReadView;
  /** Returns false once an installed snapshot has replaced the pages, which leaves nothing to do. */
  isCurrent(): boolean;
  write(batch: Iterable<PageWrite>, done: (error: Error | undefined) => void): void;
  /** Called when a batch is durable and more will follow. */
  advanced(): void;
  /** Returns the work of forgetting long keys, if this many removed versions of them make it due. */
  sweep?(removed: number): Work<void> | undefined;
  /** Called once, when all removals are durable. */
  finished(): void;
  /** Called once if it ends without having finished. */
  cancelled(): void;
}

type State =
  | { readonly kind: 'scanning' }
  | { readonly kind: 'removing'; readonly scanEnded: boolean }
  | { readonly kind: 'sweeping'; readonly sweep: Work<void> }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'finished' }
  | { readonly kind: 'closed' };

export class CompactionJob implements Job<true> {
  readonly #target: CompactionTarget;
  readonly #batchWritesMax: number;
  readonly #collectedBytesMax: number;
  #scan: RemovalScan | undefined;
  #removals: Removals;
  #writing = false;
  #removedOfLongKeys = 0;
  #state: State = { kind: 'scanning' };

  constructor(target: CompactionTarget) {
    this.#target = target;
    this.#collectedBytesMax = target.collectedBytesMax ?? collectedBytesFor(target.keys);
    this.#removals = new Removals(this.#collectedBytesMax);
    this.#batchWritesMax = Math.ceil(target.flushBytes / FLUSH_BYTES_PER_WRITE);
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
      case 'sweeping':
        if (state.sweep.next().done === true) this.#finish();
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
    const { from, to, resumes, keys } = this.#target;
    this.#scan ??=
      !resumes && isWorthScanningIndex(readView, from, to, keys) ? new ScanByIndex(from, to) : new ScanByRecords(from, to);
    const outcome = this.#scan.step(readView, this.#removals);
    if (outcome === 'full' || outcome === 'ended') this.#state = { kind: 'removing', scanEnded: outcome === 'ended' };
    if (outcome !== 'given-up') return;
    this.#scan = new ScanByRecords(from, to);
    this.#removals = new Removals(this.#collectedBytesMax);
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
      if (write.table === LONG) this.#removedOfLongKeys++;
      yield write;
    }
    if (end !== undefined) yield end;
  }

  #written(last: boolean): void {
    if (this.#removals.size === 0) {
      this.#removals = new Removals(this.#collectedBytesMax);
      this.#state = { kind: 'scanning' };
    }
    const sweep = last ? this.#target.sweep?.(this.#removedOfLongKeys) : undefined;
    if (sweep !== undefined) this.#state = { kind: 'sweeping', sweep };
    if (last && sweep === undefined) this.#finish();
    else this.#target.advanced();
  }

  #finish(): void {
    this.#state = { kind: 'finished' };
    this.#target.finished();
  }
}
