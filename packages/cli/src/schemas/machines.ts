// The output of the commands that prepare, upgrade and examine machines.
import { BASE_FACT, CONDITION, flag, integer, list, oneOf, ordinal, ROOT_CAUSE, text, texts } from '@reknit/host/commands';
import * as v from 'valibot';
import { document, object, rows, TIME, UNSAFE } from './parts.js';

const WRITTEN = texts('The files that this command has written.');
const SNAPSHOT = {
  file: text(),
  machine: text('the name of the machine that has the file'),
  revision: integer(),
  keys: integer(),
};

/** The schema of a look refers to no other file. */
const { id, kind, name, state, reason, code, values, evidenceAt, since, next, components, endsAt } = CONDITION.entries;

export const MACHINE_OUTPUTS = {
  bundle: document('reknit bundle --json', '', {
    version: text(),
    at: text(),
    file: text(),
    bytes: integer(),
    entries: rows({
      path: text(),
      bytes: integer(),
      sha256: text(),
      tailOf: v.optional(integer('The full size in bytes of a file of which only the end is included.')),
    }),
    missing: rows({ path: text(), why: text() }),
    leftOut: integer('How often a secret, or what looked like one, was taken out.'),
  }),
  certs: document('reknit certs init|renew|show --json', '', {
    certificates: rows({
      file: text(),
      commonName: text(),
      issuer: text(),
      isAuthority: flag(),
      hosts: texts(),
      serial: text('The serial number in hexadecimal.'),
      notAfter: text('The end of its validity in ISO 8601.'),
      daysLeft: integer('It is negative once the certificate has expired.'),
    }),
    written: WRITTEN,
  }),
  config: document('reknit config check --json', '', {
    file: text(),
    ok: flag(),
    problems: rows({
      line: ordinal(),
      column: ordinal(),
      path: text('of the value, for example components.web.detect[0].every; empty: the file as a whole'),
      text: text(),
    }),
    warnings: v.optional(texts('settings that are valid but may not do what was intended; absent if there are none')),
    obstacles: v.optional(texts('the warnings that would keep it from running on this machine; absent if there are none')),
  }),
  grow: document('reknit grow --json', 'The lines of the rollout go to standard error.', {
    outcome: oneOf(['prepared', 'refused', 'grown', 'undone'], 'After `refused` nothing was stopped.'),
    file: text("The file with the fleet's declaration."),
    problems: rows({ host: v.nullable(text()), text: text() }),
    warnings: texts(),
    next: texts('What the operator must still do.'),
  }),
  init: document('reknit init --json', '', {
    machines: rows({
      name: text(),
      address: text(),
      folder: text(),
      joins: flag('It was added by this run, and needs `reknit install` or `reknit member add`.'),
    }),
    written: WRITTEN,
    warnings: texts(),
  }),
  install: document('reknit install --json', '', {
    outcome: oneOf(
      ['installed', 'unchanged', 'dry-run', 'refused', 'stopped'],
      'After `refused` nothing was changed. After `stopped` a part of the actions may be done.',
    ),
    hosts: rows(
      {
        name: text(),
        arch: text(),
        from: v.nullable(text('The version that it had.')),
        to: v.nullable(text('The version that it is to have.')),
        actions: list(oneOf(['install', 'upgrade', 'back', 'write', 'join', 'start', 'restart']), 'What was planned.'),
        files: texts('The files to write, relative to the configuration directory.'),
      },
      'The hosts that were reached.',
    ),
    problems: rows({ host: v.nullable(text()), text: text() }),
    next: texts('What the operator may do next.'),
  }),
  'host-change': document('reknit host add|replace|remove --json', 'Progress and refusals go to standard error.', {
    outcome: oneOf(
      ['done', 'dry-run', 'awaits-host'],
      'With --no-wait, `awaits-host` means that the new host has to be started.',
    ),
    old: v.optional(object({ name: text(), address: text() })),
    added: v.optional(object({ name: text(), address: text() })),
    isUnreachable: flag('The old host does not answer, so the plan needs --confirm-off.'),
    steps: rows({ kind: text(), text: text() }, 'What was left to do when the command began.'),
    lastCopies: rows({ name: text(), text: text(), isLost: flag('It cannot be copied, so the plan needs --accept-loss.') }),
    unfenced: texts('The components that may still run on the old host if it is only cut off.'),
    warnings: texts(),
    problems: texts('The conditions that are not ok afterwards.'),
    next: texts('What the operator must still do.'),
  }),
  watch: document(
    'reknit watch --json',
    'What was found at one moment. Without --once it is the first line, and those of `up` follow.',
    {
      kind: v.literal('look'),
      isWell: flag('no service is failing, down, unknown or in `stopped`, each owner that runs answers, and `machine` is ok'),
      stopped: texts('The components that are stopped on request, although they are enabled or a watch has seen them.'),
      machine: rows(
        { id, kind, name, state, reason, code, values, evidenceAt, since, next, components, endsAt },
        'the conditions of the served certificates, the disks in trouble, and the kills for memory',
      ),
      services: rows({
        component: text('its name in other commands'),
        kind: oneOf(['unit', 'container']),
        name: text('its name at systemd or Docker'),
        state: oneOf(
          ['healthy', 'running', 'changing', 'stopped', 'failing', 'down', 'unknown'],
          '`running` has no probe, so nobody knows whether it serves',
        ),
        reason: text(),
        waiting: v.optional(text('the connections or requests that wait for it now, which may be in order')),
        failedRequests: v.optional(text('the failures at the end of its access log, if they prove no outage')),
        since: v.optional(TIME),
        rootCause: v.optional(ROOT_CAUSE),
        facts: v.optional(list(BASE_FACT)),
        lastWords: v.optional(text('the most telling of its last lines, without secrets')),
        next: v.optional(text("the owner's command that tells more")),
      }),
      ignore: v.optional(texts('what the watch leaves out')),
      lacks: rows(
        {
          what: oneOf(['systemd', 'journal', 'docker', 'processes']),
          text: text(),
          isFault: flag('the owner should answer and does not'),
        },
        'what could not be read',
      ),
    },
  ),
  ports: document('reknit ports --json', '', {
    ports: rows({
      port: integer('A TCP port.'),
      purpose: oneOf(['clients', 'peers', 'agents', 'tunnel', 'metrics', 'component']),
      component: v.optional(text()),
      keyspace: v.optional(text('The sharded keyspace that clients reach on this port.')),
      fromHosts: v.optional(flag('The other hosts connect to this port of a component, to replicate or for their proxies.')),
      hosts: texts('The hosts that may listen on it. It is empty without a fleet.'),
    }),
    hosts: rows({ host: text(), address: text() }),
  }),
  secret: document('reknit secret rotate --json', 'How far the rotation has come on this host.', {
    file: text('the secret file'),
    done: list(oneOf(['add', 'switch', 'finish']), 'the steps that this command took'),
    next: texts('what the operator must still do, in order'),
  }),
  upgrade: document('reknit upgrade finish --json', 'The level of formats that the cluster uses after the command.', {
    level: ordinal('in use from now on'),
    before: ordinal('the previous level; it equals the new one if the upgrade was already finished'),
  }),
  'upgrade-steps': document(
    'reknit upgrade --json',
    'How far a rolling upgrade has come. It is printed only for a verified cluster.',
    {
      direction: oneOf(['forward', 'back']),
      snapshot: v.nullable(object(SNAPSHOT, 'the data from before the upgrade')),
      changed: texts('the hosts that this run has changed'),
      remaining: texts('the hosts to change, in order'),
      unsafe: UNSAFE,
    },
  ),
};
