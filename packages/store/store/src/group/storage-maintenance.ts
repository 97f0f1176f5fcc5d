// Housekeeping of one group, off the request path: the overlay is flushed, the log shortened behind the flush, compacted
// revisions removed, keys counted. The order is what makes a crash harmless: the state is durable before the log's base moves over it.
import type { Millis } from '@reknit/base';
import { CorruptRecordError, type Job, type KeySpace } from '@reknit/mvcc';
import type { Clock } from '@reknit/runtime';

/**
 * A quiet group still flushes this often, so that a restart replays little. The delay is random, so that the members do not all
 * keep their disks busy at once and slow down every quorum.
 */
const FLUSH_INTERVAL_MIN: Millis = 3000;
const FLUSH_INTERVAL_SPREAD: Millis = 4000;
/** In this pause between two steps of a compaction clients get the loop, and a step that waits for the disk does not spin. */
const COMPACT_PAUSE: Millis = 1;
/** Large syncs of a compaction delay those of the log. So it writes at full speed only once nothing was applied for this long. */
const QUIET_AFTER: Millis = 1000;
/** A compaction that waits for another group's asks this often. */
const PERMIT_PAUSE: Millis = 20;
/** The pause after each millisecond of counting, while entries are being applied. */
const COUNT_PAUSE_BUSY: Millis = 10;

/** A smaller state reaches a new replica by the log before that can delay anything else. */
const SNAPSHOT_PREFERRED_BYTES = 4 * 1024 * 1024;

/** Limits how many groups do one kind of work at once. */
export interface Permit {
  /** Returns false if the work must wait. The holder may take it again. */
  take(): boolean;
  release(): void;
}

export interface MaintenanceOptions {
  /** The base moves after this many applied entries (etcd's --snapshot-count). */
  readonly snapshotCount: number;
  /** This many entries are kept for followers that are a little behind (etcd's --snapshot-catchup-entries). */
  readonly catchupEntries: number;
  /** Returns a uniform number in [0, 1). */
  readonly random: () => number;
  readonly permits?: { readonly flush: Permit; readonly compaction: Permit; readonly counting?: Permit | undefined } | undefined;
}

export interface MaintenanceCallbacks {
  /** Returns the highest index that the local log holds durably. */
  durableIndex(): number;
  base(): number;
  /** The base must not move beyond this index now, because the later entries are needed. */
  baseMax(): number;
  /** Returns the highest index, up to `limit`, through which the entries lie in segments that should go. */
  oldThrough(limit: number): number;
  /** Returns `index`, or a lower one if a member that is behind is better served by the log than by a snapshot. */
  sparingLaggards?(index: number): number;
  moveBase(index: number): void;
  /** The state may still be changed for the flush that begins now. */
  beforeFlush?(): void;
  /** A flush has freed memory. @param took its duration in ms */
  flushed(took: Millis): void;
  /** A compaction or a count met damage and was given up. */
  damaged(damage: string): void;
  /** A flush or a compaction could not be written. */
  failed(error: Error): void;
}

export interface StateSize {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** The part of `inUseBytes` that is only in memory and in the log so far. */
  readonly unflushedBytes: number;
}

/** Exactly one of the two is called, once. */
export interface CompactionWaiter {
  /** Everything below the compaction is physically gone. */
  done(): void;
  closed(): void;
}

export class StorageMaintenance {
  readonly #space: KeySpace;
  readonly #clock: Clock;
  readonly #options: MaintenanceOptions;
  readonly #callbacks: MaintenanceCallbacks;
  #flushing = false;
  #counting = false;
  #awaitsCounting = false;
  #flushAt: Millis;
  #inUseBeforeFlush = 0;
  #compaction: Job<true> | undefined;
  #compacted: CompactionWaiter[] = [];
  /** The applied index at the last tick, and when it had last changed. */
  #lastApplied = { index: 0, at: Number.NEGATIVE_INFINITY };
  #closed = false;

  constructor(space: KeySpace, clock: Clock, options: MaintenanceOptions, callbacks: MaintenanceCallbacks) {
    this.#space = space;
    this.#clock = clock;
    this.#options = options;
    this.#callbacks = callbacks;
    this.#flushAt = this.#nextFlush(clock.now());
  }

  /** While true the state machine applies no further than the local log is durable, so that the flush becomes possible. */
  get flushWanted(): boolean {
    return !this.#flushing && this.#space.flushDue;
  }

