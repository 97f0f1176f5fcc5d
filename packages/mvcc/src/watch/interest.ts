// An interest holds the watchers of one cohort that made the same request. They share the collected events and the batch.
import type { KeySelection } from '../interval.js';
import type { Changes, WatchEvent } from '../types.js';
import { WatchBatch, type WatchFilters } from './types.js';

export type Selected = Exclude<KeySelection, { readonly kind: 'nothing' }>;

/** A watch request without its start revision. */
export interface InterestSpec {
  readonly selection: Selected;
  readonly filters: WatchFilters;
  readonly previous: 'with-previous' | 'without-previous';
}

export const sameTerms = (left: InterestSpec, right: InterestSpec): boolean =>
  left.previous === right.previous &&
  left.filters.noPut === right.filters.noPut &&
  left.filters.noDelete === right.filters.noDelete;

export class Interest<Watcher extends { place: number }> {
  readonly spec: InterestSpec;
  readonly #withPrevious: boolean;
  readonly #watchers: Watcher[] = [];
  #events: WatchEvent[] = [];
  #bytes = 0;

  constructor(spec: InterestSpec) {
    this.spec = spec;
    this.#withPrevious = spec.previous === 'with-previous';
  }

  get watchers(): readonly Watcher[] {
    return this.#watchers;
  }

  /** The size of the events collected so far. */
  get bytes(): number {
    return this.#bytes;
  }

  get collected(): number {
    return this.#events.length;
  }

  add(watcher: Watcher): void {
    watcher.place = this.#watchers.length;
    this.#watchers.push(watcher);
  }

  /** Removal takes constant time, because the last watcher fills the gap. */
  remove(watcher: Watcher): void {
    const last = this.#watchers.pop()!;
    if (last === watcher) return;
    this.#watchers[watcher.place] = last;
    last.place = watcher.place;
  }

  /** Returns false if the filters reject the change. */
  collect(changes: Changes): boolean {
    const { filters } = this.spec;
    if (changes.deleted ? filters.noDelete : filters.noPut) return false;
    const event = this.#withPrevious ? changes.eventWithPrevious : changes.event;
    this.#events.push(event);
    this.#bytes += changes.bytes + (event.prevKv?.value.length ?? 0);
    return true;
  }

  /** Returns the collected events as a batch with this revision. */
  take(revision: number): WatchBatch {
    const batch = new WatchBatch(this.#events, revision, this.#bytes);
    this.#events = [];
    this.#bytes = 0;
    return batch;
  }
}
