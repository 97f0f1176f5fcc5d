// The driver for declared components: N instances of any program on this machine. Each instance is a process group that
// outlives the agent, and is identified by pid, start time and the token in its environment.
//
// The program need not cooperate. Without a probe it counts as ready as soon as it runs, and a new agent adopts it
// without asking it: the kernel proves its identity, and a probe only its health.
import type { Millis } from '@reknit/base';
import type {
  Action,
  ActOutcome,
  Answer,
  Boot,
  Check,
  Detectors,
  Driver,
  Effort,
  ExitStatus,
  FenceOutcome,
  Hook,
  HookOutcome,
  Incident,
  Instruments,
  Order,
  Policy,
  Probe,
  ProcessEnd,
  Seen,
  Signal,
  StopOutcome,
  Surroundings,
} from '@reknit/recovery';
import { sameProcess } from '@reknit/recovery';
import { DiskError, type ProcessIdentity, type ProcessState, type Runtime, type SpawnOptions } from '@reknit/runtime';
import { LAUNCH_VARIABLE } from '../node/find-launched.js';
import { changedFields } from './changed-fields.js';
import { digestOf } from './changes.js';
import type { ProcessComponent } from './component.js';
import { endByForce, endInOrder, type GroupHost, mayBeKill } from './end-process.js';
import { fileLimitWarning, withFileLimit } from './file-limit.js';
import { Heartbeat, probedPort, signOfLife, silenceBorne, withoutProbe } from './heartbeat.js';
import { lastLines, tellingLine } from './last-output.js';
import { launchObstacle, prepareLaunch, spawnAs } from './launch.js';
import { type Life, Lives } from './lives.js';
import { Logs } from './logs.js';
import { OWNER_VARIABLE, WAY_VARIABLE } from './marks.js';
import { type Member, nextDeclaration, takeNextDeclaration } from './member.js';
import { MemberActs } from './member-acts.js';
import { MemberCommands } from './member-commands.js';
import { type InstanceDrift, Members } from './members.js';
import { createProcessPlatform, type ProcessPlatform } from './process-platform.js';
import { Secrets } from './secrets.js';
import { Servers } from './servers.js';
import { verifyDeclared } from './verify.js';

export interface ProcessDriverOptions {
  readonly runtime: Runtime;
  readonly components: readonly ProcessComponent[];
  /** Subjects that are declared no more. Those that still run are looked after until `forget`. */
  readonly surplus?: readonly string[];
  /** The absolute path of this agent's own directory, for the default logs and the port assignments. */
  readonly directory: string;
  readonly instruments: Instruments;
  /** Without detectors the `detect` entries of the components are ignored. */
  readonly detectors?: Detectors;
  /** The default is the real machine. */
  readonly platform?: ProcessPlatform;
}

type Ended = Pick<Life, 'process' | 'bootId'> & { readonly code?: number | undefined };

const DAEMONISED = 'reknit: it exited and left processes in the background, which were ended; make it stay in the foreground';

export class ProcessDriver implements Driver {
  readonly #runtime: Runtime;
  readonly #platform: ProcessPlatform;
  readonly #host: GroupHost;
  readonly #instruments: Instruments;
  readonly #detectors: Detectors | undefined;
  readonly #members: Members;
  readonly #lives: Lives;
  readonly #heartbeat: Heartbeat;
  readonly #acts: MemberActs;
  readonly #commands: MemberCommands;
  readonly #secrets: Secrets = new Secrets();
  readonly #logs: Logs;
  /** The listening processes, keyed by the pid of an incarnation that has been ready. */
  readonly #servers: Map<number, Servers> = new Map();
  /** Subjects that were asked to end, and have not all ended yet. */
  readonly #stopping: Map<string, Promise<StopOutcome>> = new Map();
  #lastRead: { readonly process: ProcessIdentity; readonly state: ProcessState; readonly at: Millis } | undefined;

