// The driver for the programs that Reknit starts itself, or observes by their pid. Each instance is a process group that
// outlives the agent, and is identified by pid, start time and the token in its environment.
//
// The program need not cooperate. Without a probe it counts as ready as soon as it runs, and a new agent adopts it
// without asking it: the kernel proves its identity, and a probe only its health.
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import type { Wording } from '@reknit/base/codes';
import { digestOf, type ProcessComponent } from '@reknit/kinds';
import { heartbeatProbe, LAUNCH_VARIABLE } from '@reknit/linux';
import type {
  Action,
  ActOutcome,
  Boot,
  Effort,
  ExitStatus,
  FenceOutcome,
  Order,
  Probe,
  ProcessEnd,
  Seen,
  Signal,
  StopOutcome,
} from '@reknit/model';
import type { ProcessIdentity, ProcessState, Runtime } from '@reknit/runtime';
import type { StartedContainers } from '../docker-run/started-containers.js';
import type { ProcessDriverOptions } from './driver-options.js';
import { endByForce, endInOrder, type GroupHost, mayBeKill } from './end-process.js';
import { InstanceActions } from './instance-actions.js';
import { inTurn } from './instance-policy.js';
import { type Incarnation, InstanceProcesses } from './instance-processes.js';
import { serversOf, whyAnsweredByAnother, whyNotListening } from './instance-sockets.js';
import { type DeclaredChanges, type InstanceDriver, Instances } from './instances.js';
import { type Declaration, type ManagedInstance, nextDeclaration, takeNextDeclaration } from './managed-instance.js';
import { MemoryLimits } from './memory-limits.js';
import { OWNER_VARIABLE, SETTINGS_VARIABLE } from './owner-variables.js';
import { createProcessPlatform, type ProcessPlatform } from './process-platform.js';
import { ProcessStates } from './process-states.js';
import { noteRollBackTarget } from './roll-back-target.js';
import { type Spawner, spawnInstance } from './spawn-instance.js';
import { Successor } from './successor.js';

type Ended = Pick<Incarnation, 'process' | 'bootId'> & { readonly code?: number | undefined };

export class ProcessDriver implements InstanceDriver {
  /** It includes the instances that another driver runs. */
  readonly instances: Instances;
  readonly #runtime: Runtime;
  readonly #platform: ProcessPlatform;
  readonly #host: GroupHost;
  readonly #spawner: Spawner;
  readonly #incarnations: InstanceProcesses;
  readonly #acts: InstanceActions;
  readonly #memory: MemoryLimits;
  readonly #states: ProcessStates;
  /** Subjects that were asked to end, and have not all ended yet. */
  readonly #stopping: Map<string, Promise<StopOutcome>> = new Map();
  /** For the processes that are observed by their pid. */
  readonly #successors: Map<string, Successor> = new Map();

