// The output of the commands that inspect or change the store and its keyspaces.
import { flag, integer, list, mark, oneOf, ordinal, text, texts } from '@reknit/host/commands';
import * as v from 'valibot';
import { document, object, optionals, PLAN, PROTOCOL, rows, subcommand, titled } from './parts.js';

export const KEYSPACE_SUMMARY = v.object({
  name: text(),
  id: integer('differs if the name is created again'),
  shards: integer(),
  replicas: integer(),
  hash: integer('the version of the function from keys to shards'),
});

const SHARD = {
  index: integer(),
  id: integer(),
  epoch: integer(),
  members: texts(),
  protocol: text(),
  unavailable: texts('the members that are unreachable, or whose replica is damaged'),
  filling: mark('the shard refuses clients until a restore has filled it'),
  ...optionals({ leader: text(), keys: integer(), bytes: integer(), revision: integer() }),
  move: v.optional(
    object({
      from: v.optional(text()),
      to: v.optional(text()),
      copiedBytes: v.optional(integer("about this many of the shard's bytes are on the target; absent while the copy waits")),
      unreachable: mark('the target cannot be reached'),
    }),
  ),
  error: v.optional(text('why the shard does not answer, or refuses writes')),
  alarms: v.optional(texts('the alarms that make it refuse writes, such as NOSPACE')),
  code: v.optional(text('the code of the error, if it has one')),
};

const MEMBER = {
  name: text(),
  weight: integer(),
  domain: v.optional(text('its failure domain, if it has declared one')),
  replicas: integer(),
};

const RECOVERY_PLAN = v.object({
  id: text('the value for --approve'),
  keyspace: text(),
  from: oneOf(['survivor', 'backup', 'empty']),
  off: texts('the members that must be off'),
  shards: rows({
    index: integer(),
    id: integer('of the lost shard; its successor gets another'),
    survivor: v.optional(text()),
    revision: v.optional(integer('the writes up to this one are kept')),
    keeps: text(),
    loses: text(),
  }),
});

const KEYSPACE = v.variant('command', [
  subcommand('create', { keyspace: KEYSPACE_SUMMARY }),
  subcommand('restore', {
    name: text(),
    source: text('its name in the backup'),
    place: text(),
    dryRun: flag(),
    replaces: flag('a keyspace of this name existed'),
    replicas: integer(),
    keys: integer(),
    time: integer('that of the latest restored change, in milliseconds since 1970'),
    shards: rows({ index: integer(), keys: integer(), revision: integer(), time: integer() }),
    warnings: texts(),
  }),
  subcommand('list', {
    keyspaces: list(KEYSPACE_SUMMARY),
    draining: texts('the members that give their replicas away'),
    held: flag('no move begins while this is true'),
  }),
  subcommand('describe', { keyspace: object({ ...KEYSPACE_SUMMARY.entries, shards: rows(SHARD), members: rows(MEMBER) }) }),
  subcommand('disarm', {
    name: text(),
    disarmed: list(integer(), 'the shards that had the alarm NOSPACE'),
    failing: list(integer(), 'the shards that do not answer, or have another alarm'),
  }),
  subcommand('delete', { name: text() }),
  subcommand('drain', {
    member: text(),
    outcome: oneOf(['planned', 'under-way', 'drained', 'cancelled']),
    moves: rows({
      keyspace: text(),
      shard: integer(),
      from: text(),
      to: text(),
      bytes: v.optional(integer('absent if the shard gave no figures')),
    }),
  }),
  subcommand('recover', {
    outcome: oneOf(['not-needed', 'planned', 'recovered']),
    plan: v.optional(RECOVERY_PLAN),
    withoutSurvivor: list(integer(), 'lost shards outside the plan'),
  }),
]);

const VERDICTS = ['equal', 'different', 'incomplete'] as const;
const SCRUB = {
  endpoint: text(),
  state: oneOf(['whole', 'damaged', 'unanswered', 'unsupported'], 'unsupported: etcd'),
  damaged: texts(),
};

const ALARM = {
  alarm: oneOf(['NOSPACE', 'CORRUPT']),
  memberId: text(),
  member: v.optional(text('absent if that member has been removed')),
};

export const STORE_OUTPUTS = {
  alarm: document('reknit alarm list --json, reknit alarm disarm --json', 'The alarms of the keyspace default.', {
    alarms: rows(ALARM, 'those that are raised after the command'),
    disarmed: v.optional(rows(ALARM)),
  }),
  auth: document('reknit auth enable|user|role|reset --json', 'What was changed.', {
    done: oneOf(['disabled', 'root-password', 'enabled', 'user', 'role']),
  }),
  users: document('reknit auth list --json', 'The users and roles of the store.', {
    enabled: flag(),
    users: rows({ name: text(), roles: texts() }),
    roles: rows({
      name: text(),
      grants: rows({
        use: oneOf(['read', 'write', 'readwrite']),
        ...optionals({ prefix: text(), key: text('instead of a prefix'), rangeEnd: text('the first key after the range') }),
      }),
    }),
  }),
  check: document('reknit check --json', 'The hash of every replica at one revision, for each keyspace.', {
    verdict: oneOf(VERDICTS, 'different: of any keyspace; incomplete: not all could be compared, or one is damaged (see scrubs)'),
    scrubs: v.optional(rows(SCRUB, 'what each member found when it read all that it has stored')),
    comparisons: rows({
      keyspace: text('`_system`, `default`, or a shard such as `orders/7`'),
      revision: v.optional(integer('absent when nobody answered')),
      verdict: oneOf(VERDICTS),
      replicas: rows({
        endpoint: text(),
        hash: v.optional(integer('absent when it did not answer')),
        reason: v.optional(text('why there is none')),
      }),
    }),
  }),
  configuration: document(
    'reknit member … --json, reknit protocol switch --json',
    'The configuration of the cluster after the command.',
    {
      id: v.nullable(text('of the request; null where nothing was changed')),
      epoch: ordinal('rises by one with each change of voters or protocol'),
      protocol: PROTOCOL,
      members: rows({
        id: v.pipe(text(), v.regex(/^[0-9a-f]{16}$/)),
        name: text('empty until its first start'),
        peerUrls: texts(),
        role: oneOf(['voter', 'learner', 'pending']),
        started: flag(),
      }),
      plan: PLAN,
      keyspaces: rows({
        name: text(),
        epoch: integer(),
        protocol: PROTOCOL,
        phase: text(),
        leader: v.optional(text()),
        voters: texts(),
      }),
    },
  ),
  keyspace: titled('reknit keyspace … --json, reknit member drain --json', '', KEYSPACE),
  node: v.pipe(
    v.object({
      level: oneOf(['debug', 'info', 'warn', 'error']),
      ts: text(),
      member: v.optional(text()),
      code: v.optional(text()),
      msg: text(),
    }),
    v.title('reknit node: one line of its log'),
    v.description(
      'Lines may hold further fields. The line whose msg is `ready to serve client requests` says that the member is ready; with --json, one with a code says why it cannot start.',
    ),
  ),
};
