// The context that all supervisors of one agent share: the driver, the journal, the store, and the state of the other
// subjects.
//
// Moments look like wall-clock times, but advance with the monotonic clock from the agent's start, so that
// setting the clock cannot make a repair look shorter than it was.

import { attempt } from '@reknit/base';
import type { TraceResult } from '@reknit/diagnosis';
import { Divergence, PeerViews, steadyStamp, wallSkew } from '@reknit/diagnosis';
import { FailureDetector } from '@reknit/failure-detector';
import type { Upstreams } from '@reknit/fleet';
import { NOTHING_MOVES, type PlacementControl, StopGuard } from '@reknit/fleet';
import type {
  BaseFact,
  Complaint,
  CompleteDriver,
  Examination,
  ExaminationRequest,
  FencingWatchdog,
  Journal,
  Policy,
  RootCause,
  Signal,
  StoreClient,
  Traffic,
} from '@reknit/model';
import {
  AgentsLevel,
  completeDriver,
  type Incident,
  isClosed,
  NO_STORE,
  recall,
  type SubjectMemory,
  sharedRecords,
} from '@reknit/model';
import type { MemberEndpoint } from '@reknit/repair';
import {
  DEFAULT_POLICY,
  type Findings,
  isPlainProgram,
  KillSwitch,
  type Kin,
  type OutsideCause,
  RepairLock,
  Restraints,
  ServiceWatch,
  underWay,
} from '@reknit/repair';
import { JobRuns } from '@reknit/rollout';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { ClientWatch } from './client-watch.js';
import { Defects } from './defects.js';
import { FileWatch } from './file-watch.js';
import type { EngineOptions } from './options.js';
import { type Role, roleOf } from './role.js';
import { NO_ROLES, type RoleControl } from './roles/role-control.js';
import { ENGINE_DEFAULTS, type EngineSettings } from './settings.js';
import type { Supervisor } from './supervisor.js';

/** The failure detector looks at all heartbeats at least this often, and before each round of the health monitor. */
export const CHECK_EVERY_MS = 250;
/** A check that is later than this was held up by a stall of the agent. */
const CHECK_GRAIN_MS = 100;

/** The jobs of other hosts that the first start of a subject waits for. */
export interface AwaitedJobs {
  /** @param changed the instances whose program this start has changed */
  begin(changed?: readonly string[]): void;
  awaitedBy(subject: string): readonly string[];
  /** Returns the jobs among `awaitedBy` of which no host has said anything yet. */
  unheardBy(subject: string): readonly string[];
}

export interface Traced extends Omit<TraceResult, 'unrelated'> {
  /** What the other instances have shown. */
  readonly facts?: readonly BaseFact[];
  /** Some instance could not be examined in full. */
  readonly isPartial: boolean;
}

/** Follows failures into other instances. */
export interface Tracing {
  review(): void;
  edgesOf(subject: string): Partial<Traffic> | undefined;
  /** What an examination needs to know of the fleet. */
  context(subject: string): Pick<ExaminationRequest, 'clockOffsetMs' | 'fleetAddresses' | 'deploys'>;
  /** Adds the latest revision to these facts, whichever components it has changed. */
  withLatestDeploy(subject: string, facts: readonly BaseFact[], onset: number): readonly BaseFact[];
  trace(subject: string, examination: Examination, onset: number): Promise<Traced>;
}

/** The complaints of failing callers, of this host and of the others. */
export interface ComplaintSource {
  review(): void;
  /** Returns those of this host's callers. */
  report(): readonly Complaint[] | undefined;
  /** Returns undefined unless it counts against the present process, and nothing else does. */
  against(subject: string): Complaint | undefined;
  /** Whether a complaint would count. @param agoMs how long ago the caller was last well */
  takesTrial(subject: string, agoMs: number): boolean;
}

/** What is known about the root causes of the present failures. */
export interface Examinations {
  causeOf(subject: string): RootCause | undefined;
  /** The cause for people to read, which may lie in another instance. */
  explanationOf(subject: string): RootCause | undefined;
  /** The base facts of its failure, and of the instances to which that was traced. */
  factsOf(subject: string): readonly BaseFact[] | undefined;
  /** The same for an instance that passes its probes and fails its clients. It is examined for as long as somebody keeps asking. */
  followServing(subject: string): readonly BaseFact[] | undefined;
  /** Says whether an examination of its incident is still due: the `first` of this failure, or a `newer` one. */
  awaited(subject: string): 'first' | 'newer' | undefined;
  outsideCause(subject: string, process: ProcessIdentity | undefined): OutsideCause | undefined;
  /** Whether an examination for a caller has found that its settings were changed after its present process had started. */
  hasNewSettings(subject: string): boolean;
  /** Between two processes, those of the last one still count. */
  findings(subject: string, process: ProcessIdentity | undefined): Findings | undefined;
}

