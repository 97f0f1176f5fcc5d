// Declares `reknit host` and `rebalance`. Their code is loaded when they run.
import type { ReknitCommand } from '../command.js';

const HOST = 'a host of the fleet (default: this one)';
const DRY_RUN = 'only show what would happen';
const GOES_ON = 'The moves go on if the command is interrupted.';

export function addHosts(program: ReknitCommand): void {
  const host = program
    .command('host')
    .summary('Drain or undrain a host of the fleet')
    .description('Moves programs off a host, or lets it take them again. To move shards, use "reknit member drain".')
    .examples('host drain b', 'host undrain b');
  host
    .command('drain')
    .summary('Move all programs off a host')
    .description(
      `Moves the instances of a host to the others, and switches its database primaries over. The host takes no instances until it is undrained, even after a restart. ${GOES_ON} Exit code 0: everything serves elsewhere; 1: something could not move; 3: no agent answers.`,
    )
    .argument('[host]', HOST)
    .option('--dry-run', DRY_RUN)
    .locates()
    .json('hosts')
    .examples('host drain b --dry-run', 'host drain b')
    .runs(async (name, options) => (await import('./hosts.js')).drain(name, options));
  host
    .command('undrain')
    .summary('Let a drained host take instances again')
    .description(
      'Ends the drain of a host. Nothing moves back before "reknit rebalance". Exit code 0: the host is not drained; 1: refused; 3: no agent answers.',
    )
    .argument('[host]', HOST)
    .option('--dry-run', DRY_RUN)
    .locates()
    .json('hosts')
    .examples('host undrain b')
    .runs(async (name, options) => (await import('./hosts.js')).undrain(name, options));
  program
    .command('rebalance')
    .summary('Spread the instances evenly over the hosts')
    .description(
      `Moves instances to hosts that have fewer, such as one that is new or has returned. Databases, jobs, shards, and paused or volatile instances stay. ${GOES_ON} Exit code 0: every moved instance serves; 1: a move has failed; 3: no agent answers.`,
    )
    .option('--dry-run', DRY_RUN)
    .locates()
    .json('hosts')
    .examples('rebalance --dry-run', 'rebalance')
    .runs(async (options) => (await import('./hosts.js')).rebalance(options));
}
