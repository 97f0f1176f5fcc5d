// The one vocabulary for the state of a member or an instance outside its supervisor. judge.ts chooses the state.
import type { Said } from '@reknit/base/codes';
import type { Treatment } from '@reknit/model';
import type { Activity, Problem, SubjectReport } from './evidence.js';

export type SubjectState =
  /** It serves, and nothing speaks against it. */
  | 'running'
  /** It serves, but it has an open incident or a detector complains. */
  | 'degraded'
  /** It should serve and does not. It may have a process that fails its probes. */
  | 'down'
  /** It is within the limit of a first or an ordered start, or it is a job that runs. */
  | 'starting'
  /** Somebody has asked for these two. */
  | 'stopping'
  | 'stopped'
  /** It has exited for good. */
  | 'finished'
  | 'elsewhere'
  /** It has left its cluster, or this agent no longer supervises it. */
  | 'removed'
  /** Its owner does not answer, or no host with a fresh report has it. */
  | 'unknown';

/** The judge's answer about one subject. */
export interface SubjectHealth {
  readonly state: SubjectState;
  /** Why it is not simply running, with a code, and the command that leads on. */
  readonly reason?: Problem | undefined;
  /** When this state began. For `down` and `degraded` that is the onset of the failure. */
  readonly since: number;
  /** Clients that turn to this subject fail now. Its condition says whether another instance serves them. */
  readonly affectsUsers: boolean;
  /** The first restraint that holds its repair back, such as a pause. */
  readonly heldBy?: Said | undefined;
  /** How it treats its clients. It is absent without evidence, and if it is down for another reason. */
  readonly clients?: Treatment | undefined;
  /** The state that it would have if its clients did not fail. Whatever starts, stops, moves or deploys goes by this one. */
  readonly ownState?: 'running' | 'degraded' | undefined;
}

export const serves = (state: SubjectState): boolean => state === 'running' || state === 'degraded';

/** The other hosts take a subject that is being stopped for stopped, and hear nothing of one that was removed. */
export type ReportedState = Exclude<SubjectState, 'stopping' | 'removed'>;

const STATES: Readonly<Record<Activity, ReportedState>> = {
  serving: 'running',
  impaired: 'degraded',
  failing: 'down',
  starting: 'starting',
  stopped: 'stopped',
  finished: 'finished',
  elsewhere: 'elsewhere',
};

type Encoded = Pick<SubjectReport, 'activity' | 'isUnknown'>;

/** Agents of 0.7.0 refuse a report with any other `activity`, so reports keep their words. */
export function encodeState(state: Exclude<SubjectState, 'removed'>): Encoded {
  if (state === 'unknown') return { activity: 'failing', isUnknown: true };
  if (state === 'running') return { activity: 'serving' };
  if (state === 'degraded') return { activity: 'impaired' };
  if (state === 'down') return { activity: 'failing' };
  return { activity: state === 'stopping' ? 'stopped' : state };
}

/** The state for decisions. It leaves out the evidence of clients, which strangers can cause. */
export const stateIn = ({ activity, isUnknown }: Encoded): ReportedState =>
  isUnknown === true && activity === 'failing' ? 'unknown' : STATES[activity];

/** The state that people are shown and paged for. */
export function shownStateIn(report: Encoded & Pick<SubjectReport, 'clients'>): ReportedState {
  const own = stateIn(report);
  return (serves(own) ? stateByClients(report.clients) : undefined) ?? own;
}

export const stateByClients = (clients: Treatment | undefined): 'down' | 'degraded' | undefined =>
  clients === 'fails-all' ? 'down' : clients === 'fails-some' ? 'degraded' : undefined;

/** This is the word of its host. An instance that has just begun to hang still counts. */
export const isServing = (report: Encoded | undefined): boolean => report !== undefined && serves(stateIn(report));

export const isElsewhere = (report: Encoded): boolean => stateIn(report) === 'elsewhere';

/** A host that is about to get an instance still reports it as elsewhere. */
export const isOnItsWay = (report: Encoded): boolean => stateIn(report) === 'starting' || isElsewhere(report);
