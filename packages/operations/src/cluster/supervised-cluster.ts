// Controls a cluster of supervised processes from outside: starts it or attaches to it, keeps its agent alive, and stops it.

import { resolve } from 'node:path';
import { nextBackOffMs, shellWord } from '@reknit/base';
import type { Client } from '@reknit/client';
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import {
  type AgentConnection,
  AgentError,
  type AgentStatus,
  markStopping,
  originIn,
  readLastKnown,
  unmarkStopping,
} from '@reknit/host/agent';
import type { EngineEvent, Incident, MoveStep } from '@reknit/recovery';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { OperationError } from '../common/operation-error.js';
import { poll, sleep } from '../common/sleep.js';
import { type AgentSettings, configuredComponents, configuredSecret, writeAgentConfig } from './agent-config.js';
import { AgentLauncher, isAgentRunning, type KeptBy } from './agent-launcher.js';
import { checkCertificate, rememberedTls, stillPlain } from './check-certificate.js';
import { checkRunningAgent } from './check-running-agent.js';
import { type ClusterAccess, connectTo } from './connections.js';
import type { Deployment } from './deployment.js';
import { leftInstances, recordEverReady } from './earlier-runs.js';
import { refuseSplit, requireEtcdFiles } from './existing-etcd.js';
import { passwordFileWarnings } from './file-warnings.js';
import { awaitsWrites } from './first-writes.js';
import { everyClientUrl, type FleetHost } from './fleet-host.js';
import { rememberUp } from './last-up.js';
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
} from './layout.js';
import { layoutToStart } from './layout-to-start.js';
import { isLed, type MemberView, readMembers } from './members.js';
import { livingNodes, requireFreeForNodes, startsOn, unremovedNodes } from './own-nodes.js';
import { prepareComponents, stopSurplus } from './prepare-components.js';
import { requireLinux } from './require-linux.js';
import { notesOfKeptReleases } from './restored-releases.js';
import { describeLoss, failureOf, waitingFor } from './start-failures.js';

export interface ClusterCallbacks {
  readonly onEvent: (event: EngineEvent) => void;
  /** Receives messages that are not events of the agent. */
  readonly onNote: (text: string) => void;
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
/** A host of a fleet waits this long for the others before it reports the state. */
const OTHERS_WITHIN_MS = 10_000;
const READY_POLL_MS = 50;
/** A slow start is reported after this pause, which doubles each time. */
const REMINDER_MS = { first: 10_000, max: 600_000 };
/** The engine looks at what it holds back every 2 s. What is held for longer while nothing else is starting will not start soon. */
const HELD_WITHIN_MS = 5000;
const HELD_BACK: ReadonlySet<AgentStatus['subjects'][number]['state']> = new Set(['held', 'parked', 'waiting']);
/** A program without a probe counts as running once it has a process. One that cannot load usually exits within this time. */
const UNPROBED_START_MS = 1000;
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
  readonly #hasUnprobed: boolean;
  /** In a fleet their writes depend on other hosts. */
  readonly #ownDatabases: readonly ProcessComponent[];
  readonly #host: FleetHost | undefined;
  readonly #tls: OpenSettings['tls'];
  #client: Client | undefined;
  #stopping = false;

