// Declares `reknit restore`. What it does is loaded when it runs.

import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { whole } from '../flag-values.js';
import { addBackupSource } from './declare-backup.js';

export function addRestore(program: ReknitCommand): void {
  const restore = program
    .command('restore')
    .summary('Restore a cluster or a database')
    .description(
      'Prepares a new cluster from a file written by "etcdctl snapshot save" (of Reknit, or etcd 3.4 to 3.7), or from a backup. Start it afterwards with "reknit up". With --data-dir it prepares one member for "reknit node": restore the same file for each member. The new cluster starts above every revision that was ever issued, and older revisions count as compacted, so clients reload their data. Nothing may be running in the directory.',
    )
    .argument('[file]', 'the snapshot file; for a backup, use --from')
    .option(
      '--force',
      'move existing data into a folder before-restore-TIME, instead of refusing; with --component, accept the backup of another database',
    )
    .option('--skip-hash-check', "accept a missing or wrong hash, as in a copy of etcd's member/snap/db")
    .option(
      '--issued-revision <n>',
      'the highest revision that clients have seen; the new cluster starts above it',
      whole('--issued-revision', 0, 2 ** 52),
    )
    .option('--keep-revisions', 'keep the history and the revision; clients of the old cluster may then miss changes')
    .json('restore')
    .optionsGroup('A local cluster, as for "reknit up":')
    .option('--data <dir>', 'the data directory (default: REKNIT_DATA, else "data" of the file, else ".reknit")')
    .option('-f, --file <file>', "read the cluster's settings from this reknit.yaml")
    .option('--host <name>', 'the name of this machine in the fleet')
    .nodes()
    .ports()
    .optionsGroup('One member, as for "etcdutl snapshot restore":')
    .option('--data-dir <dir>', "the member's data directory")
    .option('--name <name>', 'the name of the member (default: "default")')
    .option('--initial-cluster <list>', 'all members, NAME=URL,… (default: the flags of its first start)')
    .option('--initial-cluster-token <token>', 'the token of the new cluster (default: "etcd-cluster")')
    .option('--initial-advertise-peer-urls <list>', "this member's peer URLs")
    .addHelpText(
      'after',
      `
Examples:
  $ reknit restore backup.db && reknit up
  $ reknit restore backup.db --data /srv/five --force
  $ reknit restore --from /var/backups/reknit --to 10m --prefix orders/ --data /srv/orders
  $ reknit restore --component db --to 10m --into /srv/db-before
  $ reknit restore --component db --from /mnt/production/db --key-file production.key
  $ reknit restore backup.db --data-dir /var/lib/reknit --name a --initial-cluster a=https://a:2380,b=https://b:2380,c=https://c:2380

Exit codes: 0 restored; 1 the snapshot is damaged, or the disk failed; 2 the command line is wrong, or the directory is in use`,
    );
  const backupOptions = addBackupSource(restore);
  restore
    .optionsGroup(
      'A database; it also takes --to, --force, --host, and --from with its key and S3 flags to read another destination:',
    )
    .addOption(
      new Option('--into <dir>', 'make a side copy in this new directory, and leave the database alone').conflicts([
        'confirm',
        'force',
        'acceptLoss',
        'runJobs',
      ]),
    )
    .option('--history <name>', 'the history to restore, from "reknit backup list" (default: its own, else the only one)')
    .option('--ca-file <file>', 'with --from, the private certificate authority of the S3 server')
    .option('--allow-unusable', 'continue even if one of the restored PostgreSQL databases refuses connections')
    .option('--accept-loss', 'continue even if the newest writes cannot be stored first, and lose them for good')
    .option('--run-jobs', "run PostgreSQL's subscriptions and scheduled jobs in the data of another database, which is gone")
    .option('--confirm <name>', 'approve the restore in place; without it only the plan is shown, and the exit code is 2')
    .takesDatabase('database-restore', {
      own: ['into', 'confirm', 'history', 'caFile', 'allowUnusable', 'acceptLoss', 'runJobs'],
      shared: ['to', 'force', 'host', 'from', 'keyFile', 'oldKeyFile', 's3Endpoint', 's3Region', 'envFile'],
    });
  restore.runs(async (snapshot, options) => {
    if (options.component !== undefined && snapshot !== undefined)
      restore.error(`--component takes no file, but ${snapshot} is given`);
    if (options.component !== undefined) return (await import('./database-backup.js')).restore(options);
    if (snapshot === undefined) return (await import('./restore.js')).restoreBackup(options);
    const misplaced = backupOptions.find((option) => options[option.attributeName()] !== undefined);
    if (misplaced !== undefined) restore.error(`${misplaced.long} is for a backup, but ${snapshot} is given as a snapshot file`);
    return (await import('./restore.js')).restore(snapshot, options);
  });
}
