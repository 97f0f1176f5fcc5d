// `reknit down`: stops everything of a data directory in order, whether `reknit up` and the agent still run or not.

import type { MoveStep } from '@reknit/fleet';
import { isStopping } from '@reknit/host/agent';
import { takeSystemd } from '@reknit/host/systemd';
import {
  announceStopping,
  awaitStoppingAgent,
  databaseWarnings,
  deploymentIn,
  isAgentRunning,
  nearestDirectory,
  SupervisedCluster,
  stopEvenIfMoved,
} from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { type Route, routeOf } from '@reknit/operations/fleet';
import { planStop } from '@reknit/operations/moves';
import { withContainersSettled } from '@reknit/operations/settle-containers';
import { dependenciesIn, type HostStop, stopFleet, stopOtherHost } from '@reknit/operations/stop-fleet';
import { confirmStop, warnOfOutages } from '../confirm-stop.js';
import { EXIT } from '../exit-codes.js';
import type { ConfirmFlag, RoutedFlags } from '../flag-values.js';
import { onlyWatches, WATCH_ENDED } from '../output/components.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { DRY_RUN, printMove } from '../output/moves.js';
import { terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';
import { userName } from '../user-name.js';

interface DownFlags extends RoutedFlags, ConfirmFlag {
  readonly dryRun?: boolean;
  readonly fleet?: boolean;
  readonly handover?: boolean;
  readonly yes?: boolean;
  /** The keeper of `up -d` got a stop signal, so nobody would read a refusal. */
  readonly onSignal?: boolean;
  /** The unit of a watch has no main process. systemd learns only from this command that all were killed, and then restarts it. */
  readonly failIfLost?: boolean;
}

const OUTCOMES: Readonly<Record<HostStop['outcome'], string>> = {
  planned: 'would stop',
  stopped: 'has stopped',
  'not-running': 'was stopped already',
  failed: 'may still run',
};

export async function down(flags: DownFlags): Promise<number> {
  const deployment = deploymentIn(nearestDirectory(flags.data));
  const { dataDir } = flags.remote?.declared ?? deployment;
  if (flags.failIfLost === true && !isStopping(dataDir) && !(await isAgentRunning(dataDir)))
    throw new OperationError(`the agent of ${dataDir} is gone, although nobody has stopped it`, 'see  reknit logs agent');
  const route = flags.fleet === true ? await routeOf(dataDir, { fleet: true }) : undefined;
  const result = await (route === undefined
    ? downHost({ ...deployment, dataDir }, deployment.dataDir, flags)
    : downFleet(dataDir, route, flags));
  if (flags.dryRun) terminalFor(flags).line(DRY_RUN);
  if (flags.json) jsonDocument<'down'>({ format: 1, dataDir, ...result, ...(flags.dryRun && { dryRun: true }) });
  return result.hosts?.some(({ outcome }) => outcome === 'failed') ? EXIT.failed : EXIT.ok;
}

type Result = Omit<Output<'down'>, 'format' | 'dataDir'>;

/** @param ownDir the data directory on this machine, even if another host is to stop */
async function downHost(deployment: ReturnType<typeof deploymentIn>, ownDir: string, flags: DownFlags): Promise<Result> {
  const { dryRun, remote, handover: handsOver = true } = flags;
  const { dataDir } = deployment;
  const [terminal, site, by] = [terminalFor(flags), remote ?? dataDir, `reknit down (${userName(flags)})`];
  const tell = (text: string): void => note(terminal, text);
  const stop = async (): ReturnType<typeof planStop> => {
    if (remote !== undefined) return { wasRunning: true, moves: await stopOtherHost(remote, { by, handsOver }, tell) };
    const moves: MoveStep[] = [];
    const options = { handsOver, onProgress: tell, onMoves: (steps: readonly MoveStep[]) => moves.push(...steps) };
    const shutDown = (): Promise<boolean> =>
      stopEvenIfMoved(deployment, () => SupervisedCluster.shutDown(deployment, by, tell, options));
    return { wasRunning: await withContainersSettled(dataDir, tell, shutDown), moves };
  };
  const systemd = remote === undefined && !dryRun ? takeSystemd(process.env) : undefined;
  await announceStopping(systemd, dataDir);
  // After a refusal systemd would kill everything.
  const isForced = systemd !== undefined || flags.onSignal === true;
  for (const text of await databaseWarnings(site, 'the host', { kind: 'stop', isForced, confirm: flags.confirm })) tell(text);
  const outages = await warnOfOutages(ownDir, { host: flags.host, handsOver });
  if (outages.length > 0 && !isForced && !(dryRun || flags.yes || flags.json)) await confirmStop();
  const { wasRunning, moves } = await (dryRun ? planStop(site, { handsOver }) : stop());
  for (const step of moves) printMove(terminal, step);
  const stopped = onlyWatches(deployment.config) ? WATCH_ENDED : `Stopped. The data is in ${dataDir}.`;
  const done = dryRun ? `  Everything in ${dataDir} would stop.` : `  ${stopped}`;
  terminal.line(wasRunning ? done : `  Nothing runs in ${dataDir}.`);
  const warned = outages.length > 0 && { outages };
  if (dryRun) return { ...warned, wasRunning, moves, components: dependenciesIn(site) };
  if (remote !== undefined) terminal.line('  To start it again, run  reknit up  on that host.');
  return { ...warned, wasRunning, ...(moves.length > 0 && { moves }) };
}

async function downFleet(dataDir: string, route: Route, { json, dryRun = false }: DownFlags): Promise<Result> {
  const terminal = terminalFor({ json });
  const by = `${userName()}@${route.own}`;
  const hosts = await stopFleet({ dataDir, route, by, dryRun, tell: (text) => note(terminal, text) });
  if (!dryRun) await awaitStoppingAgent(dataDir);
  for (const { host, outcome, detail } of hosts)
    terminal.line(`  Host ${host} ${OUTCOMES[outcome]}${detail === undefined ? '.' : `: ${detail}`}`);
  if (!dryRun) terminal.line('  To start the fleet again, start Reknit on each host.');
  return { wasRunning: true, hosts };
}
