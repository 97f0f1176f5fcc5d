// Runs a role machine for each database instance of this host, and carries their reports to each other and to the other hosts.

import { type Millis, pollFor, toHex } from '@reknit/base';
import type { HeardReport, InstanceBackup, RoleReport, RoleView, SwitchoverOrder } from '@reknit/failover';
import { FRESH_INSPECTION_MS, isKeptInPlace, lostByChange, mayBePrimary, whyUnsaved, writesOf } from '@reknit/failover';
import type { FleetLink } from '@reknit/fleet';
import type { Need, RoleHold, SubjectStatus } from '@reknit/health';
import { isReporting } from '@reknit/health';
import { FRESH_MS } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import type { Executor } from '../executor.js';
import type { HostContext } from '../host-context.js';
import type { Reporter } from '../reporter.js';
import { type Copies, type CopyOrder, hasKeptCopy, orderCopies } from './copy-order.js';
import type { FailoverIncident } from './failover-incident.js';
import type { ReplicationOptions } from './options.js';
import { type ReadableReplica, readableReplica } from './readable-replica.js';
import type { RoleControl } from './role-control.js';
import { RoleInstance } from './role-instance.js';
import { type OrderContext, type SwitchoverOutcome, switchOver } from './switchover-order.js';

/** Stopped data are observed within milliseconds. A disk that hangs must not hold the stop of the host back. */
const EXITS_WITHIN_MS: Millis = 5000;
const LOOK_EVERY_MS: Millis = 20;

export interface ReplicationContext extends ReplicationOptions {
  readonly host: HostContext;
  readonly executor: Executor;
  readonly reporter: Reporter;
  readonly fleet: FleetLink | undefined;
}

export interface Primary {
  readonly epoch: number;
  readonly address: string;
  readonly port: number;
}

export class Replication implements RoleControl {
  readonly #context: ReplicationContext;
  readonly #instances: Map<string, RoleInstance> = new Map();
  readonly #listeners: Set<() => void> = new Set();
  #isWaking = false;
  #hasNews = false;

  constructor(context: ReplicationContext) {
    this.#context = context;
    context.fleet?.onReport?.(() => this.wakeSoon());
  }

  /** Call it as soon as the driver has forgotten a subject, because every step of a role asks the driver. */
  endUndeclared(): void {
    const { host } = this.#context;
    for (const [subject, instance] of this.#instances) {
      if (host.supervisors.has(subject) && host.policy(subject).replication !== undefined) continue;
      instance.end();
      instance.incident.expire('it is no longer declared');
      this.#context.watchdogOf(subject).release();
      this.#instances.delete(subject);
    }
  }

  /** Follows the declarations. Call it once the supervisors have looked for their processes. */
  async refresh(): Promise<void> {
    const { host } = this.#context;
    const subjects = [...host.supervisors.keys()].filter((subject) => host.policy(subject).replication !== undefined);
    // The driver answers only once what an earlier process has left behind is gone.
    const unknown = subjects.filter(
      (subject) => !this.#instances.has(subject) && host.supervisors.get(subject)?.hasEnded === true,
    );
    await Promise.all(unknown.map((subject) => host.driver.identify(subject, 0).catch(() => undefined)));
    for (const subject of subjects) if (this.#isSupervised(subject)) host.defects.guard(subject, () => this.#declare(subject));
    this.wakeSoon();
  }

  /** A role would take a process that has not been found yet for one that has exited, and give up its lease. */
  #isSupervised(subject: string): boolean {
    const { hasEnded, supervisors, defects } = this.#context.host;
    const state = supervisors.get(subject)?.state.kind ?? 'new';
    return !hasEnded && state !== 'new' && state !== 'looking' && !defects.isSuspended(subject);
  }

