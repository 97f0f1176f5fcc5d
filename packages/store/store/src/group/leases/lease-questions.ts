// Keep-alives and TTL queries can only be answered by the leader. Those of one turn go to it in one part, and come back in one.
// Asking twice does no harm, so a question is repeated whenever the member that was asked is gone, silent or not the leader.

import type { Millis } from '@reknit/base';
import type { NodeId, Schedulable } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import { EtcdErrors } from '../../errors.js';
import { soonIf } from '../../member-clock.js';
import { backOff, FIRST_RETRY_AFTER, isOverdue, type Retried } from '../retry-time.js';

/** With more open questions in one group, clients are told to slow down. */
export const QUESTIONS_MAX: number = 1 << 17;
/** More questions in one turn would block the event loop for milliseconds. */
const TURN_MAX = 4096;

export type QuestionKind = 'keep-alive' | 'time-to-live' | 'age';

export interface Question {
  readonly kind: QuestionKind;
  readonly id: bigint;
}

/** The remaining seconds or the age in milliseconds, or NO_LEASE, or UNDECIDED. */
export type LeaseAnswer = number;
export const NO_LEASE = -1;
/** The lease's expiry is proposed but not decided, or its age is not known yet, so the question must be repeated. */
export const UNDECIDED = -2;

/** Exactly one of the two is called, once. */
export interface LeaseWaiter extends Question {
  /** @param answer never UNDECIDED */
  answered(answer: LeaseAnswer): void;
  failed(failure: Failure): void;
}

interface Pending extends Retried {
  readonly waiter: LeaseWaiter;
  readonly deadline: Millis;
}

interface Batch {
  readonly to: NodeId;
  readonly pending: readonly Pending[];
  readonly askedAt: Millis;
}

/** Returns false if the leader cannot be reached now. */
export type AskLeader = (leader: NodeId, batch: number, questions: readonly Question[]) => boolean;

export class LeaseQuestions implements Schedulable {
  readonly #ask: AskLeader;
  #waiting: Pending[] = [];
  /** These wait for the next tick, so that they do not bounce between members that both deny leading. */
  #again: Pending[] = [];
  readonly #batches = new Map<number, Batch>();
  #nextBatch: number;
  #count = 0;

  /** @param firstBatch differs between processes, so that a late answer to an earlier one matches no question */
  constructor(ask: AskLeader, firstBatch: number = 1) {
    this.#nextBatch = firstBatch;
    this.#ask = ask;
  }

  hasWork(): boolean {
    return this.#waiting.length > 0;
  }

  /** No question waits for its answer. */
  get isEmpty(): boolean {
    return this.#count === 0;
  }

  nextDeadline(): Millis {
    return soonIf(this.hasWork() || this.#again.length > 0);
  }

  submit(waiter: LeaseWaiter, deadline: Millis): void {
    if (this.#count >= QUESTIONS_MAX) return waiter.failed(EtcdErrors.tooManyRequests);
    this.#count++;
    this.#waiting.push({ waiter, deadline, retryAfter: FIRST_RETRY_AFTER });
  }

  /** This is called once a turn. Returns 'more' if another turn could send more. */
  dispatch(leader: NodeId | undefined, now: Millis): 'more' | 'done' {
    if (this.#waiting.length === 0 || leader === undefined) return 'done';
    const pending = this.#waiting.length <= TURN_MAX ? this.#waiting : this.#waiting.slice(0, TURN_MAX);
    this.#waiting = pending === this.#waiting ? [] : this.#waiting.slice(TURN_MAX);
    const number = this.#nextBatch++ >>> 0;
    this.#batches.set(number, { to: leader, pending, askedAt: now });
    const questions = pending.map(({ waiter }) => waiter);
    if (!this.#ask(leader, number, questions)) this.#askAgain(number);
    return this.#waiting.length > 0 ? 'more' : 'done';
  }

  /** @param answers in the order of the questions, or empty if the sender does not lead */
  onAnswers(from: NodeId, number: number, answers: readonly LeaseAnswer[]): void {
    const batch = this.#batches.get(number);
    if (batch === undefined || batch.to !== from) return;
    if (answers.length !== batch.pending.length) return this.#askAgain(number);
    this.#batches.delete(number);
    for (const [at, pending] of batch.pending.entries()) {
      const answer = answers[at]!;
      if (answer === UNDECIDED) {
        this.#again.push(pending);
        continue;
      }
      this.#count--;
      pending.waiter.answered(answer);
    }
  }

  tick(): void {
    if (this.#again.length === 0) return;
    this.#waiting = this.#again.concat(this.#waiting);
    this.#again = [];
  }

  onPeerLost(peer: NodeId): void {
    for (const [number, batch] of this.#batches) if (batch.to === peer) this.#askAgain(number);
  }

  /** Repeats the questions that were sent to any other member. */
  onLeader(leader: NodeId | undefined): void {
    for (const [number, batch] of this.#batches) if (batch.to !== leader) this.#askAgain(number);
  }

  expire(now: Millis, failure: Failure): void {
    for (const [number, { pending, askedAt }] of this.#batches) {
      if (isOverdue(pending, now - askedAt)) backOff(pending);
      else if (pending.every(({ deadline }) => deadline > now)) continue;
      this.#askAgain(number);
    }
    this.#again = this.#dropExpired(this.#again, now, failure);
    this.#waiting = this.#dropExpired(this.#waiting, now, failure);
  }

  failAll(failure: Failure): void {
    for (const number of [...this.#batches.keys()]) this.#askAgain(number);
    this.tick();
    this.#waiting = this.#dropExpired(this.#waiting, Number.POSITIVE_INFINITY, failure);
  }

  #askAgain(number: number): void {
    const batch = this.#batches.get(number);
    this.#batches.delete(number);
    if (batch !== undefined) this.#again = this.#again.concat(batch.pending);
  }

  #dropExpired(pending: Pending[], now: Millis, failure: Failure): Pending[] {
    if (!pending.some(({ deadline }) => deadline <= now)) return pending;
    const expired = pending.filter(({ deadline }) => deadline <= now);
    this.#count -= expired.length;
    for (const { waiter } of expired) waiter.failed(failure);
    return pending.filter(({ deadline }) => deadline > now);
  }
}
