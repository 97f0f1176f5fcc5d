// Gathers what decisions read. A view is made anew for each step, so no two decisions rest on the same one.

import { toHex } from '@reknit/base';
import { classOf, isAnotherGroupFull } from '@reknit/diagnosis';
import type { PlannedStop } from '@reknit/fleet';
import type { Action, Check, DeployedRelease, FaultName, OwnerReport, Policy, Seen, Silence, SubjectMemory } from '@reknit/model';
import { closedAt, FRESH_MS, type Incident, isClosed, isFailingProbe, NO_STORE, type Signal } from '@reknit/model';
import type { Asker, HostView } from '@reknit/repair';
import { DEFAULT_POLICY, type Kin, type PastRepair } from '@reknit/repair';
import type { SkippedJob, StartCause } from '@reknit/rollout';
import type { ProcessIdentity } from '@reknit/runtime';
import { awaitedDatabases } from './awaited-databases.js';
import { illDependencies, missingDependencies, runningDependants } from './dependencies.js';
import type { HealthMonitor } from './health-monitor.js';
import type { HostContext } from './host-context.js';
import type { Role } from './role.js';
import type { EngineSettings } from './settings.js';
import { processOf, type State, type SubjectView } from './supervisor/contract.js';
import { trialOf } from './trial.js';

const ARRIVING = 'it has moved here, and is waiting for its incident from the store';

/** Returns the view that holds on this host for any subject, also for one that it does not run. */
export const agentView = (host: HostContext): HostView => ({
  at: host.stamp(),
  policy: DEFAULT_POLICY,
  restraints: host.restraints.inForce(),
  condition: 'down',
  killSwitch: host.killSwitch?.read(),
});

/** Most steps read next to nothing, so nothing is looked up before it is asked for. */
export class LiveView implements SubjectView {
  readonly now: number;
  readonly agentId: string;
  readonly observer: string;
  readonly settings: EngineSettings;
  readonly memory: SubjectMemory;
  readonly #host: HostContext;
  readonly #monitor: HealthMonitor;
  readonly #subject: string;
  #policy: Policy | undefined;

  constructor(host: HostContext, monitor: HealthMonitor, subject: string) {
    this.now = host.stamp();
    this.agentId = host.agentId;
    this.observer = host.observer;
    this.settings = host.settings;
    this.memory = host.recall(subject);
    this.#host = host;
    this.#monitor = monitor;
    this.#subject = subject;
  }

  get policy(): Policy {
    this.#policy ??= this.#host.policy(this.#subject);
    return this.#policy;
  }

  get endpoint(): string {
    return this.#host.driver.endpoint(this.#subject);
  }

  get role(): Role {
    return this.#host.role(this.#subject);
  }

  get hasStore(): boolean {
    return this.#host.store !== NO_STORE;
  }

  guardedStop(): PlannedStop | undefined {
    const stop = this.#host.stopGuard.stopOf(this.#subject);
    return stop.others.length === 0 || this.#host.signals(this.#subject).some(isFailingProbe) ? undefined : stop;
  }

