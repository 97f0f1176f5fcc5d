// Collects the members' hashes of a keyspace at one revision. A member answers once it has applied as much of the log as the asker
// had, so a member that is merely behind never looks different. One that has compacted further, or has damaged data, abstains.
//
//   request  address, u32 round, u64 applied index, u64 revision, u64 compact revision + 1
//   answer   address, u32 round, string digest (empty if the member abstains)
import type { ByteReader, ByteWriter, Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { Group } from '../group/group.js';
import { unlessDamaged } from '../group/state-damage.js';
import type { Scrubber } from '../health/scrubber.js';
import { beginPart, endPart, PartKind, writeAddress } from '../peers/frames.js';
import type { PeerLinks } from '../peers/peer-links.js';
import type { Slices } from '../slices.js';

const ABSTAINS = '';
/** Peers get this many times as long as the asker's own hash took, plus a request time-out. */
const PEER_SLOWNESS_MAX = 3;
/** A round waits this long for links that are down, as they are just after a start. */
const LINKS_UP_WITHIN: Millis = 1000;

export interface HashExchangeHost {
  readonly runtime: Runtime;
  readonly self: NodeId;
  readonly slices: Slices;
  readonly links: Pick<PeerLinks, 'writer'>;
  readonly scrubber: Pick<Scrubber, 'stateDamaged'>;
  closed(): boolean;
}

interface Question {
  readonly group: Group;
  readonly round: number;
  readonly index: number;
  readonly revision: number;
  readonly compactRevision: number;
}

/** The digest of each member that gave one. Equal data has equal digests. */
export type Digests = ReadonlyMap<NodeId, string>;

export interface Comparison {
  readonly group: Group;
  readonly revision: number;
  readonly peers: readonly NodeId[];
  /** Tells whether further answers can be done without. */
  suffices(digests: Digests): boolean;
  done(digests: Digests): void;
}

interface Round {
  readonly question: Question;
  readonly comparison: Comparison;
  readonly begun: Millis;
  readonly unasked: Set<NodeId>;
  readonly awaited: Set<NodeId>;
  readonly digests: Map<NodeId, string>;
  deadline: Millis;
}

export const isHashPart = (kind: number): boolean => kind === PartKind.hashRequest || kind === PartKind.hashAnswer;

export class HashExchange {
  readonly #host: HashExchangeHost;
  /** Each asker's latest question. It replaces an earlier one, which bounds the work. */
  readonly #questions = new Map<NodeId, { readonly question: Question; hashing: boolean }>();
  #round: Round | undefined;

  constructor(host: HashExchangeHost) {
    this.#host = host;
  }

  get comparing(): boolean {
    return this.#round !== undefined;
  }

  /** No entry may be half applied. */
  compare(comparison: Comparison): void {
    const { runtime, self } = this.#host;
    const { group, revision, peers } = comparison;
    const { applied, compactRevision } = group.space;
    // The number is random, so that an answer to an earlier process of this member matches no round.
    const question = {
      group,
      round: Math.floor(runtime.random.next() * 2 ** 32),
      index: applied.index,
      revision,
      compactRevision,
    };
    const sets = { unasked: new Set(peers), awaited: new Set([self]), digests: new Map<NodeId, string>() };
    this.#round = { question, comparison, begun: runtime.clock.now(), deadline: Number.POSITIVE_INFINITY, ...sets };
    this.#questions.set(self, { question, hashing: false });
    this.#hashWhatIsDue();
  }

  onPart(from: NodeId, kind: number, group: Group, reader: ByteReader): void {
    const round = reader.u32();
    if (kind === PartKind.hashAnswer) return this.#onAnswer(from, round, reader.string());
    const question = { group, round, index: reader.u64(), revision: reader.u64(), compactRevision: reader.u64() - 1 };
    this.#questions.set(from, { question, hashing: false });
  }

  tick(now: Millis): void {
    this.#hashWhatIsDue();
    const round = this.#round;
    if (round === undefined) return;
    const { question, comparison, unasked, awaited, digests } = round;
    for (const peer of unasked) {
      const { index, revision, compactRevision } = question;
      const write = (writer: ByteWriter): unknown =>
        writer
          .u64(index)
          .u64(revision)
          .u64(compactRevision + 1);
      if (this.#send(peer, PartKind.hashRequest, question, write) && unasked.delete(peer)) awaited.add(peer);
    }
    const isComplete = awaited.size === 0 && (unasked.size === 0 || now - round.begun >= LINKS_UP_WITHIN);
    if (!isComplete && now < round.deadline && !comparison.suffices(digests)) return;
    this.#round = undefined;
    comparison.done(digests);
  }

  #onAnswer(from: NodeId, number: number, digest: string): void {
    const round = this.#round;
    if (round?.question.round !== number || !round.awaited.delete(from)) return;
    if (digest !== ABSTAINS) round.digests.set(from, digest);
    if (from !== this.#host.self) return;
    const now = this.#host.runtime.clock.now();
    round.deadline = now + (now - round.begun) * PEER_SLOWNESS_MAX + round.question.group.requestTimeout;
  }

  #hashWhatIsDue(): void {
    for (const [asker, entry] of this.#questions) {
      const { group, index } = entry.question;
      // A replica may move away at any time.
      if (group.closed) this.#answer(asker, entry.question, ABSTAINS);
      if (group.closed || entry.hashing || group.space.applied.index < index) continue;
      entry.hashing = true;
      this.#hash(asker, entry.question);
    }
  }

  #hash(asker: NodeId, question: Question): void {
    const { slices, scrubber } = this.#host;
    const { space } = question.group;
    if (scrubber.stateDamaged || space.compactRevision > question.compactRevision) return this.#answer(asker, question, ABSTAINS);
    // The same entries must have led to at least the same revisions.
    if (space.revision < question.revision || space.compactRevision < question.compactRevision)
      return this.#answer(asker, question, `only revision ${space.revision}, compacted at ${space.compactRevision}`);
    const damaged = (damage: string): void => {
      question.group.damage.note(damage);
      this.#answer(asker, question, ABSTAINS);
    };
    const job = unlessDamaged(() => space.hashJob(question.revision), damaged);
    if (job === undefined) return;
    slices.add({
      step: () => {
        const isWanted = !this.#host.closed() && !question.group.closed && this.#questions.get(asker)?.question === question;
        const outcome = isWanted ? unlessDamaged(() => job.step() ?? 'more', damaged) : undefined;
        if (outcome === 'more') return 'more';
        job.cancel();
        if (outcome !== undefined) this.#answer(asker, question, outcome.ok ? `hash ${outcome.value.hash}` : ABSTAINS);
        return 'done';
      },
    });
  }

  #answer(asker: NodeId, question: Question, digest: string): void {
    this.#questions.delete(asker);
    if (asker === this.#host.self) this.#onAnswer(asker, question.round, digest);
    else this.#send(asker, PartKind.hashAnswer, question, (writer) => writer.string(digest));
  }

  /** Returns false if the link is down. The part leaves with the member's next turn or tick. */
  #send(to: NodeId, kind: number, { group, round }: Question, write: (writer: ByteWriter) => unknown): boolean {
    const writer = this.#host.links.writer(to);
    if (writer === undefined) return false;
    const lengthAt = beginPart(writer, kind);
    writeAddress(writer, group.identity);
    write(writer.u32(round));
    endPart(writer, lengthAt);
    return true;
  }
}
