// Handles followers that need entries which are gone from the leader's log (Raft's chapter 5, Zab's SNAP). A protocol only offers
// and confirms snapshots; the hosts move the bytes. An offer is repeated at a bounded rate until the follower has passed the gap,
// so that neither a lost message nor a failed transfer leaves it behind for ever.
import { assert } from '@reknit/base';
import { following, higher } from '../index-arithmetic.js';
import type { Progress } from '../progress.js';
import type { SnapshotOffer } from '../replica.js';
import type { Index, Round } from '../types.js';
import { type Core, clock } from './core.js';

/** Offers lie this many heartbeats apart. */
const OFFER_HEARTBEATS = 3;

export type Offering = Pick<Core, 'log' | 'now' | 'heartbeatInterval' | 'outbox' | 'round'>;
type Installing = Pick<Core, 'installing' | 'log' | 'delivered'>;

/** The leader calls this when the follower's next entry lies at or below the log's base. */
export function offerSnapshot(state: Offering, progress: Progress): void {
  const { index, round: indexRound } = state.log.base;
  progress.awaitSnapshot(index, clock(state) + OFFER_HEARTBEATS * state.heartbeatInterval);
  state.outbox.send(progress.id, { kind: 'offer-snapshot', round: state.round, index, indexRound });
}

export const mayOffer = (state: Pick<Core, 'now'>, { flow, reachable }: Progress): boolean =>
  flow.kind === 'snapshot' && reachable && flow.repeatAt <= clock(state);

/** The leader resumes replication from the log, however the follower got past the gap. */
export function passGap(state: Pick<Core, 'log'>, progress: Progress): void {
  if (progress.flow.kind === 'snapshot' && progress.match >= state.log.base.index) progress.probeFrom(following(progress.match));
}

export function beginInstall(state: Installing, offer: SnapshotOffer): void {
  assert(state.installing === undefined, 'one snapshot at a time', () => state.installing);
  state.installing = { offer, announced: false };
}

/** Returns the snapshot that the host must fetch. Each one is returned once. */
export function takeInstall(state: Installing): SnapshotOffer | undefined {
  if (state.installing === undefined || state.installing.announced) return undefined;
  state.installing.announced = true;
  return state.installing.offer;
}

/** The snapshot is loaded and has replaced the log. The protocol's knowledge of its log now starts there or later. */
export function finishInstall(state: Installing, index: Index, round: Round): void {
  state.installing = undefined;
  assert(state.log.roundAt(index) === round, 'the log goes on where the snapshot ends', () => ({ index, round }));
  state.delivered = higher(state.delivered, index);
}

/** The leader's next offer starts a new attempt. */
export function onInstallFailed(state: Installing, index: Index): void {
  if (state.installing?.offer.index === index) state.installing = undefined;
}