  #isAnsweringReplica(): boolean {
    const own = this.#host.roles.reports().find(({ subject }) => subject === this.#subject);
    return own?.observation?.role === 'replica' && own.observedAgoMs <= FRESH_MS;
  }

  hostView(state: State, memory: SubjectMemory): HostView {
    const { mark, budget, halt, hasFinished, exits } = memory;
    const host = this.#host;
    const subject = this.#subject;
    const { policy, settings, now } = this;
    const kin = host.kin();
    const { outsideCause, findings } = this.examined(state);
    const quorum = state.kind === 'living' ? host.driver.surroundings(subject).quorum : undefined;
    const isLastCopy = host.roles.isLastCopy(subject);
    const backOff = { ...settings.backOff, restartsMax: policy.budget?.repairs ?? settings.backOff.restartsMax };
    return {
      retired: this.retired(),
      ...agentView(host),
      ...(host.roles.isOwedStart(subject) && { restraints: [] }),
      at: now,
      policy,
      condition: state.kind === 'living' ? 'serving' : 'down',
      owner: this.owner(),
      elsewhere: this.elsewhere(),
      unconfirmed:
        host.places.objectionTo(subject) ??
        host.roles.objectionTo(subject) ??
        (host.arriving.has(subject) ? ARRIVING : undefined),
      isLastCopy,
      awaitsPromotion: isLastCopy && policy.state === 'volatile' && this.#isAnsweringReplica(),
      plannedStop: (mark?.until ?? 0) > now ? mark : undefined,
      missingDependencies: missingDependencies(host, subject, kin),
      awaitedDatabases: awaitedDatabases(host, subject),
      illDependencies: illDependencies(host, subject),
      outsideCause,
      isMovable: this.isMovable(),
      findings,
      complaint: host.complaints?.against(subject),
      trial: state.kind === 'living' || state.kind === 'starting' ? trialOf(host, subject) : undefined,
      runningDependants: runningDependants(host, subject),
      lacksRepairLock: host.repairLock.lacks(policy.group, subject),
      underRepair: host.once('under repair', () => underRepair(host)),
      brakes: { kin, quorum, past: pastRepairs(host, subject), settings: settings.brakes },
      restarts: { budget, backOff },
      // An exit whose code nobody has seen says nothing against the job.
      isRepeatedJob: policy.oneShot === true && hasFinished && (exits.length === 0 || exits.at(-1)?.exit !== undefined),
      halt: state.kind === 'halted' ? halt : undefined,
      retryAt: 'until' in state ? state.until : undefined,
    };
  }

  examined(state: State): Pick<HostView, 'outsideCause' | 'findings'> {
    const { examinations } = this.#host;
    return {
      outsideCause: examinations?.outsideCause(this.#subject, processOf(state)),
      findings: examinations?.findings(this.#subject, processOf(state)),
    };
  }

  peers(): readonly Kin[] {
    return this.#host.beside(this.#subject);
  }

  isRecorded(id: string): boolean {
    return this.#host.journal.memory.incidents.has(id);
  }

  isOpen(id: string): boolean {
    const incident = this.#host.journal.memory.incidents.get(id);
    return incident !== undefined && !isClosed(incident);
  }

  random(): number {
    return this.#host.runtime.random.next();
  }

  nonce(): string {
    return toHex(this.#host.runtime.random.bytes(8));
  }

  isGone(process: ProcessIdentity): boolean {
    return this.#host.driver.state(process) === 'gone';
  }

  look(process: ProcessIdentity): readonly Seen[] {
    return this.#host.driver.look(process);
  }

  retired(): string | undefined {
    return this.#host.driver.retired(this.#subject);
  }

  owner(): OwnerReport | undefined {
    return this.#host.driver.ownerReport(this.#subject);
  }

  exitedAt({ pid }: ProcessIdentity): number | undefined {
    const mark = this.#host.driver.exitMark(this.#subject);
    return mark?.pid === pid ? mark.at : undefined;
  }

  lastWords(): string | undefined {
    return this.#host.driver.lastWords(this.#subject);
  }

  lastLines(): readonly string[] {
    return this.#host.driver.lastLines(this.#subject);
  }

  whyNotStartable(): string | undefined {
    return this.#host.driver.whyNotStartable(this.#subject);
  }

  whyNotReady(): string | undefined {
    return this.#host.driver.whyNotReady(this.#subject);
  }

  inherited(): readonly Signal[] {
    return this.#host.driver.inherited(this.#subject);
  }

  checks(): ReadonlySet<Check> | undefined {
    return this.#host.driver.checks(this.#subject);
  }

  driverCan(action: Action): boolean {
    return this.#host.driver.actions(this.#subject).has(action);
  }

  lastHeardAt(): number {
    return this.#monitor.lastHeardAt(this.#subject);
  }

  releaseOf(start: 'last' | 'next'): DeployedRelease | undefined {
    return this.#host.releaseOf?.(this.#subject, start);
  }

  skippedJob(cause: StartCause): SkippedJob | undefined {
    return this.#host.jobs.skip(this.#subject, cause);
  }

  awaitedExamination(): 'first' | 'newer' | undefined {
    return this.#host.examinations?.awaited(this.#subject);
  }

  isIll(): boolean {
    return this.#monitor.isIll(this.#subject);
  }

  silence(): Silence | undefined {
    return this.#monitor.silence(this.#subject);
  }

  isMovable(): boolean {
    return this.#host.places.isMovable(this.#subject);
  }

  elsewhere(): string | undefined {
    return this.#host.places.elsewhere(this.#subject);
  }

  wasFenced(process: ProcessIdentity): boolean {
    return this.#host.fencingWatchdog?.hasKilled?.(process) === true;
  }

  movedFor(): string | undefined {
    return this.#host.places.movedFor(this.#subject);
  }

  canMove(incident: string | undefined, asker: Asker): boolean {
    return this.#host.places.canMove(this.#subject, incident, asker);
  }
}

const faultOf = ({ diagnosis }: Incident): FaultName | undefined =>
  diagnosis?.verdict === 'not-enough-evidence' ? undefined : diagnosis?.verdict;

/** Lists the repairs that are under way and not left to a human. */
const underRepair = (host: HostContext): NonNullable<HostView['underRepair']> =>
  host.incidents().flatMap((incident) => {
    const fault = faultOf(incident);
    if (fault === undefined || isClosed(incident)) return [];
    const neighbours = fault === 'dependency-down' ? incident.diagnosis?.facts.neighbours : undefined;
    const awaits = neighbours?.filter(({ dependsOn }) => dependsOn).map(({ subject }) => subject) ?? [];
    return [{ subject: incident.subject, fault, awaits }];
  });

function pastRepairs(host: HostContext, subject: string): readonly PastRepair[] {
  const own = host.incidents().filter((incident) => incident.subject === subject);
  return own.flatMap((incident) => {
    const { phase, runs } = incident;
    const fault = faultOf(incident);
    const isRepair = phase.kind === 'resolved' && phase.by === 'engine' && runs.length > 0;
    if (!isRepair || fault === undefined) return [];
    if (isAnotherGroupFull(incident.diagnosis, host.signals(subject))) return [];
    // What a plain restart has cured was no failure of something shared.
    const wasOwn = fault === 'correlated' && runs.at(-1)?.action === 'restart';
    const { severity = 0, cooldownMs = 0 } = classOf(wasOwn ? 'unhealthy' : fault) ?? {};
    return [{ fault, severity, closedAt: closedAt(host.journal.memory, incident), cooldownMs }];
  });
}
