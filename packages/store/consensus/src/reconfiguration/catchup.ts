// How a member gets what an ended epoch decided without it. It fetches the entries, or a snapshot if they are gone or more than
// one epoch lies in between. This does not depend on the protocol and moves only decided data.
//
// Fetched entries wait in memory until all have arrived, because until then the replica owns the log. They are then stored as
// slots, whatever the protocol. A slot replaces one entry and truncates nothing, which matters because this member's other entries
// may be among the few copies of something decided.
import { assert } from '@reknit/base';
import { following, higher } from '../index-arithmetic.js';
import type { Replica, SnapshotOffer } from '../replica.js';
import { type Epoch, type HardState, type Index, type NodeId, noRound } from '../types.js';
import { inform, knownEndOf, offerState } from './end-announcement.js';
import type { Decided, Fetch, Offer } from './messages.js';
import { clock, decidedInLog, type ReconfigurableState, type ReportedEnd, runEpoch, sendControl } from './state.js';
import type { EngineMessage, ReconfigurableInput } from './types.js';

/** The limit for one answer. It equals that of a replica's messages, for the same reason. */
const ANSWER_BYTES_MAX = 1 << 20;
/** A member that lacks more than a log keeps in memory gets a snapshot instead. */
const FETCHED_BYTES_MAX = 64 << 20;

/** A lost fetch is repeated after this long at the latest. */
const FETCH_WAIT_ELECTION_TIMEOUTS_MAX = 4;

type Installed = ReconfigurableInput & { kind: 'installed' };

/** Called periodically. It asks the members that may know in turn, so that one that cannot help is not asked twice in a row. */
export function askForRest(state: ReconfigurableState): void {
  const { phase, stage, informed } = state;
  if (phase.kind !== 'running' || state.installing !== undefined || awaitsAnswer(state)) return;
  if (informed !== undefined) return ask(state, [...new Set([...stage.voters, ...informed.end.next.voters])], fetchFrom);
  // A learner never speaks first, so nobody would tell it that its epoch ended while it was away.
  if (clock(state) - state.heardAt >= state.options.electionTimeout) ask(state, stage.voters, sendFetch);
}

/** A message of a later epoch shows that the current one has ended, and that the sender knows how. */
export function askAhead(state: ReconfigurableState, from: NodeId): void {
  if (state.phase.kind === 'running' && state.informed === undefined && !awaitsAnswer(state)) fetchFrom(state, from);
}

export function onFetch(state: ReconfigurableState, from: NodeId, { epoch, from: first }: Fetch): void {
  const end = knownEndOf(state, epoch);
  if (end === undefined) {
    if (epoch < state.stage.epoch) offerState(state, from);
    return;
  }
  const { log } = state.options;
  if (decidedInLog(state) < end.index || first > end.index) return sendControl(state, from, { kind: 'stopped', end });
  if (first <= log.base.index || log.epochAt(first) !== epoch) return offerState(state, from);
  sendControl(state, from, { kind: 'decided', end, entries: log.read(first, end.index, ANSWER_BYTES_MAX) });
}

export function onDecided(state: ReconfigurableState, from: NodeId, { end, entries }: Decided): void {
  if (end.epoch !== state.stage.epoch) return;
  inform(state, end);
  const { informed } = state;
  if (informed === undefined) return;
  let news = false;
  for (const entry of entries) {
    if (entry.index !== nextWanted(state) || entry.index > end.index) continue;
    informed.fetched.push(entry);
    informed.bytes += entry.payload.length;
    news = true;
  }
  if (informed.bytes > FETCHED_BYTES_MAX) return preferState(state, from);
  if (news && nextWanted(state) <= end.index) fetchFrom(state, from);
}

export function onOffer(state: ReconfigurableState, from: NodeId, { epoch, index, indexRound }: Offer): void {
  const passes = state.unreadable !== undefined && index >= state.unreadable;
  const wanted = epoch > state.stage.epoch || (epoch === state.stage.epoch && state.informed !== undefined) || passes;
  if (!wanted || state.phase.kind !== 'running' || state.installing !== undefined) return;
  state.installing = { offer: { from, index, round: indexRound }, announced: false };
}

export function takeInstall(state: ReconfigurableState): SnapshotOffer | undefined {
  if (state.installing === undefined || state.installing.announced) return undefined;
  state.installing.announced = true;
  return state.installing.offer;
}

