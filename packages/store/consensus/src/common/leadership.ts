// A leader's duties in every protocol. It resigns when no majority answers (check-quorum, Raft's section 6.2) or its disk stalls,
// transfers leadership when asked (section 3.10), and tracks its peers.
import { assert, type Millis } from '@reknit/base';
import { nextBeat } from '../beat.js';
import { following } from '../index-arithmetic.js';
import { Progress } from '../progress.js';
import { reachedByMajority } from '../quorum.js';
import type { PeerProgress, Resignation } from '../replica.js';
import type { NodeId } from '../types.js';
import { type Core, clock, diskIsStalled, diskStallsAt, isMember } from './core.js';
import { noReads } from './reads.js';
import type { Leading } from './roles.js';
import { renounce, type Trusting } from './trust.js';

/** How many election time-outs a resigned leader waits. The others can fail one or two elections and still find a leader. */
const ASIDE_TIMEOUTS = 4;

type Peers = Pick<Core, 'self' | 'voters' | 'learners' | 'log' | 'now'>;
type Transferring = Pick<Core, 'self' | 'voters' | 'role' | 'now' | 'electionTimeout' | 'outbox' | 'round' | 'log'>;
type Beating = Pick<Core, 'heartbeatInterval' | 'idleHeartbeatInterval' | 'commit' | 'log' | 'sequence'>;
type Serving = Trusting & Beating & Pick<Core, 'self' | 'voters' | 'storeSequence' | 'storedSequence' | 'diskAnsweredAt'>;

/** The part of a new leader's role that every protocol has. */
export const beginLeading = (state: Peers & Pick<Core, 'heartbeatInterval'>): Leading => ({
  kind: 'leader',
  progress: newProgress(state),
  heartbeatAt: nextBeat(clock(state), state.heartbeatInterval),
  heartbeatDue: true,
  undecided: { batches: [], total: 0 },
  transfer: undefined,
  unreadable: false,
  reads: noReads(),
});

export function tickLeader(state: Serving, leader: Leading): void {
  const now = clock(state);
  if (leader.transfer !== undefined && now >= leader.transfer.giveUpAt) leader.transfer = undefined;
  if (!hearsMajority(state, leader)) return renounce(state, 'no majority answers');
  if (diskIsStalled(state) && state.majority > 1) return resign(state, leader, 'its disk does not answer');
  if (now < heartbeatDueAt(state, leader)) return;
  leader.heartbeatAt = nextBeat(now, state.heartbeatInterval);
  leader.heartbeatDue = true;
}

/** Returns the time at which a tick has work for a leader. */
export function leaderDueAt(state: Serving, leader: Leading): Millis {
  const giveUpAt = leader.transfer?.giveUpAt ?? Number.POSITIVE_INFINITY;
  const stalledAt = state.majority > 1 ? diskStallsAt(state) : Number.POSITIVE_INFINITY;
  return Math.min(heartbeatDueAt(state, leader), giveUpAt, stalledAt, quorumEndsAt(state, leader));
}

/** Idleness is judged anew each time, so a request or a lost link makes the postponed heartbeat due at once. */
function heartbeatDueAt(state: Beating, leader: Leading): Millis {
  const { heartbeatInterval, idleHeartbeatInterval } = state;
  if (idleHeartbeatInterval === undefined || !isIdle(state, leader)) return leader.heartbeatAt;
  return Math.max(leader.heartbeatAt, nextBeat(leader.heartbeatAt - heartbeatInterval / 2, idleHeartbeatInterval));
}

/** Tells whether every peer holds the whole log, which is decided, and has answered the last heartbeat. */
export function isIdle({ commit, log, sequence }: Beating, leader: Leading): boolean {
  if (commit !== log.last || leader.transfer !== undefined) return false;
  for (const { reachable, flow, match, acknowledged } of leader.progress.values())
    if (!reachable || flow.kind !== 'replicate' || match !== commit || acknowledged !== sequence) return false;
  return true;
}

/** A follower that asks for support has missed the leader, so it must not wait for a postponed heartbeat. */
export function onDoubted({ idleHeartbeatInterval }: Beating, leader: Leading): void {
  if (idleHeartbeatInterval !== undefined) leader.heartbeatDue = true;
}

