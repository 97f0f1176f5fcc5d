// A slot is decided when a majority has durably accepted it at the leader's ballot ("Paxos Made Simple", section 2.3). The leader
// has proposed all slots above its commit index again at its ballot, so counting is enough. It counts itself only for slots on its
// own disk. Slots may be accepted in any order, but the commit index advances only up to the first undecided one.

import { forgetDecided } from '../common/admission.js';
import { advanceCommit } from '../common/core.js';
import { following } from '../index-arithmetic.js';
import { reachedByMajority } from '../quorum.js';
import { type Index, type NodeId, noIndex } from '../types.js';
import { rangeEnd } from './ranges.js';
import type { Leader, PaxosState } from './state.js';

/** Called after a new answer, or after the leader's own slots have become durable. */
export function commitByCounting(state: PaxosState, leader: Leader): void {
  leader.pastIsClosed ||= isFollowedByMajority(state, leader);
  if (!leader.pastIsClosed) return;
  const before = state.commit;
  let decided = before;
  for (;;) {
    const next = following(decided);
    const reached = reachedByMajority(state.voters.map((voter) => heldFrom(state, leader, voter, next)));
    if (reached < next) break;
    decided = reached;
    // Some acceptors may hold more slots beyond a hole.
    if (leader.beyond.size === 0) break;
  }
  if (decided === before) return;
  advanceCommit(state, decided);
  forgetDecided(state, leader);
}

/** A leader serves reads and reports itself as ready only once it knows all that was ever decided. */
export const isReady = (state: PaxosState, leader: Leader): boolean => leader.pastIsClosed && state.commit >= leader.recovered;

/** Any later leader then hears of this ballot from one of that majority, and ignores what lower ballots left behind. */
function isFollowedByMajority({ self, round, voters, majority, promises }: PaxosState, { followedBy }: Leader): boolean {
  const isFollowing = (voter: NodeId): boolean => (voter === self ? promises.durable.history === round : followedBy.has(voter));
  return voters.filter(isFollowing).length >= majority;
}

/** Returns the end of the run of slots that a voter holds durably from `first` on. The run is empty if it lacks `first`. */
function heldFrom({ self, log }: PaxosState, leader: Leader, voter: NodeId, first: Index): Index {
  const match = voter === self ? log.stored : leader.progress.get(voter)!.match;
  if (match >= first || leader.beyond.size === 0) return match;
  return rangeEnd(leader.beyond.get(voter) ?? [], first) ?? noIndex;
}
