// The part that `up` and `run` share: they run everything under one agent in the foreground and print its events, until a signal
// stops all of it in order.

import { isDeepStrictEqual } from 'node:util';
import { attempt, shellWord } from '@reknit/base';
import { means } from '@reknit/base/codes';
import { restoreLimits } from '@reknit/drivers';
import { componentsDirectory, exposedSecretWarning, ownRemoval } from '@reknit/host/agent';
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
  notesOnPages,
  type OpenSettings,
  readAgentConfig,
  readLastUp,
  SupervisedCluster,
  secretPath,
  warningsOfAgent,
  warningsOfEtcd,
  withoutWrites,
} from '@reknit/operations/cluster';
import { reasonOf, sleep } from '@reknit/operations/common';
import type { EngineEvent, SubjectStatus } from '@reknit/recovery';
import { createNodeDisk } from '@reknit/runtime/node';
import { EXIT } from '../exit-codes.js';
import { findWrappers } from '../invocation.js';
import { causeLines } from '../output/causes.js';
import { instanceRows, instanceTable } from '../output/components.js';
import { note, printEvent } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import { printMove } from '../output/moves.js';
import type { Terminal } from '../output/terminal.js';
import { type CommandEnd, untilStopped } from '../stop-signal.js';
import { nodeRows, nodeTable } from './member-table.js';

type DeclaredKeyspaces = NonNullable<ClusterSettings['keyspaces']>;

export interface ForegroundOptions {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly settings: OpenSettings;
  /** The missing ones are created once the cluster serves. */
  readonly declaredKeyspaces?: DeclaredKeyspaces | undefined;
}

export interface Foreground {
  /** The command as it was typed, for messages. */
  readonly command: string;
  readonly about: string;
  readonly terminal: Terminal;
  readonly json: boolean;
  /** A hint to print before anything starts. */
  readonly hint?: string | undefined;
  /** It has no terminal, and exits once everything is ready. The agent's keeper then takes its place. */
  readonly isDetached?: boolean;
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
  const { terminal, json, command, about } = show;
  const stop = untilStopped(() => livesOn(dataDir), show.isDetached === true ? [] : findWrappers());
  const systemd = takeSystemd(process.env);
  systemd?.feedWatchdog();
  // A private store is mentioned only when it has an incident.
  const isRoutine = (event: EngineEvent): boolean =>
    layout.privateStore !== undefined &&
    event.about.kind === 'decision' &&
    (layout.nodes.some(({ name }) => name === event.subject) || means(event, 'incident.controller-elected'));
  const say = (event: EngineEvent): void => {
    if (json) jsonLine<'up'>({ kind: 'event', event });
    else if (!isRoutine(event)) printEvent(terminal, event);
  };
  terminal.line(`${terminal.paint.bold(command)}  ${about}`);
  terminal.line();
  const tell = (text: string): void => (json ? jsonLine<'up'>({ kind: 'note', at: Date.now(), text }) : note(terminal, text));
  const lostLimits = systemd === undefined ? [] : restoreLimits(createNodeDisk(), componentsDirectory(dataDir));
  [...firstNotes(show, settings.host?.secretFile ?? secretPath(dataDir)), ...lostLimits].forEach(tell);
  // After a `scale` or an edit of the file, a service that systemd restarts must still take its agent back.
  const onOtherComponents = systemd === undefined ? 'refuse' : 'attach';
  const opening = { ...settings, onOtherComponents, keptBy: show.isDetached === true ? 'keeper' : 'command' } as const;
  const { cluster, agent, wasRunning } = await SupervisedCluster.open(dataDir, layout, opening, {
    onEvent: say,
    onNote: tell,
    ...stop.callbacks,
  });
  for (const text of await notesOnPages(dataDir, settings.pages, agent)) tell(text);
  if (agent === 'attached' && 'backup' in settings && !isDeepStrictEqual(settings.backup, readAgentConfig(dataDir)?.backup))
    tell('the running agent uses different backup settings than this file; change them with  reknit apply -f FILE');
  try {
    if (agent === 'started') await cluster.startGivenUp(command);
    const reportsOutcome = show.isDetached === true && agent === 'started';
    const isReady = cluster.settled(tell, { reportsOutcome }).catch((error: unknown) => {
      if (!wasRunning) throw error;
      // A cluster that ran before this command can be watched and stopped from here in any state.
      tell(reasonOf(error));
    });
    if (systemd !== undefined) void announceReady(systemd, isReady, stop.ended, tell);
    const hasKeyspaces = isReady.then(() => createKeyspaces(dataDir, declaredKeyspaces, tell));
    const isStarted = hasKeyspaces.then(() => warnAfterStart(dataDir, show, tell));
    // A host that has learnt of its removal is about to stop, and is never ready.
    const first = await Promise.race([isStarted.then(() => removalIn(dataDir) && stop.ended), stop.ended]);
    // If the agent is lost at this moment, only the table is missing.
    if (first === undefined) await showReady(cluster, agent, show).catch((error: unknown) => tell(reasonOf(error)));
    if (first === undefined && show.isDetached === true) {
      const code = await concludeStart(cluster, hasKeyspaces, terminal);
      cluster.close();
      return code;
    }
  } catch (error) {
    if (!wasRunning) await cluster.stop(`${command} after a failed start: ${reasonOf(error)}`);
    throw error;
  }
  const end = await stop.ended;
  // A lost connection to a second terminal must not stop what was running before that one was opened.
  if (agent === 'attached' && end.kind === 'signal' && end.cause === 'SIGHUP') {
    cluster.close();
    tell(livesOn(dataDir));
    return EXIT.ok;
  }
  const announced = end.kind === 'signal' ? announceStop(systemd, dataDir, tell) : undefined;
  const code = await finish(cluster, end, show);
  await announced;
  return code;
}

