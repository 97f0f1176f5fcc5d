// The public face of the recovery engine: one supervisor for each subject, and one executor for all. It starts with what the journal
// remembers and can be stopped at any step, because the next engine over the same journal goes on from there.

import { assert } from '@reknit/base';
import { say, type Wording, withCode } from '@reknit/base/codes';
import type { Question, Testimony } from '@reknit/diagnosis/causes';
import type { InstanceBackup, SwitchoverOrder } from '@reknit/failover';
import type { ControllerDuties, ControllerElection, MoveRequests, StopGuard } from '@reknit/fleet';
import type {
  EngineStatus,
  HealthCondition,
  HealthEvidence,
  HostReport,
  MemberAnswers,
  Notice,
  SubjectStatus,
} from '@reknit/health';
import { deriveConditions } from '@reknit/health';
import type { StopOutcome } from '@reknit/model';
import { type Incident, isFinal, NO_STORE, onWallClock, RequestRefused, shiftedFacts } from '@reknit/model';
import type { Pause } from '@reknit/repair';
import type { Scheduler } from '@reknit/rollout';
import { type Timer, untilMultiple } from '@reknit/runtime';
import { Complaints } from './complaints.js';
import { conditionIdOf } from './condition-id.js';
import { createDuties, createElection } from './controller-duties.js';
import { Executor } from './executor.js';
import { Placement } from './fleet-duties.js';
import { CHECK_EVERY_MS, HostContext } from './host-context.js';
import { OperatorOrders } from './operator-orders.js';
import { pause, resume, setMode } from './operator-restraints.js';
import type { EngineOptions } from './options.js';
import { type OngoingProblem, ProblemIncidents } from './problem-incidents.js';
import { RemoteJobs } from './remote-jobs.js';
import { type RelayedIncident, Reporter } from './reporter.js';
import type { MendRequest, ModeRequest, PauseRequest, ResumeRequest } from './requests.js';
import type { Copies, CopyOrder } from './roles/copy-order.js';
import type { ReadableReplica } from './roles/readable-replica.js';
import { type Primary, Replication } from './roles/replication.js';
import type { Switchover } from './roles/switchover-order.js';
import { createScheduler } from './schedules.js';
import { Shutdown, type StartConditions } from './shutdown.js';
import { statusAfterDefect, subjectStatus } from './status.js';
import { type Answering, processOf, type RepairOrder } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';
import { Tracer } from './tracer.js';
import { createUpstreams } from './upstreams.js';
import { HealthWatch } from './watch/health-watch.js';
import { PageWatch } from './watch/page-watch.js';
import { type SubjectExamination, type Why, whyOf } from './why.js';

/** A channel that does not answer delays a stop by this much. */
const LAST_PAGES_MS = 3000;

export class Engine {
  /** This is undefined outside a fleet. */
  readonly moves: MoveRequests | undefined;
  readonly stopGuard: StopGuard;
  /** This is undefined without `options.schedules`. Give it its jobs once the engine has started. */
  readonly schedules: Scheduler | undefined;
  readonly #host: HostContext;
  readonly #reporter: Reporter;
  readonly #executor: Executor;
  readonly #problems: ProblemIncidents;
  readonly #pages: PageWatch;
  /** This is undefined without `options.health`. */
  readonly #health: HealthWatch | undefined;
  readonly #tracer: Tracer;
  readonly #shutdown: Shutdown;
  readonly #since: number;
  readonly #election: ControllerElection;
  readonly #duties: ControllerDuties;
  /** This is undefined if nothing moves between hosts. */
  readonly #placement: Placement | undefined;
  readonly #replication: Replication | undefined;
  readonly #orders: OperatorOrders;
  #checking: Timer | undefined;

