// Applies decided entries to the key space, in order. An entry that would hold the event loop up (a deletion or transaction over many keys)
// is applied in slices: later entries wait behind it, messages and small reads do not, for they see the state before it.

import { MalformedBytesError, type Millis } from '@reknit/base';
import type { Entry } from '@reknit/consensus';
import type { KeySpace, TxnResults } from '@reknit/mvcc';
import type { Logger } from '@reknit/runtime';
import { accessOf } from '../auth/access.js';
import { needsCaller, type Refused, refused } from '../auth/apply-auth.js';
import { AuthErrors } from '../auth/errors.js';
import { type ApplyResult, applyEnvelope, type UnfinishedEntry } from './apply.js';
import type { DecidedAt } from './apply-lease.js';
import { Envelope, Operation } from './envelope.js';

/** A long entry gets this many slices in one turn, which take a few milliseconds. */
const SLICES_PER_TURN = 3;

/**
 * Entries pile up while applying waits for a flush. One call takes those that have just been added, and this much of the backlog.
 * All of it at once would silence the member for seconds, and overfill the overlay.
 */
const BACKLOG_BYTES_PER_TURN = 512 * 1024;
/** More than this is decided at once only when the log is replayed, so the rest counts as backlog. */
const ADDED_BYTES_MAX = 2 * 1024 * 1024;

/** An entry of a few bytes may delete hundreds of keys or rewrite all users. So time ends a turn too. */
const TURN_MAX: Millis = 20;

const NO_CALLER = refused(AuthErrors.userEmpty);

export interface ApplierCallbacks {
  now(): Millis;
  /** This is called before any of the entry is applied. */
  begins(entry: Entry): void;
  /** Tells whether a client of this member waits for the result. */
  results(origin: number, sequence: number): TxnResults;
  applied(origin: number, sequence: number, result: ApplyResult | Refused): void;
  /** This is called once all of the entry is applied. */
  finished?(entry: Entry, epoch: number): void;
  /** The epoch ends with this entry. */
  stopped(entry: Entry): void;
}

/** The progress made by one call of `applyThrough`. */
export interface AppliedThrough {
  /** The last entry that was applied completely. */
  readonly last: Entry;
  /** The epoch in which it was decided. */
  readonly epoch: number;
}

export class Applier {
  readonly #space: KeySpace;
  readonly #log: Logger;
  readonly #callbacks: ApplierCallbacks;
  /** One envelope is reused for all entries. */
  readonly #envelope: Envelope = new Envelope();
  readonly #at: { -readonly [Field in keyof DecidedAt]: DecidedAt[Field] };
  /** These entries are decided but not yet applied. */
  #waiting: Entry[] = [];
  /** The unfinished work of the first waiting entry. */
  #unfinished: UnfinishedEntry | undefined;
  /** This copy of the state's flag saves a look-up for each entry. */
  #authEnabled: boolean;
  #addedBytes = 0;
  #cutShort = false;

  constructor(space: KeySpace, epoch: number, log: Logger, callbacks: ApplierCallbacks) {
    this.#space = space;
    this.#log = log;
    this.#callbacks = callbacks;
    this.#at = { epoch, index: 0, round: 0 };
    this.#authEnabled = accessOf(space).enabled;
  }

  /** An entry is half applied: the next turn goes on with it. */
  get midEntry(): boolean {
    return this.#unfinished !== undefined;
  }

  /** The last call of `applyThrough` has left work for the next turn. */
  get hasMore(): boolean {
    return this.#cutShort || this.midEntry;
  }

  /** Adds the entries that were decided in this turn. */
  add(entries: readonly Entry[]): void {
    this.#addedBytes = 0;
    for (const entry of entries) {
      this.#waiting.push(entry);
      this.#addedBytes += entry.payload.length;
    }
  }

  /** Stops at the end of an epoch. Returns undefined if no entry was applied completely. */
  applyThrough(index: number): AppliedThrough | undefined {
    const { epoch } = this.#at;
    let count = 0;
    let bytesLeft = Math.min(this.#addedBytes, ADDED_BYTES_MAX) + BACKLOG_BYTES_PER_TURN;
    this.#cutShort = false;
    const endsBy = this.#callbacks.now() + TURN_MAX;
    for (const entry of this.#waiting) {
      if (entry.index > index) break;
      this.#cutShort = bytesLeft <= 0;
      const isLong = this.midEntry;
      if (this.#cutShort || !this.#apply(entry)) break;
      // A flush can begin only between two entries, so the next long one must not start in this turn.
      bytesLeft = isLong ? 0 : bytesLeft - entry.payload.length;
      if (this.#envelope.operation !== Operation.put && this.#callbacks.now() >= endsBy) bytesLeft = 0;
      count++;
      this.#callbacks.finished?.(entry, epoch);
      if (entry.kind === 'stop-sign') break;
    }
    if (count === 0) return undefined;
    const last = this.#waiting[count - 1]!;
    this.#waiting = count === this.#waiting.length ? [] : this.#waiting.slice(count);
    if (last.kind === 'stop-sign') this.#at.epoch++;
    return { last, epoch };
  }

  /** Drops the entries that a snapshot has replaced. @param epoch the epoch in force after the snapshot */
  dropThrough(index: number, epoch: number): void {
    this.close();
    this.#at.epoch = epoch;
    this.#authEnabled = accessOf(this.#space).enabled;
    this.#waiting = this.#waiting.filter((entry) => entry.index > index);
  }

  /** Call this before closing the keyspace. A half-applied entry is lost, and applied again from the log. */
  close(): void {
    this.#unfinished?.job.cancel();
    this.#unfinished = undefined;
  }

  /** Returns false if the entry is not finished. */
  #apply(entry: Entry): boolean {
    if (this.#unfinished !== undefined) return this.#goOn(this.#unfinished);
    this.#callbacks.begins(entry);
    if (entry.kind === 'stop-sign') {
      this.#callbacks.stopped(entry);
      return true;
    }
    if (entry.kind === 'noop' || !this.#open(entry)) return true;
    const { origin, sequence } = this.#envelope;
    this.#at.index = entry.index;
    this.#at.round = entry.round;
    const result =
      this.#authEnabled && needsCaller(this.#envelope.operation)
        ? NO_CALLER
        : applyEnvelope(this.#space, this.#envelope, this.#callbacks.results(origin, sequence), this.#at);
    if (result.kind === 'auth') this.#authEnabled = accessOf(this.#space).enabled;
    if (result.kind === 'unfinished') {
      this.#unfinished = result;
      return false;
    }
    this.#callbacks.applied(origin, sequence, result);
    return true;
  }

  #goOn({ job }: UnfinishedEntry): boolean {
    for (let left = SLICES_PER_TURN; left > 0; left--) {
      const result = job.step();
      if (result === undefined) continue;
      this.#unfinished = undefined;
      this.#callbacks.applied(this.#envelope.origin, this.#envelope.sequence, result);
      return true;
    }
    return false;
  }

  #open(entry: Entry): boolean {
    try {
      this.#envelope.open(entry.payload);
      return true;
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error;
      this.#log.log('error', 'a decided entry holds no request that this version knows; it changes nothing', {
        index: entry.index,
        cause: error.message,
      });
      return false;
    }
  }
}
