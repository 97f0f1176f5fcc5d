// The output of the commands that save, restore and move data.
import { flag, integer, oneOf, text, texts } from '@reknit/host/commands';
import * as v from 'valibot';
import { document, object, optionals, rows, subcommand, TIME, titled } from './parts.js';

const BRANCH = {
  name: text(),
  cluster: text(),
  keyspaces: v.optional(texts('the sharded keyspaces of another cluster, if this is its newest branch')),
  relation: v.optional(oneOf(['same-history', 'other-history', 'competing'], 'to the newest branch')),
  lastRevision: integer(),
  lastTime: TIME,
  snapshots: rows({
    name: text(),
    revision: integer(),
    time: TIME,
    bytes: integer(),
    reaches: integer('the last revision of the log that follows it without a gap'),
    verifiedAt: v.optional(TIME),
    key: v.optional(
      object({
        kind: oneOf(['plain', 'current', 'old', 'other', 'unreadable'], 'current and old: a given key opens it'),
        fingerprint: v.optional(text()),
      }),
    ),
  }),
  logFiles: integer(),
  logBytes: integer(),
};

const KEYSPACE = {
  name: text(),
  shards: integer(),
  snapshots: integer(),
  logFiles: integer(),
  bytes: integer(),
  lastTime: v.optional(integer('that of its newest file, in milliseconds since 1970')),
  incomplete: texts('the shards that a restore would lack'),
  otherHistories: v.optional(
    rows(
      { shard: text(), branch: text(), lastTime: integer() },
      'the branches from before the recovery of a shard, which are never pruned',
    ),
  ),
};

const POINT = { place: text(), branch: text(), revision: integer() };
const EXTRACTED = { ...POINT, time: TIME, highestRevision: integer(), warnings: texts() };

const BACKUP = v.variant('command', [
  subcommand('now', { ...optionals(POINT), revision: integer(), time: v.optional(TIME), file: text(), bytes: integer() }),
  subcommand('list', {
    ok: flag(),
    problem: v.optional(text('why ok is false')),
    fingerprint: v.optional(text('that of the given or declared key')),
    place: text(),
    branches: rows(BRANCH),
    keyspaces: v.optional(rows(KEYSPACE, 'the sharded keyspaces of the newest branch, if it has any')),
    strangers: texts(),
  }),
  subcommand('verify', {
    ...POINT,
    snapshot: text(),
    logFiles: integer(),
    keys: integer(),
    ok: v.optional(flag()),
    verified: v.optional(flag('whether it was compared with the cluster, and is marked')),
    keyspaces: v.optional(
      rows(
        { name: text(), keys: integer(), notCompared: v.optional(text('why not')), lost: texts() },
        'the sharded keyspaces, if the backup holds any',
      ),
    ),
    earlierFiles: v.optional(integer('the files that were read besides the restored snapshot')),
    lost: v.optional(texts('the faults that --accept-loss has accepted')),
    verifiedAt: integer('when the command ended, in milliseconds since 1970'),
    comparison: object({ kind: oneOf(['history', 'keys', 'none']), reason: v.optional(text()) }),
  }),
  subcommand('prune', { place: text(), dryRun: flag(), removed: texts(), bytes: integer(), kept: integer() }),
  subcommand('extract', { ...EXTRACTED, file: text(), bytes: integer() }),
]);

const RESTORED = {
  ...EXTRACTED,
  othersCommand: v.optional(
    text('The command that restores the same data on the other hosts, if the cluster has members there.'),
  ),
};

