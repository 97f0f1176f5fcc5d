// Declares `reknit apply`, `scale`, `history`, `rollback`, `reload` and `down`. Their code is loaded when they run.

import { join } from 'node:path';
import { nearbyFile, nearbyFleetFolder } from '@reknit/operations/cluster';
import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { whole } from '../flag-values.js';

/** reknit.yaml has the same limit. */
const INSTANCES_MAX = 100;
const NEAREST_DATA = 'the data directory (default: REKNIT_DATA, else ./.reknit, else that of the last "reknit up")';
const CONFIRMS_REMOVAL = 'remove these databases (or these components if none stays), or let them lose what does not replicate';

export function addDesiredState(program: ReknitCommand): void {
  addApply(program);
  addScale(program);
  addHistory(program);
  addReload(program);
  addDown(program);
}

function addApply(program: ReknitCommand): void {
  program
    .command('apply')
    .summary('Deploy a changed reknit.yaml, one instance at a time')
    .description(
      'Compares a file with what is running, and applies the difference. The instances of a changed component are restarted one at a time, and each is verified before the next. If one fails, the change is rolled back. A rollout in progress is replaced. The agent does the work, so Ctrl-C only stops the progress display; use --cancel to stop the rollout.',
    )
    .option('-f, --file <file>', 'the file to apply (default: reknit.yaml)')
    .addOption(new Option('--cancel', 'cancel the rollout in progress, and roll it back').conflicts('dryRun'))
    .confirmsLoss(CONFIRMS_REMOVAL)
    .option('-y, --yes', 'return to a withdrawn release without asking; a script needs it after a rollback')
    .option('--verbose', 'print all the last log lines of an instance that fails')
    .rollsOut('the data directory (default: REKNIT_DATA, else "data" of the file, else ".reknit")', [
      'apply --dry-run',
      'apply',
      'apply -f /etc/reknit/reknit.yaml --fleet',
      'apply --confirm old-db',
      'apply --cancel',
      'apply -f deploy/reknit.yaml --data /srv/shop --json',
    ])
    .hook('preAction', (apply) => {
      const { file, cancel, fleet } = apply.opts();
      // The file in the folder of `reknit init` is for other machines, and `--fleet` finds it by itself.
      const isForFleet =
        nearbyFleetFolder() !== undefined && (fleet === true || nearbyFile() === join(nearbyFleetFolder()!, 'reknit.yaml'));
      if (file === undefined && cancel !== true && !isForFleet) apply.setOptionValue('file', nearbyFile());
    })
    .runs(async (options) => (await import('./apply.js')).apply(options));
}

function addScale(program: ReknitCommand): void {
  program
    .command('scale')
    .summary('Change the number of instances of a component')
    .description(
      'Starts and verifies more instances, or stops those with the highest numbers. The component needs a port for each. The file is not changed, so the next "reknit apply" or "reknit up -f" goes back to the number in it. After --fleet, "reknit up -f" does so only if the file has changed.',
    )
    .argument('<component>', 'for example web')
    .argument('<instances>', `from 0 to ${INSTANCES_MAX}`, whole('the number of instances', 0, INSTANCES_MAX))
    .option('--verbose', 'print all the last log lines of an instance that fails')
    .confirmsLoss()
    .rollsOut(NEAREST_DATA, ['scale web 5', 'scale web 2 --json'])
    .runs(async (name, instances, options) => (await import('./apply.js')).scale(name, instances, options));
}

function addHistory(program: ReknitCommand): void {
  program
    .command('history')
    .summary('List the deployed revisions')
    .description(
      'Lists the last revisions on this host, the newest last: who made each, what it changed, and how it ended. The last restarts of components follow.',
    )
    .option('--data <dir>', NEAREST_DATA)
    .locates()
    .json('history')
    .examples('history', 'history --json')
    .routes()
    .asksAnyHost()
    .runs(async (options) => (await import('./history.js')).history(options));
  program
    .command('rollback')
    .summary('Roll back to an earlier revision')
    .description(
      'Applies the components of an earlier revision as a new one, instance by instance. No file is changed, so the next "reknit apply" or "reknit up -f" goes back to what reknit.yaml declares. After --fleet, "reknit up -f" does so only if the file has changed.',
    )
    .argument('[revision]', 'from "reknit history" (default: the last applied one that differs)', whole('the revision', 1, 1e9))
    .option('-y, --yes', 'do not ask before returning to a withdrawn release')
    .option('--verbose', 'print all the last log lines of an instance that fails')
    .confirmsLoss(CONFIRMS_REMOVAL)
    .rollsOut(NEAREST_DATA, ['rollback', 'rollback 7 --dry-run', 'rollback --fleet'])
    .runs(async (revision, options) => (await import('./apply.js')).rollback(revision, options));
}

function addReload(program: ReknitCommand): void {
  program
    .command('reload')
    .summary('Reload the configuration of a component or an instance')
    .description(
      'Sends the signal or runs the command that the component declares as "reload", and verifies the instance. It is refused if the declared "check" fails. Exit code 0: verified; 1: failed or refused; 3: no agent answers.',
    )
    .argument('<target>', 'for example web-1, or web for one instance after the other')
    .option('--no-wait', 'return as soon as the operation has started')
    .option('--verbose', 'print each step')
    .queries('restart')
    .examples('reload nginx-1', 'reload nginx-1 --json')
    .routes({ byTarget: true })
    .runs(async (target, options) => (await import('./order.js')).order('reload', target, options));
}

function addDown(program: ReknitCommand): void {
  program
    .command('down')
    .summary('Stop everything on this host')
    .description(
      'Stops all components, members and the agent gracefully, even if "reknit up" or the agent was killed. Data is kept. In a fleet, running instances first move to the other hosts, which page for those that cannot. Exit code 0: everything has stopped; 1: a process did not exit, or a host of --fleet cannot be reached; 3: nothing was ever started in this directory.',
    )
    .option('--data <dir>', NEAREST_DATA)
    .option('--no-handover', 'move no instances; they stay down until this host starts again')
    .option('-y, --yes', 'do not ask if the store, a database or a service would not work without this host')
    .confirmsLoss()
    .addOption(new Option('--on-signal').hideHelp())
    .addOption(new Option('--fail-if-lost').hideHelp())
    .addOption(new Option('--fleet', 'stop every host, and move nothing').conflicts('host'))
    .option('--dry-run', 'only show what would happen')
    .locates()
    .json('down')
    .examples('down', 'down --data /srv/shop --json', 'down --host b', 'down --fleet')
    .routes()
    .runs(async (options) => (await import('./down.js')).down(options));
}
