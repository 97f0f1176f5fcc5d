// The replica that all protocols share. It dispatches inputs by kind and messages by round, and assembles turns and status. The
// protocol-specific steps are in its `Engine`, and the rest in the files beside this one. The engine is not a field, so that a
// replica consists only of its state, which tests copy and compare.
import { type Millis, unreachable } from '@reknit/base';
import { following } from '../index-arithmetic.js';
import type { Outbox } from '../outbox.js';
import type { Progress } from '../progress.js';
import type { Effects, Input, Proposed, Replica, ReplicaStatus } from '../replica.js';
import type { EntryKind, HardState, Index, NodeId, Round } from '../types.js';
import { admit, noteUndecided, refuse } from './admission.js';
import { type Core, clock, followed, isMember, resignationOf, type Sending } from './core.js';
import { isStopped, onMended, takeDecided } from './delivery.js';
import {
  followerDueAt,
  onCampaign,
  onPeerConnected,
  onPeerLost,
  onPeerSuspected,
  onPeerTrusted,
  tickFollower,
} from './elections.js';
import { beginTransfer, leaderDueAt, onDoubted, onLearners, peersOf, resignIfUnreadable, tickLeader } from './leadership.js';
import type { Outdated, PreVoteAnswer, Probe, ReadAnswer, ReadRequest, TimeoutNow } from './messages.js';
import { type ElectionRules, onPreVote, onPreVoteGranted } from './pre-vote.js';
import { awaitsOnlyHeartbeats, onVouched } from './quiet.js';
import * as reads from './reads.js';
import type { Leading } from './roles.js';
import { type Occasion, occasionOf } from './sending.js';
import { onInstallFailed, takeInstall } from './snapshots.js';
import { acknowledgeStored, mustStore, takeStore } from './storing.js';
import { armTimers, leaderSeemsAlive, retire } from './trust.js';

export interface EngineState<Message, Asked extends Probe> extends Core {
  readonly outbox: Outbox<Message> & Sending & { send(to: NodeId, message: Asked): void };
  readonly refused: Map<NodeId, Asked>;
}

/** The messages that all protocols handle in the same way. */
type CommonMessage = PreVoteAnswer | Outdated | TimeoutNow | ReadRequest | ReadAnswer;

/** A protocol's own part of a replica. */
export interface Engine<State, Leader extends Leading, Message, Asked extends Probe> {
  readonly elections: ElectionRules<State, Asked>;
  hardStateOf(state: State): HardState;
  /** Whether this leader knows all that was ever decided. */
  isReady(state: State, leader: Leader): boolean;
  phaseOf(state: State): string | undefined;

  /** Returns why the sender campaigns if the message begins a round, and otherwise undefined. */
  causeOf(message: Message): 'time-out' | 'transfer' | undefined;
  /** Whether the sender of this outdated message waits for an answer and must be told the current round. Answers get no answer. */
  awaitsAnswer(message: Message): boolean;
  /** Makes this replica a follower in that round, whatever its role was. */
  enterRound(state: State, round: Round): void;
  /** Handles a message of the current round from another member. */
  receive(state: State, from: NodeId, message: Exclude<Message, Asked | CommonMessage>): void;

  /** Called when a store effect is durable, after which the replica's own promise may count. */
  onStored(state: State): void;
  /** Advances the commit index. The leader's own durable copies count too. */
  commitByCounting(state: State, leader: Leader): void;
  onInstalled(state: State, index: Index, round: Round): void;
  onPeerLost(state: State, leader: Leader, peer: NodeId): void;
  onPeerConnected(state: State, leader: Leader, peer: NodeId): void;
  /** Forgets what the protocol knows about a peer apart from its progress. */
  forgetPeer(leader: Leader, peer: NodeId): void;
  onLearners(state: State, leader: Leader): void;

  /** Appends to the leader's own log. Followers get the entries at the end of the turn. */
  append(state: State, payloads: readonly Uint8Array[], kind: EntryKind): void;
  /** Sends a peer whatever is new to it, at the end of a leader's turn. */
  sendTo(state: State, leader: Leader, progress: Progress, occasion: Occasion): void;
  /**
   * Called at the end of a follower's turn.
   * @param storing whether the turn makes a store effect that can carry a promise
   */
  answerLeader(state: State, leader: NodeId, storing: 'storing' | 'not-storing'): void;
}

interface Numbered {
  readonly kind: string;
  readonly round: Round;
}

export abstract class EngineReplica<
  State extends EngineState<Message, Asked>,
  Leader extends Leading,
  Message extends Numbered,
  Asked extends Probe,