  constructor(options: ProcessDriverOptions) {
    const { runtime, directory, instruments, platform = createProcessPlatform(runtime.processes) } = options;
    const trees = platform.trees?.(runtime, directory);
    const processOf = (subject: string): ProcessIdentity | undefined => this.leaderOf(subject);
    this.#runtime = runtime;
    this.#platform = platform;
    this.#states = new ProcessStates(runtime);
    this.#host = { clock: runtime.clock, groups: platform.groups, trees };
    this.instances = new Instances({ ...options, platform }, { trees, processOf });
    const { logs, secrets, registry } = this.instances;
    const { bySubject } = registry;
    this.#spawner = { runtime, platform, trees, logs, secrets };
    this.#incarnations = new InstanceProcesses(runtime.processes, platform.groups, {
      scope: directory,
      trees,
      isHeld: (subject) => bySubject.has(subject),
      onStray: (subject, pid) =>
        runtime.log.log('warn', `${subject} still runs (pid ${pid}), and is no longer declared: stop it with  kill ${pid}`, {
          subject,
        }),
    });
    this.#acts = new InstanceActions(bySubject, instruments, (subject, process, withinMs) =>
      this.fence(subject, process, withinMs),
    );
    this.#memory = new MemoryLimits({ runtime, directory, trees, bySubject, processOf });
    for (const [subject, { changes }] of bySubject) this.#observe(subject, changes.component);
  }

  /** The containers that its `docker run` commands have started. */
  get containers(): StartedContainers | undefined {
    return this.#host.trees?.containers;
  }

  followDeclared({ added, withNewDetectors }: DeclaredChanges): void {
    for (const subject of added) this.#incarnations.adoptRecorded(subject);
    for (const subject of withNewDetectors) this.#detectAnew(subject, this.instances.get(subject));
  }

  /** Its process has taken up this declaration or its passwords, or otherwise has read its `config` files again. */
  noteReloaded(subject: string, news?: Declaration | 'passwords'): void {
    const managed = this.instances.get(subject);
    const { detect } = managed.instance;
    this.instances.registry.noteReloaded(managed, news);
    if (!isDeepStrictEqual(detect, managed.instance.detect)) this.#detectAnew(subject, managed);
  }

  leaderOf(subject: string): ProcessIdentity | undefined {
    return this.#incarnations.current(subject)?.process;
  }

  state(process: ProcessIdentity): ProcessState {
    return this.#states.read(process);
  }

  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity {
    const managed = this.instances.get(subject);
    takeNextDeclaration(managed);
    const way = digestOf(managed.component);
    const files = this.instances.registry.filesOf(managed.component);
    const marks = { [LAUNCH_VARIABLE]: token, [OWNER_VARIABLE]: this.#incarnations.ownerOf(subject), [SETTINGS_VARIABLE]: way };
    const process = spawnInstance(
      this.#spawner,
      managed,
      { ...marks, ...this.instances.registry.variablesFor(managed) },
      (exit) =>
        this.#ended(subject, { process, bootId: token, code: exit.code }, () => onEnd(this.#noteEnd(subject, process, exit))),
    );
    this.#noteProcess(managed);
    this.#incarnations.begin(subject, { process, bootId: token, way });
    this.instances.registry.noteStarted(managed, process, files);
    this.instances.heartbeat.forget(subject);
    return process;
  }

  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    const incarnation = this.#incarnations.adopt(subject, process);
    const managed = this.instances.get(subject);
    this.instances.secrets.addAdopted(managed.instance, (name) => this.#platform.groups.variableOf(process.pid, name));
    if (managed.started?.process.pid !== process.pid) this.instances.registry.noteStarted(managed, process);
    if (managed.component.observe === undefined) this.#host.trees?.adopt(subject, process, incarnation.bootId);
    this.#noteProcess(managed);
    return this.#runtime.processes.watch(process, () =>
      this.#ended(subject, incarnation, () => onEnd(this.#noteEnd(subject, process, undefined))),
    );
  }

  findLaunched(subject: string, token: string): ProcessIdentity | undefined {
    return this.#incarnations.launched(subject, token);
  }

  observed(subject: string): ProcessIdentity | undefined {
    const isObserved = this.instances.get(subject).changes.component.observe !== undefined;
    return isObserved ? this.#incarnations.current(subject)?.process : undefined;
  }

  /** The probe gets its declared timeout, because a program that is slow by nature would otherwise never become ready. */
  async identify(subject: string, _timeoutMs: Millis): Promise<Boot | undefined> {
    this.#adoptSuccessor(subject);
    // The engine asks before each start, so no incarnation begins beside the leftovers of the last one.
    const clearing = this.#incarnations.clearing(subject);
    if (clearing !== undefined) await clearing;
    const incarnation = this.#incarnations.current(subject);
    if (incarnation === undefined) return undefined;
    const heartbeat = heartbeatProbe(this.instances.get(subject).instance.detect);
    if (heartbeat === undefined)
      this.instances.get(subject).notReady = whyNotListening(this.#platform, this.instances.get(subject));
    else {
      const { outcome, detail, skipped } = await this.instances.heartbeat.askAnew(subject, heartbeat);
      if (this.#incarnations.current(subject)?.bootId !== incarnation.bootId) return undefined;
      const managed = this.instances.get(subject);
      // An adopted process does not wait for its driver to load, because that would count as a failure.
      const isEarly = skipped === 'loading' && managed.earlierListeners !== undefined;
      if (outcome !== 'good' || isEarly) managed.notReady = `${heartbeat.probe.name}: ${detail}`;
      else managed.notReady = this.#whyAnsweredByAnother(managed, incarnation.process);
      managed.isAnsweringBadly = heartbeat.probe.kind === 'http' && (outcome === 'bad' || outcome === 'silent');
    }
    if (this.instances.get(subject).notReady !== undefined) return undefined;
    this.#states.noteReady(incarnation.process, () => this.#serversOf(subject, incarnation.process));
    this.#detect(subject, incarnation);
    this.instances.formerSecrets?.noteReady(subject);
    noteRollBackTarget(this.#runtime.log, this.instances.get(subject), incarnation);
    return { process: incarnation.process, bootId: incarnation.bootId, incarnation: subject };
  }

  /** @param component by default, the declaration that its next start will run */
  whyNotStartable(subject: string, component?: ProcessComponent): string | undefined {
    const next =
      component === undefined
        ? nextDeclaration(this.instances.get(subject))
        : this.instances.registry.planned(subject, component);
    if (next.component.observe !== undefined) return undefined;
    const wouldStop = component === undefined && this.leaderOf(subject) !== undefined;
    return (
      this.#platform.startObstacle?.(next.instance) ?? (wouldStop ? this.#platform.missingScript?.(next.instance) : undefined)
    );
  }

  probe(subject: string, _timeoutMs: Millis): Promise<Probe> {
    const incarnation = this.#incarnations.last(subject);
    const state = incarnation === undefined ? 'gone' : this.#states.justRead(incarnation.process);
    // A process that an earlier agent has left failing never gives the good answer that starts its detectors.
    const isAsked = incarnation !== undefined && state !== 'gone' && state !== 'stopped';
    if (isAsked && this.instances.heartbeat.hasAnsweredBadly(subject)) this.#detect(subject, incarnation);
    return this.instances.askHeartbeat(subject, state);
  }

  effort(process: ProcessIdentity): Omit<Effort, 'at'> | undefined {
    return this.#states.justRead(process) === 'gone' ? undefined : this.#platform.readEffort(process.pid);
  }

  look(process: ProcessIdentity): readonly Seen[] {
    return this.state(process) === 'gone' ? [] : this.#platform.lookAt(process.pid);
  }

  fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome> {
    this.instances.examiner?.noteEnding(subject, process);
    return this.#untouchable(subject) ?? endByForce(this.#host, this.#incarnations.groupOf(subject, process), withinMs);
  }

  isKilled(subject: string, process: ProcessIdentity): boolean {
    return this.#host.trees?.isKilled(subject, process) === true;
  }

  async stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome> {
    const { graceMs: ownGraceMs = graceMs, ...how } = this.instances.get(subject).component.stop;
    const group = this.#incarnations.groupOf(subject, process);
    this.instances.examiner?.noteEnding(subject, process);
    const stopping = this.#untouchable(subject) ?? endInOrder(this.#host, group, { ...how, graceMs: ownGraceMs });
    this.#stopping.set(subject, stopping);
    return await stopping.finally(() => this.#stopping.delete(subject));
  }

  actions(subject: string): ReadonlySet<Action> {
    return new Set([...this.#acts.possible(subject), ...this.instances.commands.actions(this.instances.get(subject))]);
  }

  async act(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    if (action === 'run') return await this.instances.commands.run(this.instances.get(subject), order);
    if (action === 'reload') {
      const outcome = await this.instances.commands.reload(this.instances.get(subject), order);
      if (outcome.kind === 'done') this.noteReloaded(subject);
      return outcome;
    }
    const managed = this.instances.get(subject);
    const outcome = await this.#acts.carryOut(subject, action, order);
    // The same process goes on after an action of its kind, and must not be judged by what its detectors saw before.
    if (outcome.kind === 'done' && managed.component.kind?.actions.includes(action)) this.#detectAnew(subject, managed);
    return this.instances.secrets.redacted(this.instances.get(subject), outcome);
  }

  async roomFor(subject: string): Promise<string | undefined> {
    if (this.#incarnations.current(subject) !== undefined) return undefined;
    const { port } = nextDeclaration(this.instances.get(subject)).instance;
    const obstacle = this.whyNotStartable(subject);
    if (obstacle !== undefined) return obstacle;
    return port === undefined || (await this.#acts.isFree(port)) ? undefined : `port ${port} is taken`;
  }

  /** Returns the newest signal of each of its detectors. */
  signals(subject: string): readonly Signal[] {
    return [...this.instances.signals(subject), ...this.#memory.signals(subject)];
  }

  whyImpaired(subject: string): Wording | undefined {
    return this.#memory.describeSpared(subject) ?? this.instances.whyImpaired(subject);
  }

  /** The processes keep running. */
  end(): void {
    this.#memory.end();
    this.#host.trees?.end();
  }

  #noteProcess(managed: ManagedInstance): void {
    this.instances.examiner?.noteProcess(managed.instance.subject);
    this.#memory.noteProcess(managed);
    this.instances.formerSecrets?.noteProcess(managed.instance);
  }

  #noteEnd(subject: string, process: ProcessIdentity, exit: ExitStatus | undefined): ProcessEnd {
    this.instances.formerSecrets?.searchLog(subject);
    const isOom = mayBeKill(exit) && this.#host.trees?.hadOomKill(subject, process) === true;
    return { exit: isOom ? { ...exit, oomKilled: true } : exit, source: 'kernel exit notice' };
  }

  #serversOf(subject: string, leader: ProcessIdentity): readonly ProcessIdentity[] {
    return serversOf(
      this.#platform,
      this.instances.get(subject),
      leader,
      () => this.#host.trees?.processesOf(subject, leader) ?? [],
    );
  }

  #whyAnsweredByAnother(managed: ManagedInstance, leader: ProcessIdentity): string | undefined {
    const { trees } = this.#host;
    const isOurs = (pid: number): boolean => this.instances.subjects.some((subject) => trees?.trackedPids(subject).includes(pid));
    const processes = (): readonly ProcessIdentity[] => trees?.processesOf(managed.instance.subject, leader) ?? [];
    return whyAnsweredByAnother(this.#platform, managed, processes, isOurs);
  }

  #observe(subject: string, { observe }: ProcessComponent): void {
    const identity = observe === undefined ? undefined : this.#runtime.processes.identify(observe.pid);
    if (identity !== undefined) this.#incarnations.adopt(subject, identity);
    if (observe !== undefined && this.#platform.hasProc) this.#successors.set(subject, new Successor(observe.pid));
  }

  #adoptSuccessor(subject: string): void {
    const successor = this.#successors.get(subject);
    if (successor === undefined || this.leaderOf(subject) !== undefined) return;
    const found = successor.find(this.instances.get(subject).instance.detect);
    // The engine watches it once it has been identified.
    if (found !== undefined) this.watch(subject, found, () => undefined)();
  }

  /** This is the last guard for the promise that an observed process is never signalled, whatever the engine decides. */
  #untouchable(subject: string): Promise<'still-there'> | undefined {
    return this.instances.get(subject).changes.component.observe === undefined ? undefined : Promise.resolve('still-there');
  }

  /** Detectors start with its first good answer, so that failures during start-up do not count. */
  #detect(subject: string, { bootId }: Incarnation, from?: 'end'): void {
    const managed = this.instances.get(subject);
    const { detectors } = this.instances.options;
    if (managed.watched === bootId || detectors === undefined) return;
    const path = this.instances.logs.fileOf(managed.instance);
    detectors.watch(subject, {
      specs: managed.instance.detect,
      output: { path, from: from ?? managed.outputFrom ?? 'end' },
      secrets: this.instances.secrets.of(managed.instance),
    });
    managed.watched = bootId;
  }

  /** Restarts detection with the new detectors. They read the log from here on, because older lines were judged already. */
  #detectAnew(subject: string, managed: ManagedInstance): void {
    const incarnation = managed.watched === undefined ? undefined : this.#incarnations.current(subject);
    this.instances.heartbeat.forget(subject);
    if (incarnation === undefined) return;
    managed.watched = undefined;
    this.#detect(subject, incarnation, 'end');
  }

  /**
   * Ends the children of an ended process before anything else starts, because they may hold the port. During a graceful
   * stop they get the rest of the grace period: a shell exits at once, while the server that it started is still saving
   * its data.
   */
  #ended(subject: string, incarnation: Ended, tell: () => void): void {
    this.#states.forget(incarnation.process);
    const stopping = this.#stopping.get(subject);
    const clear = (): void =>
      inTurn(this.#runtime, this.instances.registry.bySubject.get(subject), () => this.#cleared(subject, incarnation, tell));
    if (stopping === undefined) clear();
    else void stopping.then(clear);
  }

  #cleared(subject: string, incarnation: Ended, tell: () => void): void {
    // The notice of an exit may come after the instance was stopped and forgotten.
    if (!this.instances.registry.bySubject.has(subject)) return tell();
    if (this.instances.get(subject).changes.component.observe === undefined) {
      const left = this.#incarnations.killLeftovers(subject, incarnation);
      this.instances.get(subject).hasDaemonised = incarnation.code === 0 && left.length > 0;
      this.#platform.groups.signal(this.#incarnations.groupOf(subject, incarnation.process), 'SIGKILL');
      this.instances.get(subject).watched = undefined;
      this.instances.options.detectors?.unwatch(subject);
    }
    const awaited = [this.#incarnations.clearing(subject), this.instances.logs.drained(subject, incarnation.process)];
    if (awaited.every((each) => each === undefined)) tell();
    else void Promise.all(awaited).then(tell);
  }
}