  /** Ends a role as the end of the agent would: its lease and its watchdog stay. `refresh` begins the next one. */
  suspend(subject: string): void {
    this.#instances.get(subject)?.end();
    if (this.#instances.delete(subject)) for (const listener of this.#listeners) listener();
  }

  #declare(subject: string): void {
    const { replication: settings, group: component } = this.#context.host.policy(subject);
    const self = settings?.peers.find((peer) => peer.subject === subject);
    if (settings === undefined || self === undefined) return;
    const known = this.#instances.get(subject);
    if (known !== undefined) return void Object.assign(known, { self, settings });
    // A declaration may give a copy another number. The new instance then waits until the old one is removed.
    if (this.#of(component).some((each) => each.self.name === self.name)) return;
    const others = (instance: RoleInstance): Pick<RoleView, 'reports' | 'undeclared' | 'dropouts'> => this.#othersOf(instance);
    const onNews = (): void => {
      this.#hasNews = true;
      this.wakeSoon();
    };
    this.#instances.set(subject, new RoleInstance({ ...this.#context, component, self, settings, others, onNews }));
  }

  /** Resolves once each driver has seen the files as its server left them. Only then can it tell later writes from that server's. */
  whenExitsObserved(): Promise<void> {
    return this.#afterExits(() => [...this.#instances.values()].every(({ role }) => role.report().observation !== undefined));
  }

  /** Without this record, the replicas would take a primary that starts late for one that has failed. */
  whenResigned(component: string): Promise<void> {
    const hasResigned = ({ role: { record }, self }: RoleInstance): boolean =>
      record?.primary !== self.name || record.phase === 'electing';
    return this.#afterExits(() => this.#of(component).every(hasResigned));
  }

  async #afterExits(isDone: () => boolean): Promise<void> {
    const { clock } = this.#context.host.runtime;
    await pollFor(isDone, {
      pause: () => sleep(clock, LOOK_EVERY_MS),
      isOver: (looks) => looks * LOOK_EVERY_MS >= EXITS_WITHIN_MS,
    });
  }