export const BACKUP_OUTPUTS = {
  backup: titled('reknit backup … --json', '', BACKUP),
  restore: document('reknit restore --json', '', {
    directory: text(),
    members: texts(),
    revision: integer('The cluster begins at this revision, or at a higher one that another member proposes.'),
    keptAside: v.optional(text('The directory that holds the old data, if there were any.')),
    snapshot: object({
      revision: integer(),
      compactRevision: integer('It is -1 if the store was never compacted.'),
      ...v.entriesFromList(['keys', 'versions', 'leases', 'users', 'roles', 'alarms', 'bytes'], integer()),
      authEnabled: flag(),
      sha256: text(),
      storageVersion: v.optional(text('Files from before etcd 3.6 have none.')),
    }),
    keyspaces: v.optional(
      rows({ name: text(), shards: integer(), keys: integer() }, 'It is present if sharded keyspaces were restored.'),
    ),
    backup: v.optional(object(RESTORED, 'It is present if a backup was restored instead of a file.')),
  }),
  'database-backup': document(
    'reknit backup now, list, verify --component NAME --json',
    'What the destination holds afterwards.',
    {
      command: oneOf(['now', 'list', 'verify']),
      component: text(),
      ok: flag(),
      place: text(),
      backups: rows(
        {
          id: text(),
          kind: oneOf(['full', 'incremental']),
          time: TIME,
          bytes: integer(),
          damage: v.optional(text('What was damaged in the data that it has copied.')),
        },
        'The oldest comes first.',
      ),
      ranges: rows({ from: TIME, to: TIME }, 'The moments that can be restored.'),
      verified: v.optional(object({ backup: text(), at: TIME, tookMs: integer() }, 'The last test restore that passed.')),
      history: v.optional(text('The history that is listed.')),
      otherHistories: v.optional(
        rows({ name: text(), ...optionals({ from: TIME, to: TIME, problem: text() }) }, 'Only `list` has them.'),
      ),
      undoTo: v.optional(TIME),
      undoHistory: v.optional(text('With `undoTo`, what undoes the last restore.')),
      problem: v.optional(text()),
    },
  ),
  'database-restore': document('reknit restore --component NAME --json', 'A plan, a side copy, or a restore in place.', {
    component: text(),
    outcome: oneOf(['planned', 'copied', 'restored']),
    place: text(),
    time: TIME,
    loss: text(),
    notes: v.optional(texts('What else a restore in place does.')),
    losesUnstored: v.optional(flag('The newest writes cannot be stored, so the restore needs --accept-loss.')),
    isOtherDatabase: flag('The backup is not that of the database that ran.'),
    warnings: texts(),
    tookMs: integer(),
    undoTo: v.optional(TIME),
    undoHistory: v.optional(text('The history of `undoTo`, if the database has left it.')),
    history: v.optional(text('The history that is read.')),
    newHistory: v.optional(text('The history that the database has begun.')),
    hasBackup: v.optional(flag('The database declares a backup.')),
    next: v.optional(text('The command that approves the plan.')),
    startCommand: v.optional(text('The command that starts a server on the side copy.')),
  }),
  move: document(
    'reknit import --json, reknit export --json',
    'One line of a move. The last line of a successful one is `done`.',
    {
      event: oneOf(
        ['saving', 'saved', 'start-target', 'waiting', 'comparing', 'following', 'lag', 'notice', 'switching', 'refused', 'done'],
        'Later versions may add events.',
      ),
      ...optionals({
        bytes: integer('saving: how much of the snapshot has arrived'),
        file: text('saved: the snapshot'),
        revision: integer("saved, following, lag: the source's revision that has been copied"),
        steps: texts('start-target: what the operator must do'),
        cause: text('waiting: why the target does not answer'),
        keys: integer('comparing, done: how many were compared'),
        sourceRevision: integer("lag, done: the source's newest revision"),
        behindMs: integer('lag: all older writes have been copied'),
        message: text('notice, refused'),
        targetRevision: integer('done: never below sourceRevision'),
        renumberedKeys: integer('done: keys with another create revision, mod revision or version'),
        leases: integer('done'),
        shortestTtl: integer('done: holders of leases must reach the target within so many seconds'),
        users: integer('done'),
        alarms: integer('done: the kinds of alarm that were copied'),
        warnings: texts("done: what needs the operator's attention"),
      }),
    },
  ),
};
