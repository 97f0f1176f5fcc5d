// Decides the next step of a takeover from its record and from what the machine sees, without I/O. So a run that follows an interrupted
// one needs to know nothing of it. Two rules hold:
//
// 1. The single machine stops only for a fleet that answers on all hosts, and starts only once the fleet is known to run nothing.
// 2. The fleet is stopped only if a component serves nowhere or the majority is lost, and only if the single machine can be started instead.
//
// The takeover gives the components to the machine's own agent alone. That agent thus knows all that the fleet runs, and can stop it
// whichever hosts are lost.
import type { Unsteady } from '@reknit/rollout';
import type { GrowthRecord } from '../cluster/deployment/growth-record.js';

export interface FleetView {
  readonly hasComponents: boolean;
  readonly isChanging: boolean;
  /** An instance of the machine's components has a process. */
  readonly hasProcesses: boolean;
  readonly hasMajority: boolean;
  readonly absentHosts: readonly string[];
  readonly unsteady: readonly Unsteady[];
}

export interface Seen {
  /** The file of the single machine is renamed. */
  readonly isRetired: boolean;
  /** This run has seen its deployment stop. */
  readonly isStopped: boolean;
  /** It is undefined while the fleet's agent or its controller does not answer. */
  readonly fleet: FleetView | undefined;
  /** Why this run has given up stopping the machine, or deploying. */
  readonly failure: string | undefined;
  /** For how long the fleet has not answered, or has answered without a change, beyond the soak. */
  readonly waitedMs: number;
}

export type Step =
  | { readonly kind: 'retire' | 'deploy' | 'empty' | 'reinstate' | 'start' | 'end' }
  | { readonly kind: 'wait'; readonly reason: string }
  | { readonly kind: 'record'; readonly change: Pick<GrowthRecord, 'stage' | 'failure' | 'isBack'> };

/** Within this time a lost host's instances run on another, and a host that has rebooted has started its own. */
export const PATIENCE_MS = 180_000;

/** Within this time the store has another leader, or the member of a host that has rebooted has found the others. */
export const MAJORITY_WITHIN_MS = 30_000;

const NO_ANSWER = 'the fleet does not answer';

const wait = (reason: string): Step => ({ kind: 'wait', reason });
const goBack = (failure: string): Step => ({ kind: 'record', change: { stage: 'going-back', failure } });
const TAKEN_OVER: Step = { kind: 'record', change: { stage: 'copying' } };

export function nextStep({ stage, launch }: Pick<GrowthRecord, 'stage' | 'launch'>, seen: Seen): Step {
  if (stage === 'going-back') return wayBack(seen, launch !== undefined);
  if (stage !== 'taking-over') return { kind: 'end' };
  return seen.isRetired ? takeover(seen, launch !== undefined) : beginning(seen);
}

/** The single machine still serves. */
function beginning({ fleet, failure, waitedMs }: Seen): Step {
  if (failure !== undefined) return goBack(failure);
  if (fleet === undefined || fleet.absentHosts.length > 0) {
    const reason = fleet === undefined ? NO_ANSWER : `host ${fleet.absentHosts.join(', ')} does not answer`;
    return waitedMs < MAJORITY_WITHIN_MS ? wait(reason) : goBack(reason);
  }
  return fleet.hasComponents || fleet.isChanging ? goBack('another change of the fleet came first') : { kind: 'retire' };
}

function takeover({ isStopped, fleet, failure, waitedMs }: Seen, canGoBack: boolean): Step {
  if (fleet === undefined) return wait(NO_ANSWER);
  if (!fleet.hasMajority) {
    const reason = `the fleet has no majority${fleet.absentHosts.length > 0 ? `, and no answer from ${fleet.absentHosts.join(', ')}` : ''}`;
    return waitedMs < MAJORITY_WITHIN_MS || !canGoBack ? wait(reason) : goBack(reason);
  }
  if (fleet.isChanging) return wait('a rollout is under way');
  if (!fleet.hasComponents) return failure === undefined ? { kind: isStopped ? 'deploy' : 'retire' } : goBack(failure);
  const [unsteady] = fleet.unsteady;
  if (unsteady === undefined || !canGoBack) return TAKEN_OVER;
  // The loss of a host stops instances that are about to run on another.
  const failed = fleet.absentHosts.length === 0 ? fleet.unsteady.find(({ hasFailed }) => hasFailed) : undefined;
  if (failed === undefined && waitedMs < PATIENCE_MS) return wait('checking that everything stays up');
  const { subject } = failed ?? unsteady;
  return goBack(`${subject} has not stayed up; see  reknit logs ${subject}`);
}

function wayBack({ isRetired, fleet }: Seen, canStart: boolean): Step {
  if (!isRetired) return canStart ? { kind: 'start' } : { kind: 'record', change: { stage: 'given-back' } };
  if (fleet === undefined) return wait(NO_ANSWER);
  if (fleet.hasComponents) return { kind: 'empty' };
  return fleet.isChanging || fleet.hasProcesses ? wait('the fleet is stopping its components') : { kind: 'reinstate' };
}
