// The driver for declared components: N instances of any program on this machine. Each instance is a process group that
// outlives the agent, and is identified by pid, start time and the token in its environment.
//
// The program need not cooperate. Without a probe it counts as ready as soon as it runs, and a new agent adopts it
// without asking it: the kernel proves its identity, and a probe only its health.
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import type { Detectors, Instruments } from '@reknit/diagnosis';
import { Examiner } from '@reknit/examine';
import type { ProcessComponent, ProcessRollout } from '@reknit/kinds';
import { digestOf } from '@reknit/kinds';
import { Secrets } from '@reknit/launch';
import { Heartbeat, heartbeatProbe, LAUNCH_VARIABLE, withoutProbe } from '@reknit/linux';
import type {
  Action,
  ActOutcome,
  Answer,
  Boot,
  Check,
  ContextFacts,
  Driver,
  Effort,
  Examination,
  ExaminationRequest,
  ExitStatus,
  FenceOutcome,
  Hook,
  HookOutcome,
  Incident,
  Order,
  Policy,
  Probe,
  ProcessEnd,
  Seen,
  Signal,
  StopOutcome,
  SubjectNotice,
  Traffic,
} from '@reknit/model';
import type { InstanceDrift } from '@reknit/rollout';
import type { ProcessIdentity, ProcessState, Runtime } from '@reknit/runtime';
import type { ProcessDriverOptions } from './driver-options.js';
import { endByForce, endInOrder, type GroupHost, mayBeKill } from './end-process.js';
import { FormerSecrets } from './former-secrets.js';
import { InstanceActions } from './instance-actions.js';
import { InstanceCommands } from './instance-commands.js';
import { lastLinesOf, lastWordsOf } from './instance-output.js';
import { checksOf, endpointOf, inTurn, policyOf } from './instance-policy.js';
import { type Incarnation, InstanceProcesses } from './instance-processes.js';
import { InstanceRegistry } from './instance-registry.js';
import { serversOf, whyAnsweredByAnother, whyNotListening } from './instance-sockets.js';
import { Logs } from './logs.js';
import { type Declaration, type ManagedInstance, nextDeclaration, takeNextDeclaration } from './managed-instance.js';
import { MemoryLimits } from './memory-limits.js';
import { OWNER_VARIABLE, SETTINGS_VARIABLE } from './owner-variables.js';
import { createProcessPlatform, type ProcessPlatform } from './process-platform.js';
import { ProcessStates } from './process-states.js';
import { noteRollBackTarget } from './roll-back-target.js';
import { type Spawner, spawnInstance } from './spawn-instance.js';
import { verifyDeclared } from './verify.js';

type Ended = Pick<Incarnation, 'process' | 'bootId'> & { readonly code?: number | undefined };

export class ProcessDriver implements Driver {
  readonly examiner: Examiner | undefined;
  protected readonly parts: Spawner & Pick<InstanceRegistry, 'bySubject'>;
  readonly #runtime: Runtime;
  readonly #platform: ProcessPlatform;
  readonly #host: GroupHost;
  readonly #instruments: Instruments;
  readonly #detectors: Detectors | undefined;
  readonly #registry: InstanceRegistry;
  readonly #incarnations: InstanceProcesses;
  readonly #heartbeat: Heartbeat;
  readonly #acts: InstanceActions;
  readonly #commands: InstanceCommands;
  readonly #secrets: Secrets = new Secrets((subject) => this.#former?.of(subject) ?? []);
  readonly #former: FormerSecrets | undefined;
  readonly #logs: Logs;
  readonly #memory: MemoryLimits;
  readonly #states: ProcessStates;
  /** Subjects that were asked to end, and have not all ended yet. */
  readonly #stopping: Map<string, Promise<StopOutcome>> = new Map();

