// Lets a host replace the heartbeats of an idle group by cheaper evidence. Only timers depend on that evidence: it counts for no
// decision and confirms no read, so a host that is wrong can only delay an election.
import type { Millis } from '@reknit/base';
import { type Core, clock } from './core.js';
import { isIdle } from './leadership.js';

/** Tells whether a replica that has no work waits for nothing but heartbeats or their answers. */
export function awaitsOnlyHeartbeats(state: Core): boolean {
  const { role } = state;
  if (state.stopSign !== undefined || state.learners.length > 0) return false;
  if (role.kind === 'leader') return isIdle(state, role);
  return role.kind === 'follower' && role.leader !== undefined && clock(state) < state.leaderAliveUntil;
}

/** Sets the timers as a heartbeat and its answers at that time would have. A follower keeps the random part of its time-out. */
export function onVouched(state: Core, at: Millis): void {
  const { role } = state;
  if (role.kind === 'leader') {
    for (const progress of role.progress.values()) progress.heardAt = Math.max(progress.heardAt, at);
    return;
  }
  const gained = Math.max(0, at + state.electionTimeout - state.leaderAliveUntil);
  state.leaderAliveUntil += gained;
  state.electionAt += gained;
}
