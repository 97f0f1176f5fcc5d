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
    .summary('write what each machine of a cluster needs')
    .description(
      'Writes a folder for each machine with reknit.yaml, the secret, a certificate and systemd units, and the files for Prometheus and Grafana. It replaces no file. To add a machine, run it again with all machines that the cluster is to have.',
    )
    .argument('[dir]', 'where the files are kept, off the machines', 'fleet')
    .requiredOption('--hosts <list>', 'NAME=ADDRESS of each machine, separated by commas', parseMachines)
    .option('--name <name>', `the name of the cluster (default: ${name})`, parseFleetName)
    .option('--insecure', 'no TLS: anybody on the network can read and write')
    .option(
      '--client-port <port>',
      `for clients; peers use the next one (default: ${clientPort})`,
      whole('--client-port', 1, 65_534),
    )
    .option(
      '--agent-port <port>',
      `for agents; their metrics use the next one (default: ${agentPort})`,
      whole('--agent-port', 1, 65_534),
    )
    .option('--config-dir <dir>', `where each machine will have its folder (default: ${configDir})`, plainPath('--config-dir'))
    .option('--data <dir>', `where each machine will keep its data (default: ${data})`, plainPath('--data'))
    .option('--program <file>', `where each machine has this command (default: ${INIT_DEFAULTS.program})`, plainPath('--program'))
    .json('init')
    .examples('init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3', 'init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3,d=10.0.0.4')
    .runs(async (dir, options) => (await import('./init.js')).init(dir, options));
  program
    .command('unit')
    .summary('print a systemd user unit for a reknit.yaml')
    .description(
      'Prints a unit that runs "reknit up" for this user, with the current directory, PATH and installation. It needs no root. To start it at boot and keep it after a logout, also run  loginctl enable-linger',
    )
    .option('-f, --file <file>', 'the file', 'reknit.yaml')
    .option('--data <dir>', 'the data directory (default: "data" of the file, else ".reknit")')
    .option('--host <name>', "which host of the file's fleet this machine is")
    .examples('unit > reknit.service && systemctl --user enable --now "$PWD/reknit.service"')
    .runs(async ({ file, ...options }) => {
      process.stdout.write(await (await import('@reknit/operations/unit')).userUnit(file, options));
      return EXIT.ok;
    });
  program
    .command('ports')
    .summary('list the ports for a firewall')
    .description('Lists the ports on which the machines of a reknit.yaml listen, and who must reach them. Nothing needs to run.')
    .option('-f, --file <file>', `the file (default: ./reknit.yaml, else ${installed})`)
    .json('ports')
    .examples('ports', 'ports -f fleet/machines/a/reknit.yaml --json')
    .runs(async ({ file = existsSync('reknit.yaml') ? 'reknit.yaml' : installed, json }) =>
      (await import('./ports.js')).ports({ file, json }),
    );
}
