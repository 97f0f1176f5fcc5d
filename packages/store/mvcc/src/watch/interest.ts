// An interest holds the watchers of one cohort that made the same request. They share the collected events and the batch.
import type { KeySelection } from '../interval.js';
import type { Changes, WatchEvent } from '../types.js';
import { WatchBatch, type WatcherSink, type WatchFilters } from './types.js';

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

/** Only a large revision reaches this size. Encoding all of it in the turn of its delivery would take seconds. */
const ENCODED_AHEAD_BYTES = 1024 * 1024;

export class Interest<Watcher extends { place: number; readonly sink: WatcherSink }> {
  readonly spec: InterestSpec;
  readonly #withPrevious: boolean;
  readonly #watchers: Watcher[] = [];
  #events: WatchEvent[] = [];
  #bytes = 0;
  #ahead: { events: number; bytes: number; readonly parts: Uint8Array[] } | undefined;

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

  /** Lets a sink encode what was collected, if that is much. */
  encodeIfLarge(): void {
    if (this.#bytes - (this.#ahead?.bytes ?? 0) >= ENCODED_AHEAD_BYTES) this.#encodeAhead();
  }

  /** Returns the collected events as a batch with this revision. */
  take(revision: number): WatchBatch {
    if (this.#ahead !== undefined && this.#ahead.events < this.#events.length) this.#encodeAhead();
    const parts = this.#ahead?.events === this.#events.length ? this.#ahead.parts : undefined;
    const batch = new WatchBatch(this.#events, revision, this.#bytes, parts);
    this.#events = [];
    this.#bytes = 0;
    this.#ahead = undefined;
    return batch;
  }

  #encodeAhead(): void {
    const part = this.#watchers[0]?.sink.encodeAhead?.(this.#events.slice(this.#ahead?.events ?? 0));
    if (part === undefined) return;
    const parts = this.#ahead?.parts ?? [];
    parts.push(part);
    this.#ahead = { events: this.#events.length, bytes: this.#bytes, parts };
  }
}
