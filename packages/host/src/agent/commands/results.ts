// What the commands return. The schemas of `--json` are composed of the same parts.

import type { Copies, CopyState, Switchover, Why } from '@reknit/engine';
import type { SwimPeerStatus } from '@reknit/failure-detector';
import type { EngineStatus, HealthCondition, HealthEvidence } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import type { ScheduledRun } from '@reknit/model';
import type { Pause } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';
import { ROOT_CAUSE } from '../../generated/causes.js';
import type { BackupReport } from '../backup/duty.js';
import type { PagesTest } from '../channels/test-pages.js';
import type { ApplyAnswer } from '../desired/rollout.js';
import type { CurrentRelease, RolloutReport } from '../desired/specification.js';
import type { WatchStatus } from '../watch/watch-status.js';
import { NOTICES, UNAVAILABLE } from './cause-schema.js';
import { CODE, CODED, flag, integer, list, mark, number, objectOf, oneOf, text, texts } from './fields.js';
import { FACTS, INCIDENT, PROCESS } from './incident-schema.js';

export interface OtherAgent {
  readonly name: string;
  readonly host: string;
  readonly standing: SwimPeerStatus;
}

export interface AgentStatus extends EngineStatus {
  readonly process: ProcessIdentity;
  /** The agents of other machines as this one sees them. It is absent if none is known. */
  readonly otherAgents?: readonly OtherAgent[];
  /** The URL of its Prometheus metrics. It is absent if no port could be bound. */
  readonly metricsUrl?: string;
  /** The address of its dashboard. It is absent if no port could be bound. */
  readonly dashboardUrl?: string | undefined;
  /** The etcd that holds its records. If it is absent, the nodes' keyspace `_system` holds them. */
  readonly store?: readonly string[];
  /** Its revision and its latest rollout. */
  readonly declaration: RolloutReport;
  /** The restarts that are under way, or have failed since the last deploy. */
  readonly restarts?: readonly RolloutReport[] | undefined;
  readonly releases?: readonly CurrentRelease[];
  /** It is absent unless a backup is declared. */
  readonly backup?: BackupReport | undefined;
  readonly watch?: WatchStatus | undefined;
  /** It is absent unless it was asked for. */
  readonly evidence?: HealthEvidence | undefined;
}

/** What one host declares. */
export interface Declared {
  readonly dataDir: string;
  readonly nodes: readonly { readonly name: string }[];
  readonly components?: readonly ProcessComponent[] | undefined;
  /** The names of those among them that the watch has found. */
  readonly found?: readonly string[] | undefined;
}

const SCOPE = { subject: v.optional(text('absent: everything')), by: text() };
const UNTIL = number('wall-clock milliseconds');

export const PAUSE = objectOf<Pause>()({ ...SCOPE, until: UNTIL });

export const MODE = objectOf<EngineStatus['modes'][number]>()({
  ...SCOPE,
  mode: v.union([oneOf(['observe', 'passive', 'active']), v.object({ kind: v.literal('maintenance'), until: UNTIL })]),
});

const ROLE = v.object({
  subject: text(),
  host: v.optional(text()),
  role: oneOf(['primary', 'replica', 'starting', 'stopped', 'unknown']),
  isKept: mark('it waits for a person: see `reknit copies`'),
  isSynchronous: v.optional(flag()),
  isStreaming: v.optional(flag()),
  lagBytes: v.optional(number('what it has not applied yet')),
  replayBlockedBy: v.optional(text()),
});

const BACKUP_FIGURES = v.object({
  to: text('the destination of the backup of a database'),
  encrypted: flag(),
  lostSeconds: v.nullable(number('the writes at risk; null unless a restore is known to work')),
  backedUpAt: v.nullable(UNTIL),
  verifiedAt: v.nullable(UNTIL),
  restoreSeconds: v.nullable(number('how long the last test restore took')),
  problem: v.nullable(text('its kind, as for the backup of the store')),
  activity: v.nullable(text('the work that is under way')),
});

const RUN_FIELDS = {
  id: text(),
  host: text(),
  trigger: oneOf(['schedule', 'repeat', 'manual']),
  dueAt: v.optional(number('the first due time that it serves')),
  by: v.optional(text('who has started it by hand')),
  startedAt: number(),
};
export const SCHEDULED_RUN = objectOf<ScheduledRun>()(RUN_FIELDS);
export const RUN_OUTCOME = oneOf(['succeeded', 'failed', 'timed-out', 'stopped', 'unknown', 'missed']);

