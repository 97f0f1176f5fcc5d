// The leases of one group on this member: its clients' questions and, while it leads, the answers and the expiries. The leases
// themselves are stored in the keyspace. No answer relies on a clock: each waits for a read barrier that began after its
// question.

import { type ByteReader, type ByteWriter, MalformedBytesError, type Millis, unreachable } from '@reknit/base';
import type { NodeId, Proposed, ReconfigurableStatus, Schedulable } from '@reknit/consensus';
import type { KeySpace, Lease } from '@reknit/mvcc';
import { EtcdErrors } from '../../errors.js';
import { soonIf } from '../../member-clock.js';
import { PartKind } from '../../peers/frames.js';
import { encodeExpiry, type LeaseResult } from '../apply-lease.js';
import { EnvelopeSealer, Operation } from '../envelope.js';
import type { ReadWaiter } from '../reads.js';
import { AgeRecall } from './age-recall.js';
import { LeaseAges } from './lease-ages.js';
import { type LeaseAnswer, LeaseQuestions, type LeaseWaiter, NO_LEASE, type Question, UNDECIDED } from './lease-questions.js';
import { LeaseClock, type LeaseLife, Lessor, type LessorCallbacks } from './lessor.js';
import { Witnesses, type WitnessHost } from './witnesses.js';

/** A new leader adds so many election time-outs to what is left of a lease, because voters may take as long to notice an outage. */
const GRACE_TIMEOUTS = 2;

export interface LeasesHost extends WitnessHost {
  readonly electionTimeout: Millis;
  /** The origin for the envelopes of expiries, for which no client waits. */
  readonly origin: number;
  /** A question fails after this time. */
  readonly requestTimeout: Millis;
  /** No lease runs before the keyspace has this revision, because no client can keep it alive while its shard is filled. */
  readonly opensAt?: number | undefined;
  /** By default the leases have a clock of their own, which needs a tick ten times a second. */
  readonly clock?: LeaseClock | undefined;
  /** A checker learns each age on which this leader relies. */
  onAge?(id: bigint, age: Millis): void;
  now(): Millis;
  /** Returns the time by which questions time out. */
  ownTime(): Millis;
  read(waiter: ReadWaiter): void;
  propose(payloads: readonly Uint8Array[]): Proposed;
}

/** The counts since the process started. */
export interface LeaseCounts {
  granted: number;
  revoked: number;
  expired: number;
  renewed: number;
}

export class GroupLeases implements Schedulable {
  readonly counts: LeaseCounts = { granted: 0, revoked: 0, expired: 0, renewed: 0 };
  readonly #space: KeySpace;
  readonly #host: LeasesHost;
  readonly #sealer: EnvelopeSealer;
  readonly #lessor: Lessor;
  readonly #questions: LeaseQuestions;
  readonly #ages: LeaseAges;
  readonly #witnesses: Witnesses;
  readonly #recall: AgeRecall;
  #wasOpen = false;
  /** The last epoch seen. Questions from another epoch get no answer, and are repeated. */
  #epoch = 0;

