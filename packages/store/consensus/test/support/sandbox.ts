// A few replicas of any protocol in one hand: each message, store effect, tick and crash happens when the test says so.
// Crashed replicas lose whatever was not stored; links lose, repeat and reorder as asked.
import { ByteReader } from '@reknit/base';
import type {
  Effects,
  Entry,
  Epoch,
  HardState,
  Index,
  Input,
  NodeId,
  Outbound,
  Proposed,
  Protocol,
  Replica,
  ReplicaLimits,
  StoreEffect,
} from '../../src/index.js';
import { type BaseMember, BaseSandbox, encoded } from './base-sandbox.js';
import { Invariants, SafetyViolation } from './invariants.js';
import { FIRST_HARD_STATE, MemoryLog } from './memory-log.js';

export const ELECTION_TIMEOUT = 1000;
export const HEARTBEAT_INTERVAL = 100;

export interface SandboxOptions<Message> {
  readonly protocol: Protocol<Message>;
  readonly voters: readonly string[];
  readonly learners?: readonly string[];
  readonly limits?: Partial<ReplicaLimits>;
  readonly random?: () => number;
  /** 'codec': each message crosses as bytes. */
  readonly wire?: 'codec' | 'direct';
  readonly observe?: (id: NodeId, effects: Effects<Message>) => void;
}

export interface Member<Message> extends BaseMember<Replica<Message>, StoreEffect<Message>> {
  log: MemoryLog;
  hardState: HardState;
  /** The learners that the last decided entry about them named. */
  learners: readonly NodeId[];
}

export class Sandbox<Message> extends BaseSandbox<Message, Input<Message>, Member<Message>> {
  invariants = new Invariants();
  readonly options: SandboxOptions<Message>;

  constructor(options: SandboxOptions<Message>) {
    super();
    this.options = options;
    const ids = [...options.voters, ...(options.learners ?? [])] as NodeId[];
    this.members = new Map(ids.map((id) => [id, this.newMember(id)]));
    for (const id of ids) this.start(id);
  }

  hear(id: NodeId, from: NodeId, message: Message): void {
    this.step(id, { kind: 'message', from, message });
  }

  tick(id: NodeId, by: number): void {
    const member = this.member(id);
    member.now += by;
    const { replica } = member;
    const early = replica !== undefined && member.now < replica.nextDeadline!();
    if (early) this.tickInVain(id, replica, member.now);
    else this.step(id, { kind: 'tick', now: member.now });
  }

  /** Hosts leave such ticks out: only offers of snapshots, which are repeated, go a moment later without them. */
  private tickInVain(id: NodeId, replica: Replica<Message>, now: number): void {
    const { role } = replica.status();
    replica.step({ kind: 'tick', now });
    if (replica.status().role !== role) throw new SafetyViolation(`${id}: a tick at ${now} acts before it is due`);
    // Nor do they take a turn after a tick at rest.
    if (!replica.hasWork!()) return this.options.observe?.(id, NO_EFFECTS);
    const effects = replica.effects();
    const { store, commit, reads, install } = effects;
    const others = effects.send.filter((outbound) => !isOffer(outbound));
    const quiet = others.length + commit.length + reads.length === 0 && store === undefined && install === undefined;
    if (!quiet) throw new SafetyViolation(`${id}: a tick at ${now} has effects before it is due`);
    this.options.observe?.(id, effects);
    this.post(id, effects.send);
  }

  propose(id: NodeId, payloads: readonly string[], kind: 'normal' | 'stop-sign' = 'normal'): Proposed | undefined {
    const bytes = payloads.map((text) => new TextEncoder().encode(text));
    const proposed = this.member(id).replica?.propose(bytes, kind);
    this.turn(id);
    return proposed;
  }

  turn(id: NodeId): void {
    const member = this.member(id);
    if (member.replica === undefined) return;
    const effects = member.replica.effects();
    this.options.observe?.(id, effects);
    this.post(id, effects.send);
    if (effects.store !== undefined) member.pending.push(effects.store);
    for (const entry of effects.commit) this.deliverEntry(member, entry);
    for (const outcome of effects.reads) this.answer(outcome.token, outcome.ok ? outcome.index : 'failed');
    if (effects.install !== undefined) member.install = effects.install;
    this.invariants.observeStatus(id, member.replica.status());
  }

