// A cohort holds the watchers that have seen everything up to the same revision. It moves through history as a unit, and merges
// with any cohort that it meets. The foremost cohort holds the watchers that are up to date.
//
// Its index finds the interests that match a key: single keys in a map, and ranges in a `RangeIndex`.

import { Interest, type InterestSpec, type Selected, sameTerms } from './interest.js';
import { RangeIndex } from './range-index.js';
import type { WatcherSink } from './types.js';

/** The fields of a watcher that its cohort uses. */
export interface CohortWatcher<Watcher extends CohortWatcher<Watcher>> {
  readonly spec: InterestSpec;
  readonly sink: WatcherSink;
  cohort: Cohort<Watcher> | undefined;
  interest: Interest<Watcher> | undefined;
  place: number;
}

export class Cohort<Watcher extends CohortWatcher<Watcher>> {
  /** The revision that its watchers are to see next. */
  next: number;
  readonly #points = new Map<string, Interest<Watcher>[]>();
  readonly #ranges = new RangeIndex<Interest<Watcher>>();
  readonly #rangesByName = new Map<string, Interest<Watcher>[]>();
  readonly #found: Interest<Watcher>[] = [];
  #size = 0;

  constructor(next: number) {
    this.next = next;
  }

  get size(): number {
    return this.#size;
  }

  add(watcher: Watcher): void {
    const interest = this.#interestFor(watcher.spec);
    interest.add(watcher);
    watcher.interest = interest;
    watcher.cohort = this;
    this.#size++;
  }

  remove(watcher: Watcher): void {
    const interest = watcher.interest!;
    interest.remove(watcher);
    watcher.interest = undefined;
    watcher.cohort = undefined;
    this.#size--;
    if (interest.watchers.length === 0) this.#drop(interest);
  }

  /** The interests that select this key. The list is valid until the next call. */
  interestsIn(key: string): readonly Interest<Watcher>[] {
    const found = this.#found;
    found.length = 0;
    const points = this.#points.get(key);
    if (points !== undefined) for (const interest of points) found.push(interest);
    this.#ranges.find(key, found);
    return found;
  }

  *watchers(): Generator<Watcher> {
    for (const interests of [this.#points, this.#rangesByName]) {
      for (const alike of interests.values()) for (const { watchers } of alike) yield* watchers;
    }
  }

  #interestFor(spec: InterestSpec): Interest<Watcher> {
    const { selection } = spec;
    const table = this.#tableOf(selection);
    const name = nameOf(selection);
    const known = table.get(name);
    const same = known?.find((interest) => sameTerms(interest.spec, spec));
    if (same !== undefined) return same;
    const interest = new Interest<Watcher>(spec);
    if (known === undefined) table.set(name, [interest]);
    else known.push(interest);
    if (selection.kind === 'interval') this.#ranges.add(selection.interval.from, selection.interval.to, interest);
    return interest;
  }

  #drop(interest: Interest<Watcher>): void {
    const { selection } = interest.spec;
    const table = this.#tableOf(selection);
    const name = nameOf(selection);
    const alike = table.get(name)!;
    if (alike.length === 1) table.delete(name);
    else alike.splice(alike.indexOf(interest), 1);
    if (selection.kind === 'interval') this.#ranges.remove(selection.interval.from, interest);
  }

  #tableOf(selection: Selected): Map<string, Interest<Watcher>[]> {
    return selection.kind === 'point' ? this.#points : this.#rangesByName;
  }
}

/** The length prefix makes the name unambiguous. */
const nameOf = (selection: Selected): string =>
  selection.kind === 'point'
    ? selection.key
    : `${selection.interval.from.length} ${selection.interval.from}${selection.interval.to ?? ''}`;