  constructor(space: KeySpace, host: LeasesHost) {
    this.#space = space;
    this.#host = host;
    this.#sealer = new EnvelopeSealer(host.origin);
    const callbacks: LessorCallbacks = {
      read: (waiter) => host.read(waiter),
      expire: (term, leases) => this.#expire(term, leases),
    };
    const clock = host.clock ?? new LeaseClock(host.now());
    this.#lessor = new Lessor(() => space.leases, host.now(), callbacks, clock);
    this.#ages = new LeaseAges(
      () => space.leases,
      () => clock.at(host.now()),
    );
    this.#witnesses = new Witnesses(host, this.#ages);
    this.#questions = new LeaseQuestions((leader, batch, questions) => this.#ask(leader, batch, questions), host.origin);
    this.#recall = new AgeRecall(this.#ages, {
      leases: () => space.leases,
      mayAsk: () => this.#mayRecall(),
      read: callbacks.read,
      ask: (waiter) => this.ask(waiter),
    });
  }

  /** The leader answers, once a barrier that began after now has confirmed its leadership. */
  ask(waiter: LeaseWaiter): void {
    const now = this.#host.now();
    if (this.#lessor.term !== undefined) this.#renewEarly(waiter, now);
    this.#questions.submit(waiter, this.#host.ownTime() + this.#host.requestTimeout);
    this.#host.wake();
  }

  hasWork(): boolean {
    return this.#questions.hasWork();
  }

  nextDeadline(): Millis {
    return Math.min(this.#questions.nextDeadline(), this.#lessor.nextDeadline(), soonIf(this.#witnesses.isSurveying));
  }

  /** Tells whether no question is open, and no lease can run out within that time. */
  isIdleFor(span: Millis): boolean {
    return this.#questions.isEmpty && !this.#witnesses.isSurveying && this.#lessor.isIdleFor(span, this.#host.now());
  }

  /** Call this before the reads of the same turn are sent. */
  dispatch(): void {
    const { leader } = this.#host.status();
    if (this.#questions.dispatch(leader, this.#host.ownTime()) === 'more') this.#host.wake();
  }

  tick(now: Millis): void {
    this.#lessor.tick(now);
    this.#witnesses.tick(now);
    this.#recall.tick(now);
    this.#questions.tick();
  }

  expire(own: Millis): void {
    const { leader } = this.#host.status();
    this.#questions.expire(own, leader === undefined ? EtcdErrors.noLeader : EtcdErrors.timeout);
  }

  /** This is called at the end of each turn. By then a leader that may serve has applied its own first entry. */
  observe(status: ReconfigurableStatus): void {
    const { role, ready, leader, epoch } = status;
    const isOpen = this.#space.revision >= (this.#host.opensAt ?? 0);
    this.#lessor.observe(role === 'leader' && ready && isOpen ? termOf(status) : undefined, this.#host.now());
    this.#ages.observe(leader === undefined ? 'leaderless' : 'led');
    if (epoch !== this.#epoch || !this.#wasOpen) this.#ages.forget();
    this.#wasOpen = isOpen;
    this.#witnesses.observe(this.#lessor.term, this.#space.leases, this.#onAgeFound);
    if (epoch !== this.#epoch) this.#questions.onLeader(undefined);
    this.#epoch = epoch;
    this.#questions.onLeader(leader);
  }

  onApplied({ change, id, outcome }: LeaseResult): void {
    if (!outcome.ok) return;
    this.counts[change]++;
    this.#ages.note([id]);
    const lease = this.#space.leases.get(id);
    if (lease === undefined) this.#lessor.gone(id);
    else this.#lessor.granted(lease, this.#host.now());
  }

  onAsked(from: NodeId, reader: ByteReader): void {
    const batch = reader.u32();
    const questions = readQuestions(reader);
    this.#answer(questions, (answers) => this.#sendAnswers(from, batch, answers));
  }

  onAnswers(from: NodeId, reader: ByteReader): void {
    const batch = reader.u32();
    const answers = Array.from({ length: reader.u32() }, () => reader.u64() + UNDECIDED);
    this.#questions.onAnswers(from, batch, answers);
  }

  /** The ages are those of the last turn's epoch, which the replica may have left since. */
  onAges(from: NodeId, epoch: number, reader: ByteReader): void {
    if (epoch === this.#epoch) this.#witnesses.onPart(from, reader);
  }

  onProtocolMessage(from: NodeId): void {
    this.#witnesses.onProtocolMessage(from);
  }

  onPeerLost(peer: NodeId): void {
    this.#questions.onPeerLost(peer);
  }

  close(): void {
    this.#lessor.observe(undefined, this.#host.now());
    this.#questions.failAll(EtcdErrors.stopped);
  }

  readonly #onAgeFound = (lease: Lease, age: Millis): void => {
    const left = Math.max(0, lease.ttl * 1000 - age) + GRACE_TIMEOUTS * this.#host.electionTimeout;
    this.#lessor.shorten(lease, { left, age }, this.#host.now());
    this.#host.onAge?.(lease.id, this.#lessor.ageOf(lease, this.#host.now()));
  };

  #mayRecall(): boolean {
    const { leader, stage } = this.#host.status();
    const isWitness = stage.voters.length > 1 && stage.voters.includes(this.#host.self);
    return isWitness && this.#wasOpen && leader !== undefined;
  }

  #ask(leader: NodeId, batch: number, questions: readonly Question[]): boolean {
    if (leader !== this.#host.self) {
      return this.#host.send(leader, PartKind.leaseQuestions, (writer) => writeQuestions(writer, batch, questions));
    }
    this.#answer(questions, (answers) => this.#questions.onAnswers(leader, batch, answers));
    return true;
  }

  #sendAnswers(to: NodeId, batch: number, answers: readonly LeaseAnswer[]): void {
    this.#host.send(to, PartKind.leaseAnswers, (writer) => {
      writer.u32(batch).u32(answers.length);
      for (const answer of answers) writer.u64(answer - UNDECIDED);
    });
    this.#host.wake();
  }

  /** @param reply gets no answers if this member does not lead, has stopped leading, or lacks witnesses */
  #answer(questions: readonly Question[], reply: (answers: readonly LeaseAnswer[]) => void): void {
    const { term } = this.#lessor;
    if (term === undefined) return reply([]);
    const now = this.#host.now();
    for (const question of questions) this.#renewEarly(question, now);
    const renewed = questions.filter(({ kind }) => kind === 'keep-alive').map(({ id }) => id);
    const isWitnessed = this.#witnesses.announce(term, renewed);
    const finish = (isConfirmed: boolean): void => reply(isWitnessed() && isConfirmed ? this.#answersTo(questions) : []);
    this.#host.read({ ready: () => finish(this.#lessor.term === term), failed: () => finish(false) });
  }

  /** A keep-alive counts from its arrival, or an expiry could overtake it while it waits for its barrier. */
  #renewEarly({ kind, id }: Question, now: Millis): void {
    const lease = kind === 'keep-alive' ? this.#space.leases.get(id) : undefined;
    if (lease !== undefined) this.#lessor.renew(lease, now);
  }

  #answersTo(questions: readonly Question[]): LeaseAnswer[] {
    const now = this.#host.now();
    return questions.map((question) => this.#answerTo(question, now));
  }

  #answerTo({ kind, id }: Question, now: Millis): LeaseAnswer {
    const lease = this.#space.leases.get(id);
    if (lease === undefined) return NO_LEASE;
    switch (kind) {
      case 'keep-alive':
        if (!this.#lessor.renew(lease, now)) return UNDECIDED;
        this.counts.renewed++;
        return lease.ttl;
      case 'time-to-live':
        return Math.floor(this.#lessor.remaining(lease, now) / 1000);
      case 'age':
        return this.#witnesses.isSurveying ? UNDECIDED : this.#lessor.ageOf(lease, now);
      default:
        return unreachable(kind);
    }
  }

  #expire(term: number, leases: readonly LeaseLife[]): boolean {
    const status = this.#host.status();
    if (termOf(status) !== term) return false;
    const { epoch, round } = status;
    const payloads = leases.map(({ id, granted }) => {
      const request = encodeExpiry({ epoch, round, id, granted });
      return this.#sealer.seal(Operation.leaseExpiry, NOBODY_WAITS, request);
    });
    const proposed = this.#host.propose(payloads);
    this.#host.wake();
    return proposed.accepted && proposed.round === round;
  }
}

const ROUNDS = 0x1_0000_0000;

/** Combines epoch and round into one number, because rounds start again in each epoch. */
const termOf = ({ epoch, round }: ReconfigurableStatus): number => epoch * ROUNDS + round;

const NOBODY_WAITS = 0;
/** On the wire a kind is its position here, counted from 1. */
const KINDS: readonly Question['kind'][] = ['keep-alive', 'time-to-live', 'age'];

function writeQuestions(writer: ByteWriter, batch: number, questions: readonly Question[]): void {
  writer.u32(batch).u32(questions.length);
  for (const { kind, id } of questions) writer.u8(KINDS.indexOf(kind) + 1).bigU64(id);
}

const readQuestions = (reader: ByteReader): Question[] => Array.from({ length: reader.u32() }, () => readQuestion(reader));

function readQuestion(reader: ByteReader): Question {
  const number = reader.u8();
  const kind = KINDS[number - 1];
  const id = BigInt.asIntN(64, reader.bigU64());
  if (kind !== undefined) return { kind, id };
  throw new MalformedBytesError(`a question of unknown kind ${number} about a lease`);
}
