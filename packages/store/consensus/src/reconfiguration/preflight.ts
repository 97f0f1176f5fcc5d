// The check before a stop-sign is proposed. An epoch whose voters cannot run it would never decide anything, and its predecessor
// cannot come back. A majority of them must therefore have confirmed recently that they hold nearly all of the log, can run the
// protocol, and have durably recorded the plan.
import type { Millis } from '@reknit/base';
import { majorityOf } from '../quorum.js';
import type { NodeId } from '../types.js';
import type { ConfigurationEpoch } from './configuration-epoch.js';
import type { Prepare, Prepared } from './messages.js';
import { clock, type PreflightAnswer, type ReconfigurableState, sendControl } from './state.js';
import type { Preflight } from './types.js';

/** An answer counts for this many election time-outs, because a voter that has been silent since may be gone. */
const FRESH_TIMEOUTS = 2;
/** A voter may lack this many entries. It fetches them in a fraction of the time that an election takes. */
const LAG_ENTRIES_MAX = 1000;

export function beginPreflight(state: ReconfigurableState, stage: ConfigurationEpoch): void {
  if (state.preflight?.stage.plan === stage.plan) return;
  state.preflight = { stage, answers: new Map() };
  askVoters(state);
}

/** This is repeated for as long as the preflight lasts, because only recent answers count. */
export function askVoters(state: ReconfigurableState): void {
  const { preflight, phase } = state;
  if (preflight === undefined) return;
  if (phase.kind !== 'running' || phase.engine.status().role !== 'leader') {
    state.preflight = undefined;
    return;
  }
  for (const id of preflight.stage.voters) {
    if (id === state.self) onPrepare(state, id, { kind: 'prepare', stage: preflight.stage });
    else sendControl(state, id, { kind: 'prepare', stage: preflight.stage });
  }
}

export function onPrepare(state: ReconfigurableState, from: NodeId, { stage }: Prepare): void {
  if (state.phase.kind !== 'running' || stage.epoch !== state.stage.epoch + 1) return;
  if (state.prepared?.plan === stage.plan) return answer(state, from, state.prepared);
  if (state.preparing?.stage.plan === stage.plan) state.preparing.askers.add(from);
  else state.preparing = { stage, askers: new Set([from]), announced: false };
}

/** Returns the epoch that the host must record durably. Each one is returned once. */
export function takePrepare({ preparing }: ReconfigurableState): ConfigurationEpoch | undefined {
  if (preparing === undefined || preparing.announced) return undefined;
  preparing.announced = true;
  return preparing.stage;
}

/** Called when the record is durable or the host has refused. */
export function onNoted(state: ReconfigurableState, plan: string, refusal: string): void {
  const { preparing } = state;
  if (preparing?.stage.plan !== plan) return;
  state.preparing = undefined;
  // A refusal is not remembered, because its cause may pass.
  if (refusal === '') state.prepared = { plan, refusal };
  for (const asker of preparing.askers) answer(state, asker, { plan, refusal });
}

export function onPrepared(state: ReconfigurableState, from: NodeId, { plan, stored, refusal }: Prepared): void {
  const { preflight, phase } = state;
  if (preflight?.stage.plan !== plan || phase.kind !== 'running') return;
  // The lag is measured now. Under load, much more will be decided by the time the answer is used.
  const lacks = phase.engine.status().commit - stored;
  preflight.answers.set(from, { lacks, refusal, at: clock(state) });
}

export function preflightOf(state: ReconfigurableState): Preflight | undefined {
  const { preflight } = state;
  if (preflight === undefined) return undefined;
  const { stage, answers } = preflight;
  const missing: { readonly id: NodeId; readonly why: string }[] = [];
  for (const id of stage.voters) {
    const why = objection(state, answers.get(id));
    if (why !== undefined) missing.push({ id, why });
  }
  return { stage, ready: stage.voters.length - missing.length >= majorityOf(stage.voters.length), missing };
}

function objection(state: ReconfigurableState, given: PreflightAnswer | undefined): string | undefined {
  const freshFor: Millis = FRESH_TIMEOUTS * state.options.electionTimeout;
  if (given === undefined) return 'has not answered';
  if (given.refusal !== '') return given.refusal;
  if (clock(state) - given.at > freshFor) return 'has not answered lately';
  return given.lacks > LAG_ENTRIES_MAX ? `lags ${given.lacks} entries behind` : undefined;
}

function answer(
  state: ReconfigurableState,
  to: NodeId,
  { plan, refusal }: { readonly plan: string; readonly refusal: string },
): void {
  const message: Prepared = { kind: 'prepared', plan, stored: state.durable, refusal };
  if (to === state.self) onPrepared(state, to, message);
  else sendControl(state, to, message);
}
