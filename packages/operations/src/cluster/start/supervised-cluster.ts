// Controls a cluster of supervised processes from outside: starts it or attaches to it, keeps its agent alive, and stops it.

import { resolve } from 'node:path';
import { nextBackOffMs, shellWord } from '@reknit/base';
import type { Client } from '@reknit/client';
import { discovers, subjectsOf } from '@reknit/config';
import type { EngineEvent } from '@reknit/engine';
import type { MoveStep } from '@reknit/fleet';
import { isGivenUp } from '@reknit/health';
import {
  type AgentConnection,
  AgentError,
  type AgentStatus,
  type Goal,
  markStopping,
  newGoal,
  type Part,
  type RunAim,
  readLastKnown,
  unmarkStopping,
} from '@reknit/host/agent';
import { isStartedByAgent } from '@reknit/kinds';
import type { Incident } from '@reknit/model';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { formatTimeLeft } from '../../common/format.js';
import { OperationError } from '../../common/operation-error.js';
import { poll, sleep } from '../../common/sleep.js';
import { AgentLauncher, isAgentRunning, type KeptBy } from '../agent/agent-launcher.js';
import { checkCertificate, notesOfKeptTls, rememberedTls, stillPlain } from '../checks/check-certificate.js';
import { passwordFileWarnings } from '../checks/password-file.js';
import { describeLoss, describeRest, failureOf, NothingStarts } from '../checks/start-failures.js';
import { type ClusterAccess, connectTo } from '../deployment/connections.js';
import type { Deployment } from '../deployment/deployment.js';
import { leftInstances, recordEverReady } from '../deployment/earlier-runs.js';
import { rememberUp } from '../deployment/last-up.js';
import { requireLinux } from '../deployment/require-linux.js';
import { type AgentSettings, configuredComponents, configuredSecret, writeAgentConfig } from '../layout/agent-config.js';
import { everyClientUrl, type FleetHost } from '../layout/fleet-host.js';
import {
  hasCluster,
  hideDataFromGit,
  isSecure,
  isSpread,
  type Layout,
  readLayout,
  secretPath,
  updateLayout,
  writeLayout,
} from '../layout/layout.js';
import { notesOfKeptReleases } from '../layout/restored-releases.js';
import { refuseSplit, requireEtcdFiles } from '../store/existing-etcd.js';
import { type MemberView, readMembers } from '../store/members.js';
import { checkRunningAgent } from './check-running-agent.js';
import { withRunningDatabases } from './keep-running.js';
import { layoutToStart } from './layout-to-start.js';
import { livingNodes, requireFreeForNodes, startsOn, unremovedNodes } from './own-nodes.js';
import { prepareComponents, stopSurplus } from './prepare-components.js';

export interface ClusterCallbacks {
  readonly onEvent: (event: EngineEvent) => void;
  /** Receives messages that are not events of the agent. */
  readonly onNote: (text: string) => void;
  /** Receives what will keep a component from starting. The default is `onNote`. */
  readonly onObstacle?: (text: string) => void;
  readonly onStoppedElsewhere: () => void;
  readonly onFailed: (error: OperationError) => void;
}

export interface OpenSettings extends AgentSettings {
  /** Whether this user's later commands address this cluster by default. The default is true. */
  readonly remember?: boolean;
  /** The absolute path of its reknit.yaml, by which `apply` finds it. */
  readonly file?: string | undefined;
  /** What to do if the running agent has other components. The default is to refuse. */
  readonly onOtherComponents?: 'attach' | 'refuse';
  /** Goes on with the configuration in the directory, even if an agent must be started. */
  readonly asStored?: boolean;
  readonly keptBy?: KeptBy;
}

const READY_WITHIN_MS = 60_000;
const READY_POLL_MS = 50;
/** A slow start is reported after this pause, which doubles each time. */
const REMINDER_MS = { first: 10_000, max: 600_000 };
/** An agent that is lost during a stop is replaced by one that finishes it. */
const STOP_TRIES = 3;
const GONE_POLL_MS = 20;
const GONE_WITHIN_MS = 30_000;