  constructor({ runtime, components, surplus = [], directory, instruments, detectors, platform }: ProcessDriverOptions) {
    this.#runtime = runtime;
    this.#states = new ProcessStates(runtime);
    this.#platform = platform ?? createProcessPlatform(runtime.processes);
    this.#instruments = instruments;
    this.#detectors = detectors;
    const [{ groups, inherit }, secrets] = [this.#platform, this.#secrets];
    const trees = this.#platform.trees?.(runtime, directory);
    this.#host = { clock: runtime.clock, groups, trees };
    this.#registry = new InstanceRegistry({ runtime, platform: this.#platform, directory }, components, surplus);
    const bySubject = this.#registry.bySubject;
    this.#incarnations = new InstanceProcesses(runtime.processes, groups, {
      scope: directory,
      trees,
      isHeld: (subject) => bySubject.has(subject),
      onStray: (subject, pid) =>
        runtime.log.log('warn', `${subject} still runs (pid ${pid}), and is no longer declared: stop it with  kill ${pid}`, {
          subject,
        }),
    });
    this.#heartbeat = new Heartbeat(runtime.clock, instruments);
    this.#acts = new InstanceActions(bySubject, instruments, (subject, process, withinMs) =>
      this.fence(subject, process, withinMs),
    );
    const instances = () => [...bySubject.values()].map(({ instance }) => instance);
    const pidOf = (subject: string): number | undefined => this.leaderOf(subject)?.pid;
    const processOf = (subject: string): ProcessIdentity | undefined => this.leaderOf(subject);
    this.#commands = new InstanceCommands({ runtime, groups, directory, secrets, processOf, instruments, inherit });
    const onReview = (): void => void this.#former?.checkEnvFiles();
    this.#logs = new Logs({ runtime, platform: this.#platform, directory, instances, pidOf, onReview });
    this.#memory = new MemoryLimits({ runtime, directory, trees, bySubject, processOf });
    this.parts = { runtime, platform: this.#platform, trees, logs: this.#logs, secrets, bySubject };
    if (this.#platform.hasProc) this.#former = new FormerSecrets({ ...this.parts, directory });
    if (this.#platform.hasProc) this.examiner = new Examiner({ ...this.parts, instruments, bySubject, processOf });
    for (const [subject, { changes }] of bySubject) this.#observe(subject, changes.component);
  }

  get subjects(): readonly string[] {
    return this.#registry.subjects;
  }

  /**
   * Takes a new declaration, and starts and stops nothing. A running instance keeps its old one until its next start, unless only the
   * agent reads what has changed. Instances that are declared no more stay among the subjects until `forget`.
   * @throws and then nothing has changed
   */
  declare(components: readonly ProcessComponent[]): void {
    const before = new Map([...this.#registry.bySubject].map(([subject, { instance }]) => [subject, instance.detect]));
    this.#registry.declare(components);
    for (const [subject, managed] of this.#registry.bySubject) {
      const old = before.get(subject);
      if (old === undefined) this.#incarnations.adoptRecorded(subject);
      else if (!isDeepStrictEqual(old, managed.instance.detect)) this.#detectAnew(subject, managed);
    }
  }

  /** Drops those of these subjects that are declared no more. Stop them first. */
  forget(subjects: readonly string[]): void {
    this.#registry.forget(subjects);
    for (const subject of subjects.filter((each) => !this.subjects.includes(each))) {
      this.#detectors?.unwatch(subject);
      this.#heartbeat.forget(subject);
    }
  }

  /** Returns how each instance differs from these components, whether they were declared or not. It changes nothing. */
  drift(components: readonly ProcessComponent[]): readonly InstanceDrift[] {
    return this.#registry.drift(components);
  }

  /** Its process has taken up this declaration or its passwords, or otherwise has read its `config` files again. */
  noteReloaded(subject: string, news?: Declaration | 'passwords'): void {
    const managed = this.#managed(subject);
    const { detect } = managed.instance;
    this.#registry.noteReloaded(managed, news);
    if (!isDeepStrictEqual(detect, managed.instance.detect)) this.#detectAnew(subject, managed);
  }

  noteVerified(components: readonly string[]): void {
    this.#registry.noteVerified(components);
  }

  leaderOf(subject: string): ProcessIdentity | undefined {
    return this.#incarnations.current(subject)?.process;
  }

  endpoint(subject: string): string {
    return endpointOf(this.#managed(subject));
  }

  state(process: ProcessIdentity): ProcessState {
    return this.#states.read(process);
  }

  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity {
    const managed = this.#managed(subject);
    takeNextDeclaration(managed);
    const way = digestOf(managed.component);
    const files = this.#registry.filesOf(managed.component);
    const marks = { [LAUNCH_VARIABLE]: token, [OWNER_VARIABLE]: this.#incarnations.ownerOf(subject), [SETTINGS_VARIABLE]: way };
    const process = spawnInstance(this.parts, managed, { ...marks, ...this.#registry.variablesFor(managed) }, (exit) =>
      this.#ended(subject, { process, bootId: token, code: exit.code }, () => onEnd(this.#noteEnd(subject, process, exit))),
    );
    this.#noteProcess(managed);
    this.#incarnations.begin(subject, { process, bootId: token, way });
    this.#registry.noteStarted(managed, process, files);
    this.#heartbeat.forget(subject);
    return process;
  }

  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    const incarnation = this.#incarnations.adopt(subject, process);
    const managed = this.#managed(subject);
    this.#secrets.addAdopted(managed.instance, (name) => this.#platform.groups.variableOf(process.pid, name));
    if (managed.started?.process.pid !== process.pid) this.#registry.noteStarted(managed, process);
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
    const isObserved = this.#managed(subject).changes.component.observe !== undefined;
    return isObserved ? this.#incarnations.current(subject)?.process : undefined;
  }

  /** The probe gets its declared timeout, because a program that is slow by nature would otherwise never become ready. */
  async identify(subject: string, _timeoutMs: Millis): Promise<Boot | undefined> {
    // The engine asks before each start, so no incarnation begins beside the leftovers of the last one.
    const clearing = this.#incarnations.clearing(subject);
    if (clearing !== undefined) await clearing;
    const incarnation = this.#incarnations.current(subject);
    if (incarnation === undefined) return undefined;
    const heartbeat = heartbeatProbe(this.#managed(subject).instance.detect);
    if (heartbeat === undefined) this.#managed(subject).notReady = whyNotListening(this.#platform, this.#managed(subject));
    else {
      const { outcome, detail, skipped } = await this.#heartbeat.askAnew(subject, heartbeat);
      if (this.#incarnations.current(subject)?.bootId !== incarnation.bootId) return undefined;
      const managed = this.#managed(subject);
      // An adopted process does not wait for its driver to load, because that would count as a failure.
      const isEarly = skipped === 'loading' && managed.earlierListeners !== undefined;
      if (outcome !== 'good' || isEarly) managed.notReady = `${heartbeat.probe.name}: ${detail}`;
      else managed.notReady = this.#whyAnsweredByAnother(managed, incarnation.process);
      managed.isAnsweringBadly = heartbeat.probe.kind === 'http' && (outcome === 'bad' || outcome === 'silent');
    }
    if (this.#managed(subject).notReady !== undefined) return undefined;
    this.#states.noteReady(incarnation.process, () => this.#serversOf(subject, incarnation.process));
    this.#detect(subject, incarnation);
    this.#former?.noteReady(subject);
    noteRollBackTarget(this.#runtime.log, this.#managed(subject), incarnation);
    return { process: incarnation.process, bootId: incarnation.bootId, incarnation: subject };
  }

  whyNotReady(subject: string): string | undefined {
    const { notReady, instance } = this.#managed(subject);
    return notReady === undefined ? undefined : this.#secrets.redactorOf(instance)(notReady);
  }

  componentOf(subject: string, start: 'last' | 'next'): ProcessComponent {
    return (start === 'last' ? this.#managed(subject) : this.#managed(subject).changes).component;
  }

  isAnsweringBadly(subject: string): boolean {
    return this.#managed(subject).isAnsweringBadly === true;
  }

  /** @param component by default, the declaration that its next start will run */
  whyNotStartable(subject: string, component?: ProcessComponent): string | undefined {
    const next = component === undefined ? nextDeclaration(this.#managed(subject)) : this.#registry.planned(subject, component);
    if (next.component.observe !== undefined) return undefined;
    const wouldStop = component === undefined && this.leaderOf(subject) !== undefined;
    return (
      this.#platform.startObstacle?.(next.instance) ?? (wouldStop ? this.#platform.missingScript?.(next.instance) : undefined)
    );
  }

  whyUnchecked(subject: string): string | undefined {
    const heartbeat = heartbeatProbe(this.#managed(subject).instance.detect);
    return heartbeat && this.#instruments.whySkipped?.(heartbeat.probe);
  }

  probe(subject: string, _timeoutMs: Millis): Promise<Probe> {
    const incarnation = this.#incarnations.last(subject);
    const state = incarnation === undefined ? 'gone' : this.#states.justRead(incarnation.process);
    const heartbeat = heartbeatProbe(this.#managed(subject).instance.detect);
    if (state === 'gone' || heartbeat === undefined) return Promise.resolve(withoutProbe(state));
    if (state === 'stopped') return this.#heartbeat.askStopped(subject, heartbeat);
    // A process that an earlier agent has left failing never gives the good answer that starts its detectors.
    if (incarnation !== undefined && this.#heartbeat.hasAnsweredBadly(subject)) this.#detect(subject, incarnation);
    const detectedAt = (): Millis | undefined => this.#detectors?.goodAt(subject, heartbeat.probe);
    return this.#heartbeat.ask(subject, heartbeat, detectedAt, () => this.#detectors?.underWay(subject, heartbeat));
  }

  lastWords(subject: string): string | undefined {
    return lastWordsOf(this.parts, this.#managed(subject));
  }

  lastLines(subject: string): readonly string[] {
    return lastLinesOf(this.parts, this.#managed(subject));
  }

  examine(subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
    return this.examiner?.examine(subject, request);
  }

  notices(subject: string): readonly SubjectNotice[] {
    return [...this.#registry.pathNotices(subject), ...(this.examiner?.notices(subject) ?? [])];
  }

  measure(subject: string, from: number, until?: number): ReturnType<Examiner['measure']> {
    return this.examiner?.measure(subject, from, until);
  }

  traffic(subject: string): Traffic | undefined {
    return this.examiner?.traffic(subject);
  }

  connections(subject: string): ReturnType<Examiner['connections']> | undefined {
    return this.examiner?.connections(subject);
  }

  openFiles(subject: string): ReturnType<Examiner['openFiles']> {
    return this.examiner?.openFiles(subject);
  }

  effort(process: ProcessIdentity): Omit<Effort, 'at'> | undefined {
    return this.#states.justRead(process) === 'gone' ? undefined : this.#platform.readEffort(process.pid);
  }

  look(process: ProcessIdentity): readonly Seen[] {
    return this.state(process) === 'gone' ? [] : this.#platform.lookAt(process.pid);
  }

  fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome> {
    this.examiner?.noteEnding(subject, process);
    return this.#untouchable(subject) ?? endByForce(this.#host, this.#incarnations.groupOf(subject, process), withinMs);
  }

  isKilled(subject: string, process: ProcessIdentity): boolean {
    return this.#host.trees?.isKilled(subject, process) === true;
  }

  async stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome> {
    const { graceMs: ownGraceMs = graceMs, ...how } = this.#managed(subject).component.stop;
    const group = this.#incarnations.groupOf(subject, process);
    this.examiner?.noteEnding(subject, process);
    const stopping = this.#untouchable(subject) ?? endInOrder(this.#host, group, { ...how, graceMs: ownGraceMs });
    this.#stopping.set(subject, stopping);
    return await stopping.finally(() => this.#stopping.delete(subject));
  }

  actions(subject: string): ReadonlySet<Action> {
    return new Set([...this.#acts.possible(subject), ...this.#commands.actions(this.#managed(subject))]);
  }

  async act(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    if (action === 'run') return await this.#commands.run(this.#managed(subject), order);
    if (action === 'reload') {
      const outcome = await this.#commands.reload(this.#managed(subject), order);
      if (outcome.kind === 'done') this.noteReloaded(subject);
      return outcome;
    }
    const managed = this.#managed(subject);
    const outcome = await this.#acts.carryOut(subject, action, order);
    // The same process goes on after an action of its kind, and must not be judged by what its detectors saw before.
    if (outcome.kind === 'done' && managed.component.kind?.actions.includes(action)) this.#detectAnew(subject, managed);
    return this.#secrets.redacted(this.#managed(subject), outcome);
  }

  hook(subject: string, hook: Hook, incident: Incident | undefined): Promise<HookOutcome> {
    return this.#commands.hook(this.#managed(subject), hook, incident);
  }

  async runForRollout(subject: string, part: 'drain' | 'undrain' | 'probe', rollout: ProcessRollout): Promise<HookOutcome> {
    return this.#secrets.redacted(this.#managed(subject), await this.#commands.forRollout(this.#managed(subject), part, rollout));
  }

  async roomFor(subject: string): Promise<string | undefined> {
    if (this.#incarnations.current(subject) !== undefined) return undefined;
    const { port } = nextDeclaration(this.#managed(subject)).instance;
    const obstacle = this.whyNotStartable(subject);
    if (obstacle !== undefined) return obstacle;
    return port === undefined || (await this.#acts.isFree(port)) ? undefined : `port ${port} is taken`;
  }

  checks(subject: string): ReadonlySet<Check> {
    return checksOf(this.#managed(subject).instance);
  }

  async verify(subject: string, timeoutMs: Millis): Promise<Answer> {
    const answer = await verifyDeclared(this.#managed(subject).instance.verify, this.#instruments, timeoutMs);
    return this.#secrets.redacted(this.#managed(subject), answer);
  }

  policy(subject: string): Policy {
    const managed = this.#managed(subject);
    return policyOf(managed, this.#commands.hooks(managed));
  }

  /** Returns the declaration of its present or last process, or that of its next one. */
  declarationOf(subject: string, process: 'present' | 'next'): Declaration {
    return process === 'next' ? nextDeclaration(this.#managed(subject)) : this.#managed(subject);
  }

  surroundings(subject: string): Partial<ContextFacts> {
    return { changedAt: this.#managed(subject).changes.changedAt };
  }

  /** Returns the newest signal of each of its detectors. */
  signals(subject: string): readonly Signal[] {
    return [...(this.#detectors?.signals(subject) ?? []), ...this.#memory.signals(subject)];
  }

  whyImpaired(subject: string): string | undefined {
    return this.#memory.describeSpared(subject) ?? this.#detectors?.whyBlind(subject);
  }

  /** Releases everything and leaves the processes running. */
  end(): void {
    this.examiner?.end();
    this.#memory.end();
    this.#logs.end();
    this.#commands.end();
    this.#host.trees?.end();
    for (const subject of this.subjects) this.#detectors?.unwatch(subject);
  }

  #managed(subject: string): ManagedInstance {
    const managed = this.#registry.bySubject.get(subject);
    if (managed === undefined) throw new Error(`no component has an instance "${subject}" here`);
    return managed;
  }

  #noteProcess(managed: ManagedInstance): void {
    this.examiner?.noteProcess(managed.instance.subject);
    this.#memory.noteProcess(managed);
    this.#former?.noteProcess(managed.instance);
  }

  #noteEnd(subject: string, process: ProcessIdentity, exit: ExitStatus | undefined): ProcessEnd {
    this.#former?.searchLog(subject);
    const isOom = mayBeKill(exit) && this.#host.trees?.hadOomKill(subject, process) === true;
    return { exit: isOom ? { ...exit, oomKilled: true } : exit, source: 'kernel exit notice' };
  }

  #serversOf(subject: string, leader: ProcessIdentity): readonly ProcessIdentity[] {
    return serversOf(this.#platform, this.#managed(subject), leader, () => this.#host.trees?.processesOf(subject, leader) ?? []);
  }

  #whyAnsweredByAnother(managed: ManagedInstance, leader: ProcessIdentity): string | undefined {
    const { trees } = this.#host;
    const isOurs = (pid: number): boolean => this.subjects.some((subject) => trees?.trackedPids(subject).includes(pid));
    const processes = (): readonly ProcessIdentity[] => trees?.processesOf(managed.instance.subject, leader) ?? [];
    return whyAnsweredByAnother(this.#platform, managed, processes, isOurs);
  }

  #observe(subject: string, { observe }: ProcessComponent): void {
    const identity = observe === undefined ? undefined : this.#runtime.processes.identify(observe.pid);
    if (identity !== undefined) this.#incarnations.adopt(subject, identity);
  }

  /** This is the last guard for the promise that an observed process is never signalled, whatever the engine decides. */
  #untouchable(subject: string): Promise<'still-there'> | undefined {
    return this.#managed(subject).changes.component.observe === undefined ? undefined : Promise.resolve('still-there');
  }

  /** Detectors start with its first good answer, so that failures during start-up do not count. */
  #detect(subject: string, { bootId }: Incarnation, from?: 'end'): void {
    const managed = this.#managed(subject);
    if (managed.watched === bootId || this.#detectors === undefined) return;
    const path = this.#logs.fileOf(managed.instance);
    this.#detectors.watch(subject, {
      specs: managed.instance.detect,
      output: { path, from: from ?? managed.outputFrom ?? 'end' },
      secrets: this.#secrets.of(managed.instance),
    });
    managed.watched = bootId;
  }

  /** Restarts detection with the new detectors. They read the log from here on, because older lines were judged already. */
  #detectAnew(subject: string, managed: ManagedInstance): void {
    const incarnation = managed.watched === undefined ? undefined : this.#incarnations.current(subject);
    this.#heartbeat.forget(subject);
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
      inTurn(this.#runtime, this.#registry.bySubject.get(subject), () => this.#cleared(subject, incarnation, tell));
    if (stopping === undefined) clear();
    else void stopping.then(clear);
  }

  #cleared(subject: string, incarnation: Ended, tell: () => void): void {
    // The notice of an exit may come after the instance was stopped and forgotten.
    if (!this.#registry.bySubject.has(subject)) return tell();
    if (this.#managed(subject).changes.component.observe === undefined) {
      const left = this.#incarnations.killLeftovers(subject, incarnation);
      this.#managed(subject).hasDaemonised = incarnation.code === 0 && left.length > 0;
      this.#platform.groups.signal(this.#incarnations.groupOf(subject, incarnation.process), 'SIGKILL');
      this.#managed(subject).watched = undefined;
      this.#detectors?.unwatch(subject);
    }
    const awaited = [this.#incarnations.clearing(subject), this.#logs.drained(subject, incarnation.process)];
    if (awaited.every((each) => each === undefined)) tell();
    else void Promise.all(awaited).then(tell);
  }
}
