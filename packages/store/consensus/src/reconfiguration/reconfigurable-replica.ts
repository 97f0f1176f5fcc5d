// Runs a group through all its configuration epochs behind one interface. This file only dispatches inputs, to the replica of the
// current epoch and to the files beside this one.
import { ByteReader, MalformedBytesError, type Millis, unreachable } from '@reknit/base';
import type { Input, Outbound, Proposed, Protocol, ReadOutcome, Schedulable, SnapshotOffer } from '../replica.js';
import type { Epoch, NodeId } from '../types.js';
import { askAhead, askForRest, onDecided, onFetch, onInstalled, onInstallFailed, onOffer, takeInstall } from './catchup.js';
import type { ConfigurationEpoch, EpochEnd } from './configuration-epoch.js';
import { announceEnd, answerStopped, observeDecided, onStarted, onStopped } from './end-announcement.js';
import { drainEngine, onBegun, takeCommit, takeStore } from './ending.js';
import { askForCopy, noteUnreadable, onMend, onMended } from './entry-repair.js';
import type { ControlMessage } from './messages.js';
import { askVoters, beginPreflight, onNoted, onPrepare, onPrepared, takePrepare } from './preflight.js';
import { clock, createState, type ReconfigurableState } from './state.js';
import { statusOf } from './status.js';
import { stop } from './stop-sign.js';
import type {
  EngineMessage,
  ReconfigurableEffects,
  ReconfigurableInput,
  ReconfigurableReplicaOptions,
  ReconfigurableStatus,
  StopOutcome,
} from './types.js';

/** This many messages of the next epoch are kept until it begins here. Losing the first ones of an election would cost a time-out. */
const EARLY_MAX = 64;

export class ReconfigurableReplica implements Schedulable {
  protected readonly state: ReconfigurableState;

  constructor(options: ReconfigurableReplicaOptions) {
    this.state = createState(options);
  }

  get epoch(): Epoch {
    return this.state.stage.epoch;
  }

  /** Returns the protocol that decodes a message of that epoch, or undefined if no replica here could take it now. */
  protocolOf(epoch: Epoch): Protocol<EngineMessage> | undefined {
    const { phase, stage } = this.state;
    return phase.kind === 'running' && epoch === stage.epoch ? phase.protocol : undefined;
  }

  step(input: ReconfigurableInput): void {
    const { state } = this;
    switch (input.kind) {
      case 'message':
        return onMessage(state, input.from, input.epoch, input.message);
      case 'foreign':
        return onForeign(state, input.from, input.epoch, input.bytes);
      case 'control':
        return onControl(state, input.from, input.message);
      case 'tick':
        return tick(state, input.now);
      case 'stored':
        return onStored(state, input.sequence);
      case 'begun':
        return begun(state, input.epoch);
      case 'prepared':
        return onNoted(state, input.plan, input.refusal ?? '');
      case 'installed':
        return onInstalled(state, input);
      case 'install-failed':
        return onInstallFailed(state, input.index);
      case 'peer-lost':
        state.lost.add(input.peer);
        if (state.fetching?.peer === input.peer) state.fetching = undefined;
        return passOn(state, input);
      case 'peer-connected':
        state.lost.delete(input.peer);
        return passOn(state, input);
      case 'read':
        if (state.phase.kind === 'running') return passOn(state, input);
        state.readOutcomes.push({ token: input.token, ok: false });
        return;
      case 'learners':
        state.stage = { ...state.stage, learners: input.learners };
        return passOn(state, input);
      case 'applied':
      case 'disk-answers':
      case 'heard-of':
      case 'peer-suspected':
      case 'peer-trusted':
      case 'peer-distrusted':
      case 'transfer':
        return passOn(state, input);
      default:
        return unreachable(input);
    }
  }

  /** Works like `Replica.propose`. Between two epochs nobody leads. */
  propose(payloads: readonly Uint8Array[]): Proposed {
    const { phase } = this.state;
    if (phase.kind === 'running') return phase.engine.propose(payloads);
    return { accepted: false, reason: 'stopped', leader: undefined };
  }

