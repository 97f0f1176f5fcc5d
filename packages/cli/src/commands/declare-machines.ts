// Declares `reknit init`, `install`, `grow`, `unit` and `ports`. What they do is loaded when they run.
import { existsSync } from 'node:fs';
import { nearbyFile, nearbyFleetFolder } from '@reknit/operations/cluster';
import { INIT_DEFAULTS, parseFleetName, parseMachines, plainPath } from '@reknit/operations/machines';
import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { duration, repeated, whole } from '../flag-values.js';

/** A member with much data may need long to start and to catch up. */
const TIMEOUT_MAX = 24 * 3_600_000;

export function addMachines(program: ReknitCommand): void {
  const { name, clientPort, agentPort, configDir, data } = INIT_DEFAULTS;
  const installed = `${configDir}/reknit.yaml`;
  program
    .command('init')
    .summary('Generate the files for a cluster of several machines')
    .description(
      'Writes a reknit.yaml for the fleet, a folder for each machine with the secret, a certificate and systemd units, and the files for Prometheus and Grafana. To add a machine, run it again with all machines that the cluster is to have. That updates the hosts in DIR/reknit.yaml, and changes no other existing file.',
    )
    .argument('[dir]', "the output directory; keep it off the cluster's machines", 'fleet')
    .requiredOption('--hosts <list>', 'NAME=ADDRESS of each machine, separated by commas', parseMachines)
    .option('--name <name>', `the name of the cluster (default: ${name})`, parseFleetName)
    .option('--remote-commands', 'allow --fleet and --host; whoever has the secret can then run programs on every machine')
    .option('--watch', 'let each machine watch its units and containers, as "reknit watch" does')
    .option('--page <channel>', 'page this channel, written as for "reknit watch" (repeatable)', repeated)
    .option('--heartbeat <url>', "call this dead man's switch every minute (repeatable)", repeated)
    .option('--insecure', 'do not use TLS; anyone on the network can then read and write')
    .option(
      '--client-port <port>',
      `the client port; peers use the next one (default: ${clientPort})`,
      whole('--client-port', 1, 65_534),
    )
    .option(
      '--agent-port <port>',
      `the agent's port; its metrics use the next one (default: ${agentPort})`,
      whole('--agent-port', 1, 65_534),
    )
    .option(
      '--config-dir <dir>',
      `the configuration directory on each machine (default: ${configDir})`,
      plainPath('--config-dir'),
    )
    .option('--data <dir>', `the data directory on each machine (default: ${data})`, plainPath('--data'))
    .option('--program <file>', `the path of reknit on each machine (default: ${INIT_DEFAULTS.program})`, plainPath('--program'))
    .json('init')
    .examples(
      'init --remote-commands --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3',
      'init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3,d=10.0.0.4',
      'init --watch --page file:slack-url --remote-commands --hosts a=10.0.0.1,b=10.0.0.2',
    )
    .runs(async (dir, options) => (await import('./init.js')).init(folderOf(dir), options));
  addInstall(program);
  addGrow(program);
  program
    .command('unit')
    .summary('Print a systemd unit for a reknit.yaml, or for the watch')
    .description(
      'Prints a unit that runs "reknit up" for this user, with the current directory, PATH and installation. It needs no root. To start it at boot and keep it after a logout, also run  loginctl enable-linger',
    )
    .option('-f, --file <file>', 'the reknit.yaml to run', 'reknit.yaml')
    .option('--data <dir>', 'the data directory (default: "data" of the file, else ".reknit")')
    .option('--host <name>', 'the name of this machine in the fleet')
    .option('--system', 'print a system unit, which runs as root; a file with  unit:  or  container:  needs that')
    .addOption(new Option('--watch', 'print a system unit that runs "reknit watch", without a file').conflicts(['file', 'host']))
    .examples(
      'unit > reknit.service && systemctl --user enable --now "$PWD/reknit.service"',
      'unit --watch | sudo tee /etc/systemd/system/reknit-watch.service',
    )
    .runs(async ({ file, watch, ...options }) => {
      const { userUnit, watchUnit } = await import('@reknit/operations/unit');
      process.stdout.write(watch === true ? watchUnit(options) : await userUnit(file, options));
      return EXIT.ok;
    });
  program
    .command('ports')
    .summary('List the ports to open in a firewall')
    .description('Lists the ports on which the machines of a reknit.yaml listen, and who must reach them. Nothing needs to run.')
    .option('-f, --file <file>', `the reknit.yaml (default: ./reknit.yaml, else fleet/reknit.yaml, else ${installed})`)
    .json('ports')
    .examples('ports', 'ports -f fleet/reknit.yaml --json')
    .runs(async ({ file = nearbyFile() ?? installed, json }) => (await import('./ports.js')).ports({ file, json }));
}

