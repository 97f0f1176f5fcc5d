// Asks a database that Reknit does not manage for its sessions.
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import { postmasterAmong, readTitles } from './process-titles.js';
import type { SubjectView } from './subject-view.js';

export const showsSessions = (view: SubjectView): boolean => postmasterAmong(view.pids()) !== undefined;

export function askUnmanaged(view: SubjectView): Promise<DatabaseActivity | undefined> | undefined {
  const postmaster = postmasterAmong(view.pids());
  return postmaster === undefined ? undefined : readTitles(postmaster);
}
