// The part that `up` and `run` share: they run everything under one agent in the foreground and print its events, until a signal
// stops all of it in order.

import { isDeepStrictEqual } from 'node:util';
import { attempt, shellWord } from '@reknit/base';
import { componentsDirectory, exposedSecretWarning, type Goal, ownRemoval } from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';
import { type Systemd, takeSystemd } from '@reknit/host/systemd';
import {
  announceStopping,
  clusterIn,
  databaseWarnings,
  failedJobWarnings,
  hasCluster,
  type Layout,
  livesOn,
  NothingStarts,
  notesOnPages,
  type OpenSettings,
  readAgentConfig,
  runningWatch,
  SupervisedCluster,
  secretPath,
  warningsOfAgent,
  warningsOfEtcd,
} from '@reknit/operations/cluster';
import { reasonOf, sleep } from '@reknit/operations/common';
import { withContainersSettled } from '@reknit/operations/settle-containers';
import { restoreLimits } from '@reknit/programs';
import { createNodeDisk } from '@reknit/runtime/node';
import { EXIT } from '../exit-codes.js';
import { findWrappers } from '../invocation.js';
import { WATCH_ENDED } from '../output/components.js';
import { note } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import { printMove } from '../output/moves.js';
import { type CommandEnd, untilStopped } from '../stop-signal.js';
import { type Foreground, printersFor, showFailures, showReady } from './show-start.js';

type DeclaredKeyspaces = NonNullable<ClusterSettings['keyspaces']>;

export interface ForegroundOptions {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly settings: OpenSettings;
  /** The missing ones are created once the cluster serves. */
  readonly declaredKeyspaces?: DeclaredKeyspaces | undefined;
}

/** A service manager signals this command first and all other processes right after it. They must not be signalled twice. */
const GROUP_SIGNAL_MS = 200;
/** systemd hears that the service is ready after this time at the latest, because the agent looks after what is still starting. */
const READY_AFTER_MS_MAX = 15_000;

/** Node.js waits only for its own children. */
const NEEDS_INIT =
  'warning: Reknit is process 1 and cannot reap orphaned processes, which stay as zombies; use  docker run --init , or start it through tini';

export async function runInForeground(options: ForegroundOptions, show: Foreground): Promise<number> {
  try {
    return await run(options, show);
  } catch (error) {
    // The agent may learn of its removal, and stop, before this command has got its first answer.
    if (attempt(() => removalIn(options.dataDir)) === undefined) throw error;
    return concludeRemoval(options.dataDir, show);
  }
}

function concludeRemoval(dataDir: string, { terminal, json, isDetached }: Foreground): number {
  terminal.line(`  This host was removed from the fleet by ${removalIn(dataDir)?.by}, so everything here has stopped.`);
  if (json) jsonLine<'up'>({ kind: 'stopped', at: Date.now() });
  return isDetached === true ? EXIT.failed : EXIT.ok;
}