  /**
   * A leader calls this to ask the voters of an epoch whether they are ready for it, until it begins or `cancelPrepare` is called.
   */
  prepare(stage: ConfigurationEpoch): void {
    beginPreflight(this.state, stage);
  }

  cancelPrepare(): void {
    this.state.preflight = undefined;
  }

  /**
   * A leader calls this to propose the stop-sign that names the next epoch. It cannot be undone, unless another leader displaces
   * it.
   */
  stop(stage: ConfigurationEpoch): StopOutcome {
    return stop(this.state, stage);
  }

  /** Drains the effects. A second call without a step in between returns nothing. */
  effects(): ReconfigurableEffects {
    const { state } = this;
    const { epoch } = state.stage;
    const drained = drainEngine(state);
    const store = takeStore(state, drained.store);
    const commit = drained.commit.length > 0 ? drained.commit : takeCommit(state);
    observeDecided(state);
    return {
      epoch,
      send: drained.send,
      control: takeControl(state),
      store,
      begin: takeBegin(state),
      prepare: takePrepare(state),
      commit,
      ended: takeEnded(state),
      reads: takeReads(state, drained.reads),
      install: takeOneInstall(state, drained.install),
      unreadable: noteUnreadable(state, drained.unreadable),
    };
  }

  status(): ReconfigurableStatus {
    return statusOf(this.state);
  }

  hasWork(): boolean {
    const { state } = this;
    const { phase } = state;
    return phase.kind !== 'running' || phase.engine.hasWork() || hasOwnWork(state) || state.underWay.length > 0;
  }

  /** Between two epochs a turn is always due, which never lasts long. */
  nextDeadline(): Millis {
    const { state } = this;
    const { phase, repeatAt, heardAt, options } = state;
    if (phase.kind !== 'running' || hasOwnWork(state)) return Number.NEGATIVE_INFINITY;
    const asksAt = Math.max(repeatAt, heardAt + options.electionTimeout);
    return Math.min(phase.engine.nextDeadline(), asksAt);
  }

  /** See `Replica.isQuiet`. */
  isQuiet(): boolean {
    const { phase } = this.state;
    return phase.kind === 'running' && !this.hasWork() && phase.engine.isQuiet?.() === true;
  }

  /** See `Replica.vouch`. */
  vouch(at: Millis): void {
    const { state } = this;
    state.heardAt = Math.max(state.heardAt, at);
    if (state.phase.kind === 'running') state.phase.engine.vouch?.(at);
  }

  /** See `Replica.advance`. */
  advance(now: Millis): void {
    const { state } = this;
    if (state.now === undefined || now <= state.now) return;
    state.now = now;
    if (state.phase.kind === 'running') state.phase.engine.advance(now);
  }
}

/** Whether a turn has something to do apart from the current epoch's replica. */
const hasOwnWork = (state: ReconfigurableState): boolean =>
  state.delivered < state.start ||
  state.control.length > 0 ||
  state.readOutcomes.length > 0 ||
  state.informed !== undefined ||
  state.announcement !== undefined ||
  state.begin !== undefined ||
  state.endToTell !== undefined ||
  state.installing !== undefined ||
  state.preflight !== undefined ||
  state.preparing !== undefined;

function tick(state: ReconfigurableState, now: number): void {
  // No message can have arrived before the first tick.
  if (state.now === undefined) state.heardAt = now;
  state.now = now;
  passOn(state, { kind: 'tick', now });
  if (now < state.repeatAt) return;
  state.repeatAt = now + state.options.heartbeatInterval;
  askForRest(state);
  askForCopy(state);
  announceEnd(state);
  askVoters(state);
}

function onMessage(state: ReconfigurableState, from: NodeId, epoch: Epoch, message: EngineMessage): void {
  if (epoch !== state.stage.epoch || isBeforeAdded(state, epoch)) return;
  if (state.phase.kind !== 'running') return answerStopped(state, from, epoch);
  state.heardAt = clock(state);
  state.phase.engine.step({ kind: 'message', from, message });
}

/** A leader of such an epoch would count this replica's answers as those of its member's earlier log. */
const isBeforeAdded = ({ options }: ReconfigurableState, epoch: Epoch): boolean => epoch < (options.addedIn?.epoch ?? 0);

