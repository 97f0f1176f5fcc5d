// Asks a database that Reknit does not manage for its sessions: with the login of its probe, or else by its process titles.
import type { Millis } from '@reknit/base';
import type { Instruments, Login } from '@reknit/diagnosis';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import { heartbeatProbe, within } from '@reknit/linux';
import { postmasterAmong, readTitles } from './process-titles.js';
import type { SubjectView } from './subject-view.js';

/** This leaves time for the titles. */
const LOGIN_MS_MAX: Millis = 1200;

/** A program that has a probe of its own, such as `http`, logs in to another server. */
const loginOf = ({ managed }: SubjectView): Login | undefined => heartbeatProbe(managed.instance.detect)?.probe.login;

export const showsSessions = (view: SubjectView): boolean => (loginOf(view) ?? postmasterAmong(view.pids())) !== undefined;

export function askUnmanaged(view: SubjectView, instruments: Instruments): Promise<DatabaseActivity | undefined> | undefined {
  const [login, postmaster] = [loginOf(view), postmasterAmong(view.pids())];
  const byTitles = (): Promise<DatabaseActivity> | undefined => (postmaster === undefined ? undefined : readTitles(postmaster));
  const asking = login && instruments.activityOf?.(login);
  if (asking === undefined) return byTitles();
  return postmaster === undefined ? asking : within(LOGIN_MS_MAX, asking).then((activity) => activity ?? byTitles());
}