async function run(options: ForegroundOptions, show: Foreground): Promise<number> {
  const { dataDir, layout, settings, declaredKeyspaces = [] } = options;
  const { terminal, command, about } = show;
  const stop = untilStopped(() => livesOn(dataDir), show.isDetached === true ? [] : findWrappers());
  const systemd = takeSystemd(process.env);
  systemd?.feedWatchdog();
  const { say, tell, tellFailure } = printersFor(show, layout);
  terminal.line(`${terminal.paint.bold(command)}  ${about}`);
  terminal.line();
  const lostLimits = systemd === undefined ? [] : restoreLimits(createNodeDisk(), componentsDirectory(dataDir));
  [
    ...firstNotes(show, settings.host?.secretFile ?? secretPath(dataDir)),
    ...lostLimits,
    ...noteOnWatch(settings, dataDir),
  ].forEach(tell);
  // After a `scale` or an edit of the file, a service that systemd restarts must still take its agent back.
  const onOtherComponents = systemd === undefined ? 'refuse' : 'attach';
  const opening = { ...settings, onOtherComponents, keptBy: show.isDetached === true ? 'keeper' : 'command' } as const;
  const { cluster, agent, wasRunning } = await SupervisedCluster.open(dataDir, layout, opening, {
    onEvent: say,
    onNote: tell,
    onObstacle: tellFailure,
    ...stop.callbacks,
  });
  for (const text of await notesOnPages(dataDir, settings.pages, agent)) tell(text);
  if (agent === 'attached' && 'backup' in settings && !isDeepStrictEqual(settings.backup, readAgentConfig(dataDir)?.backup))
    tell('the running agent uses different backup settings than this file; change them with  reknit apply -f FILE');
  try {
    if (agent === 'started') await cluster.startGivenUp(command);
    const reportsOutcome = show.isDetached === true && agent === 'started';
    const isReady = cluster.settled(tell, { reportsOutcome, tellFailure }).catch((error: unknown) => {
      // A cluster that ran before this command can be watched and stopped from here in any state.
      if (!wasRunning || !(error instanceof NothingStarts)) throw error;
      tellFailure(reasonOf(error));
      return error.goal;
    });
    if (systemd !== undefined) void announceReady(systemd, isReady, stop.ended, tell);
    const hasKeyspaces = isReady.then(() => createKeyspaces(dataDir, declaredKeyspaces, tell));
    const isStarted = hasKeyspaces.then(() => warnAfterStart(dataDir, show, tell));
    // A host that has learnt of its removal is about to stop, and is never ready.
    const first = await Promise.race([isStarted.then(() => removalIn(dataDir) && stop.ended), stop.ended]);
    // If the agent is lost at this moment, only the table is missing.
    if (first === undefined)
      await showReady(cluster, agent, await isReady, show).catch((error: unknown) => tell(reasonOf(error)));
    if (first === undefined && show.isDetached === true) {
      cluster.close();
      return exitCodeOf(await isReady, await hasKeyspaces);
    }
  } catch (error) {
    showFailures(error, cluster, show);
    if (!wasRunning) await cluster.stop(`${command} after a failed start: ${reasonOf(error)}`);
    throw error;
  }
  const end = await stop.ended;
  const leftRunning = agent === 'attached' ? noteOnLeaving(end, dataDir, show) : undefined;
  if (leftRunning !== undefined) {
    cluster.close();
    tell(leftRunning);
    return EXIT.ok;
  }
  const announced = end.kind === 'signal' ? announceStop(systemd, dataDir, tell) : undefined;
  const code = await finish(cluster, end, show);
  await announced;
  return code;
}

/** Neither a lost connection to a second terminal nor the end of a look at a running watch may stop what was running before. */
function noteOnLeaving(end: CommandEnd, dataDir: string, { onlyWatches }: Foreground): string | undefined {
  if (end.kind !== 'signal') return undefined;
  if (onlyWatches === true) return 'the watch goes on in the background, until  reknit down';
  return end.cause === 'SIGHUP' ? livesOn(dataDir) : undefined;
}

const exitCodeOf = ({ state }: Goal, hasKeyspaces: boolean): number =>
  state === 'reached' && hasKeyspaces ? EXIT.ok : EXIT.failed;

function removalIn(dataDir: string): ReturnType<typeof ownRemoval> {
  const config = readAgentConfig(dataDir);
  return config && ownRemoval(config);
}

/** It runs beside the stop, which a signal demands at once. */
async function announceStop(systemd: Systemd | undefined, dataDir: string, tell: (text: string) => void): Promise<void> {
  await announceStopping(systemd, dataDir);
  for (const text of await databaseWarnings(dataDir, 'the host', { kind: 'stop', isForced: true }).catch(() => [])) tell(text);
}

function firstNotes({ hint }: Foreground, secretFile: string): readonly string[] {
  const exposed = exposedSecretWarning(secretFile);
  return [hint, process.pid === 1 ? NEEDS_INIT : undefined, exposed && `warning: ${exposed}`].filter(
    (text) => text !== undefined,
  );
}

