// The driver for units and containers. It follows what their owners do, and asks them for restarts. It never starts or signals a
// process. Probes, hooks, logs and the examiner are those of the `Instances` that it shares with the driver for programs.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import { say, type Wording } from '@reknit/base/codes';
import { asUnfinished, steadyStamp } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import { heartbeatProbe } from '@reknit/linux';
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
import { createOwners, LOAN_FILE, type Owners } from '@reknit/owners';
import type { ExternalDriver, Instances, ManagedInstance } from '@reknit/programs';
import { type ProcessIdentity, type ProcessState, type Timer, untilMultiple } from '@reknit/runtime';
import { Dependants } from './dependants.js';
import { ServiceSecrets } from './owned-secrets.js';
import { OwnedService } from './owned-service.js';
import { withOwnerAdvice } from './owner-advice.js';
import { type ServiceName, serviceNameOf } from './standing.js';

/** One timer serves all services. Their log files are read at every few of its turns, and before each examination. */
const LOOK_EVERY_MS: Millis = 2000;
const FILES_EVERY_LOOKS = 2;
/** A service that its owner has started gets this long to pass its probe. After that it is judged like one that has served. */
const START_WITHIN_MS: Millis = 30_000;

const keyOf = (process: ProcessIdentity | undefined): string => `${process?.pid}.${process?.startTime}`;

export class OwnedDriver implements ExternalDriver {
  /** The search for new services shares them. */
  readonly owners: Owners;
  readonly #instances: Instances;
  readonly #stamp: () => number;
  readonly #services: Map<string, OwnedService> = new Map();
  /** The services by the process under which the engine watches them. */
  readonly #byProcess: Map<string, OwnedService> = new Map();
  /** The detectors that run for each service. */
  readonly #detected: Map<string, ManagedInstance['instance']['detect']> = new Map();
  #timer: Timer | undefined;
  #looks = 0;

  /** @param owners by default those of this machine, which are asked only once a component names them. The driver closes them. */
  constructor(instances: Instances, owners?: Owners) {
    const { runtime, directory } = instances.options;
    this.#instances = instances;
    this.owners = owners ?? createOwners(process.env, { loanFile: { disk: runtime.disk, path: join(directory, LOAN_FILE) } });
    this.#stamp = steadyStamp(runtime.clock);
    this.followDeclared();
  }

  takes(component: ProcessComponent): boolean {
    return serviceNameOf(component) !== undefined;
  }

  holds(subject: string): boolean {
    return this.#services.has(subject);
  }