function removalIn(dataDir: string): ReturnType<typeof ownRemoval> {
  const config = readAgentConfig(dataDir);
  return config && ownRemoval(config);
}

/** It runs beside the stop, which a signal demands at once. */
async function announceStop(systemd: Systemd | undefined, dataDir: string, tell: (text: string) => void): Promise<void> {
  await announceStopping(systemd, dataDir);
  for (const text of await databaseWarnings(dataDir, 'the host', 'warn').catch(() => [])) tell(text);
}

function firstNotes({ hint }: Foreground, secretFile: string): readonly string[] {
  const exposed = exposedSecretWarning(secretFile);
  return [hint, process.pid === 1 ? NEEDS_INIT : undefined, exposed && `warning: ${exposed}`].filter(
    (text) => text !== undefined,
  );
}

/** In the foreground an incident tells of a failing etcd, but `up -d` has returned by then. */
async function warnAfterStart(dataDir: string, { isDetached }: Foreground, tell: (text: string) => void): Promise<undefined> {
  for (const text of await warningsOfAgent(dataDir)) tell(text);
  for (const text of await failedJobWarnings(dataDir, 'all that run')) tell(text);
  if (isDetached === true) for (const text of await warningsOfEtcd(dataDir)) tell(text);
}

/** Returns the exit code. Each failure is printed last, because its events may have scrolled away. */
async function concludeStart(cluster: SupervisedCluster, hasKeyspaces: Promise<boolean>, terminal: Terminal): Promise<number> {
  if (!(await hasKeyspaces)) return EXIT.failed;
  const status = await cluster.agentStatus().catch(() => undefined);
  const hasFailed = ({ state, incident, escalated }: SubjectStatus): boolean =>
    state === 'halted' || state === 'waiting' || escalated !== undefined || (state !== 'living' && incident !== undefined);
  const failed = status?.subjects.filter(hasFailed) ?? [];
  for (const { subject, rootCause, state, reason = state } of failed) {
    const about = `${subject} has failed`;
    for (const line of ['', ...(rootCause ? causeLines(terminal.paint, about, rootCause) : [`  ${about}: ${reason}`])])
      terminal.line(line);
  }
  const { components = [], gossip } = readAgentConfig(cluster.dataDir) ?? {};
  const readOnly = status === undefined || gossip !== undefined || failed.length > 0 ? [] : withoutWrites(components, status);
  for (const { name } of readOnly) terminal.line(`  ${name} takes no writes yet; see  reknit why ${name}`);
  return status === undefined || failed.length + readOnly.length > 0 ? EXIT.failed : EXIT.ok;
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
  settled: Promise<void>,
  ended: Promise<CommandEnd>,
  tell: (text: string) => void,
): Promise<void> {
  const outcome = await Promise.race([settled, sleep(READY_AFTER_MS_MAX), ended]).catch(() => 'failed');
  if (outcome !== undefined) return;
  const cause = await systemd.notify('--ready', '--status=The agent runs; see  reknit status');
  if (cause !== undefined) tell(`cannot send READY=1 to systemd: ${cause}; put systemd-notify in PATH, or use Type=exec`);
}

