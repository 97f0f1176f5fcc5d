// Linearizable reads: all that wait at the start of a turn share one barrier. A barrier that no majority confirms costs
// nothing but time, so reads are tried again until their deadline; a read is served once the state machine has reached the
// barrier's index.

import { type Millis, RisingIdMap } from '@reknit/base';
import type { Index, ReadOutcome, Schedulable } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import { soonIf } from '../member-clock.js';
import { backOff, FIRST_RETRY_AFTER, isOverdue, type Retried } from './retry-time.js';

export interface ReadWaiter {
  /** Everything acknowledged before the read was submitted is applied. */
  ready(): void;
  failed(failure: Failure): void;
}

/** With more waiting reads in one group, clients are told to slow down. */
export const READS_WAITING_MAX: number = 1 << 17;

/** Reads pile up during an election. One turn serves them for so long, with a look at the clock after every few. */
const RELEASE_MAX: Millis = 20;
const READS_PER_LOOK = 16;

interface PendingRead extends Retried {
  readonly waiter: ReadWaiter;
  readonly deadline: Millis;
  /** A repeated read waits for several barriers, and the first one serves it. */
  answered: boolean;
}

interface Barrier {
  readonly token: number;
  reads: PendingRead[];
  readonly askedAt: Millis;
  /** Its reads wait for a later barrier too. This one still counts, because it was asked for after they came. */
  repeated: boolean;
}

interface Confirmed {
  reads: PendingRead[];
  readonly index: Index;
}

export class Reads implements Schedulable {
  /** Tells whether a read has been served since the start. */
  passedOnce = false;
  /** `slow` counts the barriers that went unanswered for too long, and `failed` the reads that timed out. */
  readonly counts: { slow: number; failed: number } = { slow: 0, failed: 0 };
  readonly #ask: (token: number) => void;
  readonly #now: () => Millis;
  readonly #barriers = new RisingIdMap<Barrier>();
  #waiting: PendingRead[] = [];
  #confirmed: Confirmed[] = [];
  #nextToken = 1;
  #count = 0;

  constructor(ask: (token: number) => void, now: () => Millis) {
    this.#ask = ask;
    this.#now = now;
  }

  hasWork(): boolean {
    return this.#waiting.length > 0;
  }

  /** No read waits for a barrier or for its entries. */
  get isEmpty(): boolean {
    return this.#count === 0;
  }

  nextDeadline(): Millis {
    return soonIf(this.hasWork());
  }

  submit(deadline: Millis, waiter: ReadWaiter): void {
    if (this.#count >= READS_WAITING_MAX) return waiter.failed(EtcdErrors.tooManyRequests);
    this.#count++;
    this.#waiting.push({ waiter, deadline, retryAfter: FIRST_RETRY_AFTER, answered: false });
  }

  /** This is called once a turn. Without a leader no barrier is requested, because it would fail. */
  dispatch(now: Millis, hasLeader: boolean): void {
    if (this.#waiting.length === 0 || !hasLeader) return;
    const token = this.#nextToken++;
    this.#barriers.add(token, { token, reads: this.#waiting, askedAt: now, repeated: false });
    this.#waiting = [];
    this.#ask(token);
  }

  onOutcome(outcome: ReadOutcome): void {
    const barrier = this.#barriers.get(outcome.token);
    if (barrier === undefined) return;
    this.#barriers.delete(outcome.token);
    if (outcome.ok) this.#confirmed.push({ reads: barrier.reads, index: outcome.index });
    else if (!barrier.repeated) this.#waiting = this.#waiting.concat(barrier.reads);
  }

  /** Serves what the state machine has caught up with. After 'more', call it again in another turn. */
  release(applied: Index): 'more' | 'done' {
    if (this.#confirmed.length === 0) return 'done';
    const ready = this.#confirmed.filter((confirmed) => confirmed.index <= applied);
    if (ready.length === 0) return 'done';
    this.passedOnce = true;
    this.#confirmed = this.#confirmed.filter((confirmed) => confirmed.index > applied);
    const reads = ready.length === 1 ? ready[0]!.reads : ready.flatMap(({ reads }) => reads);
    const endsBy = this.#now() + RELEASE_MAX;
    for (let at = 0; at < reads.length; at++) {
      if (at % READS_PER_LOOK === READS_PER_LOOK - 1 && this.#now() >= endsBy) {
        this.#confirmed.unshift({ reads: reads.slice(at), index: applied });
        return 'more';
      }
      this.#take(reads[at]!)?.ready();
    }
    return 'done';
  }

  expire(now: Millis): void {
    for (const barrier of this.#barriers.values()) {
      barrier.reads = this.#dropExpired(barrier.reads, now);
      if (barrier.reads.length === 0) this.#barriers.delete(barrier.token);
      if (barrier.repeated || !isOverdue(barrier.reads, now - barrier.askedAt)) continue;
      this.counts.slow++;
      barrier.repeated = true;
      backOff(barrier.reads);
      this.#waiting = this.#waiting.concat(barrier.reads);
    }
    this.#waiting = this.#dropExpired(this.#waiting, now);
    for (const confirmed of this.#confirmed) confirmed.reads = this.#dropExpired(confirmed.reads, now);
    this.#confirmed = this.#confirmed.filter((confirmed) => confirmed.reads.length > 0);
  }

  failAll(failure: Failure): void {
    const all = [...this.#waiting, ...[...this.#barriers.values(), ...this.#confirmed].flatMap((group) => group.reads)];
    this.#waiting = [];
    this.#barriers.clear();
    this.#confirmed = [];
    for (const read of all) this.#take(read)?.failed(failure);
  }

  /** Returns the waiter unless it has its answer. */
  #take(read: PendingRead): ReadWaiter | undefined {
    if (read.answered) return undefined;
    read.answered = true;
    this.#count--;
    return read.waiter;
  }

  #dropExpired(reads: PendingRead[], now: Millis): PendingRead[] {
    if (!reads.some((read) => read.answered || read.deadline <= now)) return reads;
    const expired = reads.filter((read) => !read.answered && read.deadline <= now);
    this.counts.failed += expired.length;
    for (const read of expired) this.#take(read)?.failed(EtcdErrors.timeout);
    return reads.filter((read) => !read.answered);
  }
}
