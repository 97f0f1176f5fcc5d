// A failed rollout restores the previous declaration of a job, but not what its new version has done.
import { changedFields, type ProcessComponent } from '@reknit/drivers';
import type { Revision } from './history.js';

/** Returns the undone revision that has changed this job, unless the operator has applied its present version again since. */
export function undoneRevisionOf(job: ProcessComponent, history: readonly Revision[]): number | undefined {
  const isOtherVersion = (each: ProcessComponent): boolean =>
    each.name === job.name && changedFields(each, job).some(({ cost }) => cost === 'restart');
  const other = history.findLast((revision) =>
    [revision, ...(revision.fleet?.shares ?? [])].some(({ components }) => components.some(isOtherVersion)),
  )?.revision;
  if (other === undefined || !history.some(({ undoes }) => undoes === other)) return undefined;
  const runsJob = ({ outcome, changes }: Revision): boolean =>
    (outcome === 'applied' || outcome === 'applying') &&
    changes.some(({ kind, component }) => kind === 'restarted' && component === job.name);
  return history.some((each) => each.revision > other && each.undoes === undefined && runsJob(each)) ? undefined : other;
}
