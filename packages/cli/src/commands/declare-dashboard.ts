// Declares `reknit dashboard`. Its code is loaded when it runs.
import type { ReknitCommand } from '../command.js';

export function addDashboard(program: ReknitCommand): void {
  program
    .command('dashboard')
    .summary('Print a log-in link for the dashboard')
    .description(
      'Prints a link that logs a browser in to the dashboard of this host\'s agent. The link holds a token, so treat it as a password. It is valid for 12 hours, or until the agent exits. Where you ran "reknit init", it opens a tunnel to a host over ssh, until Ctrl-C.',
    )
    .option('--read-only', 'print a link that cannot approve, restart, pause or roll back')
    .locates()
    .asksAnyHost()
    .json('dashboard')
    .examples('dashboard', 'dashboard --read-only')
    .runs(async (options) => (await import('./dashboard.js')).dashboard(options));
}