const SCHEDULE_FIGURES = v.object({
  cron: text(),
  timeZone: text(),
  nextAt: v.nullable(number('milliseconds since the epoch; it lies in the past while a run waits')),
  running: v.nullable(SCHEDULED_RUN),
  last: v.nullable(v.object({ ...RUN_FIELDS, endedAt: number(), outcome: RUN_OUTCOME })),
  succeededAt: v.nullable(number('the end of the last successful run')),
  heldBy: v.nullable(text('why no run is started now')),
});

export const CONDITION = objectOf<HealthCondition>()({
  id: text('`store`, `backup`, or the kind and the name, such as `host/a`'),
  kind: oneOf([
    'host',
    'component',
    'member',
    'store',
    'keyspace',
    'backup',
    'certificates',
    'schedule',
    'revision',
    'proxy',
    'agent',
    'disk',
    'tls',
    'memory',
  ]),
  name: text(),
  state: oneOf(['ok', 'degraded', 'down', 'unknown'], '`unknown`: the evidence is missing or old'),
  reason: text(),
  ...CODED,
  evidenceAt: v.nullable(number('milliseconds since the epoch; null without evidence')),
  since: v.optional(number('the onset of what is wrong with a member or the instances of a component')),
  next: v.nullable(text('the command to type')),
  nextOn: v.optional(text('the host on which to type it, if that is another one')),
  outage: mark('the store or a service serves nobody'),
  refusesWrites: mark('the store, a keyspace or a database serves reads, but refuses writes'),
  expected: mark('nobody is paged: a maintenance, a graceful stop or a start'),
  isBackground: mark('it is down, but no client turns to it, as with the job of a timer'),
  isStopped: mark('every instance was stopped on request'),
  causedBy: v.optional(text('the id of the condition that explains this one')),
  rootCause: v.optional(ROOT_CAUSE),
  facts: v.optional(FACTS),
  notices: v.optional(NOTICES),
  calls: v.optional(texts('the components that it depends on, or was seen to call')),
  failsClients: mark(
    'its probes pass, but its clients are seen to fail, some hosts cannot reach it, it is much worse after a change, or it keeps dropping out',
  ),
  closedLinks: v.optional(texts('the pairs of hosts, such as `a b`, between which a path to it is closed')),
  unsteady: v.optional(
    oneOf(['now', 'lately'], 'it has failed several times within ten minutes; `now` lasts for 30 s after each'),
  ),
  keepsCrashing: mark('an instance serves now, but crashes again and again'),
  components: v.optional(texts('the components that use a disk, serve a certificate, or have lost a process for memory')),
  endsAt: v.optional(number('when a disk will be full, or a certificate ends, in milliseconds since the epoch')),
  breaks: v.optional(texts('the ids of the conditions whose cause names this disk, certificate or kill')),
  loss: v.optional(
    v.object({
      affected: texts('what ran on this lost host'),
      done: texts(),
      underWay: texts(),
      left: texts('what needs a person'),
      coded: v.optional(v.object(v.entriesFromList(['affected', 'done', 'underWay', 'left'], list(CODE)))),
    }),
  ),
  whyNoFailover: v.optional(text('why no replica would take over if the primary failed now')),
  coded: v.optional(v.object({ whyNoFailover: v.optional(CODE) })),
  unreplicated: v.optional(texts('what a change of primary would lose')),
  differences: v.optional(texts('the settings that differ between the instances')),
  notes: v.optional(texts('what is not protected and why, such as replication that is not encrypted yet')),
  roles: v.optional(list(ROLE, 'the instances of a database, on all hosts')),
  backup: v.optional(BACKUP_FIGURES),
  schedule: v.optional(SCHEDULE_FIGURES),
});

export const WHY = objectOf<Why>()({
  at: number(),
  subject: v.optional(text()),
  now: texts(),
  brief: v.optional(list(text(), 'the same as `now` for people, without what the root causes say')),
  restraints: v.optional(list(v.object({ subject: text(), text: text(), ...CODED }), 'what holds back the repairs on this host')),
  conditions: v.optional(list(CONDITION)),
  notices: v.optional(NOTICES),
  examinations: v.optional(
    list(
      v.object({
        subject: text(),
        rootCause: v.optional(ROOT_CAUSE),
        facts: v.optional(FACTS),
        logEnds: v.optional(
          list(
            v.object({ file: v.optional(text('absent for its output')), lines: texts() }),
            'the last lines of each of its logs',
          ),
        ),
        newErrors: v.optional(list(text(), 'what it has logged lately although it is healthy')),
        unavailable: UNAVAILABLE,
        ruledOut: v.optional(text('what was found in order, if the cause is unknown')),
      }),
      'the named instances of this host, examined for this answer',
    ),
  ),
  decisions: list(v.object({ at: number(), subject: v.optional(text()), text: text() })),
  incidents: list(INCIDENT),
});