  tick(now: Millis): void {
    const { applied, flushed } = this.#space;
    if (applied.index !== this.#lastApplied.index) this.#lastApplied = { index: applied.index, at: now };
    if (this.#closed || this.#flushing || this.#space.midEntry) return;
    if (!this.#counting) this.#countStep(now);
    if (this.#callbacks.base() < flushed.index) this.#dropOldSegments(flushed.index);
    if (applied.index === flushed.index) return;
    if (applied.index > this.#callbacks.durableIndex()) return;
    if (this.#space.flushDue || now >= this.#flushAt) this.#flush(now);
  }

  /** Nothing waits for a tick that could not wait for a second. */
  get isIdle(): boolean {
    return !this.#awaitsCounting && !this.flushWanted;
  }

  /** Flushes at the next tick at which that is possible. */
  flushSoon(): void {
    this.#flushAt = Number.NEGATIVE_INFINITY;
  }

  /** Moves the log's base past a damaged entry, as soon as the state durably contains it. */
  dropLogThrough(index: number): void {
    const { applied, flushed } = this.#space;
    if (flushed.index >= index) this.#moveBase(index);
    else if (applied.index >= index) this.flushSoon();
  }

  /**
   * Drops the first entry of a large state's log, so that an empty replica gets a snapshot. The whole log would travel on the main
   * link, at no limited rate, and be written twice.
   */
  preferSnapshot(): void {
    if (this.#space.statistics().inUseBytes >= SNAPSHOT_PREFERRED_BYTES) this.dropLogThrough(1);
  }

  get flushing(): boolean {
    return this.#flushing;
  }

  /** The size of the state, including an estimate of what is not flushed yet. */
  get size(): StateSize {
    const { sizeBytes, inUseBytes: stored, overlayBytes } = this.#space.statistics();
    // What a flush has written so far is still part of the overlay, and must not count twice.
    const inUseBytes = (this.#flushing ? Math.min(stored, this.#inUseBeforeFlush) : stored) + overlayBytes;
    return { sizeBytes: Math.max(sizeBytes, inUseBytes), inUseBytes, unflushedBytes: overlayBytes };
  }

  /** Revisions are removed once the compaction itself is flushed: until then a crash could bring them back to be read. */
  startCompaction(waiter?: CompactionWaiter): void {
    if (this.#closed) return waiter?.closed();
    if (waiter !== undefined) this.#compacted.push(waiter);
    this.#continueCompaction();
  }

  close(): void {
    this.#closed = true;
    this.#compaction?.cancel();
    this.#options.permits?.flush.release();
    this.#options.permits?.compaction.release();
    this.#options.permits?.counting?.release();
    for (const waiter of this.#takeWaiters()) waiter.closed();
  }

  #flush(now: Millis): void {
    if (this.#options.permits?.flush.take() === false) return;
    this.#flushing = true;
    this.#inUseBeforeFlush = this.#space.statistics().inUseBytes;
    this.#flushAt = this.#nextFlush(now);
    this.#callbacks.beforeFlush?.();
    this.#space.flush((error) => {
      this.#flushing = false;
      this.#options.permits?.flush.release();
      if (this.#closed) return;
      if (error !== undefined) return this.#callbacks.failed(error);
      this.#shorten();
      this.#continueCompaction();
      this.#callbacks.flushed(this.#clock.now() - now);
    });
  }

  #nextFlush(now: Millis): Millis {
    return now + FLUSH_INTERVAL_MIN + this.#options.random() * FLUSH_INTERVAL_SPREAD;
  }

  #shorten(): void {
    const flushed = this.#space.flushed.index;
    if (flushed - this.#callbacks.base() < this.#options.snapshotCount + this.#options.catchupEntries) return;
    const index = flushed - this.#options.catchupEntries;
    this.#moveBase(this.#callbacks.sparingLaggards?.(index) ?? index);
  }

  /** Large entries fill the disk long before `#shorten` has counted enough of them, and an idle group never has. */
  #dropOldSegments(flushed: number): void {
    this.#moveBase(this.#callbacks.oldThrough(Math.min(flushed, this.#callbacks.baseMax())));
  }

  #moveBase(index: number): void {
    const target = Math.min(index, this.#callbacks.baseMax());
    if (target > this.#callbacks.base()) this.#callbacks.moveBase(target);
  }

  #continueCompaction(): void {
    if (this.#closed || this.#compaction !== undefined) return;
    this.#compaction = this.#space.compactionJob(() => this.#clock.now() - this.#lastApplied.at < QUIET_AFTER);
    if (this.#compaction !== undefined) return this.#compactStep(this.#compaction);
    if (!this.#space.compactionFinished) return;
    for (const waiter of this.#takeWaiters()) waiter.done();
  }

  #takeWaiters(): readonly CompactionWaiter[] {
    const waiters = this.#compacted;
    this.#compacted = [];
    return waiters;
  }

  #countStep(now: Millis): void {
    const permit = this.#options.permits?.counting;
    const host = now - this.#lastApplied.at < QUIET_AFTER ? 'busy' : 'quiet';
    this.#awaitsCounting = !this.#closed && permit?.take() === false;
    if (this.#closed || this.#awaitsCounting) return;
    this.#counting = this.#stepUnlessFailed({ step: () => this.#space.countAhead(host) }) === true;
    if (!this.#counting) return permit?.release();
    this.#clock.after(host === 'busy' ? COUNT_PAUSE_BUSY : COMPACT_PAUSE, () => this.#countStep(this.#clock.now()));
  }

  #stepUnlessFailed(job: Pick<Job<boolean>, 'step'>): boolean | undefined {
    try {
      return job.step() ?? false;
    } catch (error) {
      if (error instanceof CorruptRecordError) this.#callbacks.damaged(error.message);
      else this.#callbacks.failed(error instanceof Error ? error : new Error(String(error)));
      return undefined;
    }
  }

  #compactStep(job: Job<true>): void {
    if (this.#closed) return;
    const permit = this.#options.permits?.compaction;
    if (permit?.take() === false) return void this.#clock.after(PERMIT_PAUSE, () => this.#compactStep(job));
    const finished = this.#stepUnlessFailed(job);
    if (finished !== false) permit?.release();
    if (finished === undefined) {
      job.cancel();
      this.#compaction = undefined;
      for (const waiter of this.#takeWaiters()) waiter.closed();
      return;
    }
    if (!finished) {
      this.#clock.after(COMPACT_PAUSE, () => this.#compactStep(job));
      return;
    }
    this.#compaction = undefined;
    this.#continueCompaction();
  }
}