  constructor({ runtime, components, surplus = [], directory, instruments, detectors, platform }: ProcessDriverOptions) {
    this.#runtime = runtime;
    this.#platform = platform ?? createProcessPlatform(runtime.processes);
    this.#instruments = instruments;
    this.#detectors = detectors;
    const { groups, rotate } = this.#platform;
    const trees = this.#platform.trees?.(runtime, directory);
    this.#host = { clock: runtime.clock, groups, trees };
    this.#members = new Members({ runtime, platform: this.#platform, directory }, components, surplus);
    const members = this.#members.bySubject;
    this.#lives = new Lives(runtime.processes, groups, {
      scope: directory,
      trees,
      isHeld: (subject) => members.has(subject),
      onStray: (subject, pid) =>
        runtime.log.log('warn', `${subject} still runs (pid ${pid}), and is declared no more: end it with  kill ${pid}`, {
          subject,
        }),
    });
    this.#heartbeat = new Heartbeat(runtime.clock, instruments);
    this.#acts = new MemberActs(members, instruments, (subject, process, withinMs) => this.fence(subject, process, withinMs));
    const instances = () => [...members.values()].map(({ instance }) => instance);
    const pidOf = (subject: string): number | undefined => this.#lives.current(subject)?.process.pid;
    const processOf = (subject: string): ProcessIdentity | undefined => this.#lives.current(subject)?.process;
    this.#commands = new MemberCommands({ runtime, groups, directory, secrets: this.#secrets, processOf });
    this.#logs = new Logs({ runtime, rotate, directory, instances, pidOf });
    for (const [subject, { changes }] of members) this.#observe(subject, changes.component);
  }

  get subjects(): readonly string[] {
    return this.#members.subjects;
  }

  /**
   * Takes a new declaration, and starts and stops nothing. A running instance keeps its old one until its next start, unless only the
   * agent reads what has changed. Instances that are declared no more stay among the subjects until `forget`.
   * @throws DiskError, and then nothing has changed
   */
  declare(components: readonly ProcessComponent[]): void {
    const before = new Map([...this.#members.bySubject].map(([subject, { component }]) => [subject, component]));
    this.#members.declare(components);
    for (const [subject, member] of this.#members.bySubject) {
      const old = before.get(subject);
      if (old === undefined) this.#lives.adoptRecorded(subject);
      else if (changedFields(old, member.component).some(({ name }) => name === 'detect')) this.#detectAnew(subject, member);
    }
  }

  /** Drops those of these subjects that are declared no more. Stop them first. */
  forget(subjects: readonly string[]): void {
    this.#members.forget(subjects);
    for (const subject of subjects.filter((each) => !this.subjects.includes(each))) {
      this.#detectors?.unwatch(subject);
      this.#heartbeat.forget(subject);
    }
  }

  /** Returns how each instance differs from these components, whether they were declared or not. It changes nothing. */
  drift(components: readonly ProcessComponent[]): readonly InstanceDrift[] {
    return this.#members.drift(components);
  }

  /** Its process has read its `config` files again. */
  noteReloaded(subject: string): void {
    const member = this.#member(subject);
    if (member.started !== undefined) this.#members.noteStarted(member, member.started.process);
  }

  endpoint(subject: string): string {
    const { port } = this.#member(subject).instance;
    return port === undefined ? `process:${subject}` : `http://127.0.0.1:${port}`;
  }

  /** A wrapper counts as stopped while all that serves behind it is stopped. */
  state(process: ProcessIdentity): ProcessState {
    const own = this.#runtime.processes.state(process);
    const state = own === 'running' && this.#servers.get(process.pid)?.areStopped() ? 'stopped' : own;
    this.#lastRead = { process, state, at: this.#runtime.clock.now() };
    return state;
  }

  /** The engine asks for a process's state, and then at once for a probe or its effort. /proc is read once for both. */
  #stateJustRead(process: ProcessIdentity): ProcessState {
    const last = this.#lastRead;
    this.#lastRead = undefined;
    const isFresh = last !== undefined && sameProcess(last.process, process) && this.#runtime.clock.now() - last.at < 1;
    return isFresh ? last.state : this.state(process);
  }

  start(subject: string, token: string, onEnd: (end: ProcessEnd) => void): ProcessIdentity {
    const member = this.#member(subject);
    takeNextDeclaration(member);
    const { instance } = member;
    const { cwd, limits } = instance;
    if (member.changes.component.observe !== undefined)
      throw new Error(`${subject} is only observed: whoever started it starts it again`);
    if (!this.#runtime.disk.exists(cwd)) throw new Error(`its working directory ${cwd} is not there`);
    const { options, fromFiles } = prepareLaunch(instance);
    this.#secrets.add(subject, Object.values(fromFiles));
    const [command = '', ...args] = withFileLimit([instance.command, ...instance.args], limits?.files);
    const warning = fileLimitWarning(limits?.files);
    if (warning !== undefined) this.#runtime.log.log('warn', `${subject}: ${warning}`, { subject });
    const logFile = this.#logs.fileOf(instance);
    const from = this.#platform.endOf(logFile);
    const way = digestOf(member.component);
    const files = this.#members.filesOf(member.component);
    const marks = { [LAUNCH_VARIABLE]: token, [OWNER_VARIABLE]: this.#lives.ownerOf(subject), [WAY_VARIABLE]: way };
    member.earlierListeners = this.#listenersOf(member);
    member.hasDaemonised = false;
    member.notReady = undefined;
    const env = { ...options.env, ...marks };
    const spawn = (marker: Pick<SpawnOptions, 'markerFile'>): ProcessIdentity =>
      spawnAs(this.#runtime.processes, { ...options, command, args, env, logFile, ...marker }, ({ code, signal }) => {
        const exit = { ...(code === undefined ? {} : { code }), ...(signal === undefined ? {} : { signal }) };
        this.#ended(subject, { process, bootId: token, code }, () => onEnd(this.#endOf(subject, process, exit)));
      });
    const process = this.#host.trees?.start(subject, token, spawn, limits) ?? spawn({});
    const created = this.#platform.endOf(logFile);
    member.outputFrom = from ?? (created === undefined ? undefined : { ...created, offset: 0 });
    this.#lives.begin(subject, { process, bootId: token, way });
    this.#members.noteStarted(member, process, files);
    this.#heartbeat.forget(subject);
    return process;
  }

  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    const life = this.#lives.adopt(subject, process);
    const member = this.#member(subject);
    this.#secrets.addAdopted(member.instance, (name) => this.#platform.groups.variableOf(process.pid, name));
    if (member.started?.process.pid !== process.pid) this.#members.noteStarted(member, process);
    if (member.component.observe === undefined) this.#host.trees?.adopt(subject, process, life.bootId);
    return this.#runtime.processes.watch(process, () =>
      this.#ended(subject, life, () => onEnd(this.#endOf(subject, process, undefined))),
    );
  }

  findLaunched(subject: string, token: string): ProcessIdentity | undefined {
    return this.#lives.launched(subject, token);
  }

  observed(subject: string): ProcessIdentity | undefined {
    const isObserved = this.#member(subject).changes.component.observe !== undefined;
    return isObserved ? this.#lives.current(subject)?.process : undefined;
  }

  /** The probe gets its declared timeout, because a program that is slow by nature would otherwise never become ready. */
  async identify(subject: string, _timeoutMs: Millis): Promise<Boot | undefined> {
    // The engine asks before each start, so no incarnation begins beside the leftovers of the last one.
    const clearing = this.#lives.clearing(subject);
    if (clearing !== undefined) await clearing;
    const life = this.#lives.current(subject);
    if (life === undefined) return undefined;
    const heartbeat = signOfLife(this.#member(subject).instance.detect);
    if (heartbeat !== undefined) {
      const { outcome, detail } = await this.#instruments.ask(heartbeat.probe, heartbeat.timeoutMs);
      if (this.#lives.current(subject)?.bootId !== life.bootId) return undefined;
      const member = this.#member(subject);
      if (outcome !== 'good') member.notReady = `${heartbeat.probe.name}: ${detail}`;
      else member.notReady = this.#isAnsweredByAnother(subject) ? 'another process answers on its port' : undefined;
      if (member.notReady !== undefined) return undefined;
    }
    if (!this.#servers.has(life.process.pid))
      this.#servers.set(life.process.pid, new Servers(this.#runtime, () => this.#serversOf(subject, life.process)));
    this.#detect(subject, life);
    this.#noteSound(subject, life);
    return { process: life.process, bootId: life.bootId, incarnation: subject };
  }

  whyNotReady(subject: string): string | undefined {
    const { notReady, instance } = this.#member(subject);
    return notReady === undefined ? undefined : this.#secrets.redactorOf(instance)(notReady);
  }

  /** Nobody but the owner of a process can tell who it is. */
  identifyAt(): Promise<Boot | undefined> {
    return Promise.resolve(undefined);
  }

  probe(subject: string, _timeoutMs: Millis): Promise<Probe> {
    const life = this.#lives.last(subject);
    const state = life === undefined ? 'gone' : this.#stateJustRead(life.process);
    const heartbeat = signOfLife(this.#member(subject).instance.detect);
    if (state === 'gone' || heartbeat === undefined) return Promise.resolve(withoutProbe(state));
    if (state === 'stopped') return this.#heartbeat.askStopped(subject, heartbeat);
    return this.#heartbeat.ask(subject, heartbeat, () => this.#detectors?.goodAt(subject, heartbeat.probe));
  }

  exitMark(): undefined {
    return undefined;
  }

  retired(): undefined {
    return undefined;
  }

  lastWords(subject: string): string | undefined {
    return tellingLine(this.lastLines(subject));
  }

  lastLines(subject: string): readonly string[] {
    const { instance, outputFrom, hasDaemonised } = this.#member(subject);
    const file = this.#logs.fileOf(instance);
    const end = this.#platform.endOf(file);
    if (end === undefined) return [];
    const ofThisLife = end.file === outputFrom?.file ? end.offset - outputFrom.offset : end.offset;
    const lines = lastLines(
      this.#runtime.disk,
      file,
      ofThisLife < 0 ? end.offset : ofThisLife,
      this.#secrets.redactorOf(instance),
    );
    return hasDaemonised === true ? [...lines, DAEMONISED] : lines;
  }

  effort(process: ProcessIdentity): Omit<Effort, 'at'> | undefined {
    return this.#stateJustRead(process) === 'gone' ? undefined : this.#platform.readEffort(process.pid);
  }

  look(process: ProcessIdentity): readonly Seen[] {
    return this.state(process) === 'gone' ? [] : this.#platform.lookAt(process.pid);
  }

  fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome> {
    return this.#untouchable(subject) ?? endByForce(this.#host, this.#lives.groupOf(subject, process), withinMs);
  }

  async stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome> {
    const { signal, graceMs: ownGraceMs = graceMs } = this.#member(subject).component.stop;
    const group = this.#lives.groupOf(subject, process);
    const stopping = this.#untouchable(subject) ?? endInOrder(this.#host, group, { signal, graceMs: ownGraceMs });
    this.#stopping.set(subject, stopping);
    return await stopping.finally(() => this.#stopping.delete(subject));
  }

  actions(subject: string): ReadonlySet<Action> {
    return new Set([...this.#acts.possible(subject), ...this.#commands.actions(this.#member(subject))]);
  }

  async act(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    if (action === 'run') return await this.#commands.run(this.#member(subject), order);
    if (action === 'reload') {
      const outcome = await this.#commands.reload(this.#member(subject), order);
      if (outcome.kind === 'done') this.noteReloaded(subject);
      return outcome;
    }
    return this.#tellable(subject, await this.#acts.carryOut(subject, action, order));
  }

  hook(subject: string, hook: Hook, incident: Incident | undefined): Promise<HookOutcome> {
    return this.#commands.hook(this.#member(subject), hook, incident);
  }

  async roomFor(subject: string): Promise<string | undefined> {
    if (this.#lives.current(subject) !== undefined) return undefined;
    const { instance } = nextDeclaration(this.#member(subject));
    const { cwd, port } = instance;
    const obstacle = launchObstacle(instance);
    if (obstacle !== undefined) return obstacle;
    if (!this.#runtime.disk.exists(cwd)) return `its working directory ${cwd} is not there`;
    return port === undefined || (await this.#acts.isFree(port)) ? undefined : `port ${port} is taken`;
  }

  checks(subject: string): ReadonlySet<Check> {
    const { instance } = this.#member(subject);
    const probe: readonly Check[] = signOfLife(instance.detect) === undefined ? [] : ['probe'];
    const own: readonly Check[] = instance.verify.probes.length === 0 ? [] : ['own'];
    return new Set<Check>(['identity', ...probe, ...own, 'metrics', 'soak']);
  }

  async verify(subject: string, timeoutMs: Millis): Promise<Answer> {
    return this.#tellable(subject, await verifyDeclared(this.#member(subject).instance.verify, this.#instruments, timeoutMs));
  }

  policy(subject: string): Policy {
    const { changes, component, place, instance, isSurplus } = this.#member(subject);
    const { hosts = [], ...declared } = (isSurplus ? component : changes.component).policy;
    const hooks = this.#commands.hooks(this.#member(subject));
    const policy = { ...declared, silenceMs: silenceBorne(instance.detect), ...(hooks.length === 0 ? {} : { hooks }) };
    // The instances are spread over the component's hosts in turn.
    const first = (place.instance - 1) % Math.max(1, hosts.length);
    return hosts.length === 0 ? policy : { ...policy, hosts: [...hosts.slice(first), ...hosts.slice(0, first)] };
  }

  surroundings(subject: string): Partial<Surroundings> {
    return { changedAt: this.#member(subject).changes.changedAt };
  }

  /** Returns the newest signal of each of its detectors. */
  signals(subject: string): readonly Signal[] {
    return this.#detectors?.signals(subject) ?? [];
  }

  /** Releases everything and leaves the processes running. */
  end(): void {
    this.#logs.end();
    this.#commands.end();
    this.#host.trees?.end();
    for (const subject of this.subjects) this.#detectors?.unwatch(subject);
  }

  #member(subject: string): Member {
    const member = this.#members.bySubject.get(subject);
    if (member === undefined) throw new Error(`no component has an instance "${subject}" here`);
    return member;
  }

  #endOf(subject: string, process: ProcessIdentity, exit: ExitStatus | undefined): ProcessEnd {
    const isOom = mayBeKill(exit) && this.#host.trees?.hadOomKill(subject, process) === true;
    return { exit: isOom ? { ...exit, oomKilled: true } : exit, source: 'kernel exit notice' };
  }

  #listenersOf({ instance: { port } }: Member): readonly string[] {
    return port === undefined ? [] : (this.#platform.listenersOn?.(port) ?? []);
  }

  /** The result is empty if the started process listens itself, since its own state is then sufficient. */
  #serversOf(subject: string, leader: ProcessIdentity): readonly ProcessIdentity[] {
    const { instance } = this.#member(subject);
    const port = probedPort(instance.detect) ?? instance.port;
    const sockets = port === undefined ? [] : (this.#platform.listenersOn?.(port) ?? []);
    const listens = ({ pid }: ProcessIdentity): boolean => this.#platform.holdsSocket?.(pid, sockets) === true;
    return sockets.length === 0 || listens(leader) ? [] : (this.#host.trees?.members(subject, leader).filter(listens) ?? []);
  }

  /** If every socket on its port existed before it started, an answer says nothing about this incarnation. */
  #isAnsweredByAnother(subject: string): boolean {
    const member = this.#member(subject);
    const { earlierListeners = [] } = member;
    return earlierListeners.length > 0 && this.#listenersOf(member).every((socket) => earlierListeners.includes(socket));
  }

  /** Redacts the detail, which may quote declared commands and URLs with their passwords. */
  #tellable<Said extends { readonly detail: string }>(subject: string, said: Said): Said {
    return { ...said, detail: this.#secrets.redactorOf(this.#member(subject).instance)(said.detail) };
  }

  #observe(subject: string, { observe }: ProcessComponent): void {
    const identity = observe === undefined ? undefined : this.#runtime.processes.identify(observe.pid);
    if (identity !== undefined) this.#lives.adopt(subject, identity);
  }

  /** This is the last guard for the promise that an observed process is never signalled, whatever the engine decides. */
  #untouchable(subject: string): Promise<'still-there'> | undefined {
    return this.#member(subject).changes.component.observe === undefined ? undefined : Promise.resolve('still-there');
  }

  /** Detectors start with its first good answer, so that failures during start-up do not count. */
  #detect(subject: string, { bootId }: Life, from?: 'end'): void {
    const member = this.#member(subject);
    if (member.watched === bootId || this.#detectors === undefined) return;
    const path = this.#logs.fileOf(member.instance);
    this.#detectors.watch(subject, {
      specs: member.instance.detect,
      output: { path, from: from ?? member.outputFrom ?? 'end' },
      secrets: this.#secrets.of(member.instance),
    });
    member.watched = bootId;
  }

  /** Restarts detection with the new detectors. They read the log from here on, because older lines were judged already. */
  #detectAnew(subject: string, member: Member): void {
    const life = member.watched === undefined ? undefined : this.#lives.current(subject);
    this.#heartbeat.forget(subject);
    if (life === undefined) return;
    member.watched = undefined;
    this.#detect(subject, life, 'end');
  }

  /** A full disk must not make a component seem ill, so the roll-back target is recorded once there is room. */
  #noteSound(subject: string, { way }: Life): void {
    try {
      const { changes, isSurplus } = this.#member(subject);
      if (!isSurplus) changes.ready(way);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#runtime.log.log('warn', `how ${subject} runs well cannot be written down: ${error.message}`, { subject });
    }
  }

  /**
   * Ends the children of an ended process before anything else starts, because they may hold the port. During a graceful
   * stop they get the rest of the grace period: a shell exits at once, while the server that it started is still saving
   * its data.
   */
  #ended(subject: string, life: Ended, tell: () => void): void {
    this.#servers.delete(life.process.pid);
    const stopping = this.#stopping.get(subject);
    if (stopping !== undefined) return void stopping.then(() => this.#cleared(subject, life, tell));
    this.#cleared(subject, life, tell);
  }

  #cleared(subject: string, life: Ended, tell: () => void): void {
    // The notice of an exit may come after the instance was stopped and forgotten.
    if (!this.#members.bySubject.has(subject)) return tell();
    if (this.#member(subject).changes.component.observe === undefined) {
      const left = this.#lives.endRest(subject, life);
      this.#member(subject).hasDaemonised = life.code === 0 && left.length > 0;
      this.#platform.groups.signal(this.#lives.groupOf(subject, life.process), 'SIGKILL');
      this.#member(subject).watched = undefined;
      this.#detectors?.unwatch(subject);
    }
    const clearing = this.#lives.clearing(subject);
    if (clearing === undefined) tell();
    else void clearing.then(tell);
  }
}
