// Carries the ages of leases from one leader to the next, without a write to the log.
//
//  1. A leader tells the voters of each renewal, and answers it only if a majority has noted it. Notice and receipt travel in the
//     frames of the renewal's read barrier, ahead of it, so they cost no round trip.
//  2. A new leader surveys the voters. Every majority has a witness of the last answered renewal, so its lowest age is safe.
//  3. A voter that has answered a survey gives no receipt to an earlier leader. A notice is sent once, so it reaches no later process.
//  4. A replica forgets all ages when it starts, installs a snapshot or enters an epoch, and whenever it hears from a member that
//     does not follow rule 1 yet. It then asks the leader for them (age-recall.ts).
import { type ByteReader, type ByteWriter, MalformedBytesError, type Millis } from '@reknit/base';
import type { NodeId, ReconfigurableStatus } from '@reknit/consensus';
import type { Lease } from '@reknit/mvcc';
import { PartKind } from '../../peers/frames.js';
import { AgeSurvey } from './age-survey.js';
import type { LeaseAges } from './lease-ages.js';

/** Each message is `u8 type | u64 leader's term | u64 number of the notice or page | content`. */
const Message = { notice: 1, receipt: 2, survey: 3, ages: 4 } as const;

export interface WitnessHost {
  readonly self: NodeId;
  status(): ReconfigurableStatus;
  /** Tells whether that peer is known to follow rule 1. One of 0.7.0 does not until it has stored the level of its cluster. */
  tellsRenewals(peer: NodeId): boolean;
  /** Returns false if the part would be lost. */
  send(to: NodeId, kind: number, write: (writer: ByteWriter) => void): boolean;
  /** Something is to be sent or proposed. */
  wake(): void;
}

export class Witnesses {
  readonly #host: WitnessHost;
  readonly #ages: LeaseAges;
  /** The open notices of this leader, each with the voters that have noted it. */
  readonly #notices = new Map<number, Set<NodeId>>();
  #nextNotice = 0;
  #term: number | undefined;
  #survey: AgeSurvey | undefined;
  #surveyedIn = 0;

  constructor(host: WitnessHost, ages: LeaseAges) {
    this.#host = host;
    this.#ages = ages;
  }

  get isSurveying(): boolean {
    return this.#survey?.isDone === false;
  }

  /** @param term undefined unless this member leads and may serve */
  observe(term: number | undefined, leases: Iterable<Lease>, found: (lease: Lease, age: Millis) => void): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#survey = undefined;
    if (term === undefined) return;
    const { voters } = this.#host.status().stage;
    this.#survey = new AgeSurvey(leases, { voters, found, ask: (voter, page, asked) => this.#ask(voter, term, page, asked) });
  }

  tick(now: Millis): void {
    this.#survey?.tick(now);
  }

  /** The message may ask for the barrier of a renewal that nobody is told of. */
  onProtocolMessage(from: NodeId): void {
    if (!this.#host.tellsRenewals(from)) this.#ages.forget();
  }

  /** Call this before asking for the barrier. Call the result once after it: it tells whether the renewals may be answered. */
  announce(term: number, ids: readonly bigint[]): () => boolean {
    const { self } = this.#host;
    if (ids.length === 0) return () => true;
    this.#ages.note(ids);
    const { voters } = this.#host.status().stage;
    const number = this.#nextNotice++;
    const noted = new Set([self]);
    this.#notices.set(number, noted);
    for (const voter of voters) {
      if (voter === self) continue;
      this.#send(voter, Message.notice, { term, number }, (writer) => {
        for (const id of ids) writer.bigU64(id);
      });
    }
    return () => {
      this.#notices.delete(number);
      return voters.filter((voter) => noted.has(voter)).length > voters.length / 2;
    };
  }

  onPart(from: NodeId, reader: ByteReader): void {
    const [type, term, number] = [reader.u8(), reader.u64(), reader.u64()];
    const readId = (): bigint => BigInt.asIntN(64, reader.bigU64());
    const readAge = (): Millis => reader.u64();
    switch (type) {
      case Message.notice:
        this.#ages.note(readAll(reader, readId));
        if (term >= this.#surveyedIn) this.#send(from, Message.receipt, { term, number });
        return;
      case Message.receipt:
        if (term === this.#term) this.#notices.get(number)?.add(from);
        return;
      case Message.survey: {
        const leases = readAll(reader, () => ({ id: readId(), granted: reader.u64() }));
        const ages = this.#answerSurvey(term, leases);
        return this.#send(from, Message.ages, { term, number }, (writer) => {
          for (const age of ages) writer.u64(age);
        });
      }
      case Message.ages:
        if (term === this.#term) this.#survey?.onAnswer(from, number, readAll(reader, readAge));
        return;
      default:
        throw new MalformedBytesError(`a message of unknown type ${type} about the ages of leases`);
    }
  }

  #ask(voter: NodeId, term: number, number: number, leases: readonly Lease[]): void {
    if (voter === this.#host.self) return this.#survey?.onAnswer(voter, number, this.#answerSurvey(term, leases));
    this.#send(voter, Message.survey, { term, number }, (writer) => {
      for (const { id, granted } of leases) writer.bigU64(id).u64(granted);
    });
  }

  #answerSurvey(term: number, leases: readonly Pick<Lease, 'id' | 'granted'>[]): readonly Millis[] {
    this.#surveyedIn = Math.max(this.#surveyedIn, term);
    return leases.map(({ id, granted }) => this.#ages.ageOf(id, granted));
  }

  #send(to: NodeId, type: number, about: { term: number; number: number }, content?: (writer: ByteWriter) => void): void {
    this.#host.send(to, PartKind.leaseAges, (writer) => {
      writer.u8(type).u64(about.term).u64(about.number);
      content?.(writer);
    });
    this.#host.wake();
  }
}

function readAll<T>(reader: ByteReader, readOne: () => T): readonly T[] {
  const all: T[] = [];
  while (reader.remaining > 0) all.push(readOne());
  return all;
}
