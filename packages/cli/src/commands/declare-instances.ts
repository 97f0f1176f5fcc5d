// Declares `reknit logs`, `stop`, `start`, `exec`, `switchover`, `copies` and `passwords`. Their code is loaded when they run.
import { invalidError } from '@reknit/operations/common';
import type { ReknitCommand } from '../command.js';
import { moment, whole } from '../flag-values.js';

const EXIT_CODES = 'Exit code 0: done, or nothing to do; 1: failed for an instance; 3: no agent answers.';

const SEVERAL_NAMES = 'for example web or web-1; several are taken in turn';

function addExec(program: ReknitCommand): void {
  program
    .command('exec')
    .summary('Run a command with the environment of a component')
    .description(
      "Runs a command on this host with the variables, the working directory and the user of a component, which need not be running. The command is not supervised, and the component's limits do not apply. Beside a database, psql, pg_dump and redis-cli connect to it. The exit code is that of the command, or 126 or 127 if it cannot be started.",
    )
    .usage('[options] <name> [--] <command...>')
    .argument('<name>', 'an instance, or a component for its primary or first instance')
    .argument('<command...>', 'the program and its arguments')
    .locates()
    .endsOptionsAfter(1)
    .examples('exec web python manage.py createsuperuser', 'exec db psql', "exec web-2 -- sh -c 'echo $PORT'")
    .runs(async (name, command) => (await import('./exec.js')).exec(name, command));
}

export function addInstances(program: ReknitCommand): void {
  program
    .command('logs')
    .summary('Show the logs of instances and members')
    .description(
      'Shows the logs on this host, including rotated files. They are merged by the times that the programs write into their lines; a log without times appears as one block. No agent needs to run.',
    )
    .argument('[name...]', 'components, instances, members, or "agent" (default: all instances and members)')
    .option('-f, --follow', 'keep printing new lines')
    .option('-n, --lines <n>', 'show the last N lines of each log (default: 50, or all with --since)', whole('--lines', 0, 1e9))
    .option('--since <time>', 'show only lines after this time, for example 10m or "2030-01-31 14:05"', moment('--since'))
    .locates()
    .option('--json', 'print one JSON object per line (see schemas/logs.schema.json)')
    .examples('logs', 'logs -f web worker', 'logs -n 200 web-1', 'logs --since 10m agent')
    .routes({ byTarget: true })
    .asksAnyHost()
    .hook('preAction', ({ args }) => {
      const file = args.find((name) => /\.ya?ml$/.test(name));
      if (file !== undefined) throw invalidError('here -f means --follow', `name the file with  --file ${file}`);
    })
    .runs(async (names, options) => (await import('./logs.js')).logs(names, options));
  program
    .command('stop')
    .summary('Stop a component or an instance')
    .description(`Stops instances gracefully, and keeps them down until "reknit start" or the next "reknit down". ${EXIT_CODES}`)
    .argument('<name...>', SEVERAL_NAMES)
    .confirmsLoss()
    .locates()
    .json('instances')
    .examples('stop web', 'stop web worker', 'stop web-2 --json')
    .routes({ byTarget: true })
    .runs(async ([name], options) => (await import('./stop-start.js')).stop(name, options));
  program
    .command('start')
    .summary('Start a stopped component or instance')
    .description(`Starts and verifies instances that are stopped, failed or finished. Running ones are left alone. ${EXIT_CODES}`)
    .argument('<name...>', SEVERAL_NAMES)
    .option('--verbose', 'print each step')
    .locates()
    .json('instances')
    .examples('start web', 'start web-2 --json')
    .routes({ byTarget: true })
    .runs(async ([name], options) => (await import('./stop-start.js')).start(name, options));
  addExec(program);
  program
    .command('switchover')
    .summary('Make a replica the primary of a database')
    .description(
      'Ends the writes of the primary, waits until a replica has all of them, and promotes that replica. It is refused if the primary has something that does not replicate, such as unlogged tables, unless --confirm gives that up. It works on any host of the database. Exit code 0: the new primary has taken a write; 1: refused or failed; 3: no agent answers.',
    )
    .argument('<name>', 'a component with  driver: postgres  or  driver: redis')
    .option('--to <host>', 'the host or instance to promote (default: the most advanced replica)')
    .option('--dry-run', 'only name what does not replicate')
    .confirmsLoss()
    .locates()
    .json('switchover')
    .examples('switchover db', 'switchover db --to b', 'switchover db --confirm db')
    .routes()
    .runs(async (name, options) => (await import('./switchover.js')).switchover(name, options));
  program
    .command('copies')
    .summary('Compare the copies of a database, and decide on a kept one')
    .description(
      'Shows how far the data of each instance reach. Reknit does not overwrite a copy that may hold acknowledged writes which the primary lacks: it keeps that copy until you promote or discard it. Both choices state their loss, and change nothing without --yes. It works on any host of the database. Exit code 0: listed, or done and verified; 1: refused or failed; 3: no agent answers.',
    )
    .argument('<name>', 'a component with  driver: postgres  or  driver: redis')
    .option('--promote <instance>', 'make this kept copy the primary, and give up what only the present primary has')
    .option(
      '--discard <instance>',
      "replace this kept or hand-written copy with the primary's data, or go on without its missing volume",
    )
    .option('-y, --yes', 'accept the loss')
    .locates()
    .json('copies')
    .examples('copies db', 'copies db --discard db-2 --yes')
    .routes()
    .runs(async (name, options) => (await import('./copies.js')).copies(name, options));
  program
    .command('passwords')
    .summary('Compare and set the declared passwords of a database')
    .description(
      'Shows whether the servers have the passwords that the env files of their hosts declare. With --set they get them, without a restart; that is refused while the hosts declare different ones. A user without a password stays without one, and open sessions go on. Exit code 0: none differs; 1: one differs, or the change was refused; 3: no agent answers.',
    )
    .argument('<name>', 'a component with  driver: postgres  or  driver: redis')
    .option('--set', 'give the servers the declared passwords')
    .option('--force', 'with --set, go on without the hosts and the servers that do not answer')
    .locates()
    .json('passwords')
    .examples('passwords db', 'passwords db --set')
    .routes()
    .runs(async (name, options) => (await import('./passwords.js')).passwords(name, options));
}