export function onInstalled(state: ReconfigurableState, input: Installed): void {
  const { index, stage } = input;
  const round = state.options.log.view().roundAt(index);
  if (stage.epoch < state.stage.epoch || (stage.epoch === state.stage.epoch && index < state.delivered)) {
    // The replica has no use for this snapshot, but the state machine is now at its index.
    state.delivered = higher(state.delivered, index);
    return onInstallFailed(state, index);
  }
  state.installing = undefined;
  if (stage.epoch > state.stage.epoch) return leap(state, input);
  const { phase } = state;
  assert(round === (index === input.start ? noRound : input.round), 'the log begins where the snapshot ends', () => input);
  state.durable = higher(state.durable, index);
  state.delivered = higher(state.delivered, index);
  if (state.informed !== undefined) dropFetched(state.informed);
  if (phase.kind !== 'running') return;
  hearOfDecider(phase.engine, input);
  phase.engine.step({ kind: 'installed', index, round });
}

/** Without this, the replica might still follow a leader that was deposed before the snapshot's entries were decided. */
function hearOfDecider(engine: Replica<EngineMessage>, { index, start, heard }: Installed): void {
  if (index > start) engine.step({ kind: 'heard-of', round: heard });
}

/** The snapshot came too late or not at all. The replica knows it by the offered index, which may differ from the one that came. */
export function onInstallFailed(state: ReconfigurableState, index: Index): void {
  const offered = state.installing?.offer.index ?? index;
  state.installing = undefined;
  if (state.phase.kind === 'running') state.phase.engine.step({ kind: 'install-failed', index: offered });
}

/** Jumps to the later epoch of the snapshot, which contains all epochs in between. */
function leap(state: ReconfigurableState, input: Installed): void {
  const { index, stage, start } = input;
  assert(index >= start, 'a stage’s state does not lie before the stage', () => ({ index, start }));
  if (state.phase.kind === 'running') {
    state.phase.engine.step({ kind: 'stop' });
    for (const outcome of state.phase.engine.effects().reads) state.readOutcomes.push(outcome);
  }
  state.previous = { epoch: (stage.epoch - 1) as Epoch, index: start, next: stage };
  state.stage = stage;
  state.start = start;
  state.delivered = index;
  state.durable = index;
  state.underWay.length = 0;
  state.early = [];
  state.informed = undefined;
  state.announcement = undefined;
  state.endToTell = undefined;
  state.begin = undefined;
  state.ownStore = undefined;
  state.ownCommit = [];
  state.preflight = undefined;
  state.preparing = undefined;
  runEpoch(state, BEYOND(index));
  if (state.phase.kind === 'running') hearOfDecider(state.phase.engine, input);
}

/** The state machine holds everything up to this index, so it is decided. */
const BEYOND = (commit: Index): HardState => ({ round: noRound, vote: undefined, history: noRound, commit });

function ask(state: ReconfigurableState, ids: readonly NodeId[], send: typeof sendFetch): void {
  const others = ids.filter((id) => id !== state.self && !state.lost.has(id));
  const asked = others[state.turns.rest++ % others.length];
  if (asked !== undefined) send(state, asked);
}

function sendFetch(state: ReconfigurableState, peer: NodeId): void {
  sendControl(state, peer, { kind: 'fetch', epoch: state.stage.epoch, from: nextWanted(state) });
}

/**
 * A repeated fetch brings up to a megabyte again, which on a slow link delays the next useful answer. So a fetch may take twice as
 * long as the same entries, or those before them, have been awaited.
 */
function fetchFrom(state: ReconfigurableState, peer: NodeId): void {
  const { electionTimeout } = state.options;
  const [now, from, { epoch }] = [clock(state), nextWanted(state), state.stage];
  const last = state.fetching?.epoch === epoch ? state.fetching : undefined;
  const wait = Math.min(2 * (now - (last?.since ?? now)), FETCH_WAIT_ELECTION_TIMEOUTS_MAX * electionTimeout);
  state.fetching = { peer, epoch, from, since: last?.from === from ? last.since : now, repeatAt: now + wait };
  sendFetch(state, peer);
}

const awaitsAnswer = (state: ReconfigurableState): boolean =>
  state.fetching?.epoch === state.stage.epoch && clock(state) < state.fetching.repeatAt;

/** The replica may meanwhile have got further than what was fetched. */
function nextWanted({ informed, delivered }: ReconfigurableState): Index {
  return following(higher(informed?.fetched.at(-1)?.index ?? delivered, delivered));
}

function preferState(state: ReconfigurableState, from: NodeId): void {
  const { informed } = state;
  assert(informed !== undefined, 'only what is fetched can be too much');
  dropFetched(informed);
  state.installing ??= { offer: { from, index: informed.end.index, round: noRound }, announced: false };
}

function dropFetched(informed: ReportedEnd): void {
  informed.fetched = [];
  informed.bytes = 0;
}
