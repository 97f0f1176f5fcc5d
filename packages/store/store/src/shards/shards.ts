// A member's part in the sharded keyspaces: it follows the table, drives the shards that it holds, reports what it has done, and
// rebalances while it leads `_system`. In a cluster that has never had a keyspace it does nothing.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Membership } from '../cluster/membership.js';
import type { Reconfiguration } from '../configuration/reconfiguration.js';
import type { Configuration } from '../configuration/record.js';
import type { Group } from '../group/group.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { MonitoredGroup, PeerMonitor } from '../health/peer-monitor.js';
import type { PeerLinks } from '../peers/peer-links.js';
import { awaitsRestoredTable, restoredTable } from '../restore/restored-shards.js';
import { FailedCopies } from './failed-copies.js';
import { logMoves, nameIn } from './move-log.js';
import type { MemberReport } from './placement.js';
import { type RebalancerView, rebalance } from './rebalancer.js';
import { refitted } from './refit.js';
import { Relay } from './relay/relay.js';
import { Replacement } from './replacement.js';
import { Replicas, type ReplicasHost } from './replicas.js';
import { ShardSleep } from './sleep.js';
import {
  DEFAULT_PLACEMENT,
  EMPTY_TABLE,
  isSame,
  type ReplicaRecord,
  type ShardRecord,
  type ShardTable,
  shardsOf,
  withShards,
} from './table.js';
import { tableOf } from './table-changes.js';
import { TableTrust } from './table-trust.js';

const REBUILD_AFTER: Millis = 300_000;
/** Replicas that could not be opened are tried again this often, and the log is checked for pinned entries. */
const UPKEEP_EVERY: Millis = 1000;
/** The rebalancer looks this often, and whenever the table has changed. */
const REBALANCE_EVERY: Millis = 500;

const isSettled = ({ keyspaces, deleted }: ShardTable): boolean =>
  deleted.length === 0 &&
  keyspaces.every(({ shards }) =>
    shards.every(({ move, replicas }) => move === undefined && !replicas.some(({ damaged }) => damaged)),
  );

export interface ShardsHost extends Omit<ReplicasHost, 'introducePeers' | 'closing' | 'followAgain'> {
  readonly membership: Pick<Membership, 'configuration' | 'cluster'>;
  readonly reconfiguration: Pick<Reconfiguration, 'applied' | 'propose'>;
  readonly links: Pick<PeerLinks, 'isUp' | 'upPeers' | 'writer' | 'unsentTo'>;
  readonly monitor: Pick<PeerMonitor, 'peersWith' | 'reportOf'>;
  readonly diskSpace: Pick<DiskSpace, 'scarcity'>;
  /** Advances the groups' time before they get input. */
  advance(): void;
}

export class Shards implements MonitoredGroup {
  readonly replicas: Replicas;
  readonly relay: Relay;
  readonly replacement: Replacement;
  readonly trust: TableTrust;
  readonly sleep: ShardSleep;
  readonly #host: ShardsHost;
  readonly #failedCopies: FailedCopies;
  readonly #suspected = new Set<NodeId>();
  /** The own time since which each unreachable member has been so. */
  readonly #silentSince = new Map<NodeId, Millis>();
  /** The table that the open replicas match. */
  #followed: ShardTable = EMPTY_TABLE;
  /** That table has no move and no damaged replica, and this member has nothing to report on it. */
  #isSettled = false;
  /** The inputs for which the rebalancer last had nothing to do. */
  #balancedFor: string | undefined;
  #allOpen = true;
  #proposing = false;
  #upkeepAt: Millis = 0;
  /** The first time at which a leader here, asleep or not, hands over to its preferred replica. */
  #returnAt: Millis = Number.POSITIVE_INFINITY;
  #rebalanceAt: Millis = 0;
  #closed = false;

