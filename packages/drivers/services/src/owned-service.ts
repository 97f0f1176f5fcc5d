// Follows one service at its owner, and keeps what the engine and the examiner ask about it. It has no timer of its own: the owner
// tells of each change, and the driver calls `look` for all services together.
import { isDeepStrictEqual } from 'node:util';
import { type Millis, messageOf } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import type { TailPosition } from '@reknit/diagnosis';
import type { SubjectView } from '@reknit/examine';
import type { ActOutcome, Order, OwnerReport, ProcessEnd, Signal } from '@reknit/model';
import {
  logFilesOf,
  type Owner,
  OwnerError,
  pidsOf,
  type ServiceDeclaration,
  type ServiceEnd,
  type ServiceEvent,
  type ServiceState,
} from '@reknit/owners';
import type { ManagedInstance } from '@reknit/programs';
import type { ProcessIdentity, ProcessState, Runtime } from '@reknit/runtime';
import type { Dependants } from './dependants.js';
import { HealthCheck } from './health-check.js';
import { type Invocation, Invocations } from './invocations.js';
import { asLastRun, type Standing } from './job-standing.js';
import { recentLogsOf } from './known-logs.js';
import { OutputCopy } from './output-copy.js';
import { EARLY_LINES_MS, outputBegin, PAST } from './output-span.js';
import type { ServiceSecrets } from './owned-secrets.js';
import { OwnerChanges } from './owner-changes.js';
import { findRisk } from './restart-risk.js';
import { asDeclaredByOwner, networkOf, SeenMounts, wiringOf } from './service-view.js';
import { bindingOf, commandToLook, OWNER_NAMES, pendingMsMax, type ServiceName, standingOf } from './standing.js';
import { StopClock } from './stop-clock.js';

/** The last lines of a process reach the owner's log a moment after its exit. */
const LAST_OUTPUT_MS: Millis = 200;
/** An owner that restarts is back within this time. */
const SILENCE_MS: Millis = 5000;
/** A service opens its logs while it starts, and seldom later. */
const FIND_LOGS_MS = { first: 1000, max: 300_000 };
/** A container that has lived this long is not in a crash loop. */
const LASTING_MS: Millis = 10_000;
/** A database has a process for each client. */
const PROCESSES_MAX = 64;

export interface OwnedServiceOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly owner: Owner;
  readonly service: ServiceName;
  readonly logFile: string;
  readonly stamp: () => number;
  readonly managed: () => ManagedInstance;
  readonly listens: () => boolean;
  readonly secrets: ServiceSecrets;
  readonly dependants: Dependants;
}

export class OwnedService {
  readonly health: HealthCheck = new HealthCheck();
  readonly dependants: Dependants;
  /** As it was declared. */
  readonly service: ServiceName;
  /** The invocation that the engine watches, or has watched last. */
  watched: Invocation | undefined;
  readonly #options: OwnedServiceOptions;
  readonly #invocations: Invocations;
  readonly #output: OutputCopy;
  readonly #changes: OwnerChanges = new OwnerChanges();
  readonly #mounts: SeenMounts = new SeenMounts();
  readonly #stopClock: StopClock = new StopClock();
  /** It differs from the declared one if that is only a shell around one instance. */
  #followed: ServiceName;
  /** What the kernel said of its main process at the last look. */
  #processState: ProcessState = 'running';
  #state: ServiceState | undefined;
  #changedAt = 0;
  /** The stamp at which the owner reported its present state. */
  #reportedAt = 0;
  #declaration: ServiceDeclaration | undefined;
  #silence: { readonly error: string; readonly since: number } | undefined;
  #main: ProcessIdentity | undefined;
  #risk: Said | undefined;
  /** It outlasts the state that has told it, because the owner may be at the next start when that exit is examined. */
  #lastEnd: ServiceEnd | undefined;
  /** The output of every invocation that has ended by this time is in the copy. */
  #heardUntil = 0;
  #findLogsAt = 0;
  #version = 0;
  #onChange: (() => void) | undefined;
  #onEnd: ((end: ProcessEnd) => void) | undefined;
  #unfollow: (() => void) | undefined;
  /** States are handled in order, although some need the declaration first. */
  #queue: Promise<void> = Promise.resolve();
  #hasEnded = false;
  #isRestarting = false;

