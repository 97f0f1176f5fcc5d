// The word and the colour of each state that the agent reports.
import type {
  Change,
  HealthCondition,
  HostView,
  Incident,
  Operation,
  Rollout,
  SubjectState,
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

const SERVING: Look = ['ok', 'Serving'];

export const conditionLook = ({ state, isStopped, code }: HealthCondition): Look =>
  isStopped ? SUBJECTS.stopped : code === 'component.serving' ? SERVING : CONDITIONS[state];

const SUBJECTS: Readonly<Record<SubjectState, Look>> = {
  running: ['ok', 'Running'],
  degraded: CONDITIONS.degraded,
  down: CONDITIONS.down,
  unknown: CONDITIONS.unknown,
  starting: ['busy', 'Starting'],
  stopping: ['busy', 'Stopping'],
  stopped: ['plain', 'Stopped'],
  finished: ['ok', 'Finished'],
  elsewhere: ['plain', 'On another host'],
  removed: ['plain', 'Removed'],
};

export function lookOf({ isReporting }: HostView, { state, isFenced, isServingClients }: SubjectView): Look {
  if (!isReporting) return CONDITIONS.unknown;
  if (state === 'running' && isServingClients) return SERVING;
  return isFenced ? ['bad', 'Fenced'] : SUBJECTS[state];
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

export const CHANGE_KINDS: Readonly<Record<Change['kind'], Text>> = {
  added: 'is added',
  removed: 'is removed',
  scaled: 'is scaled',
  refreshed: 'changes without a restart',
  reloaded: 'is reloaded',
  restarted: 'is restarted',
};

export const STEP_ACTIONS: Readonly<Record<NonNullable<Rollout['steps']>[number]['action'], Text>> = {
  'make-room': 'Stop {name}',
  start: 'Start {name}',
  restart: 'Restart {name}',
  reload: 'Reload {name}',
  probe: 'Verify {name}',
  remove: 'Stop {name}',
};
