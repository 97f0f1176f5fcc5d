// The hub serves all watchers of one keyspace. The code that applies the log calls `publish` once for everything that a turn has
// applied, and `catchUp` once a turn for the watchers that still read history.
//
// Watchers are grouped in cohorts by the revision that they need next. The foremost cohort is up to date and is fed by `publish`.
// The others take turns reading history in slices, each until it meets the one ahead. Every watcher thus sees the changes of its
// keys from its start on, in order, exactly once, and never only part of a revision.
//
// A very large revision is published in slices. Nothing is applied meanwhile, so the watchers that were up to date stay so.
//
// A cohort behind the compact revision is cancelled. A change that is compacted in the turn that wrote it is still published to
// the watchers that are up to date.
import { assert } from '@reknit/base';
import { CorruptRecordError } from '../errors.js';
import type { Changes } from '../types.js';
import { Cohort } from './cohort.js';
import { Feed } from './feed.js';
import type { Interest } from './interest.js';
import { type Watcher, WatchStream } from './stream.js';
import type { StreamSink, WatchStatistics } from './types.js';

/** About a millisecond of work, then others have their turn. */
const RECORDS_PER_SLICE = 500;
/** The fixed cost of one cohort's turn. */
const RECORDS_PER_COHORT = 20;

/** The part of a keyspace that is needed. */
export interface WatchedSpace {
  readonly revision: number;
  readonly compactRevision: number;
  changesFrom(revision: number): Changes;
}

export class WatchHub {
  readonly #space: WatchedSpace;
  readonly #wake: () => void;
  readonly #streams = new Set<WatchStream>();
  readonly #progressWanted = new Set<WatchStream>();
  /** The streams that have room, and watchers that are still parked. */
  readonly #unparking = new Set<WatchStream>();
  #foremost: Cohort<Watcher>;
  /** The cohorts that read history, by their next revision. The first one has the next turn. */
  readonly #behind = new Map<number, Cohort<Watcher>>();
  /** The cohorts that wait for a future revision. */
  readonly #future = new Map<number, Cohort<Watcher>>();
  /** No cohort in `#future` starts before this revision. */
  #nextFuture = Number.POSITIVE_INFINITY;
  /** While a cohort is being fed, no watcher may join a cohort that it would be merged with. */
  #advancing = false;
  /** The feeds of history that have paused within a revision. Their cohorts are in no other list, so nobody joins them. */
  readonly #paused: Feed[] = [];
  /** The cohorts that a feed has split off. They would only be split again if they merged before they have moved on. */
  readonly #deferred: Cohort<Watcher>[] = [];
  /** The foremost cohort's feed, while it is paused. No other cohort moves meanwhile, and nobody joins. */
  #publishing: Feed | undefined;
  #watchers = 0;
  #events = 0;

  /** @param wake asks for a call of `catchUp` soon */
  constructor(space: WatchedSpace, wake: () => void) {
    this.#space = space;
    this.#wake = wake;
    this.#foremost = new Cohort(space.revision + 1);
  }

  /** Everything up to here was published. */
  get revision(): number {
    return this.#foremost.next - 1;
  }

  openStream(sink: StreamSink): WatchStream {
    const stream = new WatchStream(this, sink);
    this.#streams.add(stream);
    return stream;
  }

  /** A large revision is half published. Nothing may be applied until `catchUp` has finished it. */
  get midRevision(): boolean {
    return this.#publishing !== undefined;
  }

  /** Sends the changes applied since the last call to the watchers that are up to date. */
  publish(): void {
    const { revision } = this.#space;
    const foremost = this.#foremost;
    if (foremost.next > revision || this.midRevision) return;
    const feed = foremost.size === 0 ? undefined : this.#feedOf(foremost, revision, Number.POSITIVE_INFINITY);
    if (feed === undefined || this.#advance(feed) === 'ended') {
      foremost.next = revision + 1;
      return this.#settle();
    }
    this.#publishing = feed;
    markAll(foremost, 'behind');
    this.#wake();
  }