/** Inside the folder, its default name must not make a second cluster below it. */
const folderOf = (dir: string): string => (dir === 'fleet' && !existsSync(dir) ? (nearbyFleetFolder() ?? dir) : dir);

function addGrow(program: ReknitCommand): void {
  program
    .command('grow')
    .summary('Move the deployment of one machine into a fleet')
    .description(
      'Lets the empty fleet of "reknit install" take over what one of its machines runs on its own. With --prepare it writes DIR/grow.yaml or carries the later changes of the machine into it, copies the env files to the other hosts, and checks all hosts. Without it, it does that again, stops the old deployment, renames its file to FILE.before-growing, and deploys DIR/grow.yaml, which becomes DIR/reknit.yaml. If that fails, it starts the old deployment again. Databases keep their directories, and get their replicas afterwards, while the programs serve. The machine records each stage, so run it again after a failure or an interruption, from any copy of DIR. See docs/fleets.md#from-one-machine-to-three',
    )
    .argument('<host:file>', 'the host, and the whole path of the reknit.yaml that runs there')
    .argument('[dir]', 'the directory of "reknit init"', 'fleet')
    .option('--prepare', 'stop before the takeover')
    .option('--undo', 'stop what the fleet runs, and give the data and the file back to that machine')
    .option('--confirm <names>', 'accept the losses that a refusal has named; separate the names with commas', (text) =>
      text.split(','),
    )
    .option('--data <dir>', 'the data directory of that deployment (default: "data" of its file, else .reknit beside it)')
    .json('grow')
    .examples('grow a:/srv/shop/reknit.yaml --prepare', 'grow a:/srv/shop/reknit.yaml')
    .runs(async (origin, dir, options) => (await import('./grow.js')).grow(folderOf(dir), origin, options));
  program
    .command('takeover', { hidden: true })
    .requiredOption('--data <dir>')
    .runs(async ({ data }) => (await import('./grow.js')).takeover(data));
}

function addInstall(program: ReknitCommand): void {
  program
    .command('install')
    .summary('Install, extend or upgrade a cluster over ssh')
    .description(
      'Brings this version of Reknit and the files of "reknit init" to all machines, and starts them. It uses your ssh and its configuration, and sudo unless you log in as root. It checks all hosts and ports first. Run it again to continue after an interruption, to add a machine, to roll out settings or certificates, or to upgrade. Programs keep running, and it stops at the first unhealthy host. It never finishes an upgrade.',
    )
    .argument('[dir]', 'the directory of "reknit init"', 'fleet')
    .option('--user <name>', 'the user for ssh; it is remembered in the directory')
    .option('--ssh-config <file>', 'a file to use instead of ~/.ssh/config; it is remembered too')
    .option(
      '--tarball <file>',
      'install this instead of the running version (repeatable, one for each processor)',
      (file, files: string[] = []) => [...files, file],
    )
    .addOption(new Option('--back', 'return to the version from before the last upgrade').conflicts('tarball'))
    .option('--skip <hosts>', 'leave these hosts out, separated by commas', (list) => list.split(','))
    .option(
      '--force',
      "also replace what was changed on a host, and keep a copy of edited files; another cluster's files are never replaced",
    )
    .confirmsLoss()
    .option('--no-start', 'install without starting, to restore a backup first')
    .option('--timeout <duration>', 'how long to wait for a host to be healthy (default: 2m)', duration('--timeout', TIMEOUT_MAX))
    .option('--dry-run', 'check the hosts, show the plan, and change nothing')
    .json('install')
    .examples(
      'install',
      'install --user admin --dry-run',
      'install staging --tarball reknit-linux-arm64.tar.gz',
      'install --back',
    )
    .addHelpText(
      'after',
      '\nExit codes: 0 done, or a dry run; 1 a check or a host has failed; 2 wrong usage, or a mistake in the directory.',
    )
    .runs(async (dir, options) => (await import('./install.js')).install(folderOf(dir), options));
}
