// The declarations of `reknit backup` and `reknit keyspace restore`, and of the flags by which other commands read a backup.
import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { duration, moment, oneOf, whole } from '../flag-values.js';
import { exactMoment } from '../moment.js';

const KEEP_MS_MAX = 3650 * 24 * 3_600_000;

const ABOUT = `
The destination is --storage, else "backup" in the file given with -f, else the backup of the running cluster.
S3 credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from --env-file.

Examples:
  $ reknit backup now --output snapshot.db
  $ reknit backup list --storage s3://backups/prod --s3-endpoint https://s3.example.com
  $ reknit backup verify --component db
  $ reknit restore --from /var/backups/reknit --to 10m`;

const addAccess = (command: ReknitCommand): ReknitCommand =>
  command
    .option('--s3-endpoint <url>', "an S3-compatible server (default: AWS_ENDPOINT_URL, else Amazon's)")
    .option('--s3-region <name>', 'the region of the bucket (default: AWS_REGION, else us-east-1)')
    .option('--env-file <file>', 'read the AWS variables from this file of NAME=value lines');

const addKey = (command: ReknitCommand): ReknitCommand => command.option('--key-file <file>', 'the key that encrypts the backup');

const addKeys = (command: ReknitCommand): ReknitCommand =>
  addKey(command).option(
    '--old-key-file <file>',
    'an earlier key, for files from before a change of the key (repeatable)',
    (file: string, files: readonly string[] = []) => [...files, file],
  );

const timeOption = (): Option =>
  new Option(
    '--to <time>',
    'restore to a time: 2030-01-31T14:05:00Z, "2030-01-31 15:05 CET" (local without a zone), or 10m (ago)',
  ).argParser((text) => {
    const exact = exactMoment('--to', text);
    return { time: Math.floor(exact), exact, isRelative: !/^\d{4}-/.test(text.trim()) };
  });

const addPlace = (command: ReknitCommand): ReknitCommand =>
  addAccess(
    command
      .option('--storage <destination>', 'a folder or s3://BUCKET/PREFIX (default: "backup" in reknit.yaml)')
      .option('-f, --file <file>', 'read the destination and the key from this reknit.yaml'),
  );

const addScratch = (command: ReknitCommand): ReknitCommand =>
  command.option('--scratch <dir>', 'directory for temporary unencrypted data (default: the data directory, else TMPDIR)');

/** Adds the flags by which shards are read out of the backup. */
export const addShardSource = (command: ReknitCommand): ReknitCommand =>
  addScratch(addKeys(addPlace(command)))
    .addOption(timeOption())
    .option(
      '--branch <name>',
      'take the keyspaces of this branch, from "reknit backup list" (default: that of this cluster, else the newest)',
    );

const addTarget = (command: ReknitCommand): ReknitCommand =>
  command
    .addOption(timeOption().conflicts('revision'))
    .option('--revision <n>', 'restore to a revision', whole('--revision', 1, Number.MAX_SAFE_INTEGER))
    .option('--prefix <text>', 'restore only the keys with this prefix')
    .option(
      '--branch <name>',
      'the branch to restore, from "reknit backup list" (default: the newest that fits; required if branches compete)',
    );

/** Returns the options that it added. */
export function addBackupSource(restore: ReknitCommand): readonly Option[] {
  const before = restore.options.length;
  restore
    .optionsGroup('From a backup instead of a file:')
    .option('--from <destination>', 'a folder or s3://BUCKET/PREFIX (default: "backup" in the file given with -f)');
  addAccess(addKeys(addTarget(restore))).option(
    '--scratch <dir>',
    'directory for temporary unencrypted data; needs twice the size of the data (default: TMPDIR)',
  );
  restore
    .option(
      '--keyspaces-at <time>',
      'the moment of the sharded keyspaces (default: that of --to, else the newest)',
      moment('--keyspaces-at'),
    )
    .option(
      '--without-keyspace <name>',
      'leave out a sharded keyspace (repeatable)',
      (name: string, names: readonly string[] = []) => [...names, name],
    );
  return restore.options.slice(before);
}

export function addKeyspaceRestore(keyspace: ReknitCommand): void {
  const restore = keyspace
    .command('restore')
    .summary('Restore one keyspace from the backup')
    .description(
      'Restores a keyspace into the running cluster, while the others serve. Its revisions continue above all earlier ones. If the name is taken, it only says what would be replaced and exits with 2, unless --confirm is given.',
    )
    .argument('<name>', 'the keyspace in the backup; it may have been deleted since')
    .option('--as <name>', 'restore it under this name')
    .option('--replicas <n>', 'copies of each shard: 1, 3 or 5 (default: as before)', (text) =>
      Number(oneOf('--replicas', ['1', '3', '5'])(text)),
    )
    .option('--confirm <name>', 'replace the existing keyspace of this name, and lose its data')
    .option('--dry-run', 'only read the backup, and show what it holds');
  addShardSource(restore)
    .queries('keyspace')
    .examples('keyspace restore orders --to 10m --as orders-before', 'keyspace restore orders --to 10m --confirm orders')
    .runs(async (name, options) => (await import('./keyspace-restore.js')).restore(name, options));
}

