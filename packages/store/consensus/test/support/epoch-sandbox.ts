// A few members of a group that changes its voters and its protocol, in one hand: each message, each write of a disk, each tick and
// crash happens when the test says so. What is decided must be the same for all, whatever epoch it was decided in.
import { ByteReader, utf8Encode } from '@reknit/base';
import {
  type BeginEffect,
  type ConfigurationEpoch,
  type ControlMessage,
  decodeConfigurationEpoch,
  decodeControl,
  type EngineMessage,
  type Entry,
  type Epoch,
  type EpochEnd,
  encodeControl,
  type Index,
  type NodeId,
  noRound,
  type Proposed,
  type Protocol,
  type ProtocolName,
  protocols,
  type ReconfigurableEffects,
  type ReconfigurableInput,
  ReconfigurableReplica,
  type ReplicaLimits,
  type Round,
  type StopOutcome,
  type StoreEffect,
} from '../../src/index.js';
import { type BaseMember, BaseSandbox, encoded } from './base-sandbox.js';
import { EpochInvariants } from './epoch-invariants.js';
import { SafetyViolation } from './invariants.js';
import { MemoryEpochLog } from './memory-epoch-log.js';
import { ELECTION_TIMEOUT, HEARTBEAT_INTERVAL } from './sandbox.js';
import { writeTorn } from './torn.js';

export type Envelope =
  | { readonly kind: 'engine'; readonly epoch: Epoch; readonly message: EngineMessage }
  | { readonly kind: 'control'; readonly message: ControlMessage };

type Writing =
  | { readonly kind: 'store'; readonly epoch: Epoch; readonly effect: StoreEffect<EngineMessage> }
  | { readonly kind: 'begin'; readonly begin: BeginEffect }
  | { readonly kind: 'prepare'; readonly plan: string };

/** The durable state of a member's state machine. */
interface State {
  readonly index: Index;
  readonly round: Round;
  /** The epoch of the entry at `index`. */
  readonly epoch: Epoch;
  readonly stopped: EpochEnd | undefined;
}

export interface EpochMember extends BaseMember<ReconfigurableReplica, Writing> {
  log: MemoryEpochLog;
  deliveredEpoch: Epoch;
  state: State;
  /** It must never speak in this epoch, or one before, again. */
  silentIn: Epoch;
  /** The part of that which a crash cannot take back. */
  sealedIn: Epoch;
  ended: Epoch[];
}

export interface EpochSandboxOptions {
  readonly stage: ConfigurationEpoch;
  readonly protocols?: Readonly<Partial<Record<ProtocolName, Protocol<EngineMessage>>>>;
  readonly random?: () => number;
  readonly limits?: Partial<ReplicaLimits>;
  readonly wire?: 'codec' | 'direct';
  readonly observe?: (id: NodeId, effects: ReconfigurableEffects) => void;
}

export class EpochSandbox extends BaseSandbox<Envelope, ReconfigurableInput, EpochMember> {
  invariants = new EpochInvariants();
  readonly options: EpochSandboxOptions;

  constructor(options: EpochSandboxOptions) {
    super();
    this.options = options;
    for (const id of [...options.stage.voters, ...options.stage.learners]) this.join(id, options.stage);
  }

  /** A new member, with nothing but the knowledge of the epoch that it is in. */
  join(id: NodeId, stage: ConfigurationEpoch): void {
    this.members.set(id, newMember(id, stage));
    this.start(id);
  }

  /** A decided entry named the learners. */
  learn(id: NodeId, learners: readonly NodeId[]): void {
    const { log } = this.member(id);
    log.stage = { ...log.stage, learners };
    this.step(id, { kind: 'learners', learners });
  }

  start(id: NodeId): void {
    const member = this.member(id);
    const { state } = member;
    member.delivered = state.index;
    member.deliveredEpoch = state.stopped === undefined ? state.epoch : ((state.epoch + 1) as Epoch);
    member.replica = this.newReplica(id);
    this.tick(id, 0);
  }

