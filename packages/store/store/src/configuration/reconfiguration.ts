// Carries out changes of members and protocol on this member. A request becomes an entry of `_system`, and each member carries
// out that record in the groups that it leads. Nobody sends commands: every member keeps comparing what is with what is planned.
// So a new leader continues where the old one died, and every step may be done twice.
import { type ByteReader, type ByteWriter, FLOOR_LEVEL, type Millis } from '@reknit/base';
import type { ConfigurationEpoch, Epoch, NodeId } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import { agentsIn, hasFleet } from '../cluster/agents.js';
import type { Group } from '../group/group.js';
import { mostUpToDate } from '../group/leadership.js';
import { KEYSPACES, type KeyspaceName } from '../options.js';
import type { ReportOf } from '../shards/placement.js';
import { removalFailure } from '../shards/table-changes.js';
import { ChangeRequests, type ChangeWaiter } from './change-requests.js';
import { closed, closedUnchanged, type Request, resumed, stopping } from './changes.js';
import { learnersOf } from './epoch-at-start.js';
import { groupRecordOf } from './group-record.js';
import { LearnerProgress } from './learner-progress.js';
import { aimOf, leaver, newcomer, voterIds } from './plans.js';
import type { Configuration, Plan } from './record.js';
import { risesTo, type UpgradeParticipant } from './upgrade.js';

/** The groups stop in this order. `_system` is last, so that a plan is always read in the epoch that made it. */
const ORDER: readonly KeyspaceName[] = ['default', '_system'];

export interface ReconfigurationHost {
  readonly self: NodeId;
  readonly learnersMax?: number | undefined;
  group(keyspace: KeyspaceName): Group | undefined;
  /** Returns the newest configuration that this member knows, or undefined before the genesis. */
  known(): Configuration | undefined;
  /** Tells whether the link to that member is up. A member always reaches itself. */
  reaches(node: NodeId): boolean;
  /** Returns the level that the member reports, or undefined while it is not linked. */
  levelOf(node: NodeId): number | undefined;
  /** Tells whether the data of this level below the floor are saved. Otherwise it sees to that. */
  hasWayBack(level: number): boolean;
  readonly reportOf: ReportOf;
  writer(peer: NodeId): ByteWriter | undefined;
  upPeers(): Iterable<NodeId>;
  /** Returns this member's own time. */
  now(): Millis;
}

export class Reconfiguration {
  readonly #host: ReconfigurationHost;
  readonly #requests: ChangeRequests;
  readonly #progress: LearnerProgress;
  /** A step of the plan is on its way into the log. */
  #proposing = false;
  /** The groups whose next epoch has answered a read, which proves that a majority has begun it and decided an entry (rule S9). */
  readonly #proven = new Set<string>();
  /** The plan whose leaving member has been reachable. A restart of that member must not let the plan pass a shard's need of it. */
  #reachedIn: string | undefined;