/** A process that is still not ready after this time waits for something, and no longer loads the host as a start does. */
const START_WORKS_MS = 30_000;

export class HostContext {
  readonly runtime: Runtime;
  readonly driver: CompleteDriver;
  /** It takes only records that every agent can read. */
  readonly store: StoreClient;
  /** The compatibility level of this store's agents. */
  readonly level: AgentsLevel;
  readonly journal: Journal;
  readonly defects: Defects;
  tracing: Tracing | undefined;
  complaints: ComplaintSource | undefined;
  readonly observer: string;
  /** The id stays the same across restarts of the agent. */
  readonly agentId: string;
  readonly settings: EngineSettings;
  readonly stamp: () => number;
  readonly supersededDigests: EngineOptions['supersededDigests'];
  readonly releaseOf: EngineOptions['releaseOf'];
  readonly jobs: JobRuns;
  readonly supervisors: Map<string, Supervisor> = new Map();
  readonly restraints: Restraints;
  readonly killSwitch: KillSwitch | undefined;
  readonly repairLock: RepairLock;
  readonly detector: FailureDetector<string>;
  readonly peerViews: PeerViews;
  readonly divergence: Divergence;
  readonly service: ServiceWatch;
  readonly stopGuard: StopGuard;
  /** The subjects whose part in an orderly stop is not over. */
  readonly stopping: Set<string> = new Set();
  /** The subjects that have moved here, and must not start before the incident that they were moved for has been read. */
  readonly arriving: Set<string> = new Set();
  /** Knows where the subjects run that may run on several hosts. */
  places: PlacementControl = NOTHING_MOVES;
  readonly files: FileWatch = new FileWatch(this);
  readonly clients: ClientWatch = new ClientWatch(this);
  fencingWatchdog: FencingWatchdog | undefined;
  /** Knows the roles of the instances of databases. */
  roles: RoleControl = NO_ROLES;
  /** Tells the proxies where the instances are. */
  upstreams: Upstreams | undefined;
  /** This is undefined outside a fleet. */
  remoteJobs: AwaitedJobs | undefined;
  examinations: Examinations | undefined;
  hasEnded = false;
  /** The members that other agents supervise. */
  otherMembers: readonly MemberEndpoint[] = [];
  #reading: Map<string, unknown> | undefined;

  constructor(options: EngineOptions) {
    const { runtime, driver, journal, observer, agentId = observer } = options;
    const { clock } = runtime;
    this.runtime = runtime;
    this.driver = completeDriver(driver);
    this.level = new AgentsLevel(clock, options.store, options.onLevel);
    this.store = sharedRecords(options.store, this.level);
    this.journal = journal;
    this.defects = new Defects(clock, options.onDefect);
    this.observer = observer;
    this.agentId = agentId;
    this.settings = { ...ENGINE_DEFAULTS, ...options.settings };
    this.stamp = steadyStamp(clock);
    this.supersededDigests = options.supersededDigests;
    this.releaseOf = options.releaseOf;
    this.jobs = new JobRuns(this, options.versionOfJob, options.onJobStart);
    this.stopGuard = new StopGuard(this, options.stopGuard);
    this.restraints = new Restraints(journal, this);
    this.killSwitch = options.killSwitch === undefined ? undefined : new KillSwitch(options.killSwitch);
    this.detector = new FailureDetector({ interval: this.settings.probeEveryMs, checkEvery: CHECK_GRAIN_MS }, clock.now());
    this.checkSilences();
    this.peerViews = new PeerViews(clock);
    this.divergence = new Divergence(this.stamp);
    this.service = new ServiceWatch(clock, this.store, [], () =>
      this.#ownMembers().some((member) => this.signals(member).some((signal) => signal.kind === 'store' && signal.refusesWrites)),
    );
    this.useOtherMembers(options.otherEndpoints ?? []);
    this.repairLock = new RepairLock({
      clock,
      store: this.store,
      observer,
      callTimeoutMs: this.settings.probeTimeoutMs,
      isShared: () => this.otherMembers.length > 0 && this.store !== NO_STORE,
      isAtRest: (subject) => this.incidents().every((incident) => incident.subject !== subject || isClosed(incident)),
    });
  }