function onForeign(state: ReconfigurableState, from: NodeId, epoch: Epoch, bytes: Uint8Array): void {
  if (epoch <= state.stage.epoch) return answerStopped(state, from, epoch);
  if (epoch === state.stage.epoch + 1 && state.early.length < EARLY_MAX) state.early.push({ from, bytes });
  askAhead(state, from);
}

function onControl(state: ReconfigurableState, from: NodeId, message: ControlMessage): void {
  switch (message.kind) {
    case 'stopped':
      return onStopped(state, from, message);
    case 'fetch':
      return onFetch(state, from, message);
    case 'decided':
      return onDecided(state, from, message);
    case 'offer':
      return onOffer(state, from, message);
    case 'started':
      return onStarted(state, message);
    case 'prepare':
      return onPrepare(state, from, message);
    case 'prepared':
      return onPrepared(state, from, message);
    case 'mend':
      return onMend(state, from, message);
    case 'mended':
      return onMended(state, message);
    default:
      return unreachable(message);
  }
}

function onStored(state: ReconfigurableState, sequence: number): void {
  const { underWay, phase } = state;
  while (underWay.length > 0 && underWay[0]!.sequence <= sequence) state.durable = underWay.shift()!.durableThrough;
  if (phase.kind !== 'running' || sequence <= state.storeOffset) return;
  phase.engine.step({ kind: 'stored', sequence: sequence - state.storeOffset });
}

/** Starts the new replica and hands it the messages that arrived before it existed. */
function begun(state: ReconfigurableState, epoch: Epoch): void {
  if (epoch !== state.stage.epoch + 1) return;
  onBegun(state, epoch);
  const { phase } = state;
  if (state.stage.epoch !== epoch) return;
  const early = state.early.splice(0);
  if (phase.kind !== 'running' || isBeforeAdded(state, epoch)) return;
  for (const { from, bytes } of early) {
    const message = readEarly(phase.protocol, bytes);
    if (message !== undefined) phase.engine.step({ kind: 'message', from, message });
  }
}

/** A message that cannot be decoded, as from a peer of another version, counts as lost. */
function readEarly(protocol: Protocol<EngineMessage>, bytes: Uint8Array): EngineMessage {
  try {
    return protocol.decode(new ByteReader(bytes));
  } catch (error) {
    if (error instanceof MalformedBytesError) return undefined;
    throw error;
  }
}

function passOn({ phase }: ReconfigurableState, input: Input<EngineMessage>): void {
  if (phase.kind === 'running') phase.engine.step(input);
}

function takeControl(state: ReconfigurableState): readonly Outbound<ControlMessage>[] {
  // Clearing allocates, and this runs in every turn.
  if (state.told.size > 0) state.told.clear();
  if (state.control.length === 0) return NO_CONTROL;
  const { control } = state;
  state.control = [];
  return control;
}

const NO_CONTROL: readonly Outbound<ControlMessage>[] = [];

function takeBegin(state: ReconfigurableState): ReconfigurableEffects['begin'] {
  const { begin } = state;
  state.begin = undefined;
  return begin;
}

/** The end is reported only after all the epoch's decisions have been handed out. */
function takeEnded(state: ReconfigurableState): EpochEnd | undefined {
  const { endToTell } = state;
  if (endToTell === undefined || state.delivered < endToTell.index) return undefined;
  state.endToTell = undefined;
  return endToTell;
}

/** Only one snapshot is installed at a time. A replica that wanted another one is offered it again later. */
function takeOneInstall(state: ReconfigurableState, wanted: SnapshotOffer | undefined): SnapshotOffer | undefined {
  if (wanted === undefined) return takeInstall(state);
  if (state.installing !== undefined) passOn(state, { kind: 'install-failed', index: wanted.index });
  else state.installing = { offer: wanted, announced: false };
  return takeInstall(state);
}

function takeReads(state: ReconfigurableState, reads: readonly ReadOutcome[]): readonly ReadOutcome[] {
  if (state.readOutcomes.length === 0) return reads;
  return [...reads, ...state.readOutcomes.splice(0)];
}
