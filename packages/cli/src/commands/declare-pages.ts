// Declares `reknit pages`. Its code is loaded when it runs.
import type { ReknitCommand } from '../command.js';

export function addPages(program: ReknitCommand): void {
  program
    .command('pages')
    .summary('Test the paging channels')
    .description('Tests the channels that page an operator.')
    .command('test')
    .summary('Send a test page through every channel')
    .description(
      'Sends a test page through every declared channel, calls every heartbeat URL, and reports the result of each. If an agent is running, it sends them with its own environment and files. Otherwise this command sends them, using --file.',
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
  $ reknit pages test --host b

Exit codes:
  0  every channel and heartbeat succeeded
  1  one failed, or no channel is declared
  2  the command line or the file is wrong
  3  no agent answers, and no file is named`,
    )
    .routes()
    .runs(async (options) => (await import('./pages.js')).pagesTest(options));
}