> implements Replica<Message>
{
  protected readonly state: State;

  constructor(state: State) {
    this.state = state;
  }

  protected abstract get engine(): Engine<State, Leader, Message, Asked>;

  step(input: Input<Message>): void {
    const { state, engine } = this;
    switch (input.kind) {
      case 'tick':
        return this.tick(input.now);
      case 'message':
        return this.receive(input.from, input.message);
      case 'stored':
        return this.onStored(input.sequence);
      case 'applied':
        return;
      case 'disk-answers':
        state.diskAnsweredAt = clock(state);
        return;
      case 'peer-lost':
        return this.loseLink(input.peer);
      case 'peer-connected':
        return this.connect(input.peer);
      case 'peer-suspected':
        return onPeerSuspected(state, input.peer, engine.elections);
      case 'peer-trusted':
        return onPeerTrusted(state, input.peer);
      case 'peer-distrusted':
        return this.distrust(input.peer);
      case 'read':
        return reads.read(state, input.token);
      case 'transfer':
        return beginTransfer(state, input.to);
      case 'campaign':
        return onCampaign(state, engine.elections);
      case 'heard-of':
        if (input.round > state.round) engine.enterRound(state, input.round);
        return;
      case 'stop':
        return retire(state);
      case 'learners':
        return this.observe(input.learners);
      case 'installed':
        return engine.onInstalled(state, input.index, input.round);
      case 'install-failed':
        return onInstallFailed(state, input.index);
      case 'mended':
        return onMended(state, input.entries);
      default:
        return unreachable(input);
    }
  }

  propose(payloads: readonly Uint8Array[], kind: 'normal' | 'stop-sign' = 'normal'): Proposed {
    const { state } = this;
    const admission = admit(state, payloads);
    if (typeof admission === 'string') return refuse(state, admission);
    const first = following(state.log.last);
    this.engine.append(state, payloads, kind);
    noteUndecided(admission.leader, state.log.last, admission.bytes);
    return { accepted: true, first, last: state.log.last, round: state.round };
  }

  effects(): Effects<Message> {
    const { state, engine } = this;
    this.closeTurn();
    const store = takeStore<Message>(state, engine.hardStateOf(state));
    const commit = takeDecided(state);
    return {
      send: state.outbox.takeFree(),
      store,
      commit,
      reads: reads.takeReadOutcomes(state),
      install: takeInstall(state),
      unreadable: state.unreadable,
    };
  }

  status(): ReplicaStatus {
    const { state, engine, leading } = this;
    return {
      role: state.role.kind,
      round: state.round,
      leader: leading === undefined ? followed(state) : state.self,
      commit: state.commit,
      last: state.log.last,
      ready: leading !== undefined && engine.isReady(state, leading),
      phase: engine.phaseOf(state),
      stopSign: state.stopSign,
      resigned: resignationOf(state),
      progress: leading === undefined ? [] : peersOf(leading),
    };
  }

  /** The host asks after each tick, so that a tick which changes nothing costs no turn. */
  hasWork(): boolean {
    const { state } = this;
    const { log, commit, role, forwarded } = state;
    if (log.last !== commit || state.delivered !== commit || log.hasUnstored) return true;
    if (state.storedSequence !== state.storeSequence || state.readOutcomes.length > 0 || !state.outbox.isEmpty) return true;
    if (state.installing !== undefined || forwarded.count > 0) return true;
    if (role.kind === 'leader') return role.heartbeatDue || role.transfer !== undefined || role.reads.count > 0;
    // A leader's refused probes are no work, because it grants none before it has stepped down.
    return state.refused.size > 0 || (role.kind !== 'follower' && role.kind !== 'learner');
  }

  nextDeadline(): Millis {
    const { state } = this;
    const { log, delivered, commit, readOutcomes, role } = state;
    if (delivered !== commit || log.hasUnstored || readOutcomes.length > 0) return Number.NEGATIVE_INFINITY;
    if (state.now === undefined || (role.kind === 'leader' && role.heartbeatDue)) return Number.NEGATIVE_INFINITY;
    const due = role.kind === 'leader' ? leaderDueAt(state, role) : followerDueAt(state);
    return Math.min(due, reads.forwardedDueAt(state));
  }

  isQuiet(): boolean {
    const { state, engine, leading } = this;
    return !this.hasWork() && awaitsOnlyHeartbeats(state) && (leading === undefined || engine.isReady(state, leading));
  }

  vouch(at: Millis): void {
    if (this.isQuiet()) onVouched(this.state, at);
  }

  advance(now: Millis): void {
    const { state } = this;
    if (state.now !== undefined && now > state.now) state.now = now;
  }

  /** The cast is safe because only this protocol puts a leader role into its state. */
  private get leading(): Leader | undefined {
    const { role } = this.state;
    return role.kind === 'leader' ? (role as Leader) : undefined;
  }

  private tick(now: Millis): void {
    const { state } = this;
    const first = state.now === undefined;
    state.now = now;
    if (first) armTimers(state, now);
    reads.expireForwarded(state);
    if (state.role.kind === 'leader') tickLeader(state, state.role);
    else tickFollower(state, this.engine.elections);
  }

  private loseLink(peer: NodeId): void {
    const { state, engine, leading } = this;
    if (!isMember(state, peer)) return;
    state.lostLinks.add(peer);
    if (leading !== undefined) engine.onPeerLost(state, leading, peer);
    else onPeerLost(state, peer, engine.elections);
  }

  private connect(peer: NodeId): void {
    const { state, engine, leading } = this;
    state.lostLinks.delete(peer);
    if (leading !== undefined) engine.onPeerConnected(state, leading, peer);
    else onPeerConnected(state, peer, engine.elections);
  }

  private distrust(peer: NodeId): void {
    const { engine, leading } = this;
    if (leading === undefined) return;
    leading.progress.get(peer)?.distrust();
    engine.forgetPeer(leading, peer);
  }

  private observe(learners: readonly NodeId[]): void {
    const { state, engine, leading } = this;
    onLearners(state, learners);
    if (leading !== undefined) engine.onLearners(state, leading);
  }

  private onStored(sequence: number): void {
    const { state, engine } = this;
    acknowledgeStored<Message>(state, sequence);
    engine.onStored(state);
    const { leading } = this;
    if (leading !== undefined) engine.commitByCounting(state, leading);
  }

  /** Pre-votes name a round that nobody has entered yet. All other messages name their sender's round. */
  private receive(from: NodeId, message: Message): void {
    const { state, engine } = this;
    if (from === state.self || !isMember(state, from)) return;
    if (isProbe<Asked>(message)) {
      if (state.role.kind === 'leader') onDoubted(state, state.role);
      return onPreVote(state, from, message, engine.elections);
    }
    if (isGrant(message)) return onPreVoteGranted(state, from, message, engine.elections);
    if (message.round < state.round) {
      if (engine.awaitsAnswer(message)) state.outbox.send(from, { kind: 'outdated', round: state.round });
      return;
    }
    if (message.round > state.round) {
      // Only the leader itself may ask for an election while it seems alive.
      if (engine.causeOf(message) === 'time-out' && leaderSeemsAlive(state)) return;
      engine.enterRound(state, message.round);
    }
    if (isCommon(message)) this.receiveCommon(from, message);
    // All remaining messages belong to the protocol.
    else engine.receive(state, from, message as Exclude<Message, Asked | CommonMessage>);
  }

  private receiveCommon(from: NodeId, message: CommonMessage): void {
    const { state, engine } = this;
    switch (message.kind) {
      case 'timeout-now':
        if (state.role.kind === 'follower') engine.elections.campaign(state, 'transfer');
        return;
      case 'read':
        return reads.onReadRequest(state, from, message);
      case 'read-answer':
        return reads.onReadAnswer(state, message);
      // These messages carry nothing but their round.
      case 'outdated':
      case 'pre-vote-answer':
        return;
      default:
        return unreachable(message);
    }
  }

  /** Does the work that is left to the end of a turn, so that all inputs of the turn share it. */
  private closeTurn(): void {
    const { state, engine, leading } = this;
    if (leading !== undefined) return this.closeLeadersTurn(leading);
    const leader = followed(state);
    if (leader === undefined) return;
    reads.forwardReads(state, leader);
    engine.answerLeader(state, leader, mustStore(state, engine.hardStateOf(state)) ? 'storing' : 'not-storing');
  }

  private closeLeadersTurn(leader: Leader): void {
    const { state, engine } = this;
    if (isStopped(state)) reads.failBarriers(state, leader);
    const occasion = occasionOf(state, leader, engine.isReady(state, leader) ? 'ready' : 'not-ready');
    for (const progress of leader.progress.values()) engine.sendTo(state, leader, progress, occasion);
    reads.confirmBarriers(state, leader);
    resignIfUnreadable(state, leader);
  }
}

// A kind names the same message in every protocol.
const isProbe = <Asked extends Probe>(message: { readonly kind: string }): message is Asked => message.kind === 'pre-vote';

const isGrant = (message: { readonly kind: string; readonly granted?: unknown }): message is PreVoteAnswer =>
  message.kind === 'pre-vote-answer' && message.granted === true;

function isCommon(message: { readonly kind: string }): message is CommonMessage {
  switch (message.kind) {
    case 'pre-vote-answer':
    case 'outdated':
    case 'timeout-now':
    case 'read':
    case 'read-answer':
      return true;
    default:
      return false;
  }
}
