// The watchers of one client's stream, which share its buffer. Once a sink reports that the buffer is full, a watcher with new
// events leaves its cohort and remembers the revision that it missed. It reads from there when there is room again. A client that
// does not read therefore costs one number per watcher, however much is written meanwhile.

import { select } from '../interval.js';
import type { Cohort } from './cohort.js';
import type { Interest, InterestSpec } from './interest.js';
import type { StreamSink, WatcherSink, WatchRequest } from './types.js';

/** The part of the hub that a stream calls. */
export interface StreamHub {
  readonly newestRevision: number;
  entered(): void;
  left(cohort: Cohort<Watcher> | undefined): void;
  enter(watcher: Watcher): void;
  progressWanted(stream: WatchStream): void;
  resumed(stream: WatchStream): void;
  forget(stream: WatchStream): void;
}

/** The buffer may be full again after one batch, and the others would then have entered in vain. */
const UNPARKED_AT_ONCE = 500;

export class WatchStream {
  readonly sink: StreamSink;
  readonly #hub: StreamHub;
  readonly #watchers = new Set<Watcher>();
  /** The watchers that missed events because the buffer was full. */
  readonly #parked = new Set<Watcher>();
  #blocked = false;
  /** The number of watchers that have not received everything yet. */
  #behind = 0;

  constructor(hub: StreamHub, sink: StreamSink) {
    this.#hub = hub;
    this.sink = sink;
  }

  get watchers(): ReadonlySet<Watcher> {
    return this.#watchers;
  }

  get parked(): number {
    return this.#parked.size;
  }

  get blocked(): boolean {
    return this.#blocked;
  }

  /** Whether everything that its watchers asked for was given to them. */
  get upToDate(): boolean {
    return this.#behind === 0 && !this.#blocked;
  }

  /** Returns undefined if the range cannot contain any key. No event is delivered before this returns. */
  watch(request: WatchRequest, sink: WatcherSink): Watcher | undefined {
    const { filters, previous, startRevision } = request;
    const selection = select(request.key, request.rangeEnd);
    if (selection.kind === 'nothing') return undefined;
    const next = startRevision > 0 ? startRevision : this.#hub.newestRevision + 1;
    const watcher = new Watcher(this, { selection, filters, previous }, sink, next);
    this.#watchers.add(watcher);
    this.#hub.entered();
    this.#hub.enter(watcher);
    return watcher;
  }

  /**
   * `progress` answers once when all watchers are up to date, however often this was called. As in etcd, a stream without watchers
   * gets no answer.
   */
  requestProgress(): void {
    if (this.#watchers.size > 0) this.#hub.progressWanted(this);
  }

  /** Reports that the buffer is full, whether with events or with something else. */
  block(): void {
    this.#blocked = true;
  }

  /** Reports that the buffer has room again. */
  resume(): void {
    if (!this.#blocked) return;
    this.#blocked = false;
    this.#hub.resumed(this);
  }

  /** Cancels all watchers. It is idempotent. */
  close(): void {
    for (const watcher of this.#watchers) this.remove(watcher);
    this.#hub.forget(this);
  }

  // The following members are called by the hub and the watchers.

  remove(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher)) return;
    const { cohort } = watcher;
    this.mark(watcher, 'up-to-date');
    this.#parked.delete(watcher);
    cohort?.remove(watcher);
    this.#hub.left(cohort);
  }

  /** Lets the watchers that have waited longest read on. Returns true if more can follow. */
  unpark(): boolean {
    if (this.#blocked) return false;
    let left = UNPARKED_AT_ONCE;
    for (const watcher of this.#parked) {
      if (left-- === 0) return true;
      this.#parked.delete(watcher);
      this.#hub.enter(watcher);
    }
    return false;
  }

  /** @param missed the first revision that it was not given */
  park(watcher: Watcher, missed: number): void {
    watcher.cohort!.remove(watcher);
    watcher.next = missed;
    this.#parked.add(watcher);
    this.mark(watcher, 'behind');
  }

  mark(watcher: Watcher, standing: Watcher['standing']): void {
    if (watcher.standing === standing) return;
    watcher.standing = standing;
    this.#behind += standing === 'behind' ? 1 : -1;
  }
}

/** One watcher. It is in a cohort, or outside all of them while its stream has no room. */
export class Watcher {
  readonly stream: WatchStream;
  readonly spec: InterestSpec;
  readonly sink: WatcherSink;
  /** The first revision that it has not seen when it enters a cohort. Inside a cohort, the cohort's `next` applies. */
  next: number;
  standing: 'up-to-date' | 'behind' = 'up-to-date';
  cohort: Cohort<Watcher> | undefined;
  /** Its interest in the cohort. `place` is its position in that interest. */
  interest: Interest<Watcher> | undefined;
  place = 0;

  constructor(stream: WatchStream, spec: InterestSpec, sink: WatcherSink, next: number) {
    this.stream = stream;
    this.spec = spec;
    this.sink = sink;
    this.next = next;
  }

  /** Whether it was given everything up to the hub's revision. */
  get upToDate(): boolean {
    return this.standing === 'up-to-date' && !this.stream.blocked;
  }

  /** Stops all further events. It is idempotent. */
  cancel(): void {
    this.stream.remove(this);
  }
}
