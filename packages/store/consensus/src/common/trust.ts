// Tracks which leader a replica trusts, and for how long it refuses to replace that leader (Raft's chapters 4.2.3 and 6.2). It is
// the same for every protocol, since it does not depend on what a vote says.
import { assert, type Millis } from '@reknit/base';
import type { Resignation } from '../replica.js';
import type { NodeId, Round } from '../types.js';
import { type Core, clock } from './core.js';
import { type Answering, type Barriers, failBarriers, failForwarded } from './reads.js';

/** A replica that supported a candidate waits this long before it campaigns itself. */
export const PATIENCE_MS: Millis = 30;
/** The delay between the campaigns of two followers that lost the leader. It covers a round trip and a sync, so the first is done. */
const STAGGER_MS = 12;
const STAGGER_SPREAD_MS = 3;

export type Timing = Pick<Core, 'now' | 'electionTimeout' | 'heartbeatInterval' | 'random'>;
export type Trusting = Timing &
  Answering &
  Barriers &
  Pick<
    Core,
    | 'isVoter'
    | 'role'
    | 'round'
    | 'vote'
    | 'leaderSeen'
    | 'electionAt'
    | 'leaderAliveUntil'
    | 'asideUntil'
    | 'suspected'
    | 'lostLinks'
    | 'refused'
    | 'majority'
  >;

export const drawTimeout = (state: Timing): Millis => state.electionTimeout * (1 + state.random());

/** This is long enough for a live leader to send a heartbeat. */
export const briefTrust = (state: Timing): Millis => 2 * state.heartbeatInterval;

export const staggered = (state: Timing, rank: number): Millis => rank * STAGGER_MS + state.random() * STAGGER_SPREAD_MS;

export const leaderSeemsAlive = (state: Pick<Core, 'role' | 'now' | 'leaderAliveUntil'>): boolean =>
  state.role.kind === 'leader' || clock(state) < state.leaderAliveUntil;

/** Called at the first tick. */
export function armTimers(state: Trusting, now: Millis): void {
  // A new group has no leader to protect. Any other group may have one that this replica has not heard of yet.
  if (state.round > 0) state.leaderAliveUntil = now + state.electionTimeout;
  state.electionAt = state.majority === 1 ? now : now + drawTimeout(state);
  if (state.role.kind === 'leader') for (const progress of state.role.progress.values()) progress.heardAt = now;
}

/** Recognises the sender as leader, because only the leader of the current round sends such a message. */
export function heardFromLeader(state: Trusting, from: NodeId): void {
  const { leaderSeen } = state;
  assert(leaderSeen === undefined || leaderSeen === from, 'a round has one leader', () => ({
    leaderSeen,
    from,
    round: state.round,
  }));
  state.leaderSeen = from;
  state.suspected = undefined;
  state.asideUntil = Number.NEGATIVE_INFINITY;
  if (state.refused.size > 0) state.refused.clear();
  // A message may arrive late over a link that has since broken. It must not earn a dead leader a whole time-out of trust.
  trustFor(state, state.lostLinks.has(from) ? briefTrust(state) : state.electionTimeout);
  follow(state, from);
}

/** Follows this peer again if it is the suspected leader. */
export function resume(state: Trusting, peer: NodeId, trust: Millis): 'resumed' | 'not-the-leader' {
  state.suspected = undefined;
  if (state.leaderSeen !== peer) return 'not-the-leader';
  trustFor(state, trust);
  follow(state, peer);
  return 'resumed';
}

/** Makes this replica a follower in that round, whatever its role was. The protocol forgets its state of the old round. */
export function beginRound(state: Trusting, round: Round): void {
  assert(round > state.round, 'a round never falls', () => ({ round, current: state.round }));
  retire(state);
  state.round = round;
  state.vote = undefined;
  state.leaderSeen = undefined;
  state.refused.clear();
}

/** Ends the current role. The replica follows nobody yet. */
export function retire(state: Trusting): void {
  if (state.role.kind === 'leader') {
    failBarriers(state, state.role);
    state.electionAt = clock(state) + drawTimeout(state);
  }
  failForwarded(state);
  state.role = { kind: state.isVoter ? 'follower' : 'learner', leader: undefined };
}

/** Gives up leadership without knowing of a successor. */
export function renounce(state: Trusting, resigned: Resignation): void {
  state.leaderAliveUntil = Number.NEGATIVE_INFINITY;
  retire(state);
  state.role = { kind: 'follower', leader: undefined, resigned };
}

function trustFor(state: Trusting, trust: Millis): void {
  state.leaderAliveUntil = clock(state) + trust;
  state.electionAt = state.leaderAliveUntil + state.random() * trust;
}

function follow(state: Trusting, leader: NodeId): void {
  const { role } = state;
  assert(role.kind !== 'leader', 'a leader follows nobody', () => ({ leader, round: state.round }));
  if (role.kind === 'follower' || role.kind === 'learner') role.leader = leader;
  else state.role = { kind: 'follower', leader };
}