  /** Reads a slice of history for one cohort, or for several that need little. After 'more', call it again in another turn. */
  catchUp(): 'more' | 'done' {
    if (this.#publishing !== undefined) this.#goOnPublishing(this.#publishing);
    this.publish();
    if (this.midRevision) return 'more';
    for (const stream of this.#unparking) if (!stream.unpark()) this.#unparking.delete(stream);
    if (!this.#hasHistoryToRead) return 'done';
    if (this.#paused.length > 0) this.#resumeFirst();
    if (this.#paused.length === 0 && this.#deferred.length > 0) this.#readHistory(this.#deferred.shift()!, RECORDS_PER_SLICE);
    for (let left = RECORDS_PER_SLICE; left > 0;) left -= this.#catchUpFirst(left);
    this.#settle();
    return this.#hasHistoryToRead ? 'more' : 'done';
  }

  /** Called after a snapshot has replaced the state. The skipped changes are read from it unless they are compacted. */
  onReplaced(): void {
    const { revision } = this.#space;
    const left = this.#foremost;
    if (left.next > revision) return;
    if (this.#publishing !== undefined) return this.#leavePublishingBehind(this.#publishing);
    this.#foremost = new Cohort(revision + 1);
    this.#fellBehind(left);
    this.#settle();
  }

  /** Ends all streams. */
  close(): void {
    this.#end([...this.#streams], 'closed');
    for (const feed of this.#paused.splice(0)) feed.close();
    this.#deferred.length = 0;
    this.#publishing?.close();
    this.#publishing = undefined;
  }

  statistics(): WatchStatistics {
    let slowWatchers = 0;
    for (const cohort of [...this.#behind.values(), ...this.#deferred]) slowWatchers += cohort.size;
    for (const { cohort } of this.#paused) slowWatchers += cohort.size;
    for (const stream of this.#streams) slowWatchers += stream.parked;
    return { streams: this.#streams.size, watchers: this.#watchers, slowWatchers, events: this.#events };
  }

  // The following members are called by the streams.

  /** The newest applied revision, whether or not it has been published. */
  get newestRevision(): number {
    return this.#space.revision;
  }

  entered(): void {
    this.#watchers++;
  }

  /** @param cohort the one that the watcher was in. A future revision may never come, so nothing else would drop it */
  left(cohort: Cohort<Watcher> | undefined): void {
    this.#watchers--;
    if (cohort?.size === 0 && this.#future.get(cohort.next) === cohort) this.#future.delete(cohort.next);
  }

  /** Puts a watcher into the cohort for its `next` revision. */
  enter(watcher: Watcher): void {
    const { next, stream } = watcher;
    if (next === this.#foremost.next && !this.#advancing && !this.midRevision) return this.#foremost.add(watcher);
    if (next > this.#space.revision) return this.#enterFuture(watcher);
    stream.mark(watcher, 'behind');
    cohortAt(this.#behind, next).add(watcher);
    this.#wake();
  }

  progressWanted(stream: WatchStream): void {
    this.#progressWanted.add(stream);
    this.#giveProgressTo(stream);
  }

  resumed(stream: WatchStream): void {
    if (stream.unpark()) {
      this.#unparking.add(stream);
      this.#wake();
    }
    if (this.#progressWanted.has(stream)) this.#giveProgressTo(stream);
  }

  forget(stream: WatchStream): void {
    this.#streams.delete(stream);
    this.#progressWanted.delete(stream);
  }

  get #hasHistoryToRead(): boolean {
    return this.#behind.size + this.#paused.length + this.#deferred.length + this.#unparking.size > 0;
  }

  #goOnPublishing(feed: Feed): void {
    if (feed.cohort.size > 0 && this.#advance(feed) === 'paused') return;
    feed.close();
    this.#publishing = undefined;
    markAll(feed.cohort, 'up-to-date');
    this.#settle();
  }

  #leavePublishingBehind(feed: Feed): void {
    this.#publishing = undefined;
    this.#paused.push(feed);
    this.#foremost = new Cohort(this.#space.revision + 1);
    this.#settle();
  }

  /** A large revision is collected once at a time. The cohorts before it wait, so that they merge and then share it. */
  #nextBehind(): Cohort<Watcher> | undefined {
    const busy = this.#paused.at(-1)?.revision ?? 0;
    for (const cohort of this.#behind.values()) if (cohort.next > busy) return cohort;
    return undefined;
  }

  /** @returns the cost in records */
  #catchUpFirst(recordsMax: number): number {
    const cohort = this.#nextBehind();
    if (cohort === undefined) return recordsMax;
    this.#behind.delete(cohort.next);
    return this.#readHistory(cohort, recordsMax);
  }

  /** @returns the cost in records */
  #readHistory(cohort: Cohort<Watcher>, recordsMax: number): number {
    const from = cohort.next;
    if (from < this.#space.compactRevision) {
      this.#cancelCompacted(cohort);
      return RECORDS_PER_COHORT;
    }
    const feed = this.#feedOf(cohort, this.revision, recordsMax);
    if (this.#advance(feed) === 'paused') {
      this.#paused.push(feed);
      return recordsMax;
    }
    this.#place(cohort);
    return RECORDS_PER_COHORT + (cohort.next - from) + feed.cost;
  }

  #resumeFirst(): void {
    const feed = this.#paused[0]!;
    if (feed.cohort.size > 0 && this.#advance(feed) === 'paused') return;
    feed.close();
    this.#paused.shift();
    this.#place(feed.cohort);
  }

  /** A slice of history ends early if it reaches another cohort. */
  #feedOf(cohort: Cohort<Watcher>, to: number, recordsMax: number): Feed {
    return new Feed(cohort, {
      changesFrom: (revision) => this.#space.changesFrom(revision),
      to,
      recordsMax,
      endsBefore: (revision) => recordsMax < Number.POSITIVE_INFINITY && this.#behind.has(revision),
      deliver: (touched, revision, bytesMin) => this.#deliver(touched, revision, bytesMin),
      defer: (interests) => this.#defer(interests),
    });
  }

  #advance(feed: Feed): 'paused' | 'ended' {
    assert(!this.#advancing, 'one cohort is fed at a time');
    this.#advancing = true;
    try {
      return feed.run();
    } catch (error) {
      if (!(error instanceof CorruptRecordError)) throw error;
      this.#end([...new Set(Array.from(feed.cohort.watchers(), ({ stream }) => stream))], 'damaged');
      return 'ended';
    } finally {
      this.#advancing = false;
    }
  }

  /** @param bytesMin interests that have collected fewer bytes wait */
  #deliver(touched: readonly Interest<Watcher>[], revision: number, bytesMin: number): void {
    for (const interest of touched) {
      if (interest.collected === 0 || interest.bytes < bytesMin) continue;
      const batch = interest.take(revision);
      const missed = batch.events[0]!.kv.modRevision;
      // The list is copied because a sink may cancel any watcher.
      for (const watcher of interest.watchers.slice()) {
        if (watcher.interest !== interest) continue;
        const { stream } = watcher;
        if (stream.blocked) {
          stream.park(watcher, missed);
          continue;
        }
        this.#events += batch.events.length;
        if (!watcher.sink.events(batch)) stream.block();
      }
    }
  }

  #defer(interests: readonly Interest<Watcher>[]): void {
    const cohorts = new Map<number, Cohort<Watcher>>();
    for (const interest of interests) {
      const into = cohortAt(cohorts, interest.take(0).events[0]!.kv.modRevision);
      for (const watcher of interest.watchers.slice()) {
        watcher.cohort!.remove(watcher);
        into.add(watcher);
        watcher.stream.mark(watcher, 'behind');
      }
    }
    for (const cohort of cohorts.values()) this.#deferred.push(cohort);
  }

  #enterFuture(watcher: Watcher): void {
    watcher.stream.mark(watcher, 'behind');
    cohortAt(this.#future, watcher.next).add(watcher);
    this.#nextFuture = Math.min(this.#nextFuture, watcher.next);
  }

  #fellBehind(cohort: Cohort<Watcher>): void {
    markAll(cohort, 'behind');
    this.#place(cohort);
    this.#wake();
  }

  #place(cohort: Cohort<Watcher>): void {
    if (cohort.size === 0) return;
    const { next } = cohort;
    if (next === this.#foremost.next) return this.#join(cohort);
    const there = this.#behind.get(next);
    if (there === undefined) this.#behind.set(next, cohort);
    else if (there.size >= cohort.size) moveAll(cohort, there);
    else {
      moveAll(there, cohort);
      this.#behind.set(next, cohort);
    }
  }

  #join(cohort: Cohort<Watcher>): void {
    markAll(cohort, 'up-to-date');
    moveAll(cohort, this.#foremost);
  }

  #cancelCompacted(cohort: Cohort<Watcher>): void {
    const { compactRevision } = this.#space;
    for (const watcher of [...cohort.watchers()]) {
      if (watcher.cohort !== cohort) continue;
      watcher.cancel();
      watcher.sink.compacted(compactRevision);
    }
  }

  /** Called after any cohort has moved. */
  #settle(): void {
    if (this.#nextFuture <= this.#foremost.next) this.#takeFuture();
    for (const stream of this.#progressWanted) this.#giveProgressTo(stream);
  }

  #takeFuture(): void {
    this.#nextFuture = Number.POSITIVE_INFINITY;
    for (const [next, cohort] of this.#future) {
      if (next > this.#foremost.next) {
        this.#nextFuture = Math.min(this.#nextFuture, next);
        continue;
      }
      this.#future.delete(next);
      if (next < this.#foremost.next) this.#fellBehind(cohort);
      else this.#place(cohort);
    }
  }

  #giveProgressTo(stream: WatchStream): void {
    if (this.#advancing || !stream.upToDate) return;
    this.#progressWanted.delete(stream);
    stream.sink.progress(this.revision);
  }

  #end(streams: readonly WatchStream[], cause: 'closed' | 'damaged'): void {
    for (const stream of streams) {
      stream.close();
      stream.sink.ended(cause);
    }
  }
}

function cohortAt(cohorts: Map<number, Cohort<Watcher>>, next: number): Cohort<Watcher> {
  let cohort = cohorts.get(next);
  if (cohort === undefined) {
    cohort = new Cohort(next);
    cohorts.set(next, cohort);
  }
  return cohort;
}

function markAll(cohort: Cohort<Watcher>, standing: Watcher['standing']): void {
  for (const watcher of cohort.watchers()) watcher.stream.mark(watcher, standing);
}

function moveAll(from: Cohort<Watcher>, into: Cohort<Watcher>): void {
  for (const watcher of [...from.watchers()]) {
    from.remove(watcher);
    into.add(watcher);
  }
}
