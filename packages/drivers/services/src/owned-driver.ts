// The driver for all declared components. To the programs that Reknit starts it adds the services that systemd or Docker runs.
// Those share the declarations, probes, hooks, logs and the examiner. Only the adapter of their owner starts or signals them.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import { steadyStamp } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import { Heartbeat, heartbeatProbe, withoutProbe } from '@reknit/linux';
import type {
  Action,
  ActOutcome,
  Answer,
  Boot,
  Check,
  Examination,
  ExaminationRequest,
  FenceOutcome,
  Order,
  OwnerReport,
  Probe,
  ProcessEnd,
  Signal,
  StopOutcome,
} from '@reknit/model';
import type { Owners } from '@reknit/owners';
import { createOwners, LOAN_FILE } from '@reknit/owners';
import type { ManagedInstance, ProcessDriverOptions, StartedContainers } from '@reknit/programs';
import { ProcessDriver } from '@reknit/programs';
import type { InstanceDrift } from '@reknit/rollout';
import { type ProcessIdentity, type ProcessState, type Timer, untilMultiple } from '@reknit/runtime';
import { Dependants } from './dependants.js';
import { ServiceSecrets } from './owned-secrets.js';
import { OwnedService } from './owned-service.js';
import { withOwnerAdvice } from './owner-advice.js';
import { serviceNameOf } from './standing.js';
import { Successor } from './successor.js';

/** One timer serves all services. Their log files are read at every few of its turns, and before each examination. */
const LOOK_EVERY_MS: Millis = 2000;
const FILES_EVERY_LOOKS = 2;
/** Its owner says that it has started. If its probe still fails after this time, it is judged like one that has served. */
const START_WITHIN_MS: Millis = 30_000;

const keyOf = (process: ProcessIdentity | undefined): string => `${process?.pid}.${process?.startTime}`;

export interface OwnedDriverOptions extends ProcessDriverOptions {
  /** The default is those of this machine, which are asked only once a component names them. The driver closes them. */
  readonly owners?: Owners | undefined;
}

export class OwnedDriver extends ProcessDriver {
  readonly #options: OwnedDriverOptions;
  /** The search for new services shares them. */
  readonly owners: Owners;
  readonly #stamp: () => number;
  readonly #heartbeat: Heartbeat;
  readonly #services: Map<string, OwnedService> = new Map();
  /** The services by the process under which the engine watches them. */
  readonly #byProcess: Map<string, OwnedService> = new Map();
  /** The detectors that run for each service. */
  readonly #detected: Map<string, ManagedInstance['instance']['detect']> = new Map();
  /** For the processes that are observed by their pid. */
  readonly #successors: Map<string, Successor> = new Map();
  #timer: Timer | undefined;
  #looks = 0;

  constructor(options: OwnedDriverOptions) {
    super(options);
    this.#options = options;
    const loanFile = { disk: options.runtime.disk, path: join(options.directory, LOAN_FILE) };
    this.owners = options.owners ?? createOwners(process.env, loanFile);
    this.#stamp = steadyStamp(options.runtime.clock);
    this.#heartbeat = new Heartbeat(options.runtime.clock, options.instruments);
    for (const [subject, { component }] of this.parts.bySubject)
      if (component.observe !== undefined) this.#successors.set(subject, new Successor(component.observe.pid));
    this.#followDeclared();
  }

  /** Those that its `docker run` commands have started. */
  get containers(): StartedContainers | undefined {
    return this.parts.trees?.containers;
  }

  ownerReport(subject: string): OwnerReport | undefined {
    return this.#services.get(subject)?.report;
  }

  async awaitOwner(subject: string, version: number, withinMs: Millis): Promise<void> {
    await this.#services.get(subject)?.awaitChange(version, withinMs);
  }

  /** True if the variables of this instance could not be read, so that its output cannot be cleared of their values. */
  hasUnknownSecrets(subject: string): boolean {
    return this.#services.get(subject)?.hasUnknownSecrets === true;
  }

  override declare(components: readonly ProcessComponent[]): void {
    super.declare(components);
    this.#followDeclared();
    for (const subject of this.#detected.keys()) this.#detect(subject);
  }

  override forget(subjects: readonly string[]): void {
    super.forget(subjects);
    this.#followDeclared();
  }

  /** A deploy changes nothing that an owner runs. */
  override drift(components: readonly ProcessComponent[]): readonly InstanceDrift[] {
    const untouched = { outdatedFields: [], outdatedFiles: [], outdatedEnvFiles: [], port: undefined, nextPort: undefined };
    const isOwned = ({ subject, component }: InstanceDrift): boolean =>
      this.#services.has(subject) || components.some(({ name, policy }) => name === component && policy.isOwned);
    return super.drift(components).map((each) => (isOwned(each) ? { ...each, ...untouched } : each));
  }

  override state(process: ProcessIdentity): ProcessState {
    const service = this.#byProcess.get(keyOf(process));
    if (service !== undefined) return service.living === undefined ? 'gone' : service.processState;
    return process.pid === 0 ? 'gone' : super.state(process);
  }

  override watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    const service = this.#services.get(subject);
    if (service === undefined) return super.watch(subject, process, onEnd);
    this.#byProcess.delete(keyOf(service.watched?.process));
    this.#byProcess.set(keyOf(process), service);
    this.#managed(subject).outputFrom = service.watch(process, onEnd);
    this.#managed(subject).notReady = undefined;
    this.examiner?.noteProcess(subject);
    return () => {
      service.unwatch();
      this.#endDetection(subject);
    };
  }

