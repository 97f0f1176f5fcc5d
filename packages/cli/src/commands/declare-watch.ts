// Declares `reknit watch`. Its code is loaded when it runs.
import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { repeated, whole } from '../flag-values.js';

const OF_THE_AGENT = ['detach', 'enable', 'dashboardPort', 'metricsPort', 'page', 'heartbeat', 'ignore', 'unignore'];

export function addWatch(program: ReknitCommand): void {
  program
    .command('watch')
    .summary('Show and page what is broken on this machine, and why')
    .description(
      'Finds the services and timers under systemd and Docker, and checks disks and certificates. Says what is broken and why, and keeps watching, so that pages, "reknit status", "why", "logs", "incidents" and the dashboard work. It needs no file, and restarts nothing. Channels and ignored names are kept in the data directory, and a running watch takes them up at once. Run it as root to read the journal and Docker; otherwise it says what it cannot see.',
    )
    .addOption(new Option('--once', 'print the result and exit').conflicts(OF_THE_AGENT))
    .addOption(
      new Option('--print', 'print a reknit.yaml of this watch, to which you can add probes and repairs').conflicts([
        ...OF_THE_AGENT,
        'once',
        'json',
      ]),
    )
    .option('-d, --detach', 'keep watching in the background, until  reknit down')
    .addOption(
      new Option('--enable', 'keep watching as a systemd unit, which starts at every boot').conflicts(['detach', 'json']),
    )
    .addOption(
      new Option('--disable', 'end the watch, and remove its unit').conflicts([...OF_THE_AGENT, 'once', 'print', 'json']),
    )
    .option('--page <channel>', 'test this channel, and page it instead of the earlier ones (repeatable)', repeated)
    .option('--no-page', 'remove all channels')
    .option('--heartbeat <url>', "call this dead man's switch every minute, instead of the earlier ones (repeatable)", repeated)
    .option('--no-heartbeat', 'remove all heartbeats')
    .option('--ignore <name>', 'leave out a service, a mount point or a certificate; * matches any text (repeatable)', repeated)
    .option('--unignore <name>', 'watch it again (repeatable)', repeated)
    .option('--handshakes', 'read the certificates of local TLS listeners again')
    .option('--no-handshakes', 'never connect to a local TLS listener to read its certificate')
    .option('--data <dir>', 'the data directory (default: /var/lib/reknit-watch for root, else ~/.local/state/reknit/watch)')
    .option(
      '--dashboard-port <port>',
      'port of the dashboard (default: the first free one from 7470)',
      whole('--dashboard-port', 1, 65_535),
    )
    .option(
      '--metrics-port <port>',
      'port of the metrics on 127.0.0.1 (default: any free one)',
      whole('--metrics-port', 1, 65_535),
    )
    .addOption(new Option('--in-background').hideHelp())
    .addOption(new Option('--take-over').hideHelp())
    .option('--json', 'print JSON (see schemas/watch.schema.json); without --once, the lines of "reknit up --json" follow')
    .examples(
      'watch --once',
      'watch --enable --page file:/root/slack-url',
      'watch --ignore apt-daily',
      'watch --print > reknit.yaml',
    )
    .addHelpText(
      'after',
      `
Channels:
  https://…          a webhook; the format of Slack, ntfy, Telegram and the like follows from the address
  file:PATH          a file that holds the URL, which keeps it out of your shell's history and sudo's log
  env:NAME           a variable that holds the URL
  mailto:ADDRESS     e-mail through the mail server of this machine
  command:PROGRAM    a program that reads each page as JSON
Further fields of "pages:" follow after spaces, such as 'https://ntfy.example.com/ops format=ntfy'.

Exit codes:
  0  no failure was found, or the watch was started, changed or stopped
  1  a channel has refused its test; with --once: something is broken, is stopped or has a warning, or an owner that runs does not answer
  2  invalid arguments
  3  neither systemd nor Docker answers`,
    )
    .runs(async (options) => (await import('./watch.js')).watch(options));
}