  useOtherMembers(endpoints: readonly string[]): void {
    this.otherMembers = endpoints.map((endpoint) => ({ subject: endpoint, endpoint, foreign: true }));
    this.service.useEndpoints([...this.#ownMembers().map((subject) => this.driver.endpoint(subject)), ...endpoints]);
  }

  checkSilences(): void {
    const now = this.runtime.clock.now();
    this.detector.check(now);
    this.detector.expect(now + CHECK_EVERY_MS);
  }

  /** The work on a program waits its turn, because leases are renewed on this thread. That on a member or a database never waits. */
  pace(subject: string, work: () => void): void {
    const { pacer } = this.runtime;
    const policy = pacer && this.supervisors.has(subject) ? attempt(() => this.policy(subject)) : undefined;
    if (policy === undefined || policy.replication !== undefined || this.role(subject).servesStore) work();
    else pacer?.run(policy.group, () => this.defects.guard(subject, work));
  }

  /** How far the wall clock was set forward since this agent began. */
  skewMs(): number {
    return wallSkew(this.runtime.clock);
  }

  /** The time for what leaves this agent. It equals the stamp until the wall clock is set. */
  wall(): number {
    return this.stamp() + this.skewMs();
  }

  recall(subject: string): SubjectMemory {
    return recall(this.journal.memory, subject);
  }

  /** Lists the incidents, oldest first. */
  incidents(): readonly Incident[] {
    return this.once('incidents', () => [...this.journal.memory.incidents.values()]);
  }

  isPlannedDown(subject: string): boolean {
    return (this.recall(subject).mark?.until ?? 0) > this.stamp();
  }

  policy(subject: string): Policy {
    const policy = this.driver.policy(subject) ?? DEFAULT_POLICY;
    // An instance of a database is made read-only where that hook runs.
    return policy.replication === undefined ? policy : { ...policy, hooks: [...(policy.hooks ?? []), 'before-start'] };
  }

  /** Returns the current signals of its detectors, and any divergence that a verification has found. */
  signals(subject: string): readonly Signal[] {
    return [...this.driver.signals(subject), ...this.divergence.of(subject)];
  }

  role(subject: string): Role {
    return roleOf(this.driver, subject);
  }

  #ownMembers(): readonly string[] {
    return this.driver.subjects.filter((subject) => this.role(subject).servesStore);
  }

  /** The members that should be serving, on whichever host. */
  members(): readonly MemberEndpoint[] {
    const expected = this.#ownMembers().filter(
      (subject) => !this.isPlannedDown(subject) && this.places.elsewhere(subject) === undefined,
    );
    return [...expected.map((subject) => ({ subject, endpoint: this.driver.endpoint(subject) })), ...this.otherMembers];
  }

  /** The subjects that run on this host. How the others are is not known here, and is no reason to hold anything back. */
  kin(): readonly Kin[] {
    return this.once('kin', () =>
      [...this.supervisors.values()].filter(({ state }) => state.kind !== 'elsewhere').map((each) => this.#kinOf(each)),
    );
  }

  /** Runs work that changes no supervisor. A report asks the same about the host for each failing subject. */
  readOnly<Result>(read: () => Result): Result {
    const outer = this.#reading;
    this.#reading ??= new Map();
    try {
      return read();
    } finally {
      this.#reading = outer;
    }
  }

  /** Within `readOnly`, the value of a key is computed only once. */
  once<Value>(key: string, compute: () => Value): Value {
    const value = (this.#reading?.get(key) as Value | undefined) ?? compute();
    this.#reading?.set(key, value);
    return value;
  }

  /** Returns the other subjects of its group: instances of one component, or members of one store. */
  beside(subject: string): readonly Kin[] {
    const { group } = this.policy(subject);
    return this.kin().filter((kin) => kin.subject !== subject && kin.group === group);
  }

  end(): void {
    this.hasEnded = true;
    this.defects.end();
    this.upstreams?.end();
    this.service.end();
    this.repairLock.end();
  }

  #kinOf({ subject, state, incident }: Supervisor): Kin {
    const policy = this.policy(subject);
    const { group, oneShot } = policy;
    const phase = incident?.phase.kind;
    const isLeftAlone =
      state.kind === 'living' && incident?.phase.kind === 'recovering' && (underWay(incident)?.action ?? 'wait') === 'wait';
    // What an owner does by itself is no repair of the engine's, although the engine verifies it.
    const isOwnersDoing = policy.isOwned === true && incident?.runs.every(({ action }) => action === 'wait') === true;
    const isDone = state.kind === 'finished' && oneShot === true;
    return {
      subject,
      group,
      isUp: state.kind === 'living' || isDone,
      isWell:
        (state.kind === 'living' && !state.isUnwell && (incident === undefined || incident.request !== undefined)) || isDone,
      isUnderRepair:
        !isOwnersDoing &&
        state.kind !== 'held' &&
        (phase === 'recovering' || phase === 'verifying') &&
        !(isLeftAlone && isPlainProgram(policy)),
      isWaiting:
        isLeftAlone || state.kind === 'waiting' || (state.kind === 'starting' && this.stamp() - state.since > START_WORKS_MS),
    };
  }
}