  override async identify(subject: string, timeoutMs: Millis): Promise<Boot | undefined> {
    const service = this.#services.get(subject);
    this.#adoptSuccessor(subject);
    if (service === undefined) return await super.identify(subject, timeoutMs);
    const { living } = service;
    if (living === undefined) return undefined;
    const managed = this.#managed(subject);
    managed.notReady = await this.#whyNotReady(subject, service, living.since);
    if (managed.notReady !== undefined || service.living !== living) return undefined;
    this.#detect(subject);
    return { process: living.process, bootId: living.id, incarnation: subject };
  }

  override probe(subject: string, timeoutMs: Millis): Promise<Probe> {
    const service = this.#services.get(subject);
    if (service === undefined) return super.probe(subject, timeoutMs);
    const heartbeat = heartbeatProbe(this.#managed(subject).instance.detect);
    if (service.processState === 'stopped' || (heartbeat && this.#heartbeat.hasAnsweredBadly(subject))) service.lookAtProcess();
    const state = service.living === undefined ? 'gone' : service.processState;
    if (state === 'running' && heartbeat === undefined && service.health.status === 'unhealthy')
      return Promise.resolve({ connect: 'not-tried', health: 'bad' });
    if (state === 'gone' || heartbeat === undefined) return Promise.resolve(withoutProbe(state));
    if (state === 'stopped') return this.#heartbeat.askStopped(subject, heartbeat);
    const { detectors } = this.#options;
    const detectedAt = (): Millis | undefined => detectors?.goodAt(subject, heartbeat.probe);
    return this.#heartbeat.ask(subject, heartbeat, detectedAt, () => detectors?.underWay(subject, heartbeat));
  }

  override signals(subject: string): readonly Signal[] {
    const ofOwner = this.#services.get(subject)?.signals((text) => this.#redactorOf(subject)(text)) ?? [];
    return [...ofOwner, ...super.signals(subject)];
  }

  override checks(subject: string): ReadonlySet<Check> {
    const checks = super.checks(subject);
    const { health, dependants } = this.#services.get(subject) ?? {};
    const more: readonly Check[] = [...(health?.status ? (['probe'] as const) : []), ...(dependants?.areFollowed ? (['own'] as const) : [])];
    return more.length === 0 ? checks : new Set([...checks, ...more]);
  }

  override async verify(subject: string, timeoutMs: Millis): Promise<Answer> {
    return this.#services.get(subject)?.dependants.objection ?? (await super.verify(subject, timeoutMs));
  }

  override whyImpaired(subject: string): string | undefined {
    return this.#services.get(subject)?.whyImpaired ?? super.whyImpaired(subject);
  }

  override whyNotStartable(subject: string, component?: ProcessComponent): string | undefined {
    const isOwned = component === undefined ? this.#services.has(subject) : component.policy.isOwned;
    return isOwned ? undefined : super.whyNotStartable(subject, component);
  }

  override examine(subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
    const service = this.#services.get(subject);
    const { examiner } = this;
    if (service === undefined || examiner === undefined) return super.examine(subject, request);
    // After an exit the examiner must settle at once which invocation is meant.
    const examined =
      service.living === undefined || request.exit !== undefined
        ? super.examine(subject, request)
        : service.refresh().then(() => examiner.examine(subject, request));
    // The engine repeats a partial examination.
    const lack = service.awaitsOutput && { isPartial: true as const };
    return examined?.then(({ rootCause, ...found }) => ({
      ...found,
      ...lack,
      ...(rootCause && { rootCause: withOwnerAdvice(rootCause, service.service.kind) }),
    }));
  }

  override fence(subject: string, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome> {
    return this.#services.has(subject) ? Promise.resolve('still-there') : super.fence(subject, process, withinMs);
  }

  override stop(subject: string, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome> {
    return this.#services.has(subject) ? Promise.resolve('still-there') : super.stop(subject, process, graceMs);
  }

  override actions(subject: string): ReadonlySet<Action> {
    const actions = super.actions(subject);
    return this.#services.has(subject) ? new Set([...actions].filter((action) => action === 'run')) : actions;
  }

  override async act(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    const service = this.#services.get(subject);
    if (service === undefined || action !== 'restart') return await super.act(subject, action, order);
    const outcome = await service.restart(order);
    return { ...outcome, detail: this.#redactorOf(subject)(outcome.detail) };
  }

  override end(): void {
    this.#timer?.cancel();
    for (const service of this.#services.values()) service.unwatch();
    for (const service of this.#services.values()) service.end();
    for (const owner of Object.values(this.owners)) owner.close();
    super.end();
  }

  /** Resolves once `end` has given the lent restart policies back. */
  async whenEnded(): Promise<void> {
    await this.owners.container.whenClosed?.();
  }

  #managed(subject: string): ManagedInstance {
    return this.parts.bySubject.get(subject)!;
  }

  #redactorOf(subject: string): (text: string) => string {
    return this.parts.secrets.redactorOf(this.#managed(subject).instance);
  }

  #adoptSuccessor(subject: string): void {
    const successor = this.#successors.get(subject);
    const found =
      successor && this.leaderOf(subject) === undefined ? successor.find(this.#managed(subject).instance.detect) : undefined;
    // The engine watches it once it has been identified.
    if (found !== undefined) super.watch(subject, found, () => undefined)();
  }

  #followDeclared(): void {
    const { bySubject } = this.parts;
    for (const [subject, service] of this.#services) {
      const managed = bySubject.get(subject);
      if (managed !== undefined && isDeepStrictEqual(serviceNameOf(managed.changes.component), service.service)) continue;
      this.#services.delete(subject);
      this.#byProcess.delete(keyOf(service.watched?.process));
      this.#endDetection(subject);
      this.examiner?.owned.delete(subject);
      this.parts.secrets.updates.delete(subject);
      service.end();
    }
    for (const [subject, { changes }] of bySubject) if (!this.#services.has(subject)) this.#follow(subject, changes.component);
    if (this.#services.size > 0) this.#timer ??= this.#lookLater();
  }

  #follow(subject: string, component: ProcessComponent): void {
    const name = serviceNameOf(component);
    if (name === undefined) return;
    const { logs, secrets } = this.parts;
    const logFile = logs.fileOf(this.#managed(subject).instance);
    const own = new ServiceSecrets(logFile, (variables) => secrets.add(subject, variables));
    secrets.updates.set(subject, () => own.readFiles());
    const service = new OwnedService({
      runtime: this.#options.runtime,
      owner: this.owners[name.kind],
      service: name,
      logFile,
      stamp: this.#stamp,
      managed: () => this.#managed(subject),
      listens: () => (this.traffic(subject)?.listens.length ?? 0) > 0,
      secrets: own,
      dependants: new Dependants({
        runtime: this.#options.runtime,
        owner: this.owners[name.kind],
        file: join(this.#options.directory, `${subject}.dependants.json`),
        isDeclared: (other) =>
          this.#services.values().some(({ service }) => service.kind === name.kind && service.name === other),
      }),
    });
    this.#services.set(subject, service);
    this.examiner?.owned.set(subject, (view) => service.viewFrom(view));
  }

  #lookLater(): Timer {
    const { clock } = this.#options.runtime;
    return clock.after(untilMultiple(clock, LOOK_EVERY_MS), () => {
      this.#timer = this.#services.size > 0 ? this.#lookLater() : undefined;
      const files = this.#looks++ % FILES_EVERY_LOOKS === 0 ? 'read' : 'skip';
      for (const service of this.#services.values()) service.look(files);
    });
  }

  async #whyNotReady(subject: string, service: OwnedService, since: number): Promise<string | undefined> {
    const { instance, component } = this.#managed(subject);
    service.lookAtProcess();
    if (service.processState === 'stopped') return undefined;
    if (!service.isStarted)
      return service.health.status === 'starting' ? 'its health check has not passed yet' : service.report.reason.text;
    const heartbeat = heartbeatProbe(instance.detect);
    const ageMs = this.#options.runtime.clock.wall() - since;
    if (heartbeat === undefined || ageMs >= (component.policy.startWithinMs ?? START_WITHIN_MS)) return undefined;
    const { outcome, detail } = await this.#heartbeat.askAnew(subject, heartbeat);
    return outcome === 'good' ? undefined : `${heartbeat.probe.name}: ${detail}`;
  }

  #detect(subject: string): void {
    const { instance } = this.#managed(subject);
    if (this.#detected.get(subject) === instance.detect) return;
    const { logs, secrets } = this.parts;
    this.#detected.set(subject, instance.detect);
    const output = { path: logs.fileOf(instance), from: 'end' } as const;
    this.#options.detectors?.watch(subject, { specs: instance.detect, output, redact: secrets.liveRedactorOf(instance) });
  }

  #endDetection(subject: string): void {
    this.#detected.delete(subject);
    this.#heartbeat.forget(subject);
    this.#options.detectors?.unwatch(subject);
  }
}
