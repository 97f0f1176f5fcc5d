// Declares `reknit init`, `unit` and `reknit ports`. What they do is loaded when they run.
import { existsSync } from 'node:fs';
import { INIT_DEFAULTS, parseFleetName, parseMachines, plainPath } from '@reknit/operations/machines';
import type { ReknitCommand } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { whole } from '../flag-values.js';

export function addMachines(program: ReknitCommand): void {
  const { name, clientPort, agentPort, configDir, data } = INIT_DEFAULTS;
  const installed = `${configDir}/reknit.yaml`;
  program
    .command('init')
    .summary('Generate the files for a cluster of several machines')
    .description(
      'Writes a folder for each machine with reknit.yaml, the secret, a certificate and systemd units, and the files for Prometheus and Grafana. It replaces no file. To add a machine, run it again with all machines that the cluster is to have.',
    )
    .argument('[dir]', "the output directory; keep it off the cluster's machines", 'fleet')
    .requiredOption('--hosts <list>', 'NAME=ADDRESS of each machine, separated by commas', parseMachines)
    .option('--name <name>', `the name of the cluster (default: ${name})`, parseFleetName)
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
    .examples('init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3', 'init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3,d=10.0.0.4')
    .runs(async (dir, options) => (await import('./init.js')).init(dir, options));
  program
    .command('unit')
    .summary('Print a systemd user unit for a reknit.yaml')
    .description(
      'Prints a unit that runs "reknit up" for this user, with the current directory, PATH and installation. It needs no root. To start it at boot and keep it after a logout, also run  loginctl enable-linger',
    )
    .option('-f, --file <file>', 'the reknit.yaml to run', 'reknit.yaml')
    .option('--data <dir>', 'the data directory (default: "data" of the file, else ".reknit")')
    .option('--host <name>', 'the name of this machine in the fleet')
    .examples('unit > reknit.service && systemctl --user enable --now "$PWD/reknit.service"')
    .runs(async ({ file, ...options }) => {
      process.stdout.write(await (await import('@reknit/operations/unit')).userUnit(file, options));
      return EXIT.ok;
    });
  program
    .command('ports')
    .summary('List the ports to open in a firewall')
    .description('Lists the ports on which the machines of a reknit.yaml listen, and who must reach them. Nothing needs to run.')
    .option('-f, --file <file>', `the reknit.yaml (default: ./reknit.yaml, else ${installed})`)
    .json('ports')
    .examples('ports', 'ports -f fleet/machines/a/reknit.yaml --json')
    .runs(async ({ file = existsSync('reknit.yaml') ? 'reknit.yaml' : installed, json }) =>
      (await import('./ports.js')).ports({ file, json }),
    );
}