  /** Returns a replica as the member's next start would make it. The sandbox does not run it. */
  newReplica(id: NodeId, changes: Partial<ConstructorParameters<typeof ReconfigurableReplica>[0]> = {}): ReconfigurableReplica {
    const { protocols: known = protocols, random = () => 0.5, limits } = this.options;
    const { log, state } = this.member(id);
    return new ReconfigurableReplica({
      self: id,
      log,
      stage: log.stage,
      start: log.start,
      hardState: log.hardState,
      applied: state.index,
      stopped: state.stopped?.epoch === log.stage.epoch ? state.stopped : undefined,
      protocols: known,
      electionTimeout: ELECTION_TIMEOUT,
      heartbeatInterval: HEARTBEAT_INTERVAL,
      random,
      ...(limits === undefined ? {} : { limits }),
      ...changes,
    });
  }

  tick(id: NodeId, by: number): void {
    const member = this.member(id);
    member.now += by;
    this.step(id, { kind: 'tick', now: member.now });
  }

  propose(id: NodeId, payloads: readonly string[]): Proposed | undefined {
    const proposed = this.member(id).replica?.propose(payloads.map((text) => utf8Encode(text)));
    this.turn(id);
    return proposed;
  }

  prepare(id: NodeId, stage: ConfigurationEpoch): void {
    this.member(id).replica?.prepare(stage);
    this.turn(id);
  }

  stop(id: NodeId, stage: ConfigurationEpoch): StopOutcome | undefined {
    const outcome = this.member(id).replica?.stop(stage);
    this.turn(id);
    return outcome;
  }

  /** Proposes the stop-sign as if all voters had passed the pre-flight. */
  stopUnprepared(id: NodeId, stage: ConfigurationEpoch): StopOutcome | undefined {
    const { replica, now } = this.member(id);
    replica?.prepare(stage);
    for (const from of stage.voters) {
      const stored = replica!.status().commit;
      replica!.step({ kind: 'control', from, message: { kind: 'prepared', plan: stage.plan, stored, refusal: '' } });
    }
    const outcome = replica?.stop(stage);
    this.step(id, { kind: 'tick', now });
    return outcome;
  }

  store(id: NodeId): boolean {
    const member = this.member(id);
    const writing = member.pending.shift();
    if (writing === undefined) return false;
    this.write(member, writing);
    this.turn(id);
    return true;
  }

  override crash(id: NodeId, links?: 'links-break' | 'links-remain'): void {
    super.crash(id, links);
    this.member(id).silentIn = this.member(id).sealedIn;
  }

  /** Its disk was at work: the first of its writes are there, though nobody was told, and a part of the next one. */
  crashWriting(id: NodeId, whole: number, part: number): void {
    const member = this.member(id);
    member.replica = undefined;
    for (let left = whole; left > 0; left--) this.store(id);
    const [next] = member.pending;
    if (next?.kind === 'store') writeTorn(member.log, next.effect, part);
    this.crash(id);
  }

  /** Its state machine makes durable what it was given; the log may then begin there. */
  flush(id: NodeId): void {
    const member = this.member(id);
    const index = Math.min(member.delivered, member.log.whole.contiguousThrough) as Index;
    if (index <= member.state.index) return;
    const { entry, epoch } = this.invariants.decided.get(index)!;
    const stopped = entry.kind === 'stop-sign' ? { epoch, index, next: decodeConfigurationEpoch(entry.payload) } : undefined;
    member.state = { index, round: entry.round, epoch, stopped };
  }

  compact(id: NodeId): void {
    this.flush(id);
    const { log, state } = this.member(id);
    if (state.index > log.base.index && this.member(id).pending.length === 0) log.whole.compact(state.index);
  }