  store(id: NodeId): boolean {
    const member = this.member(id);
    const effect = member.pending.shift();
    if (effect === undefined) return false;
    member.log.apply(effect);
    member.hardState = effect.hardState ?? member.hardState;
    if (effect.durableThrough > member.log.contiguousThrough) {
      throw new SafetyViolation(`${id} takes ${effect.durableThrough} for durable, and holds ${member.log.contiguousThrough}`);
    }
    this.post(id, effect.unlocks);
    this.step(id, { kind: 'stored', sequence: effect.sequence });
    return true;
  }

  start(id: NodeId): void {
    const { protocol, voters, random, limits } = this.options;
    const member = this.member(id);
    member.delivered = member.log.base.index;
    member.replica = protocol.create({
      self: id,
      configuration: { epoch: 1 as Epoch, voters: voters as NodeId[], learners: member.learners },
      log: member.log,
      hardState: member.hardState,
      applied: member.log.base.index,
      electionTimeout: ELECTION_TIMEOUT,
      heartbeatInterval: HEARTBEAT_INTERVAL,
      random: random ?? (() => 0.5),
      ...(limits === undefined ? {} : { limits }),
    });
    this.tick(id, 0);
  }

  /** A new member: a learner by its own lights. The others learn of it by `learn`. */
  join(id: NodeId): void {
    this.members.set(id, { ...this.newMember(id), learners: [id] });
    this.start(id);
  }

  learn(id: NodeId, learners: readonly NodeId[]): void {
    this.member(id).learners = learners;
    this.step(id, { kind: 'learners', learners });
  }

  /** The log up to `index` goes; the state machine's durable state holds it. */
  compact(id: NodeId, index: number): void {
    this.member(id).log.compact(index as Index);
  }

  install(id: NodeId): boolean {
    const member = this.member(id);
    const offer = member.install;
    if (offer === undefined || member.replica === undefined) return false;
    member.install = undefined;
    // The WAL writes in order: what was under way comes first.
    this.storeAll(id);
    const { index, round } = offer;
    member.log.install(index, round);
    if (member.delivered < index) member.delivered = index;
    this.step(id, { kind: 'installed', index, round });
    return true;
  }

  private newMember(id: NodeId): Member<Message> {
    return {
      id,
      log: new MemoryLog(),
      hardState: FIRST_HARD_STATE,
      replica: undefined,
      pending: [],
      delivered: 0 as Index,
      learners: (this.options.learners ?? []) as NodeId[],
      install: undefined,
      now: 0,
    };
  }

  private post(from: NodeId, outbound: readonly Outbound<Message>[]): void {
    for (const { to, message } of outbound) {
      if (this.member(to).replica !== undefined) this.link(from, to).push(this.overWire(message));
    }
  }

  private overWire(message: Message): Message {
    if (this.options.wire !== 'codec') return message;
    return this.options.protocol.decode(new ByteReader(encoded(this.options.protocol, message)));
  }

  private deliverEntry(member: Member<Message>, entry: Entry): void {
    if (entry.index !== member.delivered + 1) {
      throw new SafetyViolation(`${member.id} was given ${entry.index} after ${member.delivered}`);
    }
    member.delivered = entry.index;
    const majority = Math.floor(this.options.voters.length / 2) + 1;
    const { round } = member.replica!.status();
    this.invariants.observeDecided({ id: member.id, round, entry, majority }, (decided) => this.durableCopies(decided));
  }

  private durableCopies({ index, round }: Entry): number {
    let copies = 0;
    for (const voter of this.options.voters) {
      const { log } = this.member(voter as NodeId);
      if (log.base.index >= index || log.roundAt(index) === round) copies++;
    }
    return copies;
  }
}

const NO_EFFECTS: Effects<never> = {
  send: [],
  store: undefined,
  commit: [],
  reads: [],
  install: undefined,
  unreadable: undefined,
};

const isOffer = ({ message }: Outbound<unknown>): boolean => (message as { readonly kind?: string }).kind === 'offer-snapshot';
