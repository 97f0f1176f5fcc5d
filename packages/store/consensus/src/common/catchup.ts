// The follower's side of a snapshot for logs without holes (Raft's chapter 5, Zab's SNAP). The follower either is past the offered
// index already or fetches the snapshot. The leader sends more entries only after an answer has shown that it is durable.
import { assert } from '@reknit/base';
import { higher } from '../index-arithmetic.js';
import type { Index, NodeId, Round } from '../types.js';
import { advanceCommit } from './core.js';
import { oweAnswer } from './follower-acks.js';
import type { OfferSnapshot } from './messages.js';
import { truncateLog } from './own-log.js';
import { beginInstall, finishInstall } from './snapshots.js';
import type { Verifying } from './verified-log.js';

/** The caller has recognised `from` as this round's leader. */
export function onSnapshotOffer(state: Verifying, from: NodeId, { index, indexRound }: OfferSnapshot): void {
  if (index <= state.commit || state.log.roundAt(index) === indexRound) return passOffer(state, index);
  if (state.installing !== undefined) return;
  // A local entry of another round at the snapshot's end proves that it and all after it were never decided. Earlier entries may
  // have been decided, and stay until the snapshot has arrived.
  if (state.log.last >= index) truncateLog(state, index);
  beginInstall(state, { from, index, round: indexRound });
}

export function onInstalled(state: Verifying, index: Index, round: Round): void {
  const { log, role } = state;
  if (!log.replaceBySnapshot(index)) {
    assert(role.kind !== 'leader', 'a leader’s log reaches beyond every snapshot', () => ({ index, last: log.last }));
    state.stopSign = undefined;
  }
  finishInstall(state, index, round);
  passOffer(state, index);
}

/** The entries up to this index are decided, so the local log agrees with that of any leader. */
function passOffer(state: Verifying, index: Index): void {
  state.verified = higher(state.verified, index);
  advanceCommit(state, index);
  oweAnswer(state);
}