  end(): void {
    for (const instance of this.#instances.values()) instance.end();
  }

  /** Call it when a process or a report may have changed. */
  wakeSoon(): void {
    const { host, fleet } = this.#context;
    if (this.#isWaking || this.#instances.size === 0) return;
    this.#isWaking = true;
    host.runtime.clock.soon(() => {
      const hasNews = this.#hasNews;
      this.#isWaking = false;
      this.#hasNews = false;
      if (host.hasEnded) return;
      for (const { role } of this.#instances.values()) role.wake();
      if (!hasNews) return;
      fleet?.announce();
      for (const listener of this.#listeners) listener();
    });
  }

  objectionTo(subject: string): string | undefined {
    const instance = this.#instances.get(subject);
    if (instance?.heard !== undefined) return instance.role.hold;
    return this.#context.host.policy(subject).replication === undefined ? undefined : 'its role is not known yet';
  }

  holdOf(subject: string): RoleHold | undefined {
    const { runtime, settings } = this.#context.host;
    const [hold, instance] = [this.objectionTo(subject), this.#instances.get(subject)];
    if (hold === undefined) return undefined;
    const { problem, activity, whyNotPromoted, observation } = instance?.heard?.report ?? {};
    const isOverdue = runtime.clock.now() - (instance?.activeAt ?? runtime.clock.now()) > settings.readyTimeoutMs;
    const isStuck = problem !== undefined || isOverdue || observation?.role === 'unmanaged';
    const text = activity ?? problem ?? (whyNotPromoted === undefined ? hold : `${hold}; ${whyNotPromoted}`);
    return { text, isStuck: isStuck && activity === undefined };
  }

  prepareStart(subject: string): Promise<void> {
    return this.#instances.get(subject)?.role.prepareStart() ?? Promise.reject(new Error('its role is not known yet'));
  }

  reports(): readonly RoleReport[] {
    const { defects } = this.#context.host;
    return [...this.#instances].flatMap(([subject, instance]) => defects.guard(subject, () => instance.report()) ?? []);
  }

  /** The failovers that wait for an approval. */
  needs(): readonly Need[] {
    return [...this.#instances.values()].flatMap(({ incident }) => incident.need() ?? []);
  }

  reportsOf(component: string): readonly RoleReport[] {
    const remote = (this.#context.fleet?.hosts() ?? []).filter(isReporting).flatMap(({ report }) => report.replicas ?? []);
    const local = this.#of(component).flatMap(({ heard }) => heard?.report ?? []);
    return [...local, ...remote.filter((each) => each.component === component)];
  }

  lacksDeclaredData(subject: string): boolean {
    return this.#instances.get(subject)?.role.servingEpoch() !== undefined && this.#context.lacksDeclaredData?.(subject) === true;
  }

  /** Returns what a rollout must know of an instance's role. */
  statusOf(
    subject: string,
  ): Pick<
    SubjectStatus,
    | 'isPrimary'
    | 'restartsInPlace'
    | 'joining'
    | 'unreplicated'
    | 'keepsUnreplicated'
    | 'whyUnsaved'
    | 'isLastCopy'
    | 'hasKeptCopy'
    | 'writes'
  > {
    const instance = this.#instances.get(subject);
    if (instance === undefined) return {};
    const own = instance.report();
    const others = this.#othersOf(instance).reports.flatMap(({ report, ageMs }) => (ageMs <= FRESH_MS ? [report] : []));
    const why = whyUnsaved(own, others);
    const all = [own, ...others];
    const primary = all.find(({ term }) => term?.serves === true);
    const common = {
      ...(why !== undefined && { whyUnsaved: why }),
      ...(primary && { writes: writesOf(primary) }),
      ...(hasKeptCopy(own) && { hasKeptCopy: true as const }),
    };
    if (instance.settings.peers.length < 2) return common;
    if (primary === undefined) return { ...common, ...(instance.role.isLastCopy() && { isLastCopy: true }) };
    const successors = all.filter(({ name }) => mayBePrimary(instance.settings, name)).map(({ inspection }) => inspection);
    const unreplicated = lostByChange(primary.inspection, successors);
    return {
      ...common,
      ...this.#placeOf(instance, primary),
      ...(unreplicated.length > 0 && { unreplicated }),
      ...(own === primary && isKeptInPlace(own.inspection, successors) && { keepsUnreplicated: true }),
    };
  }

  /** Brings `unreplicated` up to date for the primaries of this host. One that does not answer in time keeps its last findings. */
  async inspectPrimaries(): Promise<void> {
    const { clock } = this.#context.host.runtime;
    const roles = [...this.#instances.values()].flatMap(({ role, hasSuccessor }) => (hasSuccessor ? role : []));
    const awaited = (): typeof roles => roles.filter((role) => role.servingEpoch() !== undefined);
    for (const role of awaited()) role.requestInspection();
    await pollFor(() => awaited().every((role) => role.isFreshlyInspected), {
      pause: () => sleep(clock, LOOK_EVERY_MS),
      isOver: (looks) => looks * LOOK_EVERY_MS >= FRESH_INSPECTION_MS / 2,
    });
  }

  #placeOf(instance: RoleInstance, primary: RoleReport): Pick<SubjectStatus, 'isPrimary' | 'restartsInPlace' | 'joining'> {
    const own = instance.report();
    const { observation, problem, activity } = own;
    if (instance.role.servingEpoch() !== undefined)
      return {
        ...(instance.hasSuccessor && { isPrimary: true }),
        ...(observation?.restartsInPlace === true && { restartsInPlace: true }),
      };
    // The primary hands over only to a replica that it sees streaming too.
    const isSeen = primary.observation?.replicas?.some(({ name }) => name === instance.self.name) ?? true;
    if (observation?.isStreaming === true && isSeen) return {};
    const isFailing = problem !== undefined && activity === undefined;
    const text = activity ?? problem ?? 'it does not stream from the primary yet';
    return { joining: { text, isFailing, ...(hasKeptCopy(own) && { isKept: true }) } };
  }

  isOwedStart(subject: string): boolean {
    return this.#instances.get(subject)?.isOwedStart === true;
  }

  isLastCopy(subject: string): boolean {
    return this.#instances.get(subject)?.role.isLastCopy() === true;
  }

  primaryOf(component: string): Primary | undefined {
    for (const { role, self } of this.#of(component)) {
      const epoch = role.servingEpoch();
      if (epoch !== undefined) return { epoch, address: self.address, port: self.port };
    }
    return undefined;
  }

  replicasOf(component: string): readonly ReadableReplica[] {
    return this.#of(component).flatMap((each) => readableReplica(each.report(), this.#othersOf(each).reports) ?? []);
  }

  watchPrimaries(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  incidentOf(id: string): FailoverIncident | undefined {
    return [...this.#instances.values()].find(({ incident }) => incident.open?.id === id)?.incident;
  }

  /** Of several instances on this host it is always the same one, so that two restores meet. */
  backupOf(component: string): InstanceBackup | undefined {
    const all = this.#of(component);
    const able = all.filter(({ settings, self }) => mayBePrimary(settings, self.name));
    // A restore keeps the configuration of its instance, so that is the primary if this host has it.
    const chosen = all.find(({ backup }) => backup.isRestoring) ?? able.find((each) => each.report().term !== undefined);
    return (chosen ?? able[0] ?? all[0])?.backup;
  }

  async switchover(order: SwitchoverOrder): Promise<SwitchoverOutcome> {
    const context = this.#orderContext(order.component);
    return 'refusal' in context ? context : await switchOver(order, context);
  }

  async copies(order: CopyOrder): Promise<Copies | { readonly refusal: string }> {
    const context = this.#orderContext(order.component);
    return 'refusal' in context ? context : await orderCopies(order, context);
  }

  #orderContext(component: string): OrderContext | { readonly refusal: string } {
    const { runtime } = this.#context.host;
    const [instance] = this.#of(component);
    if (instance === undefined)
      return { refusal: `this host runs no instance of a database "${component}": type the command on one of its hosts` };
    const reports = (): readonly HeardReport[] => [{ report: instance.report(), ageMs: 0 }, ...this.#othersOf(instance).reports];
    return { clock: runtime.clock, instance, reports, id: toHex(runtime.random.bytes(8)) };
  }

  /**
   * Moves each primary of this host to another host, as far as that is possible now. A stop of the host is never refused, so it
   * gives up what does not replicate. Never rejects.
   */
  async handOver(by: string): Promise<void> {
    const leaving = [...this.#instances.values()].filter(
      ({ role, self, hasSuccessor }) => role.servingEpoch() !== undefined && self.host !== undefined && hasSuccessor,
    );
    await Promise.all(
      leaving.map(async ({ component, self }) => {
        const outcome = await this.switchover({ component, by, isLeaving: true, acceptsLoss: true });
        if ('refusal' in outcome)
          this.#context.reporter.tell(self.subject, `${self.subject}: no switchover before the stop: ${outcome.refusal}`);
      }),
    );
  }

  #of(component: string): readonly RoleInstance[] {
    return [...this.#instances.values()].filter((each) => each.component === component);
  }

  #othersOf(instance: RoleInstance): Pick<RoleView, 'reports' | 'undeclared' | 'dropouts'> {
    const { component, self } = instance;
    const hosts = this.#context.fleet?.hosts() ?? [];
    const local = this.#of(component).flatMap((each) => (each === instance ? [] : (each.heard ?? [])));
    const remote = hosts.flatMap(({ report, ageMs = Number.POSITIVE_INFINITY }) =>
      (report?.replicas ?? [])
        .filter((each) => each.component === component && each.name !== self.name)
        .map((each) => ({ report: each, ageMs })),
    );
    const reporting = hosts.filter(isReporting);
    const undeclared = reporting.filter(({ report }) => report.subjects.every((each) => each.component !== component));
    const dropouts = reporting.flatMap(({ report }) => report.dropouts ?? []);
    return { reports: [...local, ...remote], undeclared: undeclared.map(({ name }) => name), dropouts };
  }
}