export const CHANGE = v.object({
  kind: oneOf(['added', 'removed', 'scaled', 'refreshed', 'reloaded', 'restarted']),
  component: v.optional(text('Absent for a change of pages, backup or watch, which causes then names.')),
  awaitedHost: v.optional(text('A host that takes the revision once it can.')),
  subjects: texts(),
  causes: texts('Names of fields and paths of files, never their values.'),
  instances: v.optional(v.object({ from: integer(), to: integer() })),
});

export const STEP = v.object({
  action: oneOf(['make-room', 'start', 'restart', 'reload', 'probe', 'remove']),
  subject: text(),
  host: v.optional(text('In the rollout of a fleet: the host that has finished it.')),
  replaces: v.optional(text('In the restart of a component: the process that is replaced.')),
  isDrained: mark('The step failed while the instance was drained.'),
  wasKilled: mark('The process that the step stopped had not exited at the end of stop.grace, and was killed.'),
  handsOver: mark(),
  acceptsLoss: mark(),
  dataset: v.optional(text('the dataset on which the step verifies a write')),
  isOwned: mark('The step has only begun to watch a unit or a container.'),
  isClosing: mark('The step only checks that a changed instance runs in the end. If it fails, the declaration stays in force.'),
  isRestoring: mark(),
  outcome: v.optional(oneOf(['done', 'skipped', 'failed'], 'Absent for a step that was not reached.')),
  detail: v.optional(text()),
  lastWords: v.optional(texts()),
  rootCause: v.optional(ROOT_CAUSE),
  next: v.optional(text('The command that leads on after a closing step has failed.')),
});

const ROLLOUT = v.object({
  revision: integer(),
  restartOf: v.optional(text()),
  by: text(),
  phase: text(),
  changes: list(CHANGE),
  steps: v.optional(list(STEP)),
});

export const APPLY_ANSWER = objectOf<ApplyAnswer>()({ revision: integer(), changes: list(CHANGE), rollout: v.optional(ROLLOUT) });
export const ROLLOUT_REPORT = objectOf<RolloutReport>()({
  sequence: integer(),
  revision: integer(),
  rollout: v.optional(ROLLOUT),
});

export const STATUS = objectOf<AgentStatus>()({
  process: PROCESS,
  observer: text(),
  since: number(),
  subjects: list(v.object({ subject: text(), state: text() })),
  pauses: list(PAUSE, 'the active pauses: the agent only observes'),
  modes: list(MODE, 'how much the agent may do, as operators have set it'),
  declaration: v.optional(ROLLOUT_REPORT),
});

export const SWITCHOVER = objectOf<Switchover>()({
  from: text('the instance that was the primary'),
  to: text('the instance that is the primary now'),
  host: v.optional(text()),
  epoch: integer(),
  tookMs: number(),
  unreplicated: v.optional(texts('what the last primary had, and did not replicate')),
});

const COPY = objectOf<CopyState>()({
  subject: text(),
  host: v.optional(text()),
  address: text('where it can be read'),
  port: integer(),
  state: oneOf([
    'primary',
    'streaming',
    'detached',
    'kept',
    'missing-volume',
    'starting',
    'stopped',
    'empty',
    'damaged',
    'unknown',
  ]),
  history: v.optional(text('a timeline, or a replication id')),
  offset: v.optional(number('bytes')),
  writtenAt: v.optional(number('the time of its last write, in milliseconds since the epoch')),
  missingMount: v.optional(text()),
  hasOutsideWrites: v.optional(flag('a server that Reknit did not start has written it')),
  isDiscarded: v.optional(flag('it is replaced once there is a primary')),
  lossIfDiscarded: v.optional(text()),
  lossIfPromoted: v.optional(text()),
  whyNotPromotable: v.optional(text()),
});

export const COPIES = objectOf<Copies>()({ epoch: integer(), copies: list(COPY) });

const CHANNEL = v.object({
  kind: oneOf(['webhook', 'command', 'heartbeat', 'email']),
  name: text(),
  accepted: flag(),
  reason: v.optional(text('the cause and the cure, if it has not accepted')),
  warning: v.optional(text('what went wrong although it has accepted')),
});

export const PAGES_TEST = objectOf<PagesTest>()({
  isApplied: flag('a running agent uses exactly these channels'),
  channels: list(CHANNEL, 'in the order of pages:'),
});

export const DASHBOARD_LOGIN = v.object({
  url: text('The address of the dashboard, without a token.'),
  token: text('The bearer token for the JSON routes.'),
  expiresAt: integer('Milliseconds since 1970.'),
});

export type DashboardLogin = v.InferOutput<typeof DASHBOARD_LOGIN>;