  /** The snapshot that was offered arrives: the present state of whoever offered it. */
  install(id: NodeId): boolean {
    const member = this.member(id);
    const offer = member.install;
    if (offer === undefined || member.replica === undefined) return false;
    member.install = undefined;
    // The WAL writes in order: what was under way comes first.
    this.storeAll(id);
    const sender = this.member(offer.from);
    this.flush(offer.from);
    const { index, round, epoch } = sender.state;
    const after = stageAfter(sender);
    if (after === undefined || index < offer.index || index < member.delivered || after.stage.epoch < member.log.stage.epoch) {
      this.step(id, { kind: 'install-failed', index: offer.index });
      return false;
    }
    const { stage, start } = after;
    const stopped = index === start ? sender.state.stopped : undefined;
    member.state = { index, round, epoch, stopped };
    member.log.install(index, round, stage, start);
    if (member.delivered < index) {
      member.delivered = index;
      member.deliveredEpoch = stage.epoch;
    }
    const giver = sender.replica?.status();
    const heard = giver?.epoch === epoch ? giver.round : noRound;
    this.step(id, { kind: 'installed', index, round, stage, start, heard });
    return true;
  }

  turn(id: NodeId): void {
    const member = this.member(id);
    const { replica } = member;
    if (replica === undefined) return;
    const led = replica.status().role === 'leader';
    const effects = replica.effects();
    this.options.observe?.(id, effects);
    this.checkSilence(member, effects);
    for (const { to, message } of effects.send) this.post(id, to, { kind: 'engine', epoch: effects.epoch, message });
    for (const { to, message } of effects.control) this.post(id, to, { kind: 'control', message });
    for (const entry of effects.commit) this.deliverEntry(member, entry);
    this.takeWrites(member, effects);
    if (effects.ended !== undefined) member.ended.push(effects.ended.epoch);
    for (const outcome of effects.reads) this.answer(outcome.token, outcome.ok ? outcome.index : 'failed');
    if (effects.install !== undefined) member.install = effects.install;
    const status = replica.status();
    this.invariants.observeStatus(id, status);
    if (status.handOver.kind !== 'ended' && status.handOver.kind !== 'retired') return;
    member.silentIn = status.epoch;
    // A leader's last messages are its followers' news; anybody else's are answers.
    if (!led) this.checkSilence(member, effects);
  }

  private takeWrites({ id, pending }: EpochMember, { epoch, store, begin, prepare }: ReconfigurableEffects): void {
    if (store !== undefined) pending.push({ kind: 'store', epoch, effect: store });
    if (begin !== undefined) {
      this.invariants.observeBegin(id, begin.index, begin.stage);
      pending.push({ kind: 'begin', begin });
    }
    if (prepare !== undefined) pending.push({ kind: 'prepare', plan: prepare.plan });
  }

  private write(member: EpochMember, writing: Writing): void {
    const { log, replica } = member;
    switch (writing.kind) {
      case 'store': {
        const { effect, epoch } = writing;
        log.apply(effect);
        if ((effect.hardState?.commit ?? 0) >= (this.invariants.ends.get(epoch) ?? Number.POSITIVE_INFINITY))
          member.sealedIn = epoch;
        if (effect.durableThrough > log.whole.contiguousThrough)
          throw new SafetyViolation(`${member.id} takes too much for durable`);
        replica?.step({ kind: 'stored', sequence: effect.sequence });
        if (replica?.protocolOf(epoch) === undefined) return;
        this.checkSilence(member, { send: effect.unlocks, epoch });
        for (const { to, message } of effect.unlocks) this.post(member.id, to, { kind: 'engine', epoch, message });
        return;
      }
      case 'begin':
        log.begin(writing.begin);
        member.sealedIn = (writing.begin.stage.epoch - 1) as Epoch;
        this.checkPrefix(member, writing.begin.index);
        replica?.step({ kind: 'begun', epoch: writing.begin.stage.epoch });
        return;
      case 'prepare':
        replica?.step({ kind: 'prepared', plan: writing.plan, refusal: undefined });
    }
  }

  /** Rule 3: what stands before the stop-sign is what was decided. */
  private checkPrefix({ id, log }: EpochMember, end: Index): void {
    for (let index = log.base.index + 1; index <= end; index++) {
      const { entry, epoch } = this.invariants.decided.get(index as Index)!;
      if (log.roundAt(index as Index) !== entry.round || log.epochAt(index as Index) !== epoch) {
        throw new SafetyViolation(`${id} has begun a stage with another entry at ${index} than was decided`);
      }
    }
  }