  constructor(options: EngineOptions) {
    const host = new HostContext(options);
    const reporter = new Reporter(host, {
      onEvent: options.onEvent,
      onFurther: (incident) => executor.send(incident.subject, { kind: 'further', incident }),
      onChange: (incident, before) => this.#pages.noteChange(incident, before),
      onNotice: (notice) => this.#pages.notify(notice),
    });
    const executor: Executor = new Executor(host, reporter, (trace) => {
      options.onStep?.(trace);
      host.upstreams?.updateSoon();
      if (trace.input.kind !== 'health') this.#replication?.wakeSoon();
    });
    this.#host = host;
    this.stopGuard = host.stopGuard;
    this.#reporter = reporter;
    this.#executor = executor;
    this.#problems = new ProblemIncidents(host, reporter);
    const name = options.host ?? options.hostName ?? options.observer;
    this.#pages = new PageWatch({
      ...{ host, name, reporter, problems: this.#problems, channels: options.pages ?? [], fleet: options.health?.fleet },
      firstLook: options.health?.firstLook,
      evidence: () => this.evidence(),
      otherNeeds: () => [...(this.#replication?.needs() ?? []), ...(this.#placement?.dispatcher.needs() ?? [])],
    });
    this.schedules = createScheduler(host, name, options, () => this.evidence());
    const watched = { pages: this.#pages, rollout: options.rollout, schedules: this.schedules };
    this.#health = options.health && new HealthWatch({ ...options.health, ...watched, host, name, executor, reporter });
    this.#tracer = new Tracer({
      host,
      name,
      inquiries: options.health?.inquiries,
      hosts: () => this.evidence()?.hosts ?? [],
      rollout: options.rollout,
      examine: (question) => executor.examiner.forCaller(question),
    });
    host.tracing = this.#tracer;
    host.complaints = new Complaints(host, options);
    this.#election = createElection(host, reporter, options.host, () => [this.#duties.term, this.#placement?.dispatcher.term]);
    this.#placement =
      options.host === undefined
        ? undefined
        : new Placement({
            context: host,
            executor,
            reporter,
            election: this.#election,
            host: options.host,
            fleet: options.health?.fleet,
            shards: options.health?.shards?.store,
            hosts: () => this.evidence()?.hosts ?? [],
            fencingWatchdog: options.fencingWatchdog,
          });
    this.#replication =
      options.replication && new Replication({ ...options.replication, host, executor, reporter, fleet: options.health?.fleet });
    host.roles = this.#replication ?? host.roles;
    host.upstreams = createUpstreams(host, executor, name, options);
    host.remoteJobs = options.health?.fleet && new RemoteJobs(host, options.health.fleet);
    this.moves = options.moves && this.#placement?.planMoves(options.moves, this);
    this.#duties = createDuties(host, reporter, this.#election, this.#placement);
    this.#orders = new OperatorOrders(host, executor, this.#problems, this.#replication);
    this.#shutdown = new Shutdown(host, executor);
    host.defects.supervision = { executor, reporter, roles: this.#replication, begin: (subject) => this.#begin([subject]) };
    this.#since = host.stamp();
    for (const subject of options.driver.subjects) executor.add(subject);
  }

  /** Resolves once every subject was looked for; starts and repairs go on after that. */
  async start(conditions: StartConditions = {}): Promise<void> {
    this.#reporter.noteStart();
    if (conditions.stoppingFor !== undefined) this.moves?.handover.noteInterruptedStop();
    this.#shutdown.prepare(conditions);
    this.#host.jobs.begin(conditions.changed);
    this.#host.remoteJobs?.begin(conditions.changed);
    this.#reporter.sendBacklog();
    this.#pages.delivery.begin();
    this.#checkAgain();
    this.#election.begin();
    this.#placement?.begin();
    this.#health?.begin();
    await this.#begin([...this.#host.supervisors.keys()]);
    this.#host.files.begin();
  }

  /**
   * Releases everything at once and leaves the subjects running. Resolves once the store knows that this agent is gone,
   * or cannot be told.
   */
  stop(): Promise<void> {
    this.schedules?.end();
    this.#replication?.end();
    this.#health?.end();
    this.#shutdown.noteUnannouncedExits();
    const supervisors = [...this.#host.supervisors.values()];
    const living = supervisors.filter(({ state }) => processOf(state) !== undefined).map(({ subject }) => subject);
    for (const { subject } of supervisors) this.#executor.send(subject, { kind: 'release' });
    this.#checking?.cancel();
    this.#host.files.end();
    this.#duties.term.end();
    this.#host.end();
    this.#reporter.end();
    this.#pages.delivery.end();
    this.#host.journal.sync();
    return Promise.all([this.#election.end(), this.#placement?.end(living)]).then(() => undefined);
  }

  status(): EngineStatus {
    const subjects = this.#host.readOnly(() => [...this.#host.supervisors.values()].map((each) => this.#statusOf(each)));
    const killSwitch = this.#host.killSwitch?.read();
    const controller = this.#election.known();
    const unsharedRestraints = this.#placement?.whyUnshared();
    return {
      observer: this.#host.observer,
      since: this.#since + this.#host.skewMs(),
      subjects,
      open: this.incidents().filter((incident) => !isFinal(incident)),
      pauses: this.#host.restraints.pauses(),
      modes: this.#host.restraints.modes(),
      ...(unsharedRestraints === undefined ? {} : { unsharedRestraints }),
      ...this.moves?.status(),
      ...this.#pages.delivery.problems(),
      ...(controller === undefined ? {} : { controller }),
      ...(killSwitch === undefined ? {} : { killSwitch: { path: killSwitch.path, state: killSwitch.state } }),
    };
  }

  /** The conditions of the whole fleet. Without `options.health` there are none. */
  conditions(answers: MemberAnswers = {}): readonly HealthCondition[] {
    return this.#health === undefined ? [] : deriveConditions({ ...this.#health.evidence(), ...answers });
  }

  /** All that the conditions are derived from, as it is known now. */
  evidence(): HealthEvidence | undefined {
    return this.#health?.evidence();
  }

  /** For how long a condition has not been ok. It is undefined for one that is expected. */
  lastingMs(conditionId: string): number | undefined {
    return this.#pages.lastingMs(conditionId);
  }

  /** Reads from the store once more, and returns all that the conditions are derived from. Never rejects. */
  async freshEvidence(): Promise<HealthEvidence | undefined> {
    await this.#health?.refresh();
    return this.#health?.evidence();
  }

  /** What this host tells the others about itself. */
  hostReport(): HostReport | undefined {
    return this.#health?.report();
  }

  /** True unless the subject is known to run on another host. */
  runsHere(subject: string): boolean {
    return this.#host.supervisors.get(subject)?.state.kind !== 'elsewhere';
  }

  /** Returns why a proxy would go on sending requests to this instance after its stop. */
  whyNotWithdrawn(subject: string): string | undefined {
    return this.#host.upstreams?.whyNotWithdrawn(subject);
  }

  /** Lists the incidents, oldest first. */
  incidents(): readonly Incident[] {
    return this.#host.incidents().map((incident) => onWallClock(incident));
  }

  incident(id: string): Incident | undefined {
    const incident = this.#host.journal.memory.incidents.get(id);
    return incident && onWallClock(incident);
  }

  /** Returns an incident that this engine has handed to another host. */
  relayed(id: string): RelayedIncident | undefined {
    return [...this.#reporter.relayed.values()].find(({ incident }) => incident.id === id);
  }

  /** Reads through each running member of this host, and tells whether all have answered. Never rejects. */
  async doMembersServe(): Promise<boolean> {
    return (await this.#health?.doMembersServe()) ?? true;
  }

  /** Journals a notice for `why`, emits it as an event, and pages it. */
  notify(notice: Notice): void {
    this.#reporter.notify(notice);
  }

  /** Records an event for `why` and for whoever follows the agent. Nobody is paged. */
  tell(subject: string, text: Wording): void {
    if (!this.#host.hasEnded) this.#reporter.tell(subject, text);
  }

  /**
   * Opens an incident for each problem of the backup that has none, and resolves those whose problem is gone. Nothing is repaired.
   * @param isUndecided whether it is too early to say that a kind of problem is over
   */
  reportBackup(problems: readonly OngoingProblem[], isUndecided: (kind: string) => boolean): void {
    if (!this.#host.hasEnded) this.#problems.reportBackup(problems, isUndecided);
  }

  /** Examines an instance for the agent of another host. @param detail what it may learn of an instance without an incident */
  testify(question: Question, detail: 'full' | 'codes'): Promise<Testimony> {
    return this.#tracer.answer(question, detail);
  }

  /** Looks for a root cause in an instance, or in a component's instances on this host, whether they have failed or not. */
  async examine(name: string): Promise<readonly SubjectExamination[]> {
    const host = this.#host;
    const named = [...host.supervisors.values()].filter(({ subject }) =>
      [subject, host.policy(subject).group, conditionIdOf(host, subject)].includes(name),
    );
    const results = await Promise.all(named.map((supervisor) => this.#executor.examiner.onDemand(supervisor)));
    return results.flatMap((result, at) => {
      if (result === undefined) return [];
      const { rootCause, newErrors, unavailable, ruledOut, logEnds } = result;
      const facts = shiftedFacts(result.facts, host.skewMs());
      return [{ subject: named[at]!.subject, rootCause, facts, logEnds, newErrors, unavailable, ruledOut }];
    });
  }

  why(subject?: string, answers?: MemberAnswers, privateMember?: string, examinations?: readonly SubjectExamination[]): Why {
    return whyOf(
      {
        memory: this.#host.journal.memory,
        status: this.status(),
        at: this.#host.stamp(),
        skewMs: this.#host.skewMs(),
        since: this.#since,
        hasStore: this.#host.store !== NO_STORE,
        conditions: this.conditions(answers),
        conditionId: subject === undefined ? undefined : conditionIdOf(this.#host, subject),
        privateMember,
        examinations,
        isProbed: (name) => this.#host.driver.checks(name)?.has('probe') !== false,
      },
      subject,
    );
  }

  /**
   * Stops the subject gracefully, starts it and verifies it. Resolves with the incident as it begins, or rejects with
   * RequestRefused.
   */
  restart(subject: string, { by, force, holdsDependants, stop }: Omit<RepairOrder, 'kind'>): Promise<Incident> {
    const ofRollout = { ...(holdsDependants && { holdsDependants }), ...(stop && { stop }) };
    return this.#orders.repair(subject, { kind: 'restart', by, force, ...ofRollout });
  }

  /** A reload, repair or replacement, verified like a restart. Rejects with RequestRefused, as `restart` does. */
  mend(subject: string, { action, by, force }: MendRequest): Promise<Incident> {
    return this.#orders.repair(subject, { kind: action, by, force });
  }

  /** Carries out the waiting plan if the facts are still those that it rests on. Rejects with RequestRefused. */
  approve(id: string, answering: Answering): Promise<Incident> {
    return this.#orders.approve(id, answering);
  }

  /** @throws RequestRefused */
  reject(id: string, answering: Answering, reason: string): Incident {
    return this.#orders.reject(id, answering, reason);
  }

  /**
   * Records that somebody has seen the incident, which stops its pages.
   * @throws RequestRefused
   */
  acknowledge(id: string, by: string): Incident {
    return this.#orders.acknowledge(id, by);
  }

  /** Lists the copies of a database, after it has carried out the order's choice, if there is one. Rejects with RequestRefused. */
  async copies(order: CopyOrder): Promise<Copies> {
    const outcome = (await this.#replication?.copies(order)) ?? { refusal: 'this agent runs no database' };
    if ('refusal' in outcome) throw new RequestRefused(withCode(outcome.refusal, 'command.copies-refused'));
    return outcome;
  }

  /** Makes another instance the primary of a database. Resolves once that has verified a write, or rejects with RequestRefused. */
  async switchover(order: SwitchoverOrder): Promise<Switchover> {
    const outcome = (await this.#replication?.switchover(order)) ?? { refusal: 'this agent runs no database' };
    if ('refusal' in outcome) throw new RequestRefused(withCode(outcome.refusal, 'command.switchover-refused'));
    return outcome;
  }

  /** @throws RequestRefused */
  backupOf(component: string): Pick<InstanceBackup, 'order' | 'restore'> {
    const backup = this.#replication?.backupOf(component);
    if (backup === undefined) throw new RequestRefused(say('command.no-database', { component }));
    return backup;
  }

  /** Resolves once the store knows how a stopped primary of this host has ended, or after some seconds. */
  async whenResigned(component: string): Promise<void> {
    await this.#replication?.whenResigned(component);
  }

  /** Afterwards `status` says what a change of this host's primaries would lose now. Never rejects. */
  async inspectPrimaries(): Promise<void> {
    await this.#replication?.inspectPrimaries();
  }

  /** Moves this host's primaries away before a planned stop, as far as that is possible. Never rejects. */
  async handOverPrimaries(by: string): Promise<void> {
    await this.#replication?.handOver(by);
  }

  /** It is defined only while an instance of this agent is the serving primary, within its deadline. */
  primaryOf(component: string): Primary | undefined {
    return this.#replication?.primaryOf(component);
  }

  /** Lists the instances of this agent that can serve reads as replicas. */
  replicasOf(component: string): readonly ReadableReplica[] {
    return this.#replication?.replicasOf(component) ?? [];
  }

  /** Calls back when `primaryOf` may have changed. The result ends that. */
  watchPrimaries(listener: () => void): () => void {
    return this.#replication?.watchPrimaries(listener) ?? (() => undefined);
  }

  /** Sets the mode of everything, or of one subject in place of its declared mode. Undefined returns to the declared mode. */
  setMode(request: ModeRequest): EngineStatus['modes'] {
    return setMode(this.#host, this.#reporter, request);
  }

  /** Makes this engine only observe everything, or one subject, for `forMs` or until it is resumed. */
  pause(request: PauseRequest): readonly Pause[] {
    return pause(this.#host, this.#reporter, request);
  }

  /** Ends a pause or a maintenance; without a subject, all of them. An instance that is named may also be moved from its lost host. */
  resume(request: ResumeRequest): readonly Pause[] {
    return resume(this.#host, this.#reporter, this.#placement, request);
  }

  /** Resolves once the store has this host's restraints, or `status` says why not. Without this call they follow within a second. */
  async shareRestraints(): Promise<void> {
    // The pages of the other hosts go by this host's last report, and not by the store.
    this.#health?.announce();
    await Promise.all([this.#placement?.places.shareRestraints(), this.schedules?.refresh()]);
  }

  /** Returns undefined if there is no such subject. */
  plannedStop(subject: string, forMs: number, by: string): Promise<StopOutcome> | undefined {
    assert(forMs > 0, 'a planned stop has a length', () => forMs);
    if (!this.#host.supervisors.has(subject)) return undefined;
    if (this.#host.policy(subject).isOwned) throw new RequestRefused(say('command.owned', { subject }));
    const mark = { until: this.#host.stamp() + forMs, by, endsWithAgent: false };
    this.#executor.send(subject, { kind: 'announce-stop', mark });
    return this.#shutdown.stopOne(subject, mark);
  }

  /**
   * Follows a change of `driver.subjects` or of their policies. New subjects are looked for and started. Those that the driver
   * names no more are forgotten: stop them first, with `remove`.
   */
  async refreshSubjects(): Promise<void> {
    const { driver, supervisors } = this.#host;
    for (const subject of supervisors.keys()) {
      if (driver.subjects.includes(subject)) continue;
      this.#executor.send(subject, { kind: 'forget' });
      this.#executor.delete(subject);
      this.#host.jobs.forget(subject);
    }
    this.#replication?.endUndeclared();
    const added = driver.subjects.filter((subject) => !supervisors.has(subject));
    for (const subject of added) this.#executor.add(subject);
    this.#placement?.refresh();
    this.#health?.announce();
    await this.#begin(added);
  }

  /** Follows a change of the fleet's hosts, on which the members of other agents run. */
  changeMembers(otherEndpoints: readonly string[]): void {
    this.#host.useOtherMembers(otherEndpoints);
    this.#placement?.refresh();
  }

  /** Stops these subjects, dependants first, and leaves them down until they are forgotten or an agent starts again. */
  remove(subjects: readonly string[], by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    return this.#shutdown.stop(subjects, by);
  }

  /** Stops every subject, dependants first; they start again when an agent does. */
  async stopAll(by: string): Promise<ReadonlyMap<string, StopOutcome>> {
    // A run may need all that follows, and its outcome needs the store.
    if (this.schedules !== undefined) await this.schedules.shutDown(by);
    // A failed start ends with this stop, and its page must not wait for the next start.
    if (!this.#host.hasEnded) this.#pages.review(this.evidence(), 'alone');
    this.#health?.noteStopOfAll();
    const [outcomes] = await Promise.all([this.#shutdown.stopAll(by), this.#pages.delivery.whenTried(LAST_PAGES_MS)]);
    await this.#shutdown.awaitRestarts();
    await this.#replication?.whenExitsObserved();
    return outcomes;
  }

  #statusOf(supervisor: Supervisor): SubjectStatus {
    const [host, { judge }, { subject }] = [this.#host, this.#executor, supervisor];
    const { health } = judge.judge(supervisor);
    const read = (): SubjectStatus => ({
      ...subjectStatus(host, supervisor, this.#executor.viewOf(subject), health),
      ...this.#replication?.statusOf(subject),
    });
    return host.defects.guard(subject, read) ?? statusAfterDefect(host, supervisor, judge.judge(supervisor).health);
  }

  async #begin(subjects: readonly string[]): Promise<void> {
    this.#host.upstreams?.update();
    for (const subject of subjects)
      this.#executor.send(subject, { kind: 'begin', incident: this.#reporter.takeLeftOpen(subject) });
    await Promise.all(subjects.map((subject) => this.#executor.until(subject, ({ state }) => state.kind !== 'looking')));
    await this.#replication?.refresh();
  }

  #checkAgain(): void {
    const { clock } = this.#host.runtime;
    this.#checking = clock.after(untilMultiple(clock, CHECK_EVERY_MS), () => {
      this.#checkAgain();
      this.#host.checkSilences();
      this.#reporter.reviewClock();
      if (this.#health === undefined && this.#pages.delivery.hasChannels) this.#pages.review(undefined);
      this.#executor.examiner.review();
    });
  }
}
