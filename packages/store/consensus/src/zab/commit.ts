// The initial history is decided once a majority has acknowledged NEWLEADER, and a proposal once a majority that has done so holds
// it durably. Unlike in Raft, no entry of the new epoch is needed: any later leader has met one of that majority, whose
// currentEpoch rules out a shorter history.
import { assert } from '@reknit/base';
import { forgetDecided } from '../common/admission.js';
import { advanceCommit } from '../common/core.js';
import { reachedByMajority } from '../quorum.js';
import { type Index, type NodeId, noIndex, noRound } from '../types.js';
import type { Leader, ZabState } from './state.js';

/** Called after a new answer, or after a write of the leader has become durable. */
export function commitByCounting(state: ZabState, leader: Leader): void {
  if (leader.phase === 'synchronization') {
    const synchronized = state.voters.filter((voter) => hasSynchronized(state, leader, voter));
    if (synchronized.length < state.majority) return;
    leader.phase = 'broadcast';
  }
  const reached = reachedByMajority(state.voters.map((voter) => durableAt(state, leader, voter)));
  // A voter whose disk has lost the history no longer counts.
  if (reached < leader.historyEnd && someDistrusted(leader)) return;
  assert(reached >= leader.historyEnd, 'NEWLEADER is acknowledged with the whole history', () => ({
    reached,
    historyEnd: leader.historyEnd,
  }));
  advanceCommit(state, reached);
  forgetDecided(state, leader);
}

const someDistrusted = ({ progress }: Leader): boolean => [...progress.values()].some(({ trusted }) => !trusted);

/**
 * A leader serves reads and reports itself as ready only once it knows all that was ever decided. In a configuration that has
 * decided nothing yet, it waits for its first entry.
 */
export const isReady = ({ log, commit }: ZabState, leader: Leader): boolean =>
  leader.phase === 'broadcast' && log.roundAt(commit) !== noRound;

function hasSynchronized({ self, round, promises }: ZabState, { sessions }: Leader, voter: NodeId): boolean {
  return voter === self ? promises.durable.history === round : sessions.get(voter)?.acknowledged === true;
}

/** A voter with an older currentEpoch does not count. It may hold the same entries and still follow a leader that never knew them. */
function durableAt(state: ZabState, leader: Leader, voter: NodeId): Index {
  if (!hasSynchronized(state, leader, voter)) return noIndex;
  return voter === state.self ? state.log.stored : leader.progress.get(voter)!.match;
}
