// The acceptor's side of phase 2, and learning: a slot is accepted wherever it lies, beyond holes too, unless a higher ballot is
// promised; what is decided is learned in order, from the leader's commit index, for slots held at the leader's own ballot. Where a
// hole shows, the leader is asked to fill it.
import { assert } from '@reknit/base';
import { advanceCommit } from '../common/core.js';
import type { Answers } from '../common/follower-acks.js';
import * as answering from '../common/follower-acks.js';
import { beginRound } from '../common/trust.js';
import { higher, lower, preceding, shift } from '../index-arithmetic.js';
import type { Entry, Index, NodeId, Round } from '../types.js';
import type { Accept, Accepted } from './messages.js';
import { fillSlot, noteStopSign } from './own-log.js';
import { absorb, type SlotRange, withRange } from './ranges.js';
import type { PaxosState } from './state.js';

/** The caller has recognised `from` as this ballot's leader. */
export function onAccept(state: PaxosState, from: NodeId, message: Accept): void {
  const { entries, sequence } = message;
  const [first, last] = acceptAll(state, message);
  if (first !== undefined && last !== undefined) hold(state, { first, last });
  advanceCommit(state, lower(message.commit, state.held));
  noteHistory(state, message);
  if (entries.length > 0) answering.oweAnswer(state, sequence);
  else answering.noteSequence(state, sequence);
  askForHole(state, from, message);
}

/**
 * This runs after the commit index has advanced, so that all slots held as decided, at any ballot, are stored as decided together
 * with the history. After a crash they would otherwise look like leftovers of lower ballots.
 */
function noteHistory(state: PaxosState, { recovered }: Accept): void {
  if (state.history === state.round || state.held < recovered) return;
  state.history = state.round;
  answering.oweAnswer(state);
}

const answers: Answers<PaxosState, Accepted> = {
  isDurable: ({ promises, history, log, held, beyond }) =>
    promises.durable.history === history && (log.allStored || (held <= log.stored && beyond.length === 0)),
  whole: ({ round, history, held, beyond }, sequence) => ({ kind: 'accepted', round, history, match: held, beyond, sequence }),
  durablePart: ({ round, promises, held, log }, sequence) => ({
    kind: 'accepted',
    round,
    history: promises.durable.history,
    match: lower(held, log.stored),
    beyond: NONE,
    sequence,
  }),
};

export const answerLeader = (state: PaxosState, leader: NodeId, storing: 'storing' | 'not-storing'): void =>
  answering.answerLeader(state, leader, storing, answers);

/** All slots up to here are decided, or accepted at the present ballot. */
export function holdThrough(state: PaxosState, index: Index): void {
  const { held, ranges } = absorb(higher(state.held, index), state.beyond);
  state.held = held;
  state.beyond = ranges;
}

/** Enters a higher ballot, its own or a message's. This replica promises to accept nothing lower. */
export function enterRound(state: PaxosState, round: Round): void {
  beginRound(state, round);
  state.held = state.commit;
  state.beyond = NONE;
  state.asked = undefined;
  answering.forgetAnswers(state);
}

const NONE: readonly SlotRange[] = [];

/** @returns the first and the last of the message's slots that are now held */
function acceptAll(state: PaxosState, { entries, commit }: Accept): [first?: Index, last?: Index] {
  let from = 0;
  // Slots that an incoming snapshot will replace are left alone meanwhile.
  const replaced = state.installing?.offer.index;
  while (replaced !== undefined && from < entries.length && entries[from]!.index <= replaced) from++;
  let to = from;
  while (to < entries.length && state.log.reaches(entries[to]!.index)) acceptOne(state, entries[to++]!, commit);
  return to === from ? [] : [entries[from]!.index, entries[to - 1]!.index];
}

/** @param decided the leader's commit index. Up to it, the ballot of a value that is already here no longer matters. */
function acceptOne(state: PaxosState, slot: Entry, decided: Index): void {
  const { index, round } = slot;
  const own = index > state.log.last ? undefined : state.log.roundAt(index);
  if (index <= state.commit) {
    return assert(own === undefined || own === round, 'what is decided is never contradicted', () => ({ index, round, own }));
  }
  const accepted = own === undefined ? undefined : state.log.ballotAt(index);
  if (accepted === state.round || (own === round && index <= decided)) {
    assert(own === round, 'a ballot proposes one value for a slot', () => ({ index, round, own, ballot: accepted }));
    return noteStopSign(state, slot);
  }
  fillSlot(state, slot.ballot === state.round ? slot : { ...slot, ballot: state.round });
}

function hold(state: PaxosState, range: SlotRange): void {
  if (range.first <= state.held + 1) return holdThrough(state, range.last);
  state.beyond = withRange(state.beyond, range);
}

/** It asks once for each hole and sequence, because the answer may be under way. */
function askForHole(state: PaxosState, leader: NodeId, { previous, entries, sequence }: Accept): void {
  // Slots that an incoming snapshot covers are not requested.
  if (state.installing !== undefined) return;
  const known = shift(previous, entries.length);
  const through = state.beyond.length > 0 ? preceding(state.beyond[0]!.first) : known;
  const after = state.held;
  if (after >= through || (state.asked?.after === after && state.asked.sequence >= sequence)) return;
  state.asked = { after, sequence };
  state.outbox.send(leader, { kind: 'learn', round: state.round, after, through });
}