export function addBackup(program: ReknitCommand): void {
  const backup = program
    .command('backup')
    .summary('Create, list, verify and prune backups')
    .description('Manages backups in a folder or in S3. If reknit.yaml declares "backup", the agent backs up continuously.')
    .addHelpText('after', ABOUT);
  const add = (name: string, summary: string, description: string, examples: readonly string[]): ReknitCommand =>
    addPlace(backup.command(name).summary(summary).description(description))
      .queries('backup')
      .examples(...examples.map((words) => `backup ${name} ${words}`.trimEnd()));
  const load = (): Promise<typeof import('./backup.js')> => import('./backup.js');

  const now = addScratch(
    addKey(
      add(
        'now',
        'Take a snapshot now',
        'Takes a snapshot of a running cluster, Reknit or etcd. Exit code 3: no member answers.',
        ['', '--output snapshot.db'],
      ),
    ),
  )
    .addOption(
      new Option('--output <file>', 'write a plain etcd snapshot to this file instead, replacing an existing one').conflicts([
        'storage',
        'file',
        'keyFile',
        'newBranch',
        'newPlace',
      ]),
    )
    .option('--only-default', 'with --output, leave the sharded keyspaces out, instead of refusing')
    .option('--new-branch', 'start a new branch, because this cluster replaces the one that is backed up there')
    .option('--new-place', 'start a new backup in a destination that was emptied or replaced; check first that it is mounted');
  const list = addKeys(
    add(
      'list',
      'List what can be restored',
      'Lists the snapshots with the fingerprints of their keys, and how far the log after each of them reaches. It reads only names and headers, so it needs no key. Exit code 1: there is no snapshot, the newest one lacks part of its log or has another key, or branches compete.',
      ['', '--storage /var/backups/reknit --json'],
    ),
  );
  const verify = addScratch(
    addKeys(
      add(
        'verify',
        'Test the newest backup by restoring it',
        'Restores the newest backup into a temporary member, and reads all files written since the last verification. The result is compared with the cluster at --endpoints, or with the running cluster that declares the backup, and then marked as verified. Exit code 1: the backup is incomplete, damaged or different, or the cluster does not have its revision.',
        ['', '--storage /var/backups/reknit --key-file backup.key'],
      ),
    ),
  ).option(
    '--accept-loss',
    'succeed even if older files are damaged or missing; the times that they cover can no longer be restored',
  );
  for (const [name, command] of [
    ['now', now],
    ['list', list],
    ['verify', verify],
  ] as const)
    command
      .option('--host <name>', 'with --component, run the command on this host of the fleet')
      .takesDatabase('database-backup', { own: ['host'], shared: ['newPlace'] })
      .runs(async (options) =>
        options.component === undefined
          ? (await load())[name](options)
          : (await import('./database-backup.js')).backup(name, options),
      );
  add(
    'prune',
    'Delete old backup files',
    'Removes the files that no restore within the given time needs. The newest backup and the newest verified one always stay, and so do the branches of other histories.',
    ['--dry-run', '--storage /var/backups/reknit --keep 7d'],
  )
    .option(
      '--keep <duration>',
      'how far back a restore must be possible (default: "backup.keep" in reknit.yaml)',
      duration('--keep', KEEP_MS_MAX),
    )
    .addOption(
      new Option('--remove-branch <name>', 'remove this whole branch instead, such as that of a rehearsal').conflicts('keep'),
    )
    .option('--dry-run', 'only show what would be deleted')
    .runs(async (options) => (await load()).pruneBackups(options));
  addTarget(
    addKeys(
      add(
        'extract',
        'Write an etcd snapshot of any point in time',
        'Decrypts a backup and replays its log into one file, which  etcdutl snapshot restore  and  reknit restore  accept.',
        ['snapshot.db', 'orders.db --to 10m --prefix orders/'],
      ),
    ),
  )
    .argument('<output>', 'the file to write')
    .option('--keyspace <shard>', 'a shard such as orders/7 instead of default; --revision is then one of that shard')
    .addOption(new Option('--only-default', 'leave the sharded keyspaces out, instead of refusing').conflicts('keyspace'))
    .runs(async (output, options) => (await load()).extract(output, options));
}