function noteOnWatch({ isOfWatch, watch: asked, components = [] }: OpenSettings, dataDir: string): readonly string[] {
  const overlaps = asked !== undefined || components.some(({ policy }) => policy.isOwned);
  const watch = overlaps && isOfWatch !== true ? runningWatch() : undefined;
  return watch === undefined || watch === dataDir
    ? []
    : [`"reknit watch" still runs beside this; end it with  reknit down --data ${shellWord(watch)}`];
}

/** In the foreground an incident tells of a failing etcd, but `up -d` has returned by then. */
async function warnAfterStart(dataDir: string, { isDetached }: Foreground, tell: (text: string) => void): Promise<undefined> {
  for (const text of await warningsOfAgent(dataDir)) tell(text);
  for (const text of await failedJobWarnings(dataDir, 'all that run')) tell(text);
  if (isDetached === true) for (const text of await warningsOfEtcd(dataDir)) tell(text);
}

/** Returns whether they are as declared. A failure is only told, because the members and components that run must not be stopped for it. */
async function createKeyspaces(dataDir: string, declared: DeclaredKeyspaces, tell: (text: string) => void): Promise<boolean> {
  if (declared.length === 0 || (readAgentConfig(dataDir)?.nodes.length ?? 0) === 0) return true;
  const { createDeclaredKeyspaces } = await import('@reknit/operations/keyspaces');
  try {
    for (const name of await createDeclaredKeyspaces(clusterIn(dataDir), declared)) tell(`created the keyspace ${name}`);
    return true;
  } catch (error) {
    tell(`warning: the keyspaces are not as declared: ${reasonOf(error)}; then run  reknit apply -f FILE`);
    return false;
  }
}

async function announceReady(
  systemd: Systemd,
  settled: Promise<unknown>,
  ended: Promise<CommandEnd>,
  tell: (text: string) => void,
): Promise<void> {
  const outcome = await Promise.race([settled.then(() => undefined), sleep(READY_AFTER_MS_MAX), ended]).catch(() => 'failed');
  if (outcome !== undefined) return;
  const cause = await systemd.notify('--ready', '--status=The agent runs; see  reknit status');
  if (cause !== undefined) tell(`cannot send READY=1 to systemd: ${cause}; put systemd-notify in PATH, or use Type=exec`);
}

async function finish(cluster: SupervisedCluster, end: CommandEnd, show: Foreground): Promise<number> {
  const { terminal, json, command, isDetached } = show;
  if (end.kind === 'failed') throw end.error;
  const hasNodes = hasCluster(cluster.layout);
  if (end.kind === 'elsewhere') {
    cluster.close();
    if (removalIn(cluster.dataDir) !== undefined) return concludeRemoval(cluster.dataDir, show);
    terminal.line(`  ${hasNodes ? 'The cluster' : 'It'} was stopped by another command.`);
  } else {
    terminal.line();
    if (!cluster.onlyWatches && show.onlyWatches !== true)
      terminal.line(hasNodes ? '  Stopping the nodes gracefully…' : '  Stopping gracefully…');
    cluster.announceStop(command);
    if (end.cause === 'SIGTERM') await sleep(GROUP_SIGNAL_MS);
    const tell = (text: string): void => note(terminal, text);
    await withContainersSettled(cluster.dataDir, tell, () =>
      cluster.stop(command, {
        onProgress: tell,
        onMoves: (steps) => {
          for (const step of steps) printMove(terminal, step);
        },
      }),
    );
    terminal.line(`  ${farewellOf(cluster, show)}`);
  }
  if (json) jsonLine<'up'>({ kind: 'stopped', at: Date.now() });
  return isDetached === true && removalIn(cluster.dataDir) !== undefined ? EXIT.failed : EXIT.ok;
}

function farewellOf({ onlyWatches, dataDir }: SupervisedCluster, show: Foreground): string {
  if (show.onlyWatches === true) return WATCH_ENDED;
  return onlyWatches
    ? 'Monitoring has stopped; the process is still running.'
    : `Stopped. The data is in ${dataDir}; the same command starts it again.`;
}