  constructor(host: ShardsHost) {
    const { shared, links } = host;
    this.#host = host;
    this.replicas = new Replicas({
      ...host,
      introducePeers: (group) => this.#introducePeers(group),
      closing: (group) => this.sleep.forget(group),
      followAgain: () => this.follow(),
    });
    this.sleep = new ShardSleep({
      self: shared.self,
      electionTimeout: shared.options.electionTimeout,
      schedule: host.groups.shards,
      links,
      ownTime: shared.ownTime,
      scheduleTurn: host.scheduleTurn,
    });
    this.replacement = new Replacement(shared, (member) => this.view.silentFor(member));
    this.trust = new TableTrust(shared);
    this.#failedCopies = new FailedCopies(shared.runtime.log, (member) => nameIn(host.membership.cluster, member));
    const silentMax = 5000 + 2 * shared.options.electionTimeout;
    this.relay = new Relay({ runtime: shared.runtime, links, silentMax, ownTime: shared.ownTime, wake: host.scheduleTurn });
  }

  /** The newest table that this member has stored. */
  get table(): ShardTable {
    return tableOf(this.#host.shared.directory.configuration);
  }

  /** This member was restored with keyspaces, which are not in the table yet. */
  get isRestoring(): boolean {
    const { directory } = this.#host.shared;
    return awaitsRestoredTable(directory, directory.configuration);
  }

  /** Tells whether a member is linked, and not suspected of hanging. */
  answers(member: NodeId): boolean {
    return member === this.#host.shared.self || (this.#host.links.isUp(member) && !this.#suspected.has(member));
  }

  /** Returns undefined while the member is not linked. */
  readonly reportOf = (member: NodeId): MemberReport | undefined => {
    const { shared, monitor, diskSpace } = this.#host;
    if (member !== shared.self) return monitor.reportOf(member);
    return { placement: shared.options.placement ?? DEFAULT_PLACEMENT, hasRoom: diskSpace.scarcity === undefined };
  };

  get view(): RebalancerView {
    const { shared } = this.#host;
    const own = shared.ownTime();
    return {
      rebuildAfter: shared.options.rebuildReplicasAfter ?? REBUILD_AFTER,
      silentFor: (member) => (this.answers(member) ? undefined : own - (this.#silentSince.get(member) ?? own)),
      reportOf: this.reportOf,
      leaving: shared.forks.leavingPeers,
      copiesAllowed: (member, keyspace) => this.#failedCopies.allowed(member, keyspace, own),
    };
  }

  /** A newer configuration is durable. That happens within a turn, in which no group may be closed. */
  onConfigurationStored(): void {
    if (this.table !== EMPTY_TABLE) this.#host.shared.runtime.clock.soon(() => this.follow());
  }

  follow(): void {
    const { shared, groups } = this.#host;
    const { table } = this;
    const branch = table.branch ?? shared.directory.genesis?.branch;
    if (this.#closed || !groups.started || branch === undefined || table === EMPTY_TABLE) return;
    this.#host.advance();
    this.#allOpen = this.replicas.follow(table, branch);
    if (this.#followed !== EMPTY_TABLE) logMoves(shared.runtime.log, this.#host.membership.cluster, this.#followed, table);
    this.#followed = table;
    this.#isSettled = false;
    this.#rebalanceAt = 0;
    this.replacement.check();
    this.trust.tick(groups.named('_system'));
  }

  /** Call this about ten times a second, outside a turn. */
  tick(own: Millis): void {
    this.relay.tick(own);
    if (this.#followed === EMPTY_TABLE) return this.#proposeRestoredTable();
    if (own >= this.#upkeepAt) this.#upkeep(own);
    this.trust.tick(this.#host.groups.named('_system'));
    this.replicas.tick();
    this.#noteSilence(own);
    this.replacement.check();
    if (!this.#isSettled || this.replicas.hasDamaged) {
      this.#beginNextCopy(own);
      this.#isSettled = isSettled(this.#followed) && !this.replicas.hasDamaged;
      this.#drive(own);
      this.#failedCopies.observe(this.#followed, this.reportOf, own);
    } else if (own >= this.#returnAt || !this.#host.groups.shards.allAsleep) this.#drive(own);
    this.#proposeChanges(own);
  }

  onPeerUp(peer: NodeId): void {
    this.#failedCopies.onPeerUp(peer, this.#host.shared.ownTime());
    this.#suspected.delete(peer);
  }

  onPeerSuspected(peer: NodeId): void {
    this.#suspected.add(peer);
    this.relay.onPeerSuspected(peer);
  }

  onPeerTrusted(peer: NodeId): void {
    this.#suspected.delete(peer);
  }

  handOver(): void {}

  close(): void {
    this.#closed = true;
    this.replicas.close();
    this.relay.close();
  }

  #upkeep(own: Millis): void {
    this.#upkeepAt = own + UPKEEP_EVERY;
    if (!this.#allOpen) this.follow();
    this.replicas.handOverDamaged(this.#host.monitor.peersWith('room', this.#host.shared.runtime.clock.now()));
    if (this.#host.diskSpace.scarcity === undefined) this.replicas.relocatePinnedEntries();
    // With a short election time-out, a replica can be elected and fall asleep between two ticks.
    if (this.#isSettled) this.#drive(own);
  }

  #drive(own: Millis): void {
    const successors = (): ReadonlySet<NodeId> =>
      this.#followed.held ? new Set() : this.#host.monitor.peersWith('room', this.#host.shared.runtime.clock.now());
    this.#returnAt = Number.POSITIVE_INFINITY;
    for (const { shard } of shardsOf(this.#followed)) {
      const driver = this.replicas.of(shard.id)?.driver;
      if (driver === undefined) continue;
      driver.drive(shard, own, successors);
      this.#returnAt = Math.min(this.#returnAt, driver.returnsAt);
      if (driver.misfitOf(shard) !== undefined) this.#isSettled = false;
    }
  }

  /** A member sends one copy at a time, and first those of shards that lack a replica. */
  #beginNextCopy(own: Millis): void {
    const moving = [...shardsOf(this.#followed)].flatMap(({ shard }) => {
      const { move } = shard;
      const driver = this.replicas.of(shard.id)?.driver;
      return driver !== undefined && move?.to !== undefined && this.answers(move.to.member) ? [{ shard, move, driver }] : [];
    });
    if (moving.some(({ driver }) => driver.isCopying(own))) return;
    const waiting = moving.filter(({ shard, driver }) => driver.awaitsCopy(shard));
    const next = waiting.find(({ move: { from } }) => from === undefined || !this.answers(from)) ?? waiting[0];
    next?.driver.beginCopy(next.move, own);
  }

  #introducePeers(group: Group): void {
    for (const peer of this.#host.links.upPeers) {
      group.onPeerUp(peer);
      if (this.#suspected.has(peer)) group.onPeerSuspected(peer);
    }
  }

  #noteSilence(own: Millis): void {
    for (const { nodeId } of this.#host.membership.cluster.members) {
      if (this.answers(nodeId)) this.#silentSince.delete(nodeId);
      else if (!this.#silentSince.has(nodeId)) this.#silentSince.set(nodeId, own);
    }
  }

  #proposeRestoredTable(): void {
    const { reconfiguration, groups, shared } = this.#host;
    if (shared.directory.restored?.keyspaces === undefined || this.#proposing) return;
    if (groups.named('_system')?.status.role !== 'leader') return;
    this.#proposing = true;
    reconfiguration.propose(
      (now) => {
        const shards = restoredTable(shared.directory, now, this.reportOf);
        return shards && { ...now, version: now.version + 1, shards };
      },
      () => {
        this.#proposing = false;
      },
    );
  }

  /** One compare-and-set carries all that this member has to say. If it fails, a later tick computes it again. */
  #proposeChanges(own: Millis): void {
    const { reconfiguration, groups, shared } = this.#host;
    const now = reconfiguration.applied;
    const system = groups.named('_system');
    const isCurrent = now?.version === shared.directory.configuration?.version && this.#followed === this.table;
    if (this.#proposing || now === undefined || !isCurrent || system?.hasLeader !== true) return;
    const rebalances = system.status.role === 'leader' && own >= this.#rebalanceAt;
    if (rebalances) this.#rebalanceAt = own + REBALANCE_EVERY;
    const reported = this.#isSettled ? this.#followed : this.#withReports(this.#followed);
    const shards = rebalances ? this.#rebalance({ ...now, shards: reported }) : reported;
    if (shards === this.#followed) return;
    this.#proposing = true;
    const next: Configuration = { ...now, version: now.version + 1, shards };
    reconfiguration.propose(
      () => next,
      () => {
        this.#proposing = false;
      },
    );
  }

  /** The rebalancer is pure, so it is not asked again until one of its inputs has changed. */
  #rebalance(configuration: Configuration): ShardTable {
    const inputs = this.#timelessInputs(configuration);
    if (inputs !== undefined && inputs === this.#balancedFor) return this.#followed;
    const shards = rebalance(configuration, this.view);
    this.#balancedFor = shards === this.#followed ? inputs : undefined;
    return shards;
  }

  /** Returns undefined if the mere passing of time can change what the rebalancer decides. */
  #timelessInputs({ version, members }: Configuration): string | undefined {
    if (!this.#isSettled || !this.#failedCopies.isEmpty || !members.every(({ id }) => this.answers(id))) return undefined;
    if (this.#host.shared.forks.leavingPeers.size > 0) return undefined;
    const reports = members.map(({ id }) => this.reportOf(id));
    return JSON.stringify([version, reports.map((report) => [report?.hasRoom, report?.placement])]);
  }

  /** Adds what only this member knows: the replicas that it has opened, closed or found damaged, and the moves that are proven. */
  #withReports(table: ShardTable): ShardTable {
    const { self } = this.#host.shared;
    let { nextId } = table;
    const changed = withShards(table, (shard) => this.#refit(shard, () => nextId++) ?? this.#reportOn(shard));
    const reported = nextId === table.nextId ? changed : { ...changed, nextId };
    if (!table.deleted.some(({ holders }) => holders.includes(self))) return reported;
    const deleted = table.deleted.map((each) => ({ ...each, holders: each.holders.filter((holder) => holder !== self) }));
    return { ...reported, deleted: deleted.filter(({ holders }) => holders.length > 0) };
  }

  #refit(shard: ShardRecord, takeId: () => number): ShardRecord | undefined {
    const { self, runtime, directory } = this.#host.shared;
    const { driver, group } = this.replicas.of(shard.id) ?? {};
    const stage = driver?.misfitOf(shard);
    if (stage === undefined || group === undefined) return undefined;
    const fields = { keyspace: group.name, recordedEpoch: shard.epoch, epoch: stage.epoch };
    runtime.log.log('warn', 'a shard has gone on from another moment than the table, which follows it', fields);
    const witness = { member: self, id: group.id, addedIn: group.addedIn || undefined };
    return refitted(shard, { stage, witness, removed: directory.configuration!.removed, unusedId: takeId() });
  }

  #reportOn(record: ShardRecord): ShardRecord {
    const replica = this.replicas.of(record.id);
    const shard = replica?.driver.closed(record) ?? record;
    const { move } = shard;
    if (move?.to?.member === this.#host.shared.self) {
      // A snapshot that fills the disk is deleted at once, so no pulse may ever show that.
      const to = this.#withDamage(move.to, replica?.group.id === move.to.id && replica.group.snapshots.couldNotStore);
      if (to !== move.to) return { ...shard, move: { ...move, to } };
      return move.opened !== true && replica?.group.id === to.id ? { ...shard, move: { ...move, opened: true } } : shard;
    }
    const replicas = shard.replicas.map((each) => this.#withDamage(each));
    return isSame(replicas, shard.replicas) ? shard : { ...shard, replicas };
  }

  #withDamage(replica: ReplicaRecord, isUnfit = false): ReplicaRecord {
    if (replica.member !== this.#host.shared.self) return replica;
    const damaged = isUnfit || this.replicas.damageOf(replica) !== undefined ? true : undefined;
    return damaged === replica.damaged ? replica : { ...replica, damaged };
  }
}
