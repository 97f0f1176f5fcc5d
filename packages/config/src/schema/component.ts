// The fields of a component. A new field is an entry here: it then is part of `ProcessComponent`, of the JSON schema and of the
// field reference. Every kind of component has these fields beside its own.
import type { Hook, Policy } from '@reknit/model';
import * as v from 'valibot';
import { databaseBackup } from './backup.js';
import { type DeclaredCommand, hook, texts, words } from './commands.js';
import { detect, verify } from './detect.js';
import { account, limits, log } from './execution.js';
import { componentHosts, whenCutOff } from './fleet.js';
import { container, mustRun, unit } from './owned.js';
import { absolute, directoryOf } from './paths.js';
import { ports } from './ports.js';
import { proxy } from './proxy.js';
import { INSTANCES_MAX, recover } from './recover.js';
import { replication, replicationOf } from './replication.js';
import { rollout } from './rollout.js';
import { duration, flag, oneOf, template, text, whole } from './scalars.js';
import { checkScheduled, schedule } from './schedule.js';
import { convert, defined, field, inOrder, map, type Output, omitEmpty, oneOrMany, storedAs, unlessEmpty } from './schema.js';
import { reload, stop } from './signals.js';
import * as stored from './stored-form.js';
import { upstreams } from './upstreams.js';

export const DEFAULT_DRIVER = 'process';

const fields = map(
  'a map with at least a command',
  {
    driver: field(
      text('process'),
      'The kind of the component: `process`, `postgres`, `redis`, an installed package, or the path of a module.',
      { default: DEFAULT_DRIVER },
    ),
    instances: field(whole(1, INSTANCES_MAX), 'The number of instances. They are `NAME-1`, `NAME-2` and so on.', {
      default: 1,
      provides: (instances) => ({ instances }),
    }),
    ports: field(
      ports,
      'The first port, a range, or a list. Instance i starts on the i-th, and the others are spares to move to.',
      {
        provides: (all = [], component, { instances = 1 }) => ({
          hasPorts: component.has('ports'),
          sparePorts: Math.max(0, all.length - instances),
        }),
      },
    ),
    proxy: field(proxy, 'One port on every host that leads to its ready instances on all hosts, or a map.'),
    command: field(words, 'The program and its arguments. It must stay in the foreground, and no shell reads them.', {
      required: 'the program to run, such as node server.js',
    }),
    unit: field(unit, 'A service that systemd runs, in place of `command`. Reknit watches it, and never deploys or stops it.'),
    container: field(container, 'Likewise a container that Docker runs: `PROJECT/SERVICE` of Compose, or its name.'),
    mustRun: field(
      mustRun,
      'Reknit starts this unit or container once its owner has given up, and pages if it stays stopped. It makes `active` the default mode.',
    ),
    cwd: field(directoryOf(absolute(template('a directory'))), 'The working directory, relative to this file.', { default: '.' }),
    env: field(texts('a map of variables'), 'Environment variables, in addition to `PORT` and those of the agent.', {
      default: {},
    }),
    user: field(
      account('the name or number of a user; a group goes into  group:'),
      "A name or a number. The agent must be root. The default is the agent's user.",
    ),
    group: field(account('the name or number of a group'), 'A name or a number. The default is the primary group of `user`.'),
    envFile: field(
      omitEmpty(oneOrMany(absolute(template('the path of a file with NAME=value lines, or a list of them')))),
      'Files of `NAME=value` lines, which are read at each start. A later file wins, and `env` wins over all.',
      { as: 'envFiles' },
    ),
    expandEnv: field(
      flag,
      `Whether \`\${NAME}\` and \`\${NAME:-default}\` in env files stand for the value from \`env\` or an earlier line. It is required if a file has one.`,
    ),
    limits: field(limits, 'The limits of each instance.'),
    hooks: field(
      map('a map with beforeStart, afterStop or onIncident', {
        beforeStart: field(hook, 'It runs before each start. If it fails, the start fails.', { as: 'before-start' }),
        afterStop: field(hook, 'It runs after each exit. The next start waits for it.', { as: 'after-stop' }),
        onIncident: field(hook, 'It runs when an incident is diagnosed.', { as: 'on-incident' }),
      }),
      "Hooks: commands that run at points of the program's life cycle.",
    ),
    check: field(hook, 'It runs before a live process is restarted or reloaded. If it fails, the process is left alone.'),
    reload: field(reload, 'A signal or a command that makes it read its configuration again.', {
      provides: (_, component) => ({ canReload: component.get('reload').isPresent }),
    }),
    restart: field(
      // `no` is the word of systemd and Compose.
      oneOf(['always', 'on-failure', 'never'], { no: 'never', false: 'never' }),
      'Which exits are followed by a start. The default is `always`, and `on-failure` for a one-shot job.',
    ),
    oneShot: field(
      convert(flag, (isSet) => isSet || undefined),
      'A job that runs to completion. Its dependants wait until it has exited with 0.',
    ),
    oncePerFleet: field(
      convert(flag, (isSet) => isSet || undefined),
      'Each version of this job runs once, as a migration should. By default a job runs again on a new host and after `reknit up`.',
    ),
    schedule: field(schedule, 'Makes it a job that runs at these times: a cron expression, or a map.', { ifEmpty: 'refuse' }),
    start: field(
      map('a map such as { within: 90s }', {
        within: field(
          duration({ minMs: 100 }),
          'The time until its first healthy answer. The default is 2m, or twice its slowest start so far.',
          { as: 'startWithinMs' },
        ),
      }),
      'The time limit for starting.',
    ),
    state: field(oneOf(['volatile']), 'It keeps its data in memory only, so plans say that a restart loses them.'),
    files: field(
      oneOf(['local', 'shared', 'disposable']),
      'With `local` an instance stays on its host, and with `shared` or `disposable` it may move. By default it stays once it is seen to write files there.',
    ),
    stop: field(stop, 'The signal that stops it, or a map.', { default: {} }),
    log: field(log, 'The file for its output, or a map.', { default: {} }),
    config: field(
      oneOrMany(absolute(text('the path of a file that it reads, or a list of them'))),
      'Files that it reads at its start. A change of one is a change of the component.',
      { default: [] },
    ),
    detect: field(detect, 'Probes and other detectors of failures. An exit is always detected.', { default: [] }),
    hosts: field(componentHosts, 'The hosts of the fleet on which its instances may run. The default is all.', {
      provides: (hosts = []) => ({ hosts }),
    }),
    whenCutOff: field(
      whenCutOff,
      'What a host without a quorum does. With `stop`, the default, an instance never runs twice. With `run` it may.',
    ),
    replication: field(replication, 'How `postgres` and `redis` keep replicas and fail over.'),
    backup: field(databaseBackup, 'Where `postgres` and `redis` are backed up, and when.'),
    recover: field(recover, 'How failures are repaired.', { default: {} }),
    verify: field(verify, 'Checks that must pass after a repair or a deploy.', { default: [] }),
    upstreams: field(upstreams, 'Files that the agent keeps filled with its ready instances, for proxies and Prometheus.'),
    rollout: field(rollout, 'How `reknit apply` and a rolling restart treat its instances.'),
  },
  ({ oneShot, oncePerFleet, instances = 1, restart }, given) => {
    if (given.has('schedule')) return checkScheduled(given, { instances, restart });
    if (oncePerFleet && !oneShot) given.get('oncePerFleet').fail('applies only to a job: add  oneShot: true');
    if (oncePerFleet && instances > 1) given.get('instances').fail('would repeat a job that runs once for the fleet: expected 1');
    if (oneShot && restart === 'always')
      given.get('restart').fail('is "always", so this one-shot job would never be finished: expected on-failure or never');
  },
);