function activityOf(agent: 'attached' | 'started', subjects: number): string {
  if (agent === 'attached') return 'was running already';
  return subjects === 0 ? 'is running' : 'is supervising them';
}

async function showReady(
  cluster: SupervisedCluster,
  agent: 'attached' | 'started',
  { terminal, json, command, isDetached }: Foreground,
): Promise<void> {
  const [members, status] = await Promise.all([cluster.members(), cluster.agentStatus()]);
  const nodes = nodeRows(cluster.layout, members, status);
  const instances = instanceRows(status, (subject) => nodes.some(({ name }) => name === subject));
  if (json) {
    const found = { pid: status.process.pid, found: agent };
    return jsonLine<'up'>({
      kind: 'ready',
      dataDir: cluster.dataDir,
      agent: found,
      dashboardUrl: status.dashboardUrl,
      nodes,
      ...(instances.length === 0 ? {} : { instances }),
    });
  }
  if (agent === 'started') terminal.line();
  const tables = [
    !hasCluster(cluster.layout) ? [] : nodeTable(terminal.paint, nodes),
    instances.length === 0 ? [] : instanceTable(terminal.paint, instances, readAgentConfig(cluster.dataDir)?.components),
  ];
  for (const table of tables.filter((lines) => lines.length > 0)) {
    for (const line of table) terminal.line(line);
    terminal.line();
  }
  const runs = members.find(({ replica }) => replica !== undefined)?.replica?.protocol;
  if (runs !== undefined && runs !== cluster.layout.protocol)
    terminal.line(`  The cluster was created with ${cluster.layout.protocol} and has been switched to ${runs}.`);
  // This output often goes to a file or a journal, so it has no token.
  const data = readLastUp()?.dataDir === cluster.dataDir ? '' : ` --data ${shellWord(cluster.dataDir)}`;
  if (status.dashboardUrl !== undefined)
    terminal.line(`  Dashboard:  ${terminal.paint.cyan(status.dashboardUrl)}    log in with  reknit dashboard${data}`);
  const how = activityOf(agent, nodes.length + instances.length);
  if (isDetached === true) {
    terminal.line(`  The agent (pid ${status.process.pid}) ${how}, in the background.`);
    return terminal.line(`  Next:  reknit status${data}    reknit logs -f${data}    reknit down${data}`);
  }
  terminal.line(`  The agent (pid ${status.process.pid}) ${how}. Incidents are printed here.`);
  if (command === 'reknit run') terminal.line(`  Its output is in ${componentsDirectory(cluster.dataDir)}`);
  const end = cluster.onlyWatches
    ? 'stops monitoring and leaves the process running'
    : `stops ${hasCluster(cluster.layout) ? 'the cluster' : 'everything on this host'}`;
  // If another cluster is the default one, the printed commands must name this directory.
  const where = readLastUp()?.dataDir === cluster.dataDir ? '' : `REKNIT_DATA=${shellWord(cluster.dataDir)} `;
  terminal.line(`  From another terminal:  ${terminal.paint.cyan(`${where}npx reknit status`)}    Ctrl-C ${end}.`);
  terminal.line();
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
    if (!cluster.onlyWatches) terminal.line(hasNodes ? '  Stopping the nodes gracefully…' : '  Stopping gracefully…');
    cluster.announceStop(command);
    if (end.cause === 'SIGTERM') await sleep(GROUP_SIGNAL_MS);
    await cluster.stop(command, {
      onProgress: (text) => note(terminal, text),
      onMoves: (steps) => {
        for (const step of steps) printMove(terminal, step);
      },
    });
    terminal.line(
      cluster.onlyWatches
        ? '  Monitoring has stopped; the process is still running.'
        : `  Stopped. The data is in ${cluster.dataDir}; the same command starts it again.`,
    );
  }
  if (json) jsonLine<'up'>({ kind: 'stopped', at: Date.now() });
  return isDetached === true && removalIn(cluster.dataDir) !== undefined ? EXIT.failed : EXIT.ok;
}
