// The proposer's side of phase 1, once for all open slots ("Paxos Made Simple", section 3; "Paxos Made Moderately Complex" calls
// it the scout): a majority promises to accept nothing of a lower ballot, and tells what it has accepted.
//
// What a voter knows to be decided is learned on the spot, whatever ballot its copy has; of all else the highest ballot wins, and
// that is settled only once a majority has told everything. Answers come in pages that are asked for one by one, so that
// a long log is neither one huge message nor lost as a whole.
import { assert } from '@reknit/base';
import { advanceCommit, clock, roundIsDurable } from '../common/core.js';
import { beginInstall } from '../common/snapshots.js';
import { drawTimeout } from '../common/trust.js';
import { higher } from '../index-arithmetic.js';
import { type Entry, type NodeId, noRound, type Round } from '../types.js';
import { enterRound, holdThrough } from './following.js';
import { lead } from './leadership.js';
import type { Prepare, Promised } from './messages.js';
import { fillSlot, noteStopSign } from './own-log.js';
import { acceptedLater } from './slots.js';
import type { Candidate, PaxosState, PromiseProgress } from './state.js';

/**
 * The requests leave before the own promise is durable, in parallel with its write. That is safe: without it nothing is proposed,
 * so that a crash may take it back, and the same ballot be begun again.
 */
export function campaign(state: PaxosState, ballot: Round, cause: Prepare['cause']): void {
  enterRound(state, ballot);
  state.vote = state.self;
  state.electionAt = clock(state) + drawTimeout(state);
  const others = state.voters.filter((id) => id !== state.self);
  const hearing = (): PromiseProgress => ({ after: state.commit, decided: undefined, history: noRound, complete: false });
  state.role = { kind: 'candidate', cause, hearings: new Map(others.map((id) => [id, hearing()])), reported: new Map() };
  for (const voter of others) askForPage(state, voter);
}

/** An earlier request may have been lost. */
export function askForPage(state: PaxosState, voter: NodeId): void {
  const { role, round } = state;
  const hearing = role.kind === 'candidate' ? role.hearings.get(voter) : undefined;
  if (role.kind !== 'candidate' || hearing === undefined || hearing.complete) return;
  state.outbox.send(voter, { kind: 'prepare', round, after: hearing.after, cause: role.cause });
}

/** Handles a promise of the current ballot. */
export function onPromise(state: PaxosState, from: NodeId, message: Promised): void {
  const { role } = state;
  const hearing = role.kind === 'candidate' ? role.hearings.get(from) : undefined;
  if (role.kind !== 'candidate' || hearing === undefined) return;
  // Ignores answers to another page or to a request from before a crash. Nothing is learned while a snapshot is being installed.
  if (hearing.complete || message.after !== hearing.after || state.installing !== undefined) return;
  // This proposer has led in this ballot before, and its disk has gone back since. It must not propose two values for a slot in one ballot.
  if (message.entries.some((slot) => slot.index > state.commit && slot.round === state.round))
    return campaign(state, (state.round + state.voters.length) as Round, role.cause);
  const { base, baseRound: round } = message;
  if (base > state.commit) return beginInstall(state, { from, index: base, round });
  hear(state, role, message);
  hearing.decided = message.decided;
  hearing.history = message.history;
  hearing.complete = !message.more;
  hearing.after = message.entries.at(-1)?.index ?? higher(hearing.after, base);
  // A long log is reported page by page, and a candidate that makes progress must not start over.
  if (message.more) state.electionAt = clock(state) + drawTimeout(state);
  if (message.more) askForPage(state, from);
  concludeIfHeard(state);
}

/** Called after a snapshot, when the slots above it can be reported. */
export function askAnew(state: PaxosState): void {
  const { role } = state;
  if (role.kind !== 'candidate') return;
  for (const [voter, hearing] of role.hearings) {
    if (hearing.after < state.commit) hearing.after = state.commit;
    askForPage(state, voter);
  }
  concludeIfHeard(state);
}

/** Phase 1 ends once a majority, with this replica's own durable promise, has told all that it has accepted. */
export function concludeIfHeard(state: PaxosState): void {
  const { role } = state;
  if (role.kind !== 'candidate' || !roundIsDurable(state) || state.installing !== undefined) return;
  let heard = 1;
  for (const { complete } of role.hearings.values()) if (complete) heard++;
  if (heard >= state.majority) lead(state, role);
}

function hear(state: PaxosState, { reported }: Candidate, { entries, decided }: Promised): void {
  for (const slot of entries) {
    if (slot.index <= decided) learn(state, slot);
    else if (acceptedLater(slot, reported.get(slot.index))) reported.set(slot.index, slot);
  }
}

/** The slot is decided, so no ballot will ever bring another value for it, and it may be accepted at the current ballot. */
function learn(state: PaxosState, slot: Entry): void {
  const { index } = slot;
  if (index <= state.commit) return;
  assert(index === state.commit + 1, 'what is decided is told without a gap', () => ({ index, commit: state.commit }));
  if (state.log.roundAt(index) === slot.round) noteStopSign(state, slot);
  else fillSlot(state, { ...slot, ballot: state.round });
  holdThrough(state, index);
  advanceCommit(state, index);
}
