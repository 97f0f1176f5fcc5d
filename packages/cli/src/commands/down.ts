// `reknit down`: stops everything of a data directory in order, whether `reknit up` and the agent still run or not.
import { originIn } from '@reknit/host/agent';
import { takeSystemd } from '@reknit/host/systemd';
import {
  announceStopping,
  databaseWarnings,
  deploymentIn,
  nearestDirectory,
  SupervisedCluster,
} from '@reknit/operations/cluster';
import { planStop } from '@reknit/operations/moves';
import { dependenciesIn, stopComponents } from '@reknit/operations/stop-fleet';
import type { MoveStep } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { DRY_RUN, printMove } from '../output/moves.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

interface DownFlags {
  readonly data?: string;
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly fleet?: boolean;
  readonly handover?: boolean;
  /** `down --fleet` sends this to each host, for each stage of its stop. */
  readonly only?: string;
}

export async function down({
  data,
  json = false,
  dryRun = false,
  fleet,
  only,
  handover: handsOver = true,
}: DownFlags): Promise<number> {
  const terminal = terminalFor({ json });
  const deployment = deploymentIn(nearestDirectory(data));
  const { dataDir } = deployment;
  const code = fleet === true ? await (await import('./down-fleet.js')).downFleet(dataDir, { json, dryRun }) : undefined;
  if (code !== undefined) return code;
  if (dryRun) return await showPlan(dataDir, { json, handsOver });
  const by = `reknit down (${userName()})`;
  if (only !== undefined) return await stopComponents(dataDir, only.split(','), by).then(() => EXIT.ok);
  const systemd = takeSystemd(process.env);
  await announceStopping(systemd, dataDir);
  // After a refusal systemd would kill everything.
  for (const text of await databaseWarnings(dataDir, 'the host', systemd === undefined ? 'refuse' : 'warn')) note(terminal, text);
  const tell = (text: string): void => note(terminal, text);
  const moves: MoveStep[] = [];
  const options = { handsOver, onProgress: tell, onMoves: (steps: readonly MoveStep[]) => moves.push(...steps) };
  const wasRunning = await SupervisedCluster.shutDown(deployment, by, tell, options);
  for (const step of moves) printMove(terminal, step);
  terminal.line(wasRunning ? `  Stopped. The data is in ${dataDir}.` : `  Nothing runs in ${dataDir}.`);
  if (originIn(process.env) !== undefined) terminal.line('  To start it again, run  reknit up  on that host.');
  if (json) jsonDocument<'down'>({ format: 1, dataDir, wasRunning, ...(moves.length > 0 && { moves }) });
  return EXIT.ok;
}

async function showPlan(dataDir: string, { json, handsOver }: Record<'json' | 'handsOver', boolean>): Promise<number> {
  const terminal = terminalFor({ json });
  for (const text of await databaseWarnings(dataDir, 'the host')) note(terminal, text);
  const { wasRunning, moves } = await planStop(dataDir, { handsOver });
  for (const step of moves) printMove(terminal, step);
  terminal.line(wasRunning ? `  Everything in ${dataDir} would stop.` : `  Nothing runs in ${dataDir}.`);
  terminal.line(DRY_RUN);
  if (json) jsonDocument<'down'>({ format: 1, dataDir, wasRunning, dryRun: true, moves, components: dependenciesIn(dataDir) });
  return EXIT.ok;
}