interface StopOptions {
  /** Whether the other hosts of a fleet take this one's instances. The default is true. */
  readonly handsOver?: boolean | undefined;
  readonly onProgress?: (text: string) => void;
  readonly onMoves?: (steps: readonly MoveStep[]) => void;
}

export interface Opened {
  readonly cluster: SupervisedCluster;
  readonly agent: 'attached' | 'started';
  /** Whether something was already running here. If so, a component that cannot start does not end the command. */
  readonly wasRunning: boolean;
}

export class SupervisedCluster {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly runtime: Runtime;
  readonly #launcher: AgentLauncher;
  /** Subjects that others started, and that nobody here stops. */
  readonly #observed: ReadonlySet<string>;
  /** Programs that were ready in this directory before this command began. A node that refuses to start needs a human. */
  readonly #everReady: ReadonlySet<string>;
  readonly #ownComponents: number;
  readonly #hasWatch: boolean;
  readonly #host: FleetHost | undefined;
  readonly #tls: OpenSettings['tls'];
  readonly #obstacles: RunAim['obstacles'];
  #client: Client | undefined;
  #stopping = false;

  private constructor(
    {
      dataDir,
      layout,
      host,
      tls,
      watch,
      components = [],
      obstacles,
    }: OpenSettings & Pick<Deployment, 'dataDir' | 'layout'> & Pick<RunAim, 'obstacles'>,
    runtime: Runtime,
    watcher: ClusterCallbacks,
  ) {
    this.dataDir = dataDir;
    this.layout = layout;
    this.#host = host;
    this.#tls = tls;
    this.#hasWatch = discovers(watch);
    this.#obstacles = obstacles;
    this.runtime = runtime;
    const observed = components.filter((each) => !isStartedByAgent(each));
    this.#observed = new Set(observed.flatMap(subjectsOf));
    this.#everReady = new Set(
      [...recordEverReady(dataDir)].filter((subject) => !layout.nodes.some(({ name }) => name === subject)),
    );
    this.#ownComponents = components.length - observed.length;
    this.#launcher = new AgentLauncher(dataDir, runtime.processes, {
      ...watcher,
      // A requested stop is not reported.
      onEvent: (event) => {
        if (!this.#stopping) watcher.onEvent(event);
      },
      onAgentLost: (how) => watcher.onNote(`the agent ${describeLoss(dataDir, how)}; its programs keep running`),
      onAgentBack: (pid) => watcher.onNote(`the agent is back (pid ${pid}) and supervises its programs again`),
    });
  }

  /** Writes the layout if the cluster is new; resolves once an agent owns the nodes. */
  static async open(directory: string, planned: Layout, given: OpenSettings, watcher: ClusterCallbacks): Promise<Opened> {
    requireLinux();
    const dataDir = resolve(directory);
    const runtime = createNodeRuntime({ log: { log: () => undefined } });
    const stored = readLayout(dataDir);
    const isNew = stored === undefined;
    const hasAgent = !isNew && (await isAgentRunning(dataDir));
    const layout = layoutToStart(dataDir, { stored, planned, hasAgent, ...given }, runtime.processes, watcher.onNote);
    const declared = withRunningDatabases({ dataDir, hasAgent }, given, watcher.onNote);
    const settings = { ...declared, tls: given.tls ?? rememberedTls(dataDir, layout) };
    const movesToTls = !isNew && stored.nodes.length > 0 && isSecure(layout) && !isSecure(stored);
    if (movesToTls && (hasAgent || isAnyLeft(dataDir, runtime))) throw stillPlain(dataDir);
    let obstacles = {};
    if (!hasAgent && given.asStored !== true) {
      checkCertificate(settings.tls, settings.host);
      requireEtcdFiles(layout);
      await refuseSplit(dataDir, layout, settings.tls);
      const ours = isNew ? new Set<string>() : await livingNodes(dataDir, layout, settings, runtime);
      await requireFreeForNodes(
        dataDir,
        { ...layout, ...startsOn(settings.host, unremovedNodes(runtime, dataDir, layout)) },
        settings,
        ours,
      );
      obstacles = await prepareComponents({
        dataDir,
        runtime,
        components: settings.components,
        runsMore: runsMoreThanComponents(layout, settings),
        tell: watcher.onNote,
        tellObstacle: watcher.onObstacle,
      });
      if (isNew) writeLayout(dataDir, layout);
      else updateLayout(dataDir, layout);
      writeAgentConfig(dataDir, layout, settings);
    } else checkRunningAgent(dataDir, { ...settings, layout }, watcher.onNote);
    const ofTls = given.file === undefined ? [] : notesOfKeptTls(given.tls, layout);
    for (const note of [...ofTls, ...notesOfKeptReleases(dataDir, configuredComponents(dataDir))]) watcher.onNote(note);
    for (const warning of passwordFileWarnings(layout.storeAccess?.passwordFile)) watcher.onNote(warning);
    hideDataFromGit(dataDir, layout);
    const wasRunning = hasAgent || isAnyLeft(dataDir, runtime);
    unmarkStopping(dataDir);
    const cluster = new SupervisedCluster({ ...settings, dataDir, layout, obstacles }, runtime, watcher);
    const how = await cluster.#launcher.begin(settings.keptBy);
    // A watch is about the machine, and not about the folder in which it was started.
    const folder = settings.isOfWatch === true ? dataDir : undefined;
    if (settings.remember !== false) rememberUp({ dataDir, endpoints: cluster.endpoints }, settings.file, folder);
    return { cluster, agent: how, wasRunning };
  }

  /** Stops all that runs in a directory. If the agent is dead, one is started for the stop. @returns whether anything ran */
  static async shutDown(
    { dataDir, layout, config }: Deployment,
    by: string,
    tell: (text: string) => void,
    options?: StopOptions,
  ): Promise<boolean> {
    const runtime = createNodeRuntime({ log: { log: () => undefined } });
    const hasAgent = await isAgentRunning(dataDir);
    // In a copy of the directory, the journal's processes are somebody else's.
    const canStartAgent = config.dataDir === dataDir && config.nodes.length + (config.components?.length ?? 0) > 0;
    const needsAgent = hasAgent || (canStartAgent && isAnyLeft(dataDir, runtime));
    const ignore = (): void => undefined;
    const watcher = { onEvent: ignore, onNote: tell, onStoppedElsewhere: ignore, onFailed: ignore };
    if (needsAgent) {
      if (config.isOfWatch !== true) tell(`stopping everything in ${dataDir} gracefully`);
      await new SupervisedCluster({ dataDir, layout, components: config.components ?? [] }, runtime, watcher).stop(by, options);
    } else markStopping(dataDir);
    const left = leftInstances(dataDir, runtime);
    const remaining = await stopSurplus(left, { dataDir, tell });
    if (remaining.length > 0) throw new OperationError('not everything has stopped', `see  ps -lp ${remaining.join(',')}`);
    return needsAgent || left.length > 0;
  }

  /** Whether everything here was started by others and keeps running without this command. */
  get onlyWatches(): boolean {
    return this.layout.nodes.length === 0 && this.#ownComponents === 0 && this.#observed.size > 0;
  }

  get endpoints(): readonly string[] {
    return everyClientUrl(this.#host, this.layout);
  }

  /** A client of the nodes. It asserts that the cluster has nodes. */
  get client(): Client {
    this.#client ??= connectTo(this.#access(this.endpoints));
    return this.#client;
  }

  #access(endpoints: readonly string[]): ClusterAccess {
    const secretFile = this.#host?.secretFile ?? configuredSecret(this.dataDir) ?? secretPath(this.dataDir);
    return { endpoints, tls: this.#tls, secretFile };
  }

  /** @throws while there is no agent */
  async agentStatus(): Promise<AgentStatus> {
    return await this.#agent().status();
  }

  /** Restarts a subject as `reknit restart` does, and returns the incident as it was opened. */
  async restart(name: string, by: string): Promise<Incident> {
    return await this.#agent().restart(name, { by });
  }

  /** Retries what an earlier agent gave up, because starting everything is an operator's decision. */
  async startGivenUp(by: string): Promise<void> {
    const status = await this.agentStatus().catch(() => undefined);
    // This agent may have given one up already: a program with `restart: never` must not run a second time.
    const isRecent = (name: string): boolean =>
      status?.open.some(({ subject, history }) => subject === name && (history[0]?.at ?? 0) >= status.since) === true;
    // A subject that may not be started keeps its state, which gives the reason.
    for (const { subject, isOwned } of status?.subjects.filter(isGivenUp) ?? [])
      if (!isRecent(subject) && !isOwned) await this.restart(subject, by).catch(() => undefined);
  }

  async members(): Promise<readonly MemberView[]> {
    const endpoints = everyClientUrl(this.#host, unremovedNodes(this.runtime, this.dataDir, this.layout));
    return endpoints.length === 0
      ? []
      : await readMembers(this.client, this.#access(endpoints), { areSpread: isSpread(this.layout) });
  }

  /** Resolves when everything runs and the store serves. */
  async ready(): Promise<void> {
    // The other hosts are started separately, so a host of a fleet does not wait that long.
    const begun = newGoal({ kind: 'up', patienceMs: this.#host === undefined ? READY_WITHIN_MS : undefined });
    const goal = await this.#follow(begun, ({ parts }) => {
      const failed = parts.find(({ state }) => state === 'failed');
      if (failed !== undefined) throw failureOf(failed);
    });
    if (goal.state !== 'reached')
      throw new OperationError(goal.reason ?? 'it is being stopped', `see the logs in ${this.dataDir}`);
  }

  /**
   * Resolves with the goal of the start once that has ended, or when a stop has begun. Tells what cannot start and what takes its time.
   * Throws only if nothing is left that could run: a program that has been ready here before and will be tried again still could, and so could the watch.
   * @param reportsOutcome makes it also wait for the early exit of a program without a probe, which the caller would miss
   * @param tellFailure gets the failures, and what still waits in the end
   */
  async settled(tell: (text: string) => void, { reportsOutcome = false, tellFailure = tell } = {}): Promise<Goal> {
    const remind = reminder(tell);
    const told = new Set<string>();
    const goal = await this.#follow(newGoal({ kind: 'up', isNew: reportsOutcome, obstacles: this.#obstacles }), (now) => {
      const { state, reason, parts, leftMs } = now;
      const isHopeless = ({ subject, givenUp }: Part): boolean =>
        givenUp === 'for good' || (givenUp !== undefined && !this.#everReady.has(subject));
      if (parts.length > 0 && parts.every(isHopeless) && !this.#hasWatch) throw new NothingStarts(now);
      for (const part of parts.filter((each) => each.state === 'failed' && !told.has(each.subject))) {
        told.add(part.subject);
        tellFailure(`${failureOf(part).message}.${part.givenUp === 'until a retry' ? ' It will be retried.' : ''}`);
      }
      if (state === 'pending') remind(`still waiting for ${reason}, ${formatTimeLeft(leftMs)}`);
    });
    const rest = describeRest(goal);
    if (rest !== undefined) tellFailure(rest);
    return goal;
  }

  /** This command starts the next agent itself, so it waits for one for as long as that takes. */
  async #follow(begun: Goal, onProgress: (goal: Goal) => void): Promise<Goal> {
    let goal = begun;
    while (goal.state === 'pending' && !this.#stopping) {
      const { connection } = this.#launcher;
      const next = await connection?.call('goal', { goal }).catch(() => undefined);
      if (next === undefined) await sleep(READY_POLL_MS);
      else if (!this.#stopping) onProgress(next);
      goal = next ?? goal;
    }
    return goal;
  }

  /** From now on the agent is not kept alive, and one that starts meanwhile starts nothing. `stop` must follow. */
  announceStop(by: string, { handsOver }: StopOptions = {}): void {
    this.#stopping = true;
    this.#launcher.release();
    markStopping(this.dataDir, { by, handsOver, process: this.runtime.processes.self });
  }

  /** Stops everything in order, dependants first, and then the agent; resolves when their processes are gone. */
  async stop(by: string, options: StopOptions = {}): Promise<void> {
    if (!this.#stopping) this.announceStop(by, options);
    for (let tries = 1; ; tries++) {
      try {
        await this.#gone(await this.#stopAll(by, options));
        break;
      } catch (error) {
        if (!(error instanceof AgentError)) throw error;
        if (tries === STOP_TRIES) throw new OperationError(`the stop was not finished: ${error.message}`, livesOn(this.dataDir));
      }
    }
    this.close();
  }

  /** @returns the processes that are to end */
  async #stopAll(by: string, { handsOver, onProgress, onMoves }: StopOptions): Promise<readonly ProcessIdentity[]> {
    using connection = await this.#launcher.lastConnection();
    const { process: agent, subjects, otherAgents } = await connection.callToStop('status', {});
    // An agent in a fleet may need a minute, so its events are shown from here on.
    const follow = ({ text }: EngineEvent): void => onProgress?.(text);
    if (otherAgents !== undefined && onProgress !== undefined)
      await connection.subscribe(follow, Number.MAX_SAFE_INTEGER).catch(() => undefined);
    const { moves = [], outcomes } = await connection.callToStop('stop-all', { by, handsOver });
    for (const [subject, outcome] of otherAgents === undefined ? Object.entries(outcomes) : [])
      if (outcome === 'killed') onProgress?.(`${subject} was killed, because it had not exited at the end of stop.grace`);
    onMoves?.(moves);
    markStopping(this.dataDir);
    const own = subjects.flatMap((each) => (each.isOwned || this.#observed.has(each.subject) ? [] : (each.process ?? [])));
    return [agent, ...own];
  }

  /** Closes all connections and leaves the cluster running. */
  close(): void {
    this.#launcher.release();
    this.#client?.close();
  }

  #agent(): AgentConnection {
    const { connection } = this.#launcher;
    if (connection === undefined) throw new OperationError('no agent answers', 'it is being started again');
    return connection;
  }

  async #gone(processes: readonly ProcessIdentity[]): Promise<void> {
    const isLiving = (identity: ProcessIdentity): boolean => this.runtime.processes.state(identity) !== 'gone';
    await poll(GONE_WITHIN_MS, () => !processes.some(isLiving), GONE_POLL_MS);
    const pid = processes.find(isLiving)?.pid;
    if (pid === undefined) return;
    throw new OperationError(`process ${pid} has not exited after ${GONE_WITHIN_MS / 1000} s`, `end it with  kill -9 ${pid}`);
  }
}

const runsMoreThanComponents = (layout: Layout, { watch }: OpenSettings): boolean => hasCluster(layout) || discovers(watch);

/** Passes a text on only when the next reminder is due. */
function reminder(tell: (text: string) => void): (text: string) => void {
  let pauseMs = REMINDER_MS.first;
  let dueAt = performance.now() + pauseMs;
  return (text) => {
    if (performance.now() < dueAt) return;
    pauseMs = nextBackOffMs(REMINDER_MS, pauseMs);
    dueAt = performance.now() + pauseMs;
    tell(text);
  };
}

/** Whether a process of an earlier agent still runs. */
const isAnyLeft = (dataDir: string, { processes }: Pick<Runtime, 'processes'>): boolean =>
  readLastKnown(dataDir)?.processes.some((process) => processes.state(process) !== 'gone') === true;

export const isAnythingRunning = async (dataDir: string): Promise<boolean> =>
  (await isAgentRunning(dataDir)) || isAnyLeft(dataDir, createNodeRuntime({ log: { log: () => undefined } }));

export const livesOn = (dataDir: string): string =>
  `the nodes and their agent are still running: to stop them, run  reknit down --data ${shellWord(dataDir)}`;
