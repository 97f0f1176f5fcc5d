// When an owner may be asked to act. Both adapters check this on a state that they have just read.
import type { OwnerOutcome, ServiceState } from './owner.js';

export const skipped = (detail: string): OwnerOutcome => ({ kind: 'skipped', detail });

export function refuseRestart(state: ServiceState, invocation: string): OwnerOutcome | undefined {
  if (state.job !== undefined) return skipped(`a ${state.job} of ${state.name} is under way`);
  if (state.phase !== 'running') return skipped(`${state.name} is ${state.phase}`);
  return state.invocation === invocation ? undefined : skipped(`${state.name} has been restarted meanwhile`);
}

export function refuseStart(state: ServiceState): OwnerOutcome | undefined {
  if (state.job !== undefined) return skipped(`a ${state.job} of ${state.name} is under way`);
  if (state.phase !== 'down') return skipped(`${state.name} is ${state.phase}`);
  return state.end?.reason === 'request' ? stoppedMeanwhile(state.name) : undefined;
}

export const stoppedMeanwhile = (name: string): OwnerOutcome => skipped(`${name} was stopped on request`);