export function beginTransfer(state: Transferring, to: NodeId): void {
  const { role } = state;
  if (role.kind !== 'leader' || to === state.self || !state.voters.includes(to)) return;
  role.transfer = { to, giveUpAt: clock(state) + state.electionTimeout };
  continueTransfer(state, role);
}

/** The transfer target may campaign once it holds the whole log. */
export function continueTransfer(state: Transferring, leader: Leading): void {
  const to = leader.transfer?.to;
  if (to === undefined || leader.progress.get(to)!.match !== state.log.last) return;
  state.outbox.send(to, { kind: 'timeout-now', round: state.round });
}

/** A decided entry named the learners: those that are new get the log, those that left get nothing more. */
export function onLearners(state: Peers & Pick<Core, 'role'>, learners: readonly NodeId[]): void {
  assert(!learners.some((id) => state.voters.includes(id)), 'a voter is no learner', () => ({ learners, voters: state.voters }));
  state.learners = learners;
  if (state.role.kind === 'leader') observeMembers(state, state.role.progress);
}

/** Records an answer, which shows that the peer is alive, its link works, and it knows this round. */
export function heardFrom(state: Pick<Core, 'now' | 'sequence'>, leader: Leading, from: NodeId, sequence: number): Progress {
  const progress = leader.progress.get(from);
  assert(progress !== undefined, 'answers come from other members', () => from);
  assert(sequence <= state.sequence, 'nobody answers what was not sent', () => ({ from, sequence, sent: state.sequence }));
  progress.heardAt = clock(state);
  progress.reachable = true;
  progress.acknowledged = Math.max(progress.acknowledged, sequence);
  return progress;
}

/** This runs in every turn. */
export function peersOf({ progress }: Leading): readonly PeerProgress[] {
  const peers: PeerProgress[] = [];
  for (const { id, match, flow, inFlight } of progress.values()) peers.push({ id, match, state: flow.kind, inFlight });
  return peers;
}

function newProgress(state: Peers): Map<NodeId, Progress> {
  const progress = new Map<NodeId, Progress>();
  observeMembers(state, progress);
  return progress;
}

function observeMembers(state: Peers, progress: Map<NodeId, Progress>): void {
  for (const id of progress.keys()) if (!isMember(state, id)) progress.delete(id);
  for (const id of [...state.voters, ...state.learners]) {
    if (id === state.self || progress.has(id)) continue;
    progress.set(id, new Progress(id, following(state.log.last), clock(state)));
  }
}

/** A leader that a majority no longer answers may have been replaced, and must not keep clients waiting. */
const hearsMajority = (state: Serving, leader: Leading): boolean => clock(state) < quorumEndsAt(state, leader);

/** Returns the time at which no majority will have been heard for an election time-out. */
function quorumEndsAt(state: Serving, leader: Leading): Millis {
  const heard = state.voters.map((id) => (id === state.self ? Number.POSITIVE_INFINITY : leader.progress.get(id)!.heardAt));
  return reachedByMajority(heard) + state.electionTimeout;
}

/**
 * Called at the end of a turn. A leader resigns if it cannot read an entry that a follower or its own state machine needs, because
 * another voter may have it. A sole voter would gain nothing by resigning.
 *
 * The replica with the longest log wins every election that it enters and would fail that follower again, so it lets the others go
 * first. It does not wait for ever, since it may hold entries without which nobody else can lead.
 */
export function resignIfUnreadable(state: Serving & Pick<Core, 'unreadable'>, leader: Leading): void {
  if ((leader.unreadable || state.unreadable !== undefined) && state.majority > 1) {
    resign(state, leader, 'its log cannot be read');
    if (leader.unreadable) state.asideUntil = clock(state) + ASIDE_TIMEOUTS * state.electionTimeout;
  }
  leader.unreadable = false;
}

/**
 * A leader with a stalled disk still sends heartbeats, but accepts entries that it may never store. It asks the voter with the
 * longest log to campaign.
 */
function resign(state: Serving, leader: Leading, why: Resignation): void {
  const others = state.voters.filter((id) => id !== state.self).map((id) => leader.progress.get(id)!);
  const heir = others.reduce((best, progress) => (progress.match > best.match ? progress : best));
  state.outbox.send(heir.id, { kind: 'timeout-now', round: state.round });
  renounce(state, why);
}
