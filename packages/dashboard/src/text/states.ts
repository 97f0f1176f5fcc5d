// The word and the colour of each state that the agent reports.
import type {
  Activity,
  HealthCondition,
  HostView,
  Incident,
  Operation,
  Rollout,
  SubjectView,
} from '@reknit/operations/dashboard-api';
import type { Text } from './chinese.js';

export type Tone = 'ok' | 'warn' | 'bad' | 'busy' | 'plain';
export type Look = readonly [tone: Tone, word: Text];

export const CONDITIONS: Readonly<Record<HealthCondition['state'], Look>> = {
  ok: ['ok', 'OK'],
  degraded: ['warn', 'Degraded'],
  down: ['bad', 'Down'],
  unknown: ['plain', 'Unknown'],
};

export const conditionLook = ({ state, isStopped }: HealthCondition): Look =>
  isStopped ? ACTIVITIES.stopped : CONDITIONS[state];

const ACTIVITIES: Readonly<Record<Activity, Look>> = {
  serving: ['ok', 'Serving'],
  impaired: ['warn', 'Impaired'],
  failing: ['bad', 'Failing'],
  starting: ['busy', 'Starting'],
  stopped: ['plain', 'Stopped'],
  finished: ['ok', 'Finished'],
  elsewhere: ['plain', 'On another host'],
};

export function lookOf({ isReporting }: HostView, { activity, isFenced }: SubjectView): Look {
  if (!isReporting) return CONDITIONS.unknown;
  return isFenced ? ['bad', 'Fenced'] : ACTIVITIES[activity];
}

export const PHASES: Readonly<Record<Incident['phase']['kind'], Look>> = {
  suspected: ['warn', 'Suspected'],
  detected: ['warn', 'Detected'],
  diagnosed: ['busy', 'Diagnosed'],
  planned: ['busy', 'Planned'],
  'awaiting-approval': ['warn', 'Needs approval'],
  recovering: ['busy', 'Recovering'],
  verifying: ['busy', 'Verifying'],
  resolved: ['ok', 'Resolved'],
  escalated: ['bad', 'Needs a person'],
  rejected: ['bad', 'Rejected'],
  expired: ['plain', 'Expired'],
};

export const ROLLOUTS: Readonly<Record<Rollout['phase'] | 'replaced', Look>> = {
  applying: ['busy', 'Applying'],
  restoring: ['warn', 'Rolling back'],
  applied: ['ok', 'Applied'],
  restored: ['warn', 'Rolled back'],
  failed: ['bad', 'Failed'],
  interrupted: ['plain', 'Interrupted'],
  replaced: ['plain', 'Replaced'],
};

/** Answers "what is being done?" for an incident in each phase. */
export const WORK: Readonly<Record<Incident['phase']['kind'], Text>> = {
  suspected: 'Collecting evidence about {name}',
  detected: 'Diagnosing {name}',
  diagnosed: 'Planning the repair of {name}',
  planned: 'Preparing the repair of {name}',
  'awaiting-approval': 'The repair of {name} waits for approval',
  recovering: 'Repairing {name}',
  verifying: 'Verifying that {name} works again',
  resolved: '{name} works again',
  escalated: 'Reknit cannot repair {name} by itself',
  rejected: 'The plan for {name} was rejected',
  expired: 'The incident of {name} ended without a repair',
};

export const OPERATION_LOOKS: Readonly<Record<Operation['state'], Look>> = {
  running: ['busy', 'Running'],
  succeeded: ['ok', 'Done'],
  failed: ['bad', 'Failed'],
};