  /** Rule 4: who knows that an epoch has ended says nothing more in it. */
  private checkSilence({ id, silentIn }: EpochMember, { send, epoch }: Pick<ReconfigurableEffects, 'send' | 'epoch'>): void {
    if (send.length > 0 && epoch <= silentIn) throw new SafetyViolation(`${id} speaks in epoch ${epoch}, whose end it knows`);
  }

  private deliverEntry(member: EpochMember, entry: Entry): void {
    if (entry.index !== member.delivered + 1) {
      throw new SafetyViolation(`${member.id} was given ${entry.index} after ${member.delivered}`);
    }
    const epoch = member.deliveredEpoch;
    member.delivered = entry.index;
    this.invariants.observeDecided(member.id, { entry, epoch }, () => this.holdsMajority(entry, epoch));
    if (entry.kind === 'stop-sign') member.deliveredEpoch = (epoch + 1) as Epoch;
  }

  private holdsMajority({ index, round }: Entry, epoch: Epoch): boolean {
    const { voters } = this.configurationOf(epoch);
    const holders = voters.filter((id) => {
      const { log } = this.member(id);
      return log.base.index >= index || (log.roundAt(index) === round && log.epochAt(index) === epoch);
    });
    return holders.length > voters.length / 2;
  }

  private configurationOf(epoch: Epoch): ConfigurationEpoch {
    const end = this.invariants.ends.get((epoch - 1) as Epoch);
    if (end === undefined) return this.options.stage;
    return decodeConfigurationEpoch(this.invariants.decided.get(end)!.entry.payload);
  }

  hear(id: NodeId, from: NodeId, envelope: Envelope): void {
    if (envelope.kind === 'control') return this.step(id, { kind: 'control', from, message: envelope.message });
    const { epoch, message } = envelope;
    if (this.member(id).replica?.protocolOf(epoch) !== undefined) return this.step(id, { kind: 'message', from, epoch, message });
    this.step(id, { kind: 'foreign', from, epoch, bytes: encoded(this.protocolIn(epoch), message) });
  }

  private protocolIn(epoch: Epoch): Protocol<EngineMessage> {
    return (this.options.protocols ?? protocols)[this.configurationOf(epoch).protocol]!;
  }

  private post(from: NodeId, to: NodeId, envelope: Envelope): void {
    if (this.members.get(to)?.replica !== undefined) this.link(from, to).push(this.overWire(envelope));
  }

  private overWire(envelope: Envelope): Envelope {
    if (this.options.wire !== 'codec') return envelope;
    if (envelope.kind === 'engine') {
      const protocol = this.protocolIn(envelope.epoch);
      return { ...envelope, message: protocol.decode(new ByteReader(encoded(protocol, envelope.message))) };
    }
    return { kind: 'control', message: decodeControl(new ByteReader(encoded({ encode: encodeControl }, envelope.message))) };
  }
}

function newMember(id: NodeId, stage: ConfigurationEpoch): EpochMember {
  const { epoch } = stage;
  return {
    id,
    log: new MemoryEpochLog(stage),
    replica: undefined,
    pending: [],
    delivered: 0 as Index,
    deliveredEpoch: epoch,
    state: { index: 0 as Index, round: 0 as Round, epoch, stopped: undefined },
    install: undefined,
    silentIn: 0 as Epoch,
    sealedIn: 0 as Epoch,
    ended: [],
    now: 0,
  };
}

/** Returns the epoch in force after the member's state, or undefined if that state lies before the epoch that it runs. */
function stageAfter({ log, state }: EpochMember): { readonly stage: ConfigurationEpoch; readonly start: Index } | undefined {
  if (state.index < log.start) return undefined;
  if (state.stopped?.epoch === log.stage.epoch) return { stage: state.stopped.next, start: state.index };
  return { stage: log.stage, start: log.start };
}
