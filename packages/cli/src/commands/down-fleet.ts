// `reknit down --fleet`.
import { routeOf } from '@reknit/operations/fleet';
import { type HostStop, stopFleet } from '@reknit/operations/stop-fleet';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { DRY_RUN } from '../output/moves.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

const OUTCOMES: Readonly<Record<HostStop['outcome'], string>> = {
  planned: 'would stop',
  stopped: 'has stopped',
  'not-running': 'was stopped already',
  failed: 'may still run',
};

/** @returns the exit code, or undefined if the fleet has no other host */
export async function downFleet(
  dataDir: string,
  { json, dryRun }: Record<'json' | 'dryRun', boolean>,
): Promise<number | undefined> {
  const terminal = terminalFor({ json });
  const route = await routeOf(dataDir, { fleet: true });
  if (route === undefined) return undefined;
  const hosts = await stopFleet({
    dataDir,
    route,
    by: `${userName()}@${route.own}`,
    dryRun,
    tell: (text) => note(terminal, text),
  });
  for (const { host, outcome, detail } of hosts)
    terminal.line(`  Host ${host} ${OUTCOMES[outcome]}${detail === undefined ? '.' : `: ${detail}`}`);
  terminal.line(dryRun ? DRY_RUN : '  To start the fleet again, start Reknit on each host.');
  if (json) jsonDocument<'down'>({ format: 1, dataDir, wasRunning: true, hosts, ...(dryRun && { dryRun }) });
  return hosts.some(({ outcome }) => outcome === 'failed') ? EXIT.failed : EXIT.ok;
}
