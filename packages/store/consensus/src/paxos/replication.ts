// The leader's side of phase 2 (the commander of "Paxos Made Moderately Complex", with the batches and the pipeline of "Paxos
// Made Live"): values go into the own slots at once, and out to every acceptor at the end of the turn, with everything else that is
// new to it, in as few messages as their size allows. A hole that an acceptor reports is filled beside the pipeline.
import { assert } from '@reknit/base';
import { heardFrom } from '../common/leadership.js';
import { confirmBarriers } from '../common/reads.js';
import { announces, mayCarryEntries, type Occasion, offerWhatIsGone, readNext } from '../common/sending.js';
import { offerSnapshot, passGap } from '../common/snapshots.js';
import { following, lower, preceding } from '../index-arithmetic.js';
import type { Progress } from '../progress.js';
import { type Entry, type Index, type NodeId, noIndex } from '../types.js';
import { commitByCounting } from './commit.js';
import type { Accepted, Learn } from './messages.js';
import type { Leader, PaxosState } from './state.js';

export function onAccepted(state: PaxosState, leader: Leader, from: NodeId, message: Accepted): void {
  const { history, match, beyond, sequence } = message;
  const progress = heardFrom(state, leader, from, sequence);
  assert(match <= state.log.last, 'no acceptor holds more at this ballot than its leader', () => message);
  progress.accepted(match);
  if (beyond.length > 0) leader.beyond.set(from, beyond);
  else leader.beyond.delete(from);
  if (history === state.round) leader.followedBy.add(from);
  passGap(state, progress);
  commitByCounting(state, leader);
  confirmBarriers(state, leader);
}

/**
 * Slots in flight beyond the hole need not be sent again. A hole below `match` is no contradiction either, since a crash may have
 * lost the knowledge that these slots are decided. In all other cases the acceptor's position was only a guess.
 */
export function onLearn(state: PaxosState, leader: Leader, from: NodeId, { after, through }: Learn): void {
  const progress = heardFrom(state, leader, from, noIndex);
  const { flow, match, next } = progress;
  if (flow.kind === 'snapshot') return;
  if (after < state.log.base.index) return offerSnapshot(state, progress);
  if (after >= match && (flow.kind === 'probe' || through >= next)) return progress.probeFrom(following(after));
  const end = lower(through, preceding(next));
  const missing = state.log.read(following(after), end, state.limits.messageBytesMax);
  if (missing.length === 0 && after < end) leader.unreadable = true;
  sendAccept(state, leader, progress, after, missing);
}

/** A new connection began. Messages in flight are lost, and the peer may not have heard from this leader for a while. */
export function onPeerConnected(state: PaxosState, leader: Leader, peer: NodeId): void {
  probeAnew(state, leader, peer, 'reachable');
  leader.heartbeatDue = true;
}

export function onPeerLost(state: PaxosState, leader: Leader, peer: NodeId): void {
  probeAnew(state, leader, peer, 'unreachable');
}

/** Called when the peer's disk has lost what it had acknowledged. */
export function forgetPeer(leader: Leader, peer: NodeId): void {
  leader.beyond.delete(peer);
  leader.followedBy.delete(peer);
}

/** If nothing is known of the peer's slots, the first open one is the best guess. The peer asks for what it lacks below. */
function probeAnew(state: PaxosState, leader: Leader, peer: NodeId, reach: 'reachable' | 'unreachable'): void {
  const progress = leader.progress.get(peer);
  if (progress === undefined) return;
  progress.reachable = reach === 'reachable';
  progress.probeFrom(following(progress.match === noIndex ? state.commit : progress.match));
}

/** Sends an acceptor whatever is new to it, at the end of a turn. */
export function sendTo(state: PaxosState, leader: Leader, progress: Progress, occasion: Occasion): void {
  const { log } = state;
  let sent = 0;
  offerWhatIsGone(state, progress);
  while (progress.next <= log.last && mayCarryEntries(state, progress, sent)) {
    const slots = readNext(state, leader, progress, log.last);
    if (slots.length === 0) break;
    sendAccept(state, leader, progress, preceding(progress.next), slots);
    progress.sentEntries(slots.at(-1)!.index);
    sent++;
  }
  if (sent === 0 && (occasion === 'heartbeat' || announces(state, progress))) sendEmpty(state, leader, progress);
}

/** A heartbeat, or the news that more is decided. It names the last slot sent, so that a loss comes to light. */
function sendEmpty(state: PaxosState, leader: Leader, progress: Progress): void {
  const place = progress.flow.kind === 'snapshot' || !progress.reachable ? noIndex : preceding(progress.next);
  sendAccept(state, leader, progress, place, NONE);
}

const NONE: readonly Entry[] = [];

function sendAccept(
  state: PaxosState,
  { recovered }: Leader,
  progress: Progress,
  previous: Index,
  entries: readonly Entry[],
): void {
  const { round, commit, sequence } = state;
  progress.announced = commit;
  state.outbox.send(progress.id, { kind: 'accept', round, recovered, previous, commit, sequence, entries });
}
