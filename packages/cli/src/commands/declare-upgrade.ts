// Declares `reknit upgrade`. Its code is loaded when it runs.

import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { duration } from '../flag-values.js';

/** A member with much data may need long to start and to catch up. */
const TIMEOUT_MAX = 24 * 3_600_000;

const ABOUT_UPGRADES = `
On a single machine, install the new version and run its  reknit upgrade . It saves the store's data, replaces the agent, and restarts
the members in turn. Programs keep running.

In a fleet (use the reknit command of the newer version):
  1. reknit upgrade   saves a snapshot and names the first host.
  2. Install the new version on one host after the other, run its  reknit upgrade --check , and start the agent and the members again.
     Both versions work side by side. After each host,  reknit upgrade  verifies the cluster and names the next.
     With --run it does all of this by itself.
  3. Until the upgrade is finished,  reknit upgrade --back  returns to the older version in the same way, with all data.
  4. reknit upgrade finish   enables the new formats. From then on older versions are refused.

A cluster without a fleet whose members all reach each other on the loopback finishes by itself.

The running version must be 0.7.0 or newer, and its own upgrade must be finished. From an older one, go through 0.7.0, or stop all
members and agents and start them with this version.

Examples:
  $ reknit upgrade
  $ reknit upgrade --run 'ssh $ADDRESS ./install-and-restart'
  $ reknit upgrade --back --run 'ssh $ADDRESS ./install-old-and-restart'
  $ reknit upgrade finish

Exit codes: 0 continue, or done; 1 do not continue; 2 wrong usage; 3 no member answers.`;

export function addUpgrade(program: ReknitCommand): void {
  const upgrade = program
    .command('upgrade')
    .summary('Upgrade Reknit on this machine, or one host at a time')
    .description(
      'Upgrades a single machine to the version of this command, without restarting its programs. In a fleet it guides a rolling upgrade, followers first. Before each host it checks that all members are healthy and have the same data, and moves the leadership away. Where there is no deployment, it prints this help.',
    )
    .argument('[word]')
    .option('--run <command>', 'a shell command that restarts one host with the other version; it gets $HOST and $ADDRESS')
    .option('-y, --yes', 'with --run, do not ask before a restart that interrupts the store')
    .confirmsLoss()
    .option('--check', 'only test whether this version can fence a database here, and whether a restart of this host loses data')
    // `reknit install` asks this before it changes a host, also one that has no database to fence.
    .addOption(new Option('--check-level').hideHelp())
    .option('--back', 'return to the older version')
    .option('--snapshot <file>', 'where to save the snapshot (default: ./before-upgrade-TIME.db)')
    .option(
      '--timeout <duration>',
      'how long to wait for the cluster at each step (default: 2m, or 8s for a member that is down before the upgrade begins)',
      duration('--timeout', TIMEOUT_MAX),
    )
    .queries('upgrade-steps')
    .configureHelp({ visibleArguments: () => [] })
    .addHelpText('after', ABOUT_UPGRADES)
    .runs(async (word: string | undefined, options) => {
      if (word !== undefined) return upgrade.error(`there is no "reknit upgrade ${word}"; there is  reknit upgrade finish`);
      const commands = await import('./upgrade.js');
      if (options.checkLevel === true) return commands.checkLevel();
      const { check, confirm, data: _, ...others } = options;
      if (check === true)
        return Object.keys(others).length === 0
          ? commands.check({ confirm })
          : upgrade.error('--check takes no other flag but --confirm and --data');
      if (Object.keys(options).length === 0 && !(await commands.isAnythingToUpgrade())) return upgrade.help();
      return commands.upgrade(options);
    });
  const finish: ReknitCommand = upgrade
    .command('finish')
    .queries('upgrade')
    .summary('Enable the new formats; this cannot be undone')
    .description(
      "Raises the cluster's format level to the highest that all members and agents support. Refused if one of them runs an older version or is unreachable. Exit code 0: finished, now or earlier; 1: refused; 3: no member answers.",
    )
    .examples('upgrade finish', 'upgrade finish --endpoints 10.0.0.1:2379 --json')
    .runs(async () => {
      // Flags that stand before the word belong to the parent command.
      const { endpoints, json } = finish.optsWithGlobals();
      const other = Object.keys(upgrade.opts()).find((name) => name !== 'endpoints' && name !== 'json');
      if (other !== undefined) finish.error(`--${other} cannot be combined with finish, which cannot be undone`);
      return (await import('./upgrade.js')).finish({ endpoints, json });
    });
}
