// The output of `reknit status`.
import { anyObject, COMMANDS, CONDITION, flag, integer, list, number, oneOf, PHASE, text, texts } from '@reknit/host/commands';
import * as v from 'valibot';
import {
  DEPLOYED_RELEASE,
  document,
  INSTANCE,
  MEMBER_ROLE,
  object,
  optionals,
  PID,
  PLAN,
  PROTOCOL,
  rows,
  UNSAFE,
} from './parts.js';

const REPLICA = {
  protocol: PROTOCOL,
  configuration: integer('rises with each change of voters or protocol'),
  roundName: oneOf(['term', 'ballot', 'epoch'], "the protocol's own word for its leadership periods"),
  round: integer(),
  role: text(),
  phase: v.nullable(text('what the role is busy with, where the protocol names it')),
};

const RESTARTS = integer('since the agent started');

const MEMBER = {
  name: text(),
  endpoint: text(),
  role: MEMBER_ROLE,
  ...optionals({
    votes: flag('false for a learner, and for a member that the majority has outvoted'),
    id: text(),
    leaderId: text(),
    version: text(),
    ...v.entriesFromList(['revision', 'raftTerm', 'raftIndex', 'raftAppliedIndex', 'dbSize'], integer()),
    replica: object(REPLICA, 'of the keyspace `default`, in the words of its protocol; absent if the member does not report it'),
    alarm: text('the alarm that is raised about it, such as NOSPACE'),
    forked: text('why it refuses clients, if a peer has another history'),
    keptForks: texts('its directories with the data of a forked history, which only a person deletes'),
    reason: text('why it is unreachable'),
    code: text('the code of that reason, if it has one'),
    process: object(
      { state: text(), pid: PID, restarts: RESTARTS, reason: v.optional(text('why it is left down')) },
      'as the agent knows it',
    ),
  }),
};

const AGENT = {
  pid: integer(),
  observer: text(),
  since: number(),
  metricsUrl: v.nullable(text('For Prometheus; null if the agent could not open a port.')),
  store: v.nullable(texts("The etcd that holds incidents and the controller's election; null when the cluster itself does.")),
  otherAgents: rows(
    { name: text(), host: text(), standing: oneOf(['alive', 'suspect', 'dead', 'left']) },
    'Of other machines, as this one sees them.',
  ),
};

const MOMENT = { revision: integer(), time: number() };
const PROBLEM = { kind: text(), text: text(), next: v.optional(text()) };

const BACKUP = {
  to: text(),
  encrypted: flag(),
  runner: v.nullable(text('the agent that runs it; null: none is known to')),
  keyspaces: v.optional(texts('the sharded ones that a restore would return')),
  runsHere: flag(),
  lostSeconds: v.nullable(number('at most these seconds of writes would be lost if all disks were lost now; null: not known')),
  storedRevision: v.nullable(integer('known only where it runs')),
  snapshot: v.nullable(object(MOMENT, 'the newest snapshot, and when it was taken')),
  verified: v.nullable(object(MOMENT, 'the newest revision that was restored into a scratch member, and when')),
  problems: rows(PROBLEM),
  suspected: v.optional(rows(PROBLEM, 'all current problems, also those too young for an incident')),
  confirmedAt: v.nullish(number('when the destination, the key and the chain of files were last found in order')),
};

const UPGRADE = {
  to: integer('the level that is in use once it is finished'),
  waitsFor: rows(
    { kind: oneOf(['member', 'agent']), name: text(), level: v.optional(integer('absent: it cannot be reached')) },
    'who runs an older version, or cannot be reached; empty: it can be finished',
  ),
};

const USAGE = optionals({
  slow: text('which probe answers well but slowly; absent: none'),
  isUnprobed: flag('present for a unit or a container that has neither a probe nor a health check'),
  files: v.optional(
    object(
      { kind: oneOf(['none', 'seen', 'unknown', 'declared']), paths: texts('the first few that it has had open for writing') },
      'what it keeps on its host, where it stays unless the kind is `none`; absent if it is not judged, or has not served yet',
    ),
  ),
  restarts: RESTARTS,
  uptimeMs: number('absent without a process, like cpuMs and memoryBytes'),
  cpuMs: number('the processor time of all its processes since its start'),
  memoryBytes: number('the resident memory of all its processes'),
});

const KILL_SWITCH = { path: text(), state: oneOf(['present', 'absent', 'unreadable']) };

export const STATUS_OUTPUT = document('reknit status --json', '', {
  health: oneOf(['healthy', 'degraded', 'unavailable', 'unreachable']),
  conditions: v.optional(list(CONDITION)),
  notices: CONDITION.entries.notices,
  dataDir: v.nullable(text('null when the cluster was named by its endpoints only')),
  silentAgent: v.optional(
    object({ pid: integer() }, "Present when the agent's process runs and did not answer in time; `agent` is null then"),
  ),
  members: rows(MEMBER),
  agent: v.nullable(object(AGENT)),
  revision: v.nullish(integer('Of the declaration that the agent works towards.')),
  rollout: v.nullish(
    anyObject('The latest change of the declaration: revision, by, phase, and changes and steps as in apply.schema.json.'),
  ),
  restarts: v.optional(
    v.array(anyObject('A restart that is under way, or has failed since the last deploy: restartOf, by, phase and steps.')),
  ),
  unsafe: UNSAFE,
  releases: v.optional(
    rows({
      ...DEPLOYED_RELEASE,
      leadsTo: v.optional(text('the target of the link, if that has changed')),
      insteadOf: v.optional(text('the declared release, if the agent has gone back from it')),
      leadsToWithdrawn: v.optional(flag()),
      restartFollowsLink: v.optional(flag()),
    }),
  ),
  pauses: COMMANDS.status.result.entries.pauses,
  modes: COMMANDS.status.result.entries.modes,
  drainedHosts: v.optional(texts('absent if there are none')),
  killSwitch: v.nullable(object(KILL_SWITCH, 'while the file is present the agent only observes; null: no agent answers')),
  watch: v.optional(
    object(
      {
        found: texts('the components that it has found on this host'),
        ignore: texts('what it leaves out'),
        channels: texts('who is paged'),
        heartbeats: texts(),
      },
      'absent unless this host watches its machine',
    ),
  ),
  openIncidents: rows({ id: text(), subject: text(), phase: PHASE }),
  plan: v.optional(PLAN),
  backup: v.nullish(object(BACKUP, 'the continuous backup; null if none is declared or no agent answers')),
  upgrade: v.nullish(
    object(UPGRADE, 'an upgrade that is not finished: a member or an agent supports a higher level than the cluster uses'),
  ),
  instances: v.optional(rows({ ...INSTANCE, ...USAGE }, 'instances of declared components')),
});