  followDeclared(): void {
    const { bySubject } = this.#instances.registry;
    for (const [subject, { service }] of this.#services) {
      const managed = bySubject.get(subject);
      if (!isDeepStrictEqual(managed && serviceNameOf(managed.changes.component), service)) this.#unfollow(subject);
    }
    for (const [subject, { changes }] of bySubject) {
      const name = serviceNameOf(changes.component);
      if (name !== undefined && !this.holds(subject)) this.#follow(subject, name);
    }
    for (const subject of this.#detected.keys()) this.#detect(subject);
    if (this.#services.size > 0) this.#timer ??= this.#lookLater();
  }

  ownerReport(subject: string): OwnerReport {
    return this.#service(subject).report;
  }

  awaitOwner(subject: string, version: number, withinMs: Millis): Promise<void> {
    return this.#service(subject).awaitChange(version, withinMs);
  }

  /** True if the variables of this instance could not be read, so that its output cannot be cleared of their values. */
  hasUnknownSecrets(subject: string): boolean {
    return this.#services.get(subject)?.hasUnknownSecrets === true;
  }

  stateOf(process: ProcessIdentity): ProcessState | undefined {
    // The pid is 0 for an invocation that was never seen alive.
    return this.#byProcess.get(keyOf(process))?.processState ?? (process.pid === 0 ? 'gone' : undefined);
  }

  watch(subject: string, process: ProcessIdentity, onEnd: (end: ProcessEnd) => void): () => void {
    const [service, managed] = [this.#service(subject), this.#instances.get(subject)];
    this.#byProcess.delete(keyOf(service.watched?.process));
    this.#byProcess.set(keyOf(process), service);
    managed.outputFrom = service.watch(process, onEnd);
    managed.notReady = undefined;
    this.#instances.examiner?.noteProcess(subject);
    return () => {
      service.unwatch();
      this.#endDetection(subject);
    };
  }

  async identify(subject: string): Promise<Boot | undefined> {
    const [service, managed] = [this.#service(subject), this.#instances.get(subject)];
    const { living } = service;
    if (living === undefined) return undefined;
    managed.notReady = await this.#whyNotReady(subject, service, living.since);
    if (managed.notReady !== undefined || service.living !== living) return undefined;
    this.#detect(subject);
    return { process: living.process, bootId: living.id, incarnation: service.service.name };
  }

  probe(subject: string): Promise<Probe> {
    const service = this.#service(subject);
    const hasProbe = heartbeatProbe(this.#instances.get(subject).instance.detect) !== undefined;
    if (service.processState === 'stopped' || this.#instances.heartbeat.hasAnsweredBadly(subject)) service.lookAtProcess();
    if (service.processState === 'running' && !hasProbe && service.health.status === 'unhealthy')
      return Promise.resolve({ connect: 'not-tried', health: 'bad' });
    return this.#instances.askHeartbeat(subject, service.processState);
  }

  signals(subject: string): readonly Signal[] {
    const ofOwner = this.#service(subject).signals((text) => this.#instances.redact(subject, text));
    return [...this.#instances.signals(subject), ...ofOwner];
  }

  whyImpaired(subject: string): Wording | undefined {
    return this.#service(subject).whyImpaired ?? this.#instances.whyImpaired(subject);
  }

  /** The owner's health check counts as a probe, and the services that depend on it are part of its own verification. */
  checks(subject: string): ReadonlySet<Check> {
    const [declared, { health, dependants }] = [this.#instances.checks(subject), this.#service(subject)];
    const withHealth = health.status === undefined ? declared : new Set<Check>([...declared, 'probe']);
    return dependants.areFollowed ? new Set<Check>([...withHealth, 'own']) : withHealth;
  }

  async verify(subject: string, timeoutMs: Millis): Promise<Answer> {
    return this.#service(subject).dependants.objection ?? (await this.#instances.verify(subject, timeoutMs));
  }

  examine(subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
    const [service, { examiner }] = [this.#service(subject), this.#instances];
    if (examiner === undefined) return undefined;
    // After an exit the examiner must settle at once which invocation is meant.
    const examined =
      service.living === undefined || request.exit !== undefined
        ? examiner.examine(subject, request)
        : service.refresh().then(() => examiner.examine(subject, request));
    const { awaitsOutput } = service;
    return examined.then(({ rootCause, ...found }) => {
      const examination = { ...found, ...(rootCause && { rootCause: withOwnerAdvice(rootCause, service.service.kind) }) };
      // The engine repeats a partial examination.
      return awaitsOutput ? asUnfinished(examination, subject, [say('term.its-log')]) : examination;
    });
  }

  // These three are the last guard for the promise that only the owner starts and ends a service.

  start(subject: string): never {
    throw new Error(`only its owner starts ${subject}`);
  }

  async fence(): Promise<FenceOutcome> {
    return 'still-there';
  }

  async stop(): Promise<StopOutcome> {
    return 'still-there';
  }

  actions(subject: string): ReadonlySet<Action> {
    const declared = this.#instances.commands.actions(this.#instances.get(subject));
    return new Set(declared.includes('run') ? ['restart', 'run'] : ['restart']);
  }

  async act(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    if (action === 'run') return await this.#instances.commands.run(this.#instances.get(subject), order);
    if (action !== 'restart') return { kind: 'nowhere', detail: `its owner cannot ${action} it` };
    const outcome = await this.#service(subject).restart(order);
    return { ...outcome, detail: this.#instances.redact(subject, outcome.detail) };
  }

  end(): void {
    this.#timer?.cancel();
    for (const service of this.#services.values()) service.unwatch();
    for (const service of this.#services.values()) service.end();
    for (const owner of Object.values(this.owners)) owner.close();
  }

  /** Resolves once `end` has given the lent restart policies back. */
  async whenEnded(): Promise<void> {
    await this.owners.container.whenClosed?.();
  }

  #service(subject: string): OwnedService {
    const service = this.#services.get(subject);
    if (service === undefined) throw new Error(`"${subject}" is no unit or container here`);
    return service;
  }

  #follow(subject: string, name: ServiceName): void {
    const instances = this.#instances;
    const { logs, secrets, examiner } = instances;
    const { runtime, directory } = instances.options;
    const owner = this.owners[name.kind];
    const logFile = logs.fileOf(instances.get(subject).instance);
    const own = new ServiceSecrets(logFile, (variables) => secrets.add(subject, variables));
    secrets.updates.set(subject, () => own.readFiles());
    const isDeclared = (other: string): boolean =>
      this.#services.values().some(({ service }) => service.kind === name.kind && service.name === other);
    const service = new OwnedService({
      runtime,
      owner,
      service: name,
      logFile,
      stamp: this.#stamp,
      managed: () => instances.get(subject),
      listens: () => (instances.traffic(subject)?.listens.length ?? 0) > 0,
      secrets: own,
      dependants: new Dependants({ runtime, owner, file: join(directory, `${subject}.dependants.json`), isDeclared }),
    });
    this.#services.set(subject, service);
    examiner?.owned.set(subject, (view) => service.viewFrom(view));
  }

  #unfollow(subject: string): void {
    const service = this.#service(subject);
    this.#services.delete(subject);
    this.#byProcess.delete(keyOf(service.watched?.process));
    this.#endDetection(subject);
    this.#instances.examiner?.owned.delete(subject);
    this.#instances.secrets.updates.delete(subject);
    service.end();
  }

  #lookLater(): Timer {
    const { clock } = this.#instances.options.runtime;
    return clock.after(untilMultiple(clock, LOOK_EVERY_MS), () => {
      this.#timer = this.#services.size > 0 ? this.#lookLater() : undefined;
      const files = this.#looks++ % FILES_EVERY_LOOKS === 0 ? 'read' : 'skip';
      for (const service of this.#services.values()) service.look(files);
    });
  }

  async #whyNotReady(subject: string, service: OwnedService, since: number): Promise<string | undefined> {
    const { instance, component } = this.#instances.get(subject);
    service.lookAtProcess();
    if (service.processState === 'stopped') return undefined;
    if (!service.isStarted)
      return service.health.status === 'starting' ? 'its health check has not passed yet' : service.report.reason.text;
    const heartbeat = heartbeatProbe(instance.detect);
    const ageMs = this.#instances.options.runtime.clock.wall() - since;
    if (heartbeat === undefined || ageMs >= (component.policy.startWithinMs ?? START_WITHIN_MS)) return undefined;
    const { outcome, detail } = await this.#instances.heartbeat.askAnew(subject, heartbeat);
    return outcome === 'good' ? undefined : `${heartbeat.probe.name}: ${detail}`;
  }

  #detect(subject: string): void {
    const { instance } = this.#instances.get(subject);
    if (this.#detected.get(subject) === instance.detect) return;
    const { logs, secrets, options } = this.#instances;
    this.#detected.set(subject, instance.detect);
    const output = { path: logs.fileOf(instance), from: 'end' } as const;
    options.detectors?.watch(subject, { specs: instance.detect, output, redact: secrets.liveRedactorOf(instance) });
  }

  #endDetection(subject: string): void {
    this.#detected.delete(subject);
    this.#instances.endDetection(subject);
  }
}
