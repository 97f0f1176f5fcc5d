// The output of the commands that ask or direct an agent. It is built from the results in the command table.
import {
  CHANGE,
  CODED,
  COMMANDS,
  described,
  flag,
  INCIDENT,
  integer,
  list,
  MOVE_STEP,
  mark,
  number,
  oneOf,
  PLAN,
  RUN_OUTCOME,
  STEP,
  text,
  texts,
} from '@reknit/host/commands';
import * as v from 'valibot';
import { DEPLOYED_RELEASE, document, FORMAT, object, optionals, RELEASE, rows, titled } from './parts.js';

const SOURCE = oneOf(
  ['store', 'agent', 'journal'],
  'where it was read: the store; without a quorum the agent; without an agent its journal',
);
const PAGES = COMMANDS['test-pages'].result.entries;
const SWITCHED = { ...COMMANDS.switchover.result.entries, host: v.nullable(text()) };
const SWITCHOVER = { ...FORMAT, component: text(), dryRun: mark() };

export const AGENT_OUTPUTS = {
  apply: document('reknit apply --json, reknit scale --json, reknit restart COMPONENT --json', 'The changes and their outcome.', {
    dataDir: text(),
    outcome: oneOf(
      ['unchanged', 'dry-run', 'applied', 'restored', 'failed', 'interrupted', 'applying'],
      'It is applying only after restart --no-wait. It is failed too if the declaration is in force, but a closing step has failed.',
    ),
    cancelledBy: v.optional(text()),
    differingPasswords: v.optional(
      described(COMMANDS['differing-passwords'].result, 'The declared passwords that a database lacks; see reknit passwords.'),
    ),
    host: v.optional(text('The rollout of a fleet prints one document for each host that has answered.')),
    keyspaces: v.optional(texts('The sharded keyspaces that were created, or would be without --dry-run.')),
    store: v.optional(texts('The endpoints of the existing etcd, if fleet.store was changed, or would be without --dry-run.')),
    addedStore: v.optional(oneOf(['private', 'cluster'], 'The store that was added, or would be without --dry-run.')),
    revision: integer('The revision of this change; after a dry run, or with nothing to do, the one in force.'),
    changes: list(CHANGE),
    releases: v.optional(
      rows({ ...RELEASE, from: v.optional(object({ name: text(), path: text(), by: text() }, 'the one that ran before')) }),
    ),
    plan: v.optional(
      object(
        {
          ...v.omit(v.object(PLAN.entries), ['revision', 'changes']).entries,
          fingerprint: text('It differs between two plans that differ.'),
        },
        'What apply, scale or rollback has foreseen, for all hosts of the change.',
      ),
    ),
    steps: list(STEP),
  }),
  dashboard: document('reknit dashboard --json', '', {
    ...COMMANDS.dashboard.result.entries,
    link: text('The address that logs a browser in.'),
    readOnly: flag(),
  }),
  down: document('reknit down --json', 'Printed once nothing runs any more.', {
    dataDir: text(),
    wasRunning: flag(),
    dryRun: v.optional(flag()),
    components: v.optional(rows({ name: text(), dependsOn: list(text()) }, 'with --dry-run: those that may run on this host')),
    moves: v.optional(list(MOVE_STEP, 'the instances that were handed over to other hosts, or could not be')),
    outages: v.optional(texts('What does not work without this host of a fleet.')),
    hosts: v.optional(
      rows(
        { host: text(), outcome: oneOf(['planned', 'stopped', 'not-running', 'failed']), detail: v.optional(text()) },
        'with --fleet',
      ),
    ),
  }),
  hosts: document('reknit host drain|undrain --json, reknit rebalance --json', 'Printed once the moves are over.', {
    command: oneOf(['drain', 'undrain', 'rebalance']),
    dryRun: flag(),
    ok: flag(),
    host: v.optional(text()),
    wasDrained: v.optional(flag('with undrain')),
    moves: list(MOVE_STEP),
  }),
  history: document('reknit history --json', 'The last revisions of the declaration, the newest last.', {
    dataDir: text(),
    current: integer(),
    revisions: rows({
      revision: integer(),
      at: number(),
      by: text(),
      outcome: oneOf(['applying', 'restoring', 'applied', 'restored', 'failed', 'interrupted', 'replaced']),
      changes: list(CHANGE),
      releases: v.optional(rows(DEPLOYED_RELEASE)),
      isOfFleet: v.optional(flag('It has this number on all hosts.')),
      killed: v.optional(list(text(), 'the instances that it has killed at the end of stop.grace')),
      regressions: v.optional(
        rows({ component: text(), summary: text('with both figures'), ...CODED }, 'what has become much worse after it'),
      ),
      undoes: v.optional(integer('the failed revision that this one rolls back')),
    }),
    restarts: v.optional(
      rows(
        {
          component: text(),
          at: number(),
          by: text(),
          outcome: oneOf(['applying', 'restoring', 'applied', 'restored', 'failed', 'interrupted']),
          isOfFleet: v.optional(flag()),
          killed: v.optional(list(text(), 'the instances that it has killed at the end of stop.grace')),
        },
        'the last restarts of components, which are no revisions',
      ),
    ),
  }),
  incident: document('reknit incident ID --json', '', { source: SOURCE, incident: COMMANDS.incident.result }),
  incidents: document('reknit incidents --json', '', {
    source: SOURCE,
    total: integer(),
    incidents: described(COMMANDS.incidents.result, 'oldest first'),
  }),
  instances: document('reknit stop --json, reknit start --json', 'The outcome for each instance.', {
    instances: rows({
      name: text(),
      outcome: oneOf(['stopped', 'started', 'unchanged', 'elsewhere', 'failed']),
      detail: v.optional(text()),
    }),
  }),
  logs: document('reknit logs --json', 'One object for each line.', {
    subject: text(),
    at: v.nullable(number('the time that the program wrote into this line or an earlier one, in milliseconds since 1970')),
    text: text(),
  }),
  modes: document('reknit mode --json', 'Every mode that operators have set, after the command.', COMMANDS.mode.result.entries),
  pages: document('reknit pages test --json', 'Whether each channel has accepted a test page.', {
    ok: flag('a channel is declared, and every entry has accepted'),
    sentBy: oneOf(['agent', 'command'], 'whose environment and files were used'),
    applied: PAGES.isApplied,
    channels: PAGES.channels,
    problem: v.optional(text('present if no channel is declared')),
  }),
  pauses: document(
    'reknit pause --json, reknit resume --json',
    'Every pause that is active after the command.',
    COMMANDS.pause.result.entries,
  ),
  restart: document('reknit restart --json', 'The incident that records the restart, at its end; with --no-wait as it begins.', {
    ...COMMANDS.restart.result.entries,
    incidents: v.optional(
      list(
        INCIDENT,
        'only if the order named a component: the incident of each instance so far, of which `incident` is the last',
      ),
    ),
  }),
  switchover: titled(
    'reknit switchover --json',
    'A switchover whose new primary has taken a write, or a dry run.',
    v.union([
      v.object({ ...SWITCHOVER, ...SWITCHED }),
      v.object({ ...SWITCHOVER, ...optionals(SWITCHED), dryRun: v.literal(true), unreplicated: v.unwrap(SWITCHED.unreplicated) }),
    ]),
  ),
  copies: document('reknit copies --json', '', { component: text(), ...COMMANDS.copies.result.entries }),
  'job-runs': document('reknit job runs, run and stop --json', 'Times are milliseconds since the epoch.', {
    runs: rows({
      id: text(),
      component: text(),
      host: text(),
      trigger: oneOf(['schedule', 'repeat', 'manual', 'deploy', 'agent']),
      by: v.optional(text()),
      dueAt: v.optional(number('the first due time that it serves')),
      startedAt: number(),
      endedAt: v.optional(number()),
      outcome: v.optional(described(RUN_OUTCOME, 'It is absent while the run is under way.')),
      exit: v.optional(v.object({ code: v.optional(integer()), signal: v.optional(text()) })),
      reason: v.optional(v.object({ text: text(), ...CODED })),
      log: v.optional(texts('the end of its output')),
    }),
    missingHosts: texts('the hosts that could not be asked for their runs'),
  }),
  passwords: document('reknit passwords --json', '', { component: text(), ...COMMANDS.passwords.result.entries }),
  why: document('reknit why --json', '', { source: SOURCE, ...COMMANDS.why.result.entries }),
};
