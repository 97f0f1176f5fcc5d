// Starts the recorded primary as a primary again, where a start as a replica would drop data. The usual order is reversed for it: it
// stands for election while it is stopped, and its start waits for its lease and its watchdog.
import type { Observation } from '@reknit/model';
import { isLastPrimary } from './ballot.js';
import type { RoleReport } from './contract.js';
import { hadNoOther } from './record.js';
import type { Term } from './state.js';
import type { Step } from './step.js';
import { endTerm, isWithinDeadline } from './term.js';

/** Returns the role in which these data start, or undefined while that is open. */
export function startingRole(step: Step, observation: Observation): 'primary' | 'replica' | undefined {
  const { record, self } = step;
  const { term } = self;
  if (record?.restoring?.on === step.name) return 'replica';
  const wasPrimary = record === undefined || isLastPrimary(record, step.name, observation) || hadNoOther(record, step.name);
  if (observation.canResume !== true || !wasPrimary) return 'replica';
  const isHeld = term?.resumes === true && term.process === undefined && term.armedAt !== undefined && term.ending === undefined;
  return isHeld && isWithinDeadline(step, term) ? 'primary' : undefined;
}

/** A stopped instance is a candidate only while its supervisor is about to start it. */
export const asCandidate = ({ view }: Step, observation: Observation): Observation =>
  observation.canResume === true && !view.isLaunching ? { ...observation, canResume: false } : observation;

/** Binds the term to the process as soon as that exists, so that the deadline ends it. */
export function awaitResumedProcess(step: Step, term: Term): void {
  term.process = step.view.process;
  if (term.process === undefined && !step.view.isLaunching)
    endTerm(step, term, 'kill', { cause: 'fault', text: `${step.label(step.name)} could not be started` });
}

/** It was shut down in order as the primary. It keeps what does not replicate if it is started before its replicas. */
export const isStoppedPrimary = ({ observation }: RoleReport): boolean =>
  observation?.role === 'stopped' && observation.position !== undefined;
