// The proposal of a stop-sign: one plan at a time, for the epoch that follows, and only when its voters are ready.
import type { Index, Round } from '../types.js';
import { type ConfigurationEpoch, decodeConfigurationEpoch, encodeConfigurationEpoch } from './configuration-epoch.js';
import { preflightOf } from './preflight.js';
import type { ReconfigurableState } from './state.js';
import type { StopOutcome } from './types.js';

export function stop(state: ReconfigurableState, stage: ConfigurationEpoch): StopOutcome {
  const { phase } = state;
  if (phase.kind !== 'running') return { accepted: false, reason: 'stopped', leader: undefined };
  const { role, round, leader, stopSign } = phase.engine.status();
  if (role !== 'leader') return { accepted: false, reason: 'not-leader', leader };
  if (stage.epoch !== state.stage.epoch + 1) return { accepted: false, reason: 'other-epoch', leader };
  if (stopSign !== undefined) return underWay(state, stage, { index: stopSign, round });
  const preflight = preflightOf(state);
  if (preflight?.stage.plan !== stage.plan || !preflight.ready) return { accepted: false, reason: 'not-prepared', leader };
  const proposed = phase.engine.propose([encodeConfigurationEpoch(stage)], 'stop-sign');
  if (proposed.accepted) state.proposedStop = { round, plan: stage.plan };
  return proposed;
}

/** A stop-sign is already in the leader's log. A repeated request for the same plan is accepted. */
function underWay(
  state: ReconfigurableState,
  { plan }: ConfigurationEpoch,
  { index, round }: { readonly index: Index; readonly round: Round },
): StopOutcome {
  // The remembered plan counts only in the same round, because a later leadership may have found another stop-sign there.
  const known = state.proposedStop?.round === round ? state.proposedStop.plan : inheritedPlan(state, index);
  if (known === plan) return { accepted: true, index };
  return { accepted: false, reason: 'other-plan', leader: state.self };
}

function inheritedPlan({ options }: ReconfigurableState, index: Index): string | undefined {
  const [entry] = options.log.view().read(index, index, 0);
  return entry?.kind === 'stop-sign' ? decodeConfigurationEpoch(entry.payload).plan : undefined;
}
