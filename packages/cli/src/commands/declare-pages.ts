// Declares `reknit pages`. Its code is loaded when it runs.
import type { ReknitCommand } from '../command.js';

export function addPages(program: ReknitCommand): void {
  program
    .command('pages')
    .description('test the channels that page a person')
    .command('test')
    .summary('send a test page through every channel')
    .description(
      'Sends a test page through every declared channel, calls every heartbeat, and reports for each whether it was accepted. A running agent sends them, with its own environment and files. Without an agent this command sends those of --file.',
    )
    .option('-f, --file <file>', 'test the channels of this reknit.yaml (default: those of the running agent)')
    .option('--data <dir>', 'the data directory (default: REKNIT_DATA, else that of the file, ./.reknit or the last "reknit up")')
    .json('pages')
    .addHelpText(
      'after',
      `
Examples:
  $ reknit pages test
  $ reknit pages test -f reknit.yaml --json

Exit codes:
  0  every channel and heartbeat has accepted
  1  one has not, or no channel is declared
  2  the command line or the file is wrong
  3  no agent answers, and no file is named`,
    )
    .runs(async (options) => (await import('./pages.js')).pagesTest(options));
}