  private constructor(
    { dataDir, layout, host, tls, components = [] }: OpenSettings & Pick<Deployment, 'dataDir' | 'layout'>,
    runtime: Runtime,
    watcher: ClusterCallbacks,
  ) {
    this.dataDir = dataDir;
    this.layout = layout;
    this.#host = host;
    this.#tls = tls;
    this.runtime = runtime;
    const observed = components.filter(({ observe }) => observe !== undefined);
    this.#observed = new Set(observed.flatMap(subjectsOf));
    this.#everReady = new Set(
      [...recordEverReady(dataDir)].filter((subject) => !layout.nodes.some(({ name }) => name === subject)),
    );
    this.#ownComponents = components.length - observed.length;
    this.#hasUnprobed = components.some(isUnprobed);
    this.#ownDatabases = host === undefined ? components : [];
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
    const settings = { ...given, tls: given.tls ?? rememberedTls(dataDir, layout) };
    const movesToTls = !isNew && stored.nodes.length > 0 && isSecure(layout) && !isSecure(stored);
    if (movesToTls && (hasAgent || isAnyLeft(dataDir, runtime))) throw stillPlain(dataDir);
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
      const hasNodes = hasCluster(layout);
      await prepareComponents({ dataDir, runtime, components: settings.components, hasNodes, tell: watcher.onNote });
      if (isNew) writeLayout(dataDir, layout);
      else updateLayout(dataDir, layout);
      writeAgentConfig(dataDir, layout, settings);
    } else checkRunningAgent(dataDir, { ...settings, layout }, watcher.onNote);
    for (const note of notesOfKeptReleases(dataDir, configuredComponents(dataDir))) watcher.onNote(note);
    for (const warning of passwordFileWarnings(layout.storeAccess?.passwordFile)) watcher.onNote(warning);
    hideDataFromGit(dataDir, layout);
    const wasRunning = hasAgent || isAnyLeft(dataDir, runtime);
    unmarkStopping(dataDir);
    const cluster = new SupervisedCluster({ ...settings, dataDir, layout }, runtime, watcher);
    const how = await cluster.#launcher.begin(settings.keptBy);
    if (settings.remember !== false) rememberUp({ dataDir, endpoints: cluster.endpoints }, settings.file);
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
      tell(`stopping everything in ${dataDir} gracefully`);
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
    for (const { subject, state } of status?.subjects ?? [])
      if (state === 'halted' && !isRecent(subject)) await this.restart(subject, by).catch(() => undefined);
  }

  async members(): Promise<readonly MemberView[]> {
    const endpoints = everyClientUrl(this.#host, unremovedNodes(this.runtime, this.dataDir, this.layout));
    return endpoints.length === 0
      ? []
      : await readMembers(this.client, this.#access(endpoints), { areSpread: isSpread(this.layout) });
  }

  /** Resolves when everything runs and the nodes follow one leader. */
  async ready(): Promise<void> {
    const deadline = performance.now() + READY_WITHIN_MS;
    const othersBy = performance.now() + OTHERS_WITHIN_MS;
    for (;;) {
      const { subjects } = await this.agentStatus();
      for (const failure of subjects.map((each) => failureOf(this.dataDir, each))) if (failure !== undefined) throw failure;
      const members = await this.members();
      const leaders = new Set(members.map((member) => member.leaderId));
      const led = members.every(isLed);
      // The other hosts are started separately, and this host has done its part.
      if (this.#host !== undefined && subjects.every(isBegun) && performance.now() > othersBy) return;
      if (led && leaders.size === Math.min(1, members.length) && subjects.every((each) => this.#isInPlace(each))) return;
      if (performance.now() > deadline) throw this.#notReady(subjects);
      await sleep(READY_POLL_MS);
    }
  }

  /**
   * Resolves when everything runs that can, or when a stop has begun. Tells what cannot start and what takes its time. Throws only if
   * nothing is left that could run: a program that has been ready here before and will be tried again still could.
   * @param reportsOutcome makes it also wait for the early exit of a program without a probe, which the caller would miss
   */
  async settled(tell: (text: string) => void, { reportsOutcome = false } = {}): Promise<void> {
    const told = new Set<string>();
    const isReady = await this.#awaitStarts(told, tell);
    if (!isReady || !reportsOutcome || !this.#hasUnprobed) return;
    await sleep(UNPROBED_START_MS);
    await this.#awaitStarts(told, tell);
  }

  /** @returns whether everything runs, except for the failures in `told` */
  async #awaitStarts(told: Set<string>, tell: (text: string) => void): Promise<boolean> {
    const remind = reminder(tell);
    const patienceMs = this.#host === undefined ? HELD_WITHIN_MS : OTHERS_WITHIN_MS;
    let busyAt = performance.now();
    const writesBy = busyAt + READY_WITHIN_MS;
    for (; !this.#stopping; await sleep(READY_POLL_MS)) {
      const status = await this.#status();
      if (status === undefined) continue;
      const { subjects } = status;
      const isPromoting = performance.now() < writesBy && awaitsWrites(this.#ownDatabases, status);
      this.#tellFailures(subjects, told, tell);
      const waiting = subjects.filter((each) => !this.#isInPlace(each) && !told.has(each.subject));
      if (waiting.length === 0 && !isPromoting && (await this.members()).every(isLed)) return true;
      if (isPromoting || this.#isUnderWay(waiting, told)) busyAt = performance.now();
      if (performance.now() - busyAt > patienceMs) {
        tell(`${waitingFor(waiting)}. ${await this.#describeRest()}`);
        return false;
      }
      remind(isPromoting && waiting.length === 0 ? 'still waiting for every database to take writes' : waitingFor(waiting));
    }
    return false;
  }

  async #describeRest(): Promise<string> {
    const members = this.#host === undefined ? [] : await this.members();
    if (members.length === 0 || members.some(isLed)) return 'Everything else runs.';
    return 'The store has no leader yet: it needs a majority of its members, and all of them at its first start.';
  }

  /** Whether this host can finish what is missing by itself: a start, or an election among nodes that all run here. */
  #isUnderWay(waiting: AgentStatus['subjects'], failed: ReadonlySet<string>): boolean {
    const needsOtherHosts = (subject: string): boolean =>
      this.#host !== undefined && this.layout.nodes.some(({ name }) => name === subject);
    if (waiting.length > 0) return waiting.some(({ subject, state }) => !HELD_BACK.has(state) && !needsOtherHosts(subject));
    return this.#host === undefined && !this.layout.nodes.some(({ name }) => failed.has(name));
  }

  /** Returns undefined while the agent is being replaced. */
  async #status(): Promise<AgentStatus | undefined> {
    const status = await this.agentStatus().catch(() => undefined);
    // A program without a probe lives for a moment at each retry. It has started only once that start is verified.
    const isOnTrial = (name: string): boolean =>
      this.layout.nodes.every((node) => node.name !== name) &&
      status?.open.some(({ subject, phase }) => subject === name && phase.kind === 'verifying') === true;
    return (
      status && {
        ...status,
        subjects: status.subjects.map((each) => (isOnTrial(each.subject) ? { ...each, state: 'starting' } : each)),
      }
    );
  }

  #tellFailures(subjects: AgentStatus['subjects'], told: Set<string>, tell: (text: string) => void): void {
    const failures = subjects.map((each) => failureOf(this.dataDir, each));
    const mayComeBack = subjects.some(
      ({ subject, state, until }) => state === 'halted' && until !== undefined && this.#everReady.has(subject),
    );
    if (failures.length > 0 && !failures.includes(undefined) && !mayComeBack) throw failures[0];
    for (const [at, { subject }] of subjects.entries()) {
      const failure = failures[at];
      if (failure === undefined || told.has(subject)) continue;
      told.add(subject);
      tell(`${failure.message}. It will be retried.`);
    }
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
    const { process: agent, subjects, otherAgents } = await connection.status();
    // An agent in a fleet may need a minute, so its events are shown from here on.
    const follow = ({ text }: EngineEvent): void => onProgress?.(text);
    if (otherAgents !== undefined && onProgress !== undefined) await connection.subscribe(follow, Number.MAX_SAFE_INTEGER);
    const { moves = [], outcomes } = await connection.call('stop-all', { by, handsOver });
    for (const [subject, outcome] of otherAgents === undefined ? Object.entries(outcomes) : [])
      if (outcome === 'killed') onProgress?.(`${subject} was killed, because it had not exited at the end of stop.grace`);
    onMoves?.(moves);
    markStopping(this.dataDir);
    const own = subjects.flatMap((each) => (this.#observed.has(each.subject) ? [] : (each.process ?? [])));
    // An agent that runs this command for another host exits only after it.
    return originIn(process.env) === undefined ? [agent, ...own] : own;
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

  /**
   * A subject on another host is that host's concern, and a removed one stays down. An observed subject need not answer, since
   * that may be the reason for observing it.
   */
  #isInPlace({ subject, state }: AgentStatus['subjects'][number]): boolean {
    if (state === 'starting') return this.#observed.has(subject);
    return state === 'living' || state === 'finished' || state === 'elsewhere' || state === 'retired';
  }

  #notReady(subjects: AgentStatus['subjects']): OperationError {
    const waiting = subjects.filter((each) => !this.#isInPlace(each)).map(({ subject, state }) => `${subject} is ${state}`);
    const what = waiting.length === 0 ? 'the nodes have not found a leader' : waiting.join(', ');
    return new OperationError(`${what} after ${READY_WITHIN_MS / 1000} s`, `see the logs in ${this.dataDir}`);
  }
}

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

/** The driver of a database has its own probe. */
const isUnprobed = ({ detect, observe, replication }: ProcessComponent): boolean =>
  observe === undefined && replication === undefined && detect.every(({ kind }) => kind !== 'probe');

const isBegun = ({ state }: AgentStatus['subjects'][number]): boolean =>
  state !== 'new' && state !== 'looking' && state !== 'launching';

/** Whether a process of an earlier agent still runs. */
const isAnyLeft = (dataDir: string, { processes }: Pick<Runtime, 'processes'>): boolean =>
  readLastKnown(dataDir)?.processes.some((process) => processes.state(process) !== 'gone') === true;

export const isAnythingRunning = async (dataDir: string): Promise<boolean> =>
  (await isAgentRunning(dataDir)) || isAnyLeft(dataDir, createNodeRuntime({ log: { log: () => undefined } }));

export const livesOn = (dataDir: string): string =>
  `the nodes and their agent are still running: to stop them, run  reknit down --data ${shellWord(dataDir)}`;
