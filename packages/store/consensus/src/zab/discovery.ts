// Phase 1: a prospective leader gathers from a majority the promise never to follow an older epoch, and the ends of their
// histories (NEWEPOCH, ACKEPOCH). The same answer opens the session of a replica that joins an epoch which has a leader
// (LEADERINFO).
//
// ACKEPOCH leaves once the promise and the log that it describes are durable. As in ZooKeeper, and unlike in the paper, nobody
// leads with undecided entries fetched from others: a candidate does not count an answer that is ahead of its own history.
import { assert } from '@reknit/base';
import { clock } from '../common/core.js';
import { backOffAfterSplit, stand } from '../common/pre-vote.js';
import { beginInstall } from '../common/snapshots.js';
import { drawTimeout, leaderSeemsAlive } from '../common/trust.js';
import type { NodeId } from '../types.js';
import { compare, maySupport, zabElections } from './elections.js';
import { lead } from './leadership.js';
import type { AckEpoch, LeaderInfo, NewEpoch } from './messages.js';
import { logEnds } from './own-log.js';
import type { Candidate, ZabState } from './state.js';
import { beginSynchronization } from './synchronization.js';

/** Handles a NEWEPOCH of the current epoch. */
export function onNewEpoch(state: ZabState, from: NodeId, message: NewEpoch): void {
  if (!state.isVoter || !state.voters.includes(from)) return;
  const free = maySupport(state, from);
  if (free && compare(state, message) !== 'behind') {
    state.vote = from;
    state.electionAt = clock(state) + drawTimeout(state);
    return attend(state, from, message.session);
  }
  state.outbox.send(from, { kind: 'refuse-epoch', round: state.round });
  if (free && state.role.kind === 'follower' && !leaderSeemsAlive(state)) stand(state, zabElections);
}

/**
 * The caller has recognised `from` as this epoch's leader. It has its majority of promises, so that this replica may follow
 * it even where it promised the epoch to another.
 */
export function onLeaderInfo(state: ZabState, from: NodeId, { session }: LeaderInfo): void {
  if (state.session?.leader === from && session < state.session.id) return;
  attend(state, from, session);
}

/** Begins a session, or answers again where the first answer may be lost. */
function attend(state: ZabState, leader: NodeId, id: number): void {
  const known = state.session;
  if (known?.leader === leader && known.id === id && known.stage !== 'discovery') return;
  state.session = { leader, id, stage: 'discovery' };
  const { round, history, commit, log } = state;
  state.outbox.sendOnceStored(leader, { kind: 'ack-epoch', round, session: id, history, commit, ends: logEnds(log, commit) });
}

/** Handles an ACKEPOCH of the current epoch. */
export function onAckEpoch(state: ZabState, from: NodeId, message: AckEpoch): void {
  const { role } = state;
  // Once a majority of disks has gone back, even a history of an older epoch may have decided more. It cannot follow this one.
  if (message.commit > state.log.last) return onAckBeyondLog(state, from, message);
  if (role.kind === 'leader') return beginSynchronization(state, role, from, message);
  if (role.kind !== 'candidate' || !state.voters.includes(from)) return;
  const end = message.ends[0]!;
  const claim = compare(state, { history: message.history, lastIndex: end.index, lastRound: end.round });
  if (claim === 'ahead') return onRefuseEpoch(state, from);
  role.promises.set(from, message);
  role.granted.add(from);
  count(state, role);
}

/**
 * A candidate with the later history wins every pre-vote, and then loses here. So it fetches what the peer has decided, which any leader
 * must have, and lets the others have their turn meanwhile. Its whole log lies below that index, so it gives up no decided entry.
 */
function onAckBeyondLog(state: ZabState, from: NodeId, { history, commit, ends }: AckEpoch): void {
  onRefuseEpoch(state, from);
  if (state.role.kind !== 'candidate' || history >= state.history) return;
  state.electionAt = clock(state) + 3 * drawTimeout(state);
  if (state.installing === undefined) beginInstall(state, { from, index: commit, round: ends.at(-1)!.round });
}

/** Handles a refusal of the current epoch. */
export function onRefuseEpoch(state: ZabState, from: NodeId): void {
  const { role } = state;
  if (role.kind !== 'candidate' || !state.voters.includes(from)) return;
  role.refused.add(from);
  count(state, role);
}

/** Called when the replica's own promise has become durable. */
export function onHardStateStored(state: ZabState): void {
  const { role, promises } = state;
  if (role.kind !== 'candidate' || promises.durable.round !== state.round) return;
  assert(promises.durable.vote === state.self, 'a candidate promises its epoch to itself', () => promises.durable);
  role.granted.add(state.self);
  count(state, role);
}

function count(state: ZabState, candidate: Candidate): void {
  const isElected = candidate.granted.has(state.self) && candidate.granted.size >= state.majority;
  // A snapshot that is on its way would replace the log of the leader.
  if (isElected && state.installing === undefined) return lead(state, candidate);
  backOffAfterSplit(state, candidate);
}