  constructor(options: OwnedServiceOptions) {
    const { runtime, service } = options;
    this.#options = options;
    this.service = service;
    this.dependants = options.dependants;
    this.#followed = service;
    this.#output = new OutputCopy(options.logFile, (text) => options.secrets.noteOutput(text));
    this.#invocations = new Invocations({
      now: () => runtime.clock.wall(),
      mainOf: (state) => this.#mainOf(state),
      mustRun: () => this.#mustRun,
      hasSignalCodes: service.kind === 'container',
    });
    this.#follow();
  }

  get report(): OwnerReport {
    const [invocation] = this.#invocations.unwatched;
    const standing = this.#standing();
    const isOverdue = standing.state === 'pending' && this.#now - this.#changedAt > pendingMsMax(this.#declaration);
    const isProbed = this.#hasProbe || this.#declaration?.hasHealthCheck === true;
    const restartsInSteps = this.service.kind === 'container';
    const [{ main }, service] = [this, this.service.name];
    const [version, risk, { stoppedMs }] = [this.#version, this.#risk, this.#stopClock];
    return { version, service, invocation, main, isOverdue, isProbed, restartsInSteps, risk, stoppedMs, ...standing };
  }

  /** Its invocation, if that is the one that the engine watches and it has not ended. */
  get living(): Invocation | undefined {
    return this.watched?.end === undefined ? this.watched : undefined;
  }

  /** The state of the invocation that the engine watches. */
  get processState(): ProcessState {
    return this.living === undefined ? 'gone' : this.#processState;
  }

  get main(): ProcessIdentity | undefined {
    return this.living && this.#main;
  }

  /** The owner says that it has started. */
  get isStarted(): boolean {
    return this.#state?.phase === 'running' && this.health.status !== 'starting';
  }

  get hasUnknownSecrets(): boolean {
    // Nothing can be quoted of a service that was never seen to run, such as one with a mistyped name.
    return this.#invocations.latest !== undefined && this.#options.secrets.areUnknown;
  }

  /** It has ended, and the journal has not come to that yet. Its last lines may still be on their way. */
  get awaitsOutput(): boolean {
    const { end, since = 0 } = this.#state ?? {};
    return this.service.kind === 'unit' && end !== undefined && since > this.#heardUntil;
  }

  /** What is wrong although it runs, and what its own restart would not cure. */
  get whyImpaired(): string | undefined {
    if (this.#isSilent) return this.#standing().reason.text;
    const lost = this.#state?.lostNamespace;
    if (lost === undefined || lost.canRejoin) return this.dependants.objection?.detail;
    return say('owner.cut-off', { namespace: lost.namespace, name: lost.holder }).text;
  }

  /** The failures that its owner knows of while it runs. They count like failing probes. */
  signals(redact: (text: string) => string): readonly Signal[] {
    const [at, lost] = [this.#options.stamp(), this.#state?.lostNamespace];
    const ofCheck = this.health.signals(at, redact);
    if (lost?.canRejoin !== true) return ofCheck;
    const { text: detail } = say('owner.holder-restarted', { name: lost.holder });
    const failure = { outcome: 'bad', failuresInARow: 1, since: this.#reportedAt, failing: true } as const;
    return [{ kind: 'probe', name: `its ${lost.namespace} namespace`, at, detail, tookMs: 0, ...failure }, ...ofCheck];
  }

  /** Only the last caller is told. */
  awaitChange(version: number, withinMs: Millis): Promise<void> {
    if (this.#version > version) return Promise.resolve();
    this.#onChange?.();
    return new Promise((resolve) => {
      const timer = this.#options.runtime.clock.after(withinMs, resolve);
      this.#onChange = () => resolve(timer.cancel());
    });
  }

  /** Makes this invocation the one that the engine watches. Returns where its output begins. */
  watch(process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): TailPosition {
    const watched = this.#invocations.take(process) ?? this.watched!;
    this.watched = watched;
    this.#onEnd = onEnd;
    this.#risk = undefined;
    this.#processState = 'running';
    this.#tellEnd();
    return this.#output.positionAfter(outputBegin(watched, this.#state?.timed === undefined ? 'service' : 'job', this.#now));
  }

  unwatch(): void {
    this.#onEnd = undefined;
  }

  /** Reads what the owner does not tell: whether its process is stopped, and what its log files have gained. */
  look(files: 'read' | 'skip'): void {
    const { living } = this.#invocations;
    this.dependants.review();
    if (living === undefined) return;
    this.lookAtProcess();
    if (this.#isSilent && this.#main !== undefined && this.#options.runtime.processes.state(this.#main) === 'gone') {
      this.#invocations.end({ isRequested: this.#invocations.wasAskedToStop });
      this.#changed();
    }
    if (this.#now >= this.#findLogsAt) void this.#findLogs(living);
    if (files === 'read' && this.#output.hasFiles) void this.#output.readFiles(this.#now);
  }

  /** Only the owner says that an invocation has ended, because another main process may have taken over. */
  lookAtProcess(): void {
    const state = this.main === undefined ? 'running' : this.#options.runtime.processes.state(this.main);
    this.#processState = state === 'gone' ? 'running' : state;
  }

  /** Brings the copy of its output and the risk of a restart up to date. */
  async refresh(): Promise<void> {
    const { living } = this;
    if (living === undefined) return;
    this.#options.secrets.readProcesses();
    await this.#output.readFiles(this.#now);
    if (this.#options.managed().component.policy.mode === 'observe' && this.#risk === undefined) return;
    // An owner that gives no answer is asked again before the restart.
    await this.#findRisk(living, await this.#options.owner.dependantsOf(this.#followed.name).catch(() => []));
  }

  async restart({ process, isSilent = false, isRiskKnown = false }: Order): Promise<ActOutcome> {
    const { owner } = this.#options;
    const { living, dependants } = this;
    if (process !== undefined && (living?.process.pid !== process.pid || living.process.startTime !== process.startTime))
      return { kind: 'busy', detail: 'it has been stopped or restarted meanwhile' };
    try {
      const { name } = this.#followed;
      const affected = process === undefined ? [] : await owner.dependantsOf(name);
      // A risk that was found after the engine's decision makes it ask again.
      const newRisk = living !== undefined && !isSilent && !isRiskKnown ? await this.#findRisk(living, affected) : undefined;
      if (newRisk !== undefined) return { kind: 'busy', detail: newRisk.text };
      this.#isRestarting = true;
      const outcome = await dependants.around(affected, () =>
        process === undefined ? owner.start(name) : owner.restart(name, living!.id),
      );
      // The engine must know what has become of it before it hears the outcome.
      await this.#receive(await owner.read(name));
      if (outcome.kind === 'done') return { kind: 'done', detail: `${OWNER_NAMES[owner.kind]} has restarted it` };
      return { kind: outcome.kind === 'skipped' ? 'busy' : 'failed', detail: outcome.detail };
    } catch (error) {
      return { kind: error instanceof OwnerError && error.reason === 'stopped' ? 'busy' : 'failed', detail: messageOf(error) };
    } finally {
      this.#isRestarting = false;
    }
  }

  /** Returns what the examiner sees of it. */
  viewFrom(view: SubjectView): SubjectView {
    const declaration = this.#declaration;
    const pid = this.main?.pid;
    let pids: readonly number[] | undefined;
    const ownEnd = isDeepStrictEqual(this.#lastEnd?.exit, this.watched?.end?.exit) ? this.#lastEnd : undefined;
    const isApart = declaration !== undefined && declaration.addresses.length > 0;
    return {
      ...view,
      managed: declaration === undefined ? view.managed : asDeclaredByOwner(view.managed, this.#followed, declaration),
      pids: () => (this.living === undefined ? [] : (pids ??= pidsOf(this.#state ?? {}).slice(0, PROCESSES_MAX))),
      owned: {
        network: isApart ? networkOf(declaration, pid) : undefined,
        wiring: wiringOf(this.#followed, declaration),
        account: declaration?.account,
        binding: this.#state && bindingOf(this.#followed, this.#state),
        setup: ownEnd?.setup,
        hasTimedOut: ownEnd?.detail === 'timeout',
        hasRunUnseen: this.#hasRunUnseen,
        otherLogs: this.#output.uncopied,
        mounts: () =>
          this.#mounts.read(this.#followed, this.#declaration, pid, this.#now - (this.watched?.since ?? 0) > LASTING_MS),
        changes: this.#changes.recent,
        healthCheck: declaration?.hasHealthCheck ? () => this.health.asked(this.#options.stamp()) : undefined,
      },
    };
  }

  end(): void {
    this.#hasEnded = true;
    this.#unfollow?.();
    this.dependants.end();
    this.#invocations.end({ isRequested: true });
    this.#changed();
  }

  get #now(): number {
    return this.#options.runtime.clock.wall();
  }

  get #hasProbe(): boolean {
    return this.#options.managed().instance.detect.some(({ kind }) => kind === 'probe');
  }

  /** A job, such as a migration, has the health check of its image too, and never passes it. */
  get #isCheckedAsServer(): boolean {
    const { hasHealthCheck = false, isRestartedByOwner = false } = this.#declaration ?? {};
    return hasHealthCheck && (isRestartedByOwner || this.health.hasPassed);
  }

  /** A service that a socket starts on demand listens too, and exits when it is idle. */
  get #mustRun(): boolean {
    const { managed, listens } = this.#options;
    if (this.#hasProbe || this.#isCheckedAsServer || managed().component.policy.mustRun) return true;
    return this.#state?.expected === undefined ? listens() : this.#state.expected === 'running';
  }

  /** An invocation that was found after its end is dated by that end. */
  get #hasRunUnseen(): boolean {
    const { since = 0, end } = this.watched ?? {};
    return since - (end?.startedAt ?? since) > LASTING_MS;
  }

  get #isSilent(): boolean {
    return this.#silence !== undefined && this.#now - this.#silence.since >= SILENCE_MS;
  }

  #standing(): Standing {
    const { kind, name } = this.#followed;
    const next = commandToLook(this.#followed);
    const instances = this.#declaration?.instances ?? [];
    if (this.#silence !== undefined || this.#state === undefined) {
      const error = this.#silence?.error ?? 'it has not answered yet';
      // Docker stops its containers when it is stopped itself, and its last events say so.
      const isStopped = this.living === undefined && this.#invocations.wasAskedToStop;
      const reason = say('owner.silent', { owner: OWNER_NAMES[kind], error });
      // Docker's own commands would start a daemon that has been stopped.
      return { state: isStopped ? 'stopped' : 'unknown', reason, next: kind === 'container' ? 'systemctl status docker' : next };
    }
    if (instances.length > 1)
      return { state: 'missing', reason: say('owner.shell', { name, names: instances.join(', ') }), next };
    return standingOf(this.#followed, this.#state, this.#invocations);
  }

  #follow(): void {
    const { name } = this.#followed;
    let early: Parameters<OutputCopy['add']>[0] | undefined = [];
    const followedAt = this.#now;
    this.#heardUntil = followedAt;
    this.#queue = this.#options.owner
      .output(name, { linesMax: PAST.lines })
      .catch(() => [])
      .then((past) => {
        this.#output.add([...past.filter(({ at }) => at < followedAt), ...early!]);
        early = undefined;
      });
    this.#unfollow = this.#options.owner.follow(name, {
      onState: (state) => void this.#receive(state),
      onEvent: (event) => void this.#inTurn(async () => this.#noteEvent(event)),
      onOutput: (lines) => (early === undefined ? this.#output.add(lines) : void (early = [...early, ...lines])),
      onUnknown: ({ message }) =>
        void this.#inTurn(async () => {
          this.#silence = { error: message, since: this.#now };
          this.#changed();
        }),
    });
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const { runtime, service } = this.#options;
    this.#queue = this.#queue
      .then(() => (this.#hasEnded ? undefined : work()))
      .catch((error: unknown) => runtime.log.log('warn', `${service.name} cannot be followed: ${messageOf(error)}`));
    return this.#queue;
  }

  #receive(told: ServiceState): Promise<void> {
    return this.#inTurn(async () => {
      const before = this.#state;
      const state = this.#forEngine(told);
      if (this.#declaration === undefined || state.invocation !== before?.invocation) await this.#readDeclaration();
      const [only, second] = this.#declaration?.instances ?? [];
      if (only !== undefined && second === undefined) return this.#followInstead(only);
      if (state.name !== this.#followed.name || this.#hasEnded) return;
      if (this.#declaration !== undefined) this.#options.secrets.note(this.#declaration, state);
      if (state.end !== undefined && state.invocation !== this.#invocations.living?.id) await this.#copyTraces(state);
      if (state.phase !== before?.phase || state.invocation !== before.invocation) this.#changedAt = this.#now;
      this.#state = state;
      this.#reportedAt = this.#options.stamp();
      this.#silence = undefined;
      this.#main = this.#mainOf(state);
      this.#noteInvocation(state);
      this.health.note(state.health, this.#options.stamp());
      this.#changed();
    });
  }

  /** What is probed is meant to serve, whatever starts it. */
  #forEngine({ timed, ...told }: ServiceState): ServiceState {
    return timed === undefined || this.#hasProbe ? told : asLastRun({ ...told, timed }, this.#state);
  }

  #noteEvent(event: ServiceEvent): void {
    this.#invocations.noteEvent(event);
    if (event.isSuccess || ['exit', 'failure', 'stop'].includes(event.kind))
      this.#heardUntil = Math.max(this.#heardUntil, event.at);
  }

  #noteInvocation(state: ServiceState): void {
    const before = this.#invocations.latest;
    this.#lastEnd = state.end ?? this.#lastEnd;
    this.#invocations.noteState(state);
    const { living, latest } = this.#invocations;
    if (living !== undefined && living !== before) void this.#findLogs(living);
    const isRestart = before !== undefined && latest?.id !== before.id && latest?.by === 'operator';
    // The runs of a timer's job are no restarts.
    if (isRestart && !this.#isRestarting && state.timed === undefined) this.#changes.noteRestart(this.#options.stamp());
  }

  #followInstead(name: string): void {
    this.#unfollow?.();
    this.#followed = { kind: this.service.kind, name };
    this.#declaration = undefined;
    this.#follow();
  }

  async #readDeclaration(): Promise<void> {
    const declaration = await this.#options.owner.declaration(this.#followed.name).catch(() => undefined);
    if (declaration === undefined) return;
    if (this.service.kind === 'container') this.#changes.noteContainer(declaration, this.#options.stamp());
    // Its callers go on using the addresses that it has lost.
    const { addresses } = declaration.addresses.length === 0 ? (this.#declaration ?? declaration) : declaration;
    this.#declaration = { ...declaration, addresses };
  }

  /** An invocation that was never seen alive may have said why it failed in a file, or only to its owner. */
  async #copyTraces({ end, since = this.#now, invocation }: ServiceState): Promise<void> {
    if (end?.reason !== 'failure' || invocation === this.#invocations.latest?.id) return;
    if (this.service.kind === 'container' && end.detail !== undefined)
      this.#output.add([{ at: this.#now, text: `error: ${end.detail}`, isFromOwner: false }]);
    // systemd does not say which file it has missed.
    for (const file of end.detail === 'resources' ? (this.#declaration?.missingEnvFiles ?? []) : [])
      this.#output.add([{ at: this.#now, text: `error: ${file}: No such file or directory`, isFromOwner: false }]);
    // These lines are copied after its output, so those of an earlier invocation would pass for its last words.
    const from = end.startedAt === undefined ? undefined : end.startedAt - EARLY_LINES_MS;
    if (this.#output.hasFiles) return await this.#output.readFiles(this.#now, { from });
    const known = this.service.kind === 'unit' ? await recentLogsOf(this.#followed.name, since - PAST.ms) : [];
    this.#output.follow([...(this.#declaration?.logFiles ?? []), ...known], PAST.fileBytes);
    await this.#output.readFiles(this.#now, { from });
  }

  async #findLogs({ since, after }: Invocation): Promise<void> {
    this.#findLogsAt = this.#now + Math.min(FIND_LOGS_MS.max, Math.max(FIND_LOGS_MS.first, this.#now - since));
    this.#options.secrets.readProcesses();
    const isFirstSight = after === undefined && !this.#output.hasFiles;
    const held = logFilesOf(pidsOf(this.#state ?? {}));
    // Redis opens its log for each line.
    const mayHaveOthers = held.length === 0 && !this.#output.hasFiles && this.service.kind === 'unit';
    const files = mayHaveOthers ? await recentLogsOf(this.#followed.name, since - PAST.ms).catch(() => []) : held;
    this.#output.follow(files, isFirstSight ? PAST.fileBytes : 0);
    // What a file held before counts as old, so that `reknit logs` shows it, and nothing is blamed on it.
    if (this.#output.hasFiles) void this.#output.readFiles(isFirstSight ? 0 : this.#now);
  }

  async #findRisk({ since }: Invocation, dependants: readonly string[]): Promise<Said | undefined> {
    await this.#readDeclaration();
    const { config, hooks } = this.#options.managed().component;
    const declaration = this.#declaration;
    // systemd gives its times in whole seconds.
    const question = { ...this.#followed, config, since: since + 1000, hasCheck: hooks?.check !== undefined };
    this.#risk = await findRisk({ ...question, declaration, dependants });
    return this.#risk;
  }

  #mainOf(state: ServiceState): ProcessIdentity | undefined {
    const pid = state.end === undefined ? (state.pid ?? pidsOf(state)[0]) : undefined;
    return pid === undefined ? undefined : this.#options.runtime.processes.identify(pid);
  }

  #changed(): void {
    this.#version++;
    this.#stopClock.note(this.#standing().state, this.#state, this.#now);
    this.#tellEnd();
    this.#onChange?.();
  }

  /** A requested end is told at once, so that no failing probe is held against a service on its way out. */
  #tellEnd(): void {
    const [onEnd, end] = [this.#onEnd, this.watched?.end];
    if (onEnd === undefined || end === undefined) return;
    const { clock } = this.#options.runtime;
    const tell = (): void => {
      if (this.#onEnd !== onEnd) return;
      this.#onEnd = undefined;
      onEnd({ exit: end.exit, isRequested: end.isRequested, source: 'kernel exit notice' });
    };
    if (end.isRequested) queueMicrotask(tell);
    else clock.after(Math.max(0, end.at + LAST_OUTPUT_MS - this.#now), () => void this.#output.readFiles(end.at).then(tell));
  }
}
