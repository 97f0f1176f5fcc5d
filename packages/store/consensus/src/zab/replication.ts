// The leader's side of phases 2 and 3. What it is given goes into its own log at once, and at the end of the turn out to every
// follower whose session has come so far: LEADERINFO to begin one, the history with NEWLEADER at its end, then proposals,
// all in one FIFO stream, which a slow follower bounds by what it has not acknowledged.
//
// Proposals go to everyone that has acknowledged the epoch, right behind NEWLEADER and before its ACK, but to nobody as long as
// no majority has acknowledged NEWLEADER.
import { assert } from '@reknit/base';
import { heardFrom } from '../common/leadership.js';
import { confirmBarriers } from '../common/reads.js';
import { announces, mayCarryEntries, type Occasion, offerWhatIsGone, readNext } from '../common/sending.js';
import { higher, preceding } from '../index-arithmetic.js';
import type { Progress } from '../progress.js';
import { type Entry, type Index, type NodeId, noIndex, type Round } from '../types.js';
import { commitByCounting } from './commit.js';
import type { Ack, FollowerInfo } from './messages.js';
import type { FollowerPhase, Leader, Session, ZabState } from './state.js';
import { sessionWith } from './synchronization.js';

/** An acknowledgement counts in this epoch whichever session it came from, because durable entries stay durable. */
export function onAck(state: ZabState, leader: Leader, from: NodeId, message: Ack): void {
  const progress = heardFrom(state, leader, from, message.sequence);
  assert(message.match <= state.log.last, 'no follower holds more of the leader’s log than the leader', () => message);
  const synchronized = message.history === state.round;
  // The current session may be newer and not have come as far, but the epoch's initial history is durable there anyway.
  note(progress, synchronized ? higher(message.match, leader.historyEnd) : message.match);
  if (progress.flow.kind === 'snapshot' && progress.match >= state.log.base.index) {
    progress.flow = { kind: 'replicate', inFlight: [] };
  }
  if (synchronized) sessionWith(leader, from).acknowledged = true;
  commitByCounting(state, leader);
  confirmBarriers(state, leader);
}

/** The follower has given up the session that it names, because something was missing. */
export function onFollowerInfo(state: ZabState, leader: Leader, from: NodeId, { session }: FollowerInfo): void {
  heardFrom(state, leader, from, 0);
  if (sessionWith(leader, from).id === session) renewSession(leader, from);
}

export function onPeerLost(leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  if (progress !== undefined) progress.reachable = false;
}

/** A link is FIFO only within one connection, so a new session begins. */
export function onPeerConnected(leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  if (progress === undefined) return;
  progress.reachable = true;
  renewSession(leader, peer);
}

/** Learners come and go within an epoch. */
export function forgetSessions({ sessions, progress }: Leader): void {
  for (const id of sessions.keys()) if (!progress.has(id)) sessions.delete(id);
}

function renewSession(leader: Leader, peer: NodeId): void {
  const session = sessionWith(leader, peer);
  session.id = ++leader.lastSession;
  session.stage = { kind: 'discovery', due: true };
  const progress = leader.progress.get(peer)!;
  progress.probeFrom(progress.next);
}

function note(progress: Progress, match: Index): void {
  // A probe waits for ACKEPOCH, and for nothing else.
  if (progress.flow.kind === 'probe') progress.match = higher(progress.match, match);
  else progress.accepted(match);
}

/** Sends a follower whatever is new to it, at the end of a turn. */
export function sendTo(state: ZabState, leader: Leader, progress: Progress, occasion: Occasion): void {
  const session = sessionWith(leader, progress.id);
  if (session.stage.kind === 'discovery') return beginSession(state, progress, session, session.stage, occasion);
  offerWhatIsGone(state, progress);
  const sent = stream(state, leader, progress, session);
  // A follower that still receives its history learns the commit index from NEWLEADER.
  const isOwed = session.stage.kind === 'broadcast' && announces(state, progress);
  if (sent === 0 && (occasion === 'heartbeat' || isOwed)) sendCommit(state, progress, session);
}

/** Each heartbeat repeats this until ACKEPOCH has arrived. */
function beginSession(
  { outbox, round }: ZabState,
  { id: peer }: Progress,
  { id }: Session,
  stage: FollowerPhase & { kind: 'discovery' },
  occasion: Occasion,
): void {
  if (!stage.due && occasion === 'news') return;
  stage.due = false;
  outbox.send(peer, { kind: 'leader-info', round, session: id });
}

/** Returns the number of messages. */
function stream(state: ZabState, leader: Leader, progress: Progress, session: Session): number {
  let sent = 0;
  while (session.stage.kind === 'synchronization' && flows(state, progress, sent)) {
    const { through } = session.stage;
    const entries = progress.next <= through ? readNext(state, leader, progress, through) : NO_ENTRIES;
    if (leader.unreadable) return sent;
    sendHistory(state, progress, session, session.stage, entries);
    sent++;
  }
  if (leader.phase !== 'broadcast' || session.stage.kind !== 'broadcast') return sent;
  while (progress.next <= state.log.last && flows(state, progress, sent)) {
    const entries = readNext(state, leader, progress, state.log.last);
    if (entries.length === 0) break;
    sendProposal(state, progress, session, entries);
    sent++;
  }
  return sent;
}

const flows = (state: ZabState, progress: Progress, sent: number): boolean =>
  progress.flow.kind === 'replicate' && mayCarryEntries(state, progress, sent);

function sendHistory(
  state: ZabState,
  progress: Progress,
  session: Session,
  { mode, through }: FollowerPhase & { kind: 'synchronization' },
  entries: readonly Entry[],
): void {
  const { round, commit } = state;
  const prevIndex = preceding(progress.next);
  const place = { round, session: session.id, mode, prevIndex, prevRound: roundBefore(state, progress) };
  if (prevIndex + entries.length < through) {
    state.outbox.send(progress.id, { kind: 'diff', ...place, entries });
  } else {
    session.stage = { kind: 'broadcast' };
    state.outbox.send(progress.id, { kind: 'new-leader', ...place, commit, entries });
    progress.announced = commit;
  }
  if (entries.length > 0) progress.sentEntries(entries.at(-1)!.index);
}

function sendProposal(state: ZabState, progress: Progress, session: Session, entries: readonly Entry[]): void {
  const { round, commit, sequence } = state;
  const prevIndex = preceding(progress.next);
  state.outbox.send(progress.id, { kind: 'propose', round, session: session.id, prevIndex, commit, sequence, entries });
  progress.announced = commit;
  progress.sentEntries(entries.at(-1)!.index);
}

const NO_ENTRIES: readonly Entry[] = [];

function roundBefore({ log }: ZabState, { next }: Progress): Round {
  const round = log.roundAt(preceding(next));
  assert(round !== undefined, 'the log reaches from its base to its end', () => ({ next, base: log.base }));
  return round;
}

function sendCommit(state: ZabState, progress: Progress, session: Session): void {
  const { round, commit, sequence } = state;
  const streams = progress.reachable && progress.flow.kind === 'replicate';
  const through = streams ? preceding(progress.next) : noIndex;
  const stage = session.stage.kind === 'broadcast' ? 'broadcast' : 'synchronization';
  progress.announced = commit;
  state.outbox.send(progress.id, { kind: 'commit', round, session: session.id, stage, through, commit, sequence });
}
