// The words for the state of a subject that people read. A supervisor has more states, which only JSON shows.
import type { StateName } from '@reknit/model';
import type { SubjectReport } from './conditions/evidence.js';
import type { SubjectStatus } from './status.js';

/** `stopped` was asked for, and `down` was not. The reason stands beside the word. */
export type Standing =
  'starting' | 'running' | 'degraded' | 'stopping' | 'stopped' | 'down' | 'finished' | 'elsewhere' | 'removed';

const STANDINGS: Readonly<Record<StateName, Standing>> = {
  new: 'starting',
  looking: 'starting',
  launching: 'starting',
  starting: 'starting',
  living: 'running',
  fencing: 'stopping',
  stopping: 'stopping',
  parked: 'stopped',
  diagnosing: 'down',
  waiting: 'down',
  acting: 'down',
  halted: 'down',
  held: 'down',
  released: 'down',
  finished: 'finished',
  elsewhere: 'elsewhere',
  retired: 'removed',
};

export const standingIn = (state: StateName): Standing => STANDINGS[state];

/**
 * What should serve and does not is `down`, as in its condition, even if it has a process.
 * @param activity what its host reports of it, which also knows whether its probes pass
 */
export function standingOf(
  { state, escalated, isOverdue }: Pick<SubjectStatus, 'state' | 'escalated' | 'isOverdue'>,
  activity?: SubjectReport['activity'],
): Standing {
  if (activity === 'failing' || isOverdue === true) return 'down';
  return state === 'living' && escalated !== undefined ? 'degraded' : standingIn(state);
}

/** It has a process that has been ready. */
export const isRunning = ({ state }: Pick<SubjectStatus, 'state'>): boolean => state === 'living';

/** The engine has paged, and at most retries its start now and then. */
export const isGivenUp = ({ state }: Pick<SubjectStatus, 'state'>): boolean => state === 'halted';

/** A job that is being retried has an open incident too, but so has one that runs on an order. */
export const isFailedJob = ({ state, escalated, incident }: SubjectStatus): boolean =>
  state === 'halted' ||
  state === 'waiting' ||
  (state !== 'finished' && escalated !== undefined) ||
  (state === 'held' && incident !== undefined);
