// Reads the changes that one cohort needs next and hands them to its interests. A batch never holds part of a revision, so a feed
// that meets a very large one pauses within it, and keeps its view and what it has collected until a later turn.
//
// Many distinct ranges that overlap multiply a revision's events. A feed then defers some of them to a later reading.
import { BYTES_PER_RECORD, extraCost } from '../slicing.js';
import type { Changes } from '../types.js';
import type { Cohort } from './cohort.js';
import type { Interest } from './interest.js';
import type { Watcher } from './stream.js';

/** A batch is closed at the end of the revision that reaches it: well below the 4 MiB that clients take by default. */
const BATCH_BYTES = 512 * 1024;
/** So much of one revision is read before the first pause. A pause delays later entries, so it must be rare. */
const RECORDS_BEFORE_PAUSE = 5000;
const RECORDS_BETWEEN_PAUSES = 500;
/** An event may go to so many interests at no charge. Each further one counts as a copy. */
const FREE_INTERESTS = 8;
/** Encoding so many copies takes some tens of milliseconds. */
const COPIES_MAX = 100_000;

export interface FeedOptions {
  changesFrom(revision: number): Changes;
  /** The last revision to read. */
  readonly to: number;
  /** The feed ends with the revision in which it has read so many records, or their worth in bytes. */
  readonly recordsMax: number;
  /** Tells whether the feed should end before this revision. */
  endsBefore(revision: number): boolean;
  /** @param bytesMin interests that have collected fewer bytes wait */
  deliver(touched: readonly Interest<Watcher>[], revision: number, bytesMin: number): void;
  /** Takes the interests' watchers out of the cohort. They read again what was collected for them. */
  defer(interests: readonly Interest<Watcher>[]): void;
}

export class Feed {
  readonly cohort: Cohort<Watcher>;
  readonly #options: FeedOptions;
  readonly #touched: Interest<Watcher>[] = [];
  #changes: Changes | undefined;
  #main: number;
  #records = 0;
  /** The most bytes that one interest has collected. */
  #largest = 0;
  #bytes = 0;
  #copies = 0;

  constructor(cohort: Cohort<Watcher>, options: FeedOptions) {
    this.cohort = cohort;
    this.#options = options;
    this.#main = cohort.next - 1;
  }

  /** The revision that it is reading. */
  get revision(): number {
    return this.#main;
  }

  /** The work so far, in records. */
  get cost(): number {
    return this.#bytes / BYTES_PER_RECORD + this.#copies / FREE_INTERESTS;
  }

  /** Unless it pauses, it moves the cohort on and closes itself. */
  run(): 'paused' | 'ended' {
    let next: number | undefined = this.cohort.next;
    try {
      next = this.#read();
    } finally {
      if (next !== undefined) this.close();
    }
    if (next === undefined) return 'paused';
    this.#options.deliver(this.#touched, next - 1, 0);
    this.cohort.next = next;
    return 'ended';
  }

  close(): void {
    this.#changes?.close();
  }

  /** Returns the revision that is next, or undefined for a pause. */
  #read(): number | undefined {
    this.#changes ??= this.#options.changesFrom(this.cohort.next);
    const changes = this.#changes;
    const { to } = this.#options;
    let left = RECORDS_BETWEEN_PAUSES;
    while (changes.next() && changes.main <= to) {
      if (changes.main !== this.#main) {
        if (this.#endsBefore(changes.main)) return changes.main;
        if (this.#largest >= BATCH_BYTES) this.#options.deliver(this.#touched, this.#main, BATCH_BYTES);
        this.#largest = 0;
        this.#main = changes.main;
        left = RECORDS_BEFORE_PAUSE;
      }
      const before = this.#largest;
      this.#collect(changes);
      if (this.#copies > COPIES_MAX) {
        this.#deferHalf(changes.key);
        return undefined;
      }
      left -= 1 + (this.#largest - before) / BYTES_PER_RECORD;
      if (left <= 0) return undefined;
    }
    return to + 1;
  }

  #collect(changes: Changes): void {
    const interests = this.cohort.interestsIn(changes.key);
    const copies = Math.max(0, interests.length - FREE_INTERESTS);
    let added = 0;
    for (const interest of interests) {
      const before = interest.bytes;
      if (!interest.collect(changes)) continue;
      added = Math.max(added, interest.bytes - before);
      // With more copies, deferring bounds the work of a delivery.
      if (copies < FREE_INTERESTS) interest.encodeIfLarge();
      if (interest.collected === 1) this.#touched.push(interest);
      if (interest.bytes > this.#largest) this.#largest = interest.bytes;
    }
    this.#records++;
    this.#bytes += changes.bytes;
    this.#copies += copies * (1 + extraCost(added));
  }

  #deferHalf(key: string): void {
    const interests = this.cohort.interestsIn(key).filter(({ collected }) => collected > 0);
    this.#options.defer(interests.slice(Math.ceil(interests.length / 2)));
    this.#copies /= 2;
  }

  #endsBefore(revision: number): boolean {
    const { recordsMax, endsBefore } = this.#options;
    return this.#records >= recordsMax || this.cost >= recordsMax || endsBefore(revision);
  }
}
