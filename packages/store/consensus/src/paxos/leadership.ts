// The step from phase 1 to phase 2 ("Paxos Made Simple", section 3; "Paxos Made Moderately Complex" calls the leader commander).
// Every open slot is proposed at the new ballot, with the value that a majority reported at the highest ballot. Nothing can have
// been decided in a slot that is empty everywhere, so a no-op fills it; otherwise later slots would wait for ever.
//
// Values keep the round whose leader first proposed them. A leader that finds no open slot has nothing to repeat. It begins with a
// no-op only in a configuration that has decided nothing yet.
//
// Lamport's protocol may decide a value at any time once one acceptor holds it, even if its client was told long ago that it had
// failed and others have read and written since. A leader therefore serves only once a majority has recorded that it holds all
// that this phase 1 found (`history`, Zab's currentEpoch). Later leaders hear of that, and take nothing from lower ballots.
import { assert, EMPTY_BYTES } from '@reknit/base';
import { beginLeading } from '../common/leadership.js';
import { following, higher } from '../index-arithmetic.js';
import { type Entry, type Index, noRound, type Round } from '../types.js';
import { fillSlot } from './own-log.js';
import { acceptedLater, type SlotPage } from './slots.js';
import type { Candidate, Leader, PaxosState } from './state.js';

export function lead(state: PaxosState, candidate: Candidate): void {
  assert(state.leaderSeen === undefined, 'a ballot has one leader', () => ({ seen: state.leaderSeen, round: state.round }));
  const open = openSlots(state, candidate);
  if (open === 'unreadable') return;
  const recovered = proposeAnew(state, open);
  state.history = state.round;
  const leader: Leader = {
    ...beginLeading(state),
    recovered,
    followedBy: new Set(),
    pastIsClosed: false,
    beyond: new Map(),
  };
  state.leaderSeen = state.self;
  state.suspected = undefined;
  state.role = leader;
  for (const [id, progress] of leader.progress) {
    const decided = candidate.hearings.get(id)?.decided;
    progress.probeFrom(following(decided ?? state.commit));
    if (decided !== undefined) progress.accepted(decided);
  }
}

/**
 * Returns the undecided slots that this replica and the rest of its majority have accepted. A slot of its own that it cannot read
 * may be decided, so it must not lead unless another voter reported that slot at the same or a later ballot.
 */
function openSlots(state: PaxosState, candidate: Candidate): ReadonlyMap<Index, Entry> | 'unreadable' {
  const { log, commit } = state;
  const least = latestHistory(state, candidate);
  const open = new Map<Index, Entry>();
  const take = (slot: Entry): void => {
    if (slot.ballot! >= least && acceptedLater(slot, open.get(slot.index))) open.set(slot.index, slot);
  };
  for (const slot of candidate.reported.values()) take(slot);
  for (let after: Index | undefined = commit; after !== undefined;) {
    const { slots, unreadable }: SlotPage = log.readAbove(after, Number.POSITIVE_INFINITY);
    slots.forEach(take);
    if (unreadable !== undefined && !isToldOf(state, candidate, unreadable, least)) return 'unreadable';
    after = unreadable;
  }
  return open;
}

/** A slot that is void needs no report. */
function isToldOf({ log }: PaxosState, { reported }: Candidate, index: Index, least: Round): boolean {
  const own = log.ballotAt(index)!;
  return own < least || (reported.get(index)?.ballot ?? noRound) >= own;
}

/**
 * Returns the highest reported history. Its reporter holds all that this ballot found, so a slot accepted at a lower ballot is
 * void unless it was accepted again.
 */
function latestHistory({ history }: PaxosState, { hearings }: Candidate): Round {
  let latest = history;
  // A voter that has not reported everything may hold exactly the missing slots.
  for (const hearing of hearings.values()) if (hearing.complete && hearing.history > latest) latest = hearing.history;
  return latest;
}

/**
 * Void slots in the local log are replaced too, so the leader's slots have no holes.
 * @returns the last slot
 */
function proposeAnew(state: PaxosState, open: ReadonlyMap<Index, Entry>): Index {
  const { commit, round, log } = state;
  let last = higher(log.last, decidedNothing(state) ? following(commit) : commit);
  for (const index of open.keys()) last = higher(last, index);
  for (let index = following(commit); index <= last; index = following(index)) {
    const found: Entry = open.get(index) ?? { index, round, kind: 'noop', payload: EMPTY_BYTES };
    fillSlot(state, { ...found, ballot: round });
  }
  return last;
}

/** A log that begins at round 0 begins with its configuration. */
const decidedNothing = ({ log, commit }: PaxosState): boolean => commit === log.base.index && log.base.round === noRound;
