// Declares `reknit host` and `rebalance`. Their code is loaded when they run.

import type { ReknitCommand } from '../command.js';
import { duration } from '../flag-values.js';

const HOST = 'a host of the fleet (default: this one)';
const GOES_ON = 'The moves continue if the command is interrupted.';

const addMoves = (parent: ReknitCommand, name: string): ReknitCommand =>
  parent.command(name).option('--dry-run', 'only show what would happen').locates().json('hosts').asksAnyHost();

export function addHosts(program: ReknitCommand): void {
  const host = program
    .command('host')
    .summary('Add, replace, remove or drain a host of the fleet')
    .description(
      'Changes the hosts of a running fleet, or moves programs off one. To move only shards, use "reknit member drain".',
    )
    .examples('host replace c d=10.0.0.4', 'host drain b', 'host undrain b');
  addChanges(host);
  addMoves(host, 'drain')
    .summary('Move all programs off a host')
    .description(
      `Moves the instances of a host to the others, and switches its database primaries over. The host takes no instances until it is undrained, even after a restart. ${GOES_ON} Exit code 0: everything serves elsewhere; 1: something could not move; 3: no agent answers.`,
    )
    .argument('[host]', HOST)
    .examples('host drain b --dry-run', 'host drain b')
    .runs(async (name, options) => (await import('./hosts.js')).drain(name, options));
  addMoves(host, 'undrain')
    .summary('Let a drained host take instances again')
    .description(
      'Ends the drain of a host. Nothing moves back before "reknit rebalance". Exit code 0: the host is not drained; 1: refused; 3: no agent answers.',
    )
    .argument('[host]', HOST)
    .examples('host undrain b')
    .runs(async (name, options) => (await import('./hosts.js')).undrain(name, options));
  addMoves(program, 'rebalance')
    .summary('Spread the instances evenly over the hosts')
    .description(
      `Moves instances to hosts that have fewer, such as one that is new or has returned. Databases, jobs, shards, and paused or volatile instances stay. ${GOES_ON} Exit code 0: every moved instance serves; 1: a move has failed; 3: no agent answers.`,
    )
    .examples('rebalance --dry-run', 'rebalance')
    .runs(async (options) => (await import('./hosts.js')).rebalance(options));
}

const NEW = 'NAME=ADDRESS of the new host, or a name that the file has already';
const HOW =
  'Type it where you ran "reknit init", or else on a host that stays. It edits reknit.yaml, and needs fleet.remoteCommands. Run it again to continue after an interruption. Exit code 0: done, or a dry run; 1: refused or stopped; 2: wrong usage; 3: no host answers.';
const DAY_MS = 86_400_000;

function addChanges(host: ReknitCommand): void {
  const add = host
    .command('add')
    .summary('Add a host to the running fleet')
    .description(`Gives a new host its member, its proxies, and the components that name no hosts. Nothing restarts. ${HOW}`)
    .argument('<new>', NEW)
    .examples('host add d=10.0.0.4')
    .runs(async (added, options) => (await import('./host-change.js')).hostChange({ added }, options));
  const replace = host
    .command('replace')
    .summary('Replace a running or lost host with a new one')
    .description(
      `Gives a new host the member, shards, databases, proxies and programs of an old one, and then removes the old host. If that still runs, it stays until its data are copied. ${HOW}`,
    )
    .argument('<old>', 'the host to remove')
    .argument('<new>', NEW)
    .examples('host replace c d=10.0.0.4 --dry-run', 'host replace c d=10.0.0.4 --confirm-off')
    .runs(async (old, added, options) => (await import('./host-change.js')).hostChange({ old, added }, options));
  const remove = host
    .command('remove')
    .summary('Remove a running or lost host permanently')
    .description(
      `Moves the shards, primaries and programs of a host to the others, and removes its member and its replicas. The host stops everything, and keeps its files. ${HOW}`,
    )
    .argument('<old>', 'the host to remove')
    .examples('host remove c --dry-run', 'host remove c')
    .runs(async (old, options) => (await import('./host-change.js')).hostChange({ old }, options));
  for (const command of [replace, remove])
    command
      .option('--confirm-off', 'confirm that the old host, which does not answer, is turned off')
      .option('--accept-loss', 'give up the last copies that the plan names as lost');
  for (const command of [add, replace])
    command
      .option('--tarball <file>', 'install this instead of the running version', (file) => [file])
      .option('--no-wait', 'on a host: return when the new host has to be started');
  for (const command of [add, replace, remove])
    command
      .option(
        '-f, --file <file>',
        'the reknit.yaml to edit (default: fleet/reknit.yaml, else the one that this host was started with)',
      )
      .option(
        '--timeout <duration>',
        'how long a step may wait (default: 1h for a start or a copy, else 2m)',
        duration('--timeout', DAY_MS),
      )
      .option('--dry-run', 'check everything, show the plan, and change nothing')
      .locates()
      .json('host-change');
}