/** Every version has stored these, in this order. */
const ALWAYS_STORED = [
  'driver',
  'name',
  'instances',
  'command',
  'cwd',
  'env',
  'ports',
  'stop',
  'log',
  'config',
  'detect',
  'verify',
] as const;

/** Gathers what the recovery engine reads into `policy`. Every other field is passed on under its own name. */
const gathered = convert(fields, (values, given, scope) => {
  const { component: name = '' } = scope;
  const {
    ports = [],
    hooks: others,
    check,
    restart,
    oneShot,
    oncePerFleet,
    start,
    state,
    files,
    mustRun,
    hosts = [],
    whenCutOff = 'stop',
    recover,
    replication: declared,
    ...rest
  } = values;
  const replication = replicationOf({ name, instances: rest.instances, ports, hosts, replication: declared }, given, scope);
  const hooks: Readonly<Partial<Record<Hook, DeclaredCommand>>> = { ...others, ...defined({ check }) };
  const isOwned = (rest.unit ?? rest.container) === undefined ? undefined : (true as const);
  // A scheduled job has no instance that is supervised or deployed, and none of the rules of a migration.
  const isScheduled = rest.schedule !== undefined;
  const policy: Policy = {
    ...recover.policy,
    ...defined({
      soakMs: rest.verify.soakMs,
      ...start,
      ...(!isScheduled && { restart, oneShot }),
      oncePerFleet,
      state,
      files,
      isOwned,
      mustRun,
    }),
    ...(hosts.length === 0 ? {} : { hosts, whenCutOff }),
  };
  const runs: readonly DeclaredCommand[] = recover.runs;
  return inOrder(
    {
      name,
      ports,
      ...rest,
      ...(isScheduled && { instances: 0 }),
      ...defined({ hooks: unlessEmpty(hooks), runs: unlessEmpty(runs), replication }),
      policy,
    },
    ...ALWAYS_STORED,
    ...(['user', 'group', 'envFiles', 'limits', 'hooks', 'reload'] as const),
  );
});

function storedComponent(): stored.Form {
  const {
    check,
    restart,
    oneShot,
    oncePerFleet,
    start,
    state,
    files,
    mustRun,
    hosts,
    whenCutOff,
    recover: _,
    ...passedOn
  } = fields.stored!.fields!;
  const all: v.ObjectEntries = {
    ...passedOn,
    name: stored.text,
    // `reknit scale` goes down to none.
    instances: stored.whole(0),
    hooks: v.optional(stored.record(hook.stored!)),
    runs: v.optional(stored.list(hook.stored!)),
    policy: stored.changing({ restart, oneShot, oncePerFleet, state, files, mustRun, hosts, whenCutOff })(recover.stored),
  };
  for (const name of ALWAYS_STORED) all[name] = v.nonOptional(all[name]!, 'is missing');
  return stored.object(all);
}

export const componentFields = storedAs(storedComponent(), gathered);

/**
 * A component as plain data, which goes to the agent as JSON. Paths are absolute. Texts are templates, which are filled in for each
 * instance when it starts, so that an instance that moves to another port takes everything with it.
 */
export type ComponentFields = Output<typeof componentFields>;
