// The transition from one epoch to the next: the old replica's last turn, and the durable `Started` between the two. Nothing acts
// on a stop-sign that is undecided or merely reported. A member ends its epoch once it holds all that the epoch decided, through
// its own replica or because it fetched the rest.
//
// If a report were enough, one member that decides, reports and dies could silence a majority for ever, and none of them would
// know which entries were decided. With this rule, every silent member holds everything. While too few do, the others still form a
// majority of the old epoch, whose protocol finds the decision again.
import { assert } from '@reknit/base';
import { following } from '../index-arithmetic.js';
import type { Effects, StoreEffect } from '../replica.js';
import { type Entry, type Epoch, noRound } from '../types.js';
import type { EpochEnd } from './configuration-epoch.js';
import { announceEnd } from './end-announcement.js';
import { takeMended } from './entry-repair.js';
import { decidedInLog, endNamedBy, enterEnd, type ReconfigurableState, runEpoch } from './state.js';
import type { EngineMessage } from './types.js';

/** The most that the state machine gets in one turn. */
const DELIVERY_BYTES_MAX = 16 << 20;

type EngineEffects = Effects<EngineMessage>;

const NOTHING: EngineEffects = {
  send: [],
  store: undefined,
  commit: [],
  reads: [],
  install: undefined,
  unreadable: undefined,
};

/** Takes the replica's turn. If its epoch has ended, this is its last turn. */
export function drainEngine(state: ReconfigurableState): EngineEffects {
  const { phase } = state;
  // The decisions of earlier epochs are delivered first. Until then the replica keeps its own.
  if (phase.kind !== 'running' || state.delivered < state.start) return NOTHING;
  if (hasFetchedAll(state)) return concludeByOthers(state);
  const effects = phase.engine.effects();
  const at = effects.commit.findIndex(({ kind }) => kind === 'stop-sign');
  const commit = at === -1 ? effects.commit : effects.commit.slice(0, at + 1);
  const last = commit.at(-1);
  if (last !== undefined) state.delivered = last.index;
  // The reported stop-sign is of another history, as after a majority of disks has gone back.
  if (state.informed !== undefined && state.delivered >= state.informed.end.index) state.informed = undefined;
  return at === -1 ? effects : conclude(state, { ...effects, commit }, endNamedBy(state, last!));
}

export function onBegun(state: ReconfigurableState, epoch: Epoch): void {
  const { phase } = state;
  if (phase.kind !== 'beginning' || phase.end.next.epoch !== epoch) return;
  const { index, next } = phase.end;
  state.previous = phase.end;
  state.stage = next;
  state.start = index;
  state.durable = index;
  runEpoch(state);
  if (state.phase.kind === 'running' && next.preferred === state.self) state.phase.engine.step({ kind: 'campaign' });
}

/** Returns the decided entries of ended epochs that no running replica has delivered. */
export function takeCommit(state: ReconfigurableState): readonly Entry[] {
  const { ownCommit, delivered } = state;
  if (ownCommit.length > 0) {
    state.ownCommit = [];
    state.delivered = ownCommit.at(-1)!.index;
    return ownCommit;
  }
  const through = decidedInLog(state);
  if (delivered >= through) return ownCommit;
  const first = following(delivered);
  const { log } = state.options;
  const entries = state.unreadable === first ? takeMended(state, through) : log.read(first, through, DELIVERY_BYTES_MAX);
  if (entries.length === 0) {
    state.unreadable = first;
    return entries;
  }
  assert(entries[0]!.index === first, 'what is decided is handed out in order', () => ({ delivered, got: entries[0]!.index }));
  state.delivered = entries.at(-1)!.index;
  return entries;
}

/** Returns the replica's store effect or this layer's own. Each is numbered separately, and the host sees one sequence. */
export function takeStore(
  state: ReconfigurableState,
  store: StoreEffect<EngineMessage> | undefined,
): StoreEffect<EngineMessage> | undefined {
  const { ownStore } = state;
  if (store === undefined && ownStore === undefined) return undefined;
  const sequence = ++state.storeSequence;
  state.ownStore = undefined;
  const { durableThrough } = store ?? ownStore!;
  state.underWay.push({ sequence, durableThrough });
  if (store === undefined) return { ...ownStore!, sequence, truncateFrom: undefined, unlocks: [] };
  const hardState = ownStore?.hardState ?? store.hardState;
  return store.sequence === sequence && ownStore === undefined ? store : { ...store, sequence, hardState };
}

/** The replica itself has decided the stop-sign. All that its epoch decided is in its log or in this store effect. */
function conclude(state: ReconfigurableState, effects: EngineEffects, end: EpochEnd): EngineEffects {
  const { leads, reads } = stopEngine(state);
  finish(state, end, []);
  if (leads) announceEnd(state);
  // A leader's last messages carry the news. A follower's would be answers: it confirms nothing any more, neither now nor once
  // its last entries are durable.
  const store = effects.store === undefined ? undefined : { ...effects.store, unlocks: [] };
  return { ...effects, store, send: leads ? effects.send : [], reads: [...effects.reads, ...reads], install: undefined };
}

const hasFetchedAll = ({ informed, delivered }: ReconfigurableState): boolean =>
  informed !== undefined && informed.fetched.at(-1)?.index === informed.end.index && delivered < informed.end.index;

/** The replica's pending messages and writes have promised nothing yet, and are dropped with it. */
function concludeByOthers(state: ReconfigurableState): EngineEffects {
  const { end, fetched } = state.informed!;
  const { reads } = stopEngine(state);
  const missing = fetched.filter(({ index }) => index > state.delivered);
  state.ownCommit = missing;
  finish(state, end, missing);
  return { ...NOTHING, reads };
}

function stopEngine({ phase }: ReconfigurableState): { readonly leads: boolean } & Pick<EngineEffects, 'reads'> {
  assert(phase.kind === 'running', 'what ends was running', () => phase.kind);
  const leads = phase.engine.status().role === 'leader';
  phase.engine.step({ kind: 'stop' });
  return { leads, reads: phase.engine.effects().reads };
}

/** @param missing the entries that the log lacks. They are stored as slots, so they truncate nothing. */
function finish(state: ReconfigurableState, end: EpochEnd, missing: readonly Entry[]): void {
  enterEnd(state, end);
  state.endToTell = end;
  state.repeatAt = 0;
  // Beginning the next epoch durably records the end of this one. A member that retires records it in the commit index.
  if (missing.length === 0 && state.phase.kind !== 'retired') return;
  const hardState = { round: noRound, vote: undefined, history: noRound, commit: end.index };
  state.ownStore = { entries: missing.map((entry) => slotOf(state, entry)), hardState, durableThrough: end.index };
}

/**
 * A crash may leave some of these slots without the rest, and the epoch then continues here. This copy may be one of those that
 * decided the value, at a later ballot than its first: were it to look older, a value that was never decided could displace it.
 */
function slotOf({ options: { log } }: ReconfigurableState, entry: Entry): Entry {
  const { index, round } = entry;
  const accepted = log.roundAt(index) === round ? log.ballotAt(index) : undefined;
  return { ...entry, ballot: accepted ?? round };
}