  constructor(host: ReconfigurationHost) {
    this.#host = host;
    this.#progress = new LearnerProgress(host);
    this.#requests = new ChangeRequests({
      learnersMax: host.learnersMax,
      system: () => host.group('_system'),
      applied: () => this.applied,
      reaches: (node) => host.reaches(node),
      reportOf: host.reportOf,
      inSync: (node) => this.#progress.inSync(node),
      participants: (now) => this.participants(now),
      now: () => host.now(),
    });
  }

  /** The configuration at the last applied entry of `_system`. */
  get applied(): Configuration | undefined {
    const system = this.#host.group('_system');
    const known = this.#host.known();
    return system === undefined ? known : (groupRecordOf(system.space).configuration ?? known);
  }

  /** @param within how long the waiter waits, in ms; the change itself continues after that */
  request(request: Request, within: Millis, waiter: ChangeWaiter): void {
    this.#requests.request(request, within, waiter);
  }

  /** Proposes what `change` makes of the configuration. @param change returns undefined if there is nothing to do */
  propose(change: (now: Configuration) => Configuration | undefined, done: (failure: Failure | undefined) => void): void {
    this.#requests.propose(change, done);
  }

  /**
   * Returns the agents that keep their records here, and all members that have been met. A later joiner is told the level and
   * must speak it.
   */
  participants({ members }: Configuration): readonly UpgradeParticipant[] {
    const system = this.#host.group('_system');
    const met = members.filter(({ incarnation }) => incarnation !== undefined);
    return [
      ...met.map(({ id, name }): UpgradeParticipant => ({ kind: 'member', name: name || id, level: this.#host.levelOf(id) })),
      ...(system === undefined ? [] : agentsIn(system)),
    ];
  }

  /** Returns why a shard needs the member that the plan removes. That can arise long after the request was checked. */
  whyNeeded(configuration: Configuration): Failure | undefined {
    const { plan } = configuration;
    const member = plan?.phase === 'catching-up' && plan.id === this.#reachedIn ? leaver(plan) : undefined;
    return member && removalFailure(configuration, member, (node) => node === member || this.#host.reaches(node));
  }

  onProgress(from: NodeId, reader: ByteReader): void {
    this.#progress.onReport(from, reader);
  }

  /** The configuration or the epoch of a group has changed. */
  onChange(): void {
    this.#requests.onChange();
    this.#drive();
  }

  /** This is called about ten times a second. */
  tick(now: Millis): void {
    this.#requests.expire(now);
    this.#progress.tick();
    this.#drive();
    this.#resumeAddition();
    this.#raiseLevel();
  }

  close(): void {
    this.#requests.close();
  }

  #drive(): void {
    const configuration = this.applied;
    const plan = configuration?.plan;
    if (configuration !== undefined && this.#bringUpToDate(configuration)) return;
    if (configuration === undefined || plan === undefined) return this.#cancelPreparations();
    const leaving = leaver(plan);
    if (leaving !== undefined && this.#host.reaches(leaving)) this.#reachedIn = plan.id;
    let turn = plan.phase === 'stopping';
    for (const keyspace of ORDER) {
      const group = this.#host.group(keyspace);
      if (group === undefined) return;
      this.#move(configuration, plan, group, turn);
      turn &&= this.#moved(configuration, group);
    }
    const system = this.#host.group('_system');
    if (system?.status.role === 'leader') this.#advance(configuration, plan);
  }

  /**
   * After disks have gone back, `default` may go on in an epoch that `_system` has left. Its leader then ends that epoch again, and returns
   * true. Any other leader of such an epoch is deposed, and can decide nothing.
   */
  #bringUpToDate({ epoch, members, protocol }: Configuration): boolean {
    const group = this.#host.group('default');
    if (group?.status.role !== 'leader' || group.status.epoch >= epoch) return false;
    const [next, voters] = [(group.status.epoch + 1) as Epoch, voterIds(members).toSorted()];
    const preferred = this.#preferred(voters, group);
    const stage = { epoch: next, protocol, voters, plan: `again ${next}`, learners: [], preferred };
    group.epochs.prepare(stage);
    group.epochs.stop(stage);
    return true;
  }

  #resumeAddition(): void {
    const now = this.applied;
    if (this.#proposing || now === undefined || resumed(now, this.#host) === undefined) return;
    if (this.#host.group('_system')?.status.role !== 'leader') return;
    this.#proposing = true;
    this.#requests.propose(
      (current) => resumed(current, this.#host),
      () => {
        this.#proposing = false;
      },
    );
  }

  /** Raises the cluster's level where that needs no operator. */
  #raiseLevel(): void {
    const now = this.applied;
    if (this.#proposing || now === undefined) return;
    const own = this.#host.levelOf(this.#host.self) ?? FLOOR_LEVEL;
    const system = this.#host.group('_system');
    if (system?.status.role !== 'leader' || (now.level ?? 0) >= own) return;
    const level = risesTo(now, { own, participants: this.participants(now), isFleet: hasFleet(system) });
    if (level === undefined) return;
    if (now.level !== undefined && now.level < FLOOR_LEVEL && !this.#host.hasWayBack(now.level)) return;
    this.#proposing = true;
    this.#requests.propose(
      (current) => (current.version === now.version ? { ...now, version: now.version + 1, level } : undefined),
      () => {
        this.#proposing = false;
      },
    );
  }

  #cancelPreparations(): void {
    this.#proven.clear();
    for (const keyspace of ORDER) {
      const group = this.#host.group(keyspace);
      if (group?.status.preflight !== undefined) group.epochs.cancelPrepare();
    }
  }

  /** Prepares the group's next epoch and, if it is this group's turn, ends the present one. */
  #move(configuration: Configuration, plan: Plan, group: Group, turn: boolean): void {
    if (group.status.role !== 'leader' || group.status.epoch !== configuration.epoch) return;
    const stage = this.#nextEpoch(configuration, plan, group);
    group.epochs.prepare(stage);
    if (turn) group.epochs.stop(stage);
  }

  /** A plan only moves forward: from catching up to stopping, and from there to its end. */
  #advance(configuration: Configuration, plan: Plan): void {
    if (plan.phase === 'catching-up') {
      if (this.#mayStop(configuration, plan) && this.whyNeeded(configuration) === undefined) this.#step(plan, stopping);
    } else if (KEYSPACES.every(({ name }) => this.#isProven(configuration, plan, name))) this.#step(plan, this.#outcome(plan));
  }

  #outcome({ withdrawal }: Plan): (now: Configuration, plan: Plan) => Configuration {
    const begun = this.#host.group('_system')?.stage.plan;
    if (withdrawal === undefined || begun !== withdrawal) return closed;
    return (now, plan) => closedUnchanged(now, plan, withdrawal);
  }

  /**
   * Checks the pre-flights of the groups that this member leads, which include `_system`. Another group's leader checks its own.
   * A new voter must have caught up in every group, because it counts in their quorums from then on.
   */
  #mayStop({ members }: Configuration, plan: Plan): boolean {
    const voter = newcomer(plan);
    const met = members.some(({ id, incarnation }) => id === voter && incarnation !== undefined);
    if (voter !== undefined && !(met && this.#progress.inSync(voter))) return false;
    return ORDER.every((keyspace) => {
      const { role, preflight } = this.#host.group(keyspace)!.status;
      if (role !== 'leader') return true;
      return preflight?.stage.plan === plan.id && preflight.ready && !preflight.missing.some(({ id }) => id === voter);
    });
  }

  #moved({ epoch }: Configuration, { status, stage }: Group): boolean {
    return stage.epoch === epoch + 1 && status.epoch === epoch + 1 && status.leader !== undefined;
  }

  /** A leader serves no read before it has decided an entry of its own epoch. */
  #isProven({ epoch }: Configuration, plan: Plan, keyspace: KeyspaceName): boolean {
    const mark = `${plan.id} ${keyspace}`;
    const group = this.#host.group(keyspace);
    if (group === undefined || group.status.epoch !== epoch + 1 || this.#proven.has(mark)) return this.#proven.has(mark);
    group.read({
      ready: () => {
        if (group.status.epoch !== epoch + 1) return;
        this.#proven.add(mark);
        this.#drive();
      },
      failed: () => undefined,
    });
    return false;
  }

  #step(plan: Plan, make: (now: Configuration, plan: Plan) => Configuration): void {
    if (this.#proposing) return;
    this.#proposing = true;
    this.#requests.propose(
      (now) => (now.plan?.id === plan.id && now.plan.phase === plan.phase ? make(now, plan) : undefined),
      () => {
        this.#proposing = false;
      },
    );
  }

  #nextEpoch(configuration: Configuration, plan: Plan, group: Group): ConfigurationEpoch {
    const epoch = (configuration.epoch + 1) as Epoch;
    const first = this.#host.group(ORDER[0]!)?.stage;
    // What the first group has decided holds for the others, whatever else was wanted meanwhile.
    const { plan: id, protocol, voters } = first?.epoch === epoch ? first : aimOf(configuration, plan);
    const next: ConfigurationEpoch = {
      epoch,
      protocol,
      voters,
      plan: id,
      learners: [],
      preferred: this.#preferred(voters, group),
    };
    return { ...next, learners: learnersOf(configuration, next) };
  }

  /** This member keeps leading if it stays a voter. Otherwise the voter with most of the log is preferred. */
  #preferred(voters: readonly NodeId[], { status }: Group): NodeId | undefined {
    if (voters.includes(this.#host.self)) return this.#host.self;
    return mostUpToDate(status.progress.filter(({ id }) => voters.includes(id) && this.#host.reaches(id)));
  }
}
