// `reknit down`: stops everything of a data directory in order, whether `reknit up` and the agent still run or not.

import { originIn } from '@reknit/host/agent';
import { takeSystemd } from '@reknit/host/systemd';
import {
  announceStopping,
  databaseWarnings,
  deploymentIn,
  nearestDirectory,
  type Site,
  SupervisedCluster,
} from '@reknit/operations/cluster';
import { planStop } from '@reknit/operations/moves';
import { dependenciesIn, stopComponents, stopOtherHost } from '@reknit/operations/stop-fleet';
import type { MoveStep } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import type { HostFlag } from '../flag-values.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { DRY_RUN, printMove } from '../output/moves.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

interface DownFlags extends HostFlag {
  readonly data?: string;
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly fleet?: boolean;
  readonly handover?: boolean;
  /** The `down --fleet` of 0.3.0 sends this to each host, for each stage of its stop. */
  readonly only?: string;
}

export async function down(flags: DownFlags): Promise<number> {
  const { data, json = false, dryRun = false, fleet, only, remote, handover: handsOver = true } = flags;
  const terminal = terminalFor({ json });
  const deployment = deploymentIn(nearestDirectory(data));
  const { dataDir } = remote?.declared ?? deployment;
  const site = remote ?? dataDir;
  const code = fleet === true ? await (await import('./down-fleet.js')).downFleet(dataDir, { json, dryRun }) : undefined;
  if (code !== undefined) return code;
  if (dryRun) return await showPlan(site, dataDir, { json, handsOver });
  const by = `reknit down (${userName(flags)})`;
  if (only !== undefined) return await stopComponents(site, only.split(','), by).then(() => EXIT.ok);
  const systemd = remote === undefined ? takeSystemd(process.env) : undefined;
  await announceStopping(systemd, dataDir);
  // After a refusal systemd would kill everything.
  for (const text of await databaseWarnings(site, 'the host', systemd === undefined ? 'refuse' : 'warn')) note(terminal, text);
  const tell = (text: string): void => note(terminal, text);
  const moves: MoveStep[] = [];
  const options = { handsOver, onProgress: tell, onMoves: (steps: readonly MoveStep[]) => moves.push(...steps) };
  if (remote !== undefined) options.onMoves(await stopOtherHost(remote, { by, handsOver }, tell));
  const wasRunning = remote !== undefined || (await SupervisedCluster.shutDown(deployment, by, tell, options));
  for (const step of moves) printMove(terminal, step);
  terminal.line(wasRunning ? `  Stopped. The data is in ${dataDir}.` : `  Nothing runs in ${dataDir}.`);
  if (remote ?? originIn(process.env)) terminal.line('  To start it again, run  reknit up  on that host.');
  if (json) jsonDocument<'down'>({ format: 1, dataDir, wasRunning, ...(moves.length > 0 && { moves }) });
  return EXIT.ok;
}

async function showPlan(
  site: Site,
  dataDir: string,
  { json, handsOver }: Record<'json' | 'handsOver', boolean>,
): Promise<number> {
  const terminal = terminalFor({ json });
  for (const text of await databaseWarnings(site, 'the host')) note(terminal, text);
  const { wasRunning, moves } = await planStop(site, { handsOver });
  for (const step of moves) printMove(terminal, step);
  terminal.line(wasRunning ? `  Everything in ${dataDir} would stop.` : `  Nothing runs in ${dataDir}.`);
  terminal.line(DRY_RUN);
  if (json) jsonDocument<'down'>({ format: 1, dataDir, wasRunning, dryRun: true, moves, components: dependenciesIn(site) });
  return EXIT.ok;
}
