// Declares `reknit import` and `reknit export`. What they do is loaded when they run.

import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { duration, durationFrom, ENDPOINTS } from '../flag-values.js';

const DAY_MS = 86_400_000;

const help = (command: string, examples: string): string => `
Steps:
  1. The command saves the source's snapshot, and says how to start the target from it. Keep clients away from the target.
  2. It follows the source and shows its lag. It only reads the source. After an interruption, run it again.
  3. Stop the source's clients, and run  reknit ${command} --switch-over  in the same directory. It checks that nobody writes to
     the source, compares both sides, and copies changed users and alarms. If it refuses, the move continues.
  4. Point the clients at the target, and stop the source.

Keys keep their revisions and versions. The exceptions are reported: a transaction that is too large for the target, and a lease
that expires at the target while this command does not run. The source must not compact revisions that have not been copied yet.

Examples:
${examples}

Exit codes: 0 switched over; 1 failed, refused or interrupted; 2 the command line or the directory is wrong; 3 a side does not answer`;

function withAccess(command: ReknitCommand, prefix: string): ReknitCommand {
  const password = new Option(`--${prefix}password <password>`, "the user's password");
  return command
    .option(`--${prefix}cacert <file>`, "the CA that signed the members' certificates")
    .option(`--${prefix}cert <file>`, 'the client certificate')
    .option(`--${prefix}key <file>`, "the client certificate's private key")
    .option(`--${prefix}insecure-skip-tls-verify`, "do not verify the members' certificates")
    .option(`--${prefix}user <name[:password]>`, 'a user with the role root')
    .addOption(prefix === '' ? password : password.env(`REKNIT_${prefix.slice(0, -1).toUpperCase()}_PASSWORD`));
}

const withMoveFlags = (command: ReknitCommand): ReknitCommand =>
  command
    .option('--switch-over', 'complete the running move; if none is running, start one and complete it once it has caught up')
    .option(
      '--quiet-for <duration>',
      'how long the source must receive no writes before the switch-over (default: 3s)',
      durationFrom('--quiet-for', 100, DAY_MS),
    )
    .option('--work-dir <dir>', `directory for the snapshot and the progress (default: "reknit-${command.name()}")`)
    .option('--wait <duration>', 'how long to wait for the target to start (default: 1h)', duration('--wait', DAY_MS))
    .option('--json', 'print one JSON object per line (see schemas/move.schema.json)');

export function addMove(program: ReknitCommand): void {
  addImport(program);
  addExport(program);
}

function addImport(program: ReknitCommand): void {
  const command = withMoveFlags(program.command('import'))
    .summary('Migrate a running etcd to Reknit')
    .description(
      'Moves a running etcd 3.4 to 3.7, or another Reknit, into a new cluster: keys, revisions, leases, users and alarms.',
    );
  withAccess(command.optionsGroup('The source:').option('--from <list>', "the source's members: URL,…"), 'from-');
  command
    .optionsGroup('A local target, as for "reknit restore":')
    .option('--data <dir>', 'the data directory (default: REKNIT_DATA, else "data" of the file, else ".reknit")')
    .option('-f, --file <file>', "read the cluster's settings from this reknit.yaml")
    .nodes()
    .ports()
    .option('--force', 'move existing data aside, instead of refusing');
  const endpoints = new Option('--endpoints <list>', "the target's members: URL,…; start them later, from the snapshot");
  const local = ['data', 'file', 'nodes', 'protocol', 'clientPort', 'portStep', 'force'];
  withAccess(
    command.optionsGroup('A target on other machines (ETCDCTL_* variables also apply):').addOption(endpoints.conflicts(local)),
    '',
  )
    .addHelpText(
      'after',
      help(
        'import',
        `  $ reknit import --from https://etcd:2379 --from-cacert ca.pem --from-user root     then, beside it:  reknit up
  $ reknit import --from http://etcd:2379 --endpoints https://a:2379,https://b:2379,https://c:2379 --cacert ca.pem
  $ reknit import --switch-over`,
      ),
    )
    .runs(async (options) => (await import('./move.js')).move('import', options));
}

function addExport(program: ReknitCommand): void {
  const command = withMoveFlags(program.command('export'))
    .summary('Migrate a running cluster to etcd')
    .description('Moves a running cluster into a new etcd 3.4 to 3.7: keys, revisions, leases, users and alarms.');
  withAccess(
    command.optionsGroup('The source (ETCDCTL_* variables also apply):').option('--endpoints <list>', ENDPOINTS).locates(),
    '',
  );
  withAccess(
    command.optionsGroup('The target:').option('--to <list>', "the target's members: URL,…; start them later, from the snapshot"),
    'to-',
  )
    .option('--only-default', 'leave the sharded keyspaces behind, instead of refusing')
    .addHelpText(
      'after',
      help(
        'export',
        '  $ reknit export --to https://etcd:2379 --to-cacert ca.pem --to-user root\n  $ reknit export --switch-over',
      ),
    )
    .runs(async (options) => (await import('./move.js')).move('export', options));
}
