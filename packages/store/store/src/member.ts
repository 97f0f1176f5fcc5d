// A store member: one log, the links to its peers, and the replicated groups (keyspaces) that it hosts. This file builds those parts,
// starts, ticks and closes them, and reports their state. member-turns.ts follows a write through them.
//
// Membership is in cluster/coordinator.ts. Failure detection, disk space and scrubbing are in health/, upkeep in housekeeping/, and
// the groups that come and go in shards/.
import { type Millis, newestLevel, toHex } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Runtime } from '@reknit/runtime';
import type { GroupId, Wal } from '@reknit/wal';
import { ClusterCoordinator } from './cluster/coordinator.js';
import type { Cluster, ClusterMember } from './cluster/identity.js';
import { levelOf } from './cluster/level.js';
import { type Membership, openMembership } from './cluster/membership.js';
import type { Quarantine } from './cluster/quarantine.js';
import { Readiness } from './cluster/readiness.js';
import type { Reconfiguration } from './configuration/reconfiguration.js';
import { CopyPace } from './group/copy-pace.js';
import type { Group } from './group/group.js';
import type { GroupHost, SharedByGroups } from './group/group-host.js';
import { GroupSet } from './group/group-set.js';
import { openGroup } from './group/open-group.js';
import { DiskSpace } from './health/disk-space.js';
import { DiskSpacePolicy } from './health/disk-space-policy.js';
import { PeerMonitor, type Vitals } from './health/peer-monitor.js';
import { Scrubber } from './health/scrubber.js';
import { Housekeeping } from './housekeeping/housekeeping.js';
import { MemberClock, TICK, type TickListener } from './member-clock.js';
import { MemberInbox } from './member-inbox.js';
import { MemberTurns } from './member-turns.js';
import { DEFAULT_SEGMENT_BYTES, KEYSPACES, type MemberEvents, type MemberOptions } from './options.js';
import { peerDirectoryOf } from './peers/peer-directory.js';
import { PeerLinks, type PeerTraffic } from './peers/peer-links.js';
import { Shards } from './shards/shards.js';
import { Slices } from './slices.js';
import { StartError } from './start-error.js';
import type { DataDirectory } from './storage/data-directory.js';
import { openLog } from './storage/open-log.js';
import { StoredStates } from './storage/stored-states.js';

export class StoreMember {
  readonly self: ClusterMember;
  readonly directory: DataDirectory;
  /** 16 random hex digits, new at each process start. */
  readonly bootId: string;
  readonly options: MemberOptions;
  readonly runtime: Runtime;
  readonly wal: Wal;
  /** Runs work that is too long for one turn. */
  readonly slices: Slices;
  readonly reconfiguration: Reconfiguration;
  readonly scrubber: Scrubber;
  readonly diskSpace: DiskSpace;
  readonly housekeeping: Housekeeping;
  readonly shards: Shards;
  readonly forks: ClusterCoordinator['forks'];
  readonly tickListeners: Set<TickListener> = new Set();
  readonly #events: MemberEvents;
  readonly #membership: Membership;
  readonly #groups = new GroupSet();
  readonly #states = new StoredStates();
  readonly #copyPace = new CopyPace();
  readonly #links: PeerLinks;
  readonly #inbox: MemberInbox;
  readonly #turns: MemberTurns;
  readonly #monitor: PeerMonitor;
  readonly #clock: MemberClock;
  readonly #coordinator: ClusterCoordinator;
  readonly #diskSpacePolicy: DiskSpacePolicy;
  readonly #readiness: Readiness;
  #closed = false;

  /** Opens the data directory and the log, but listens on nothing yet. Throws StartError. */
  constructor(runtime: Runtime, options: MemberOptions, events: MemberEvents) {
    this.runtime = runtime;
    this.options = options;
    this.#events = events;
    const { level } = this;
    const { directory, membership, self } = openMembership(runtime, options, level);
    const groups = this.#groups;
    const common = { runtime, options, directory, membership, groups, closed: () => this.#closed };
    this.directory = directory;
    this.#membership = membership;
    this.self = self;
    this.slices = new Slices(runtime.clock, options.memoryShare);
    this.bootId = toHex(runtime.random.bytes(8));
    const own = {
      self: self.nodeId,
      incarnation: directory.identity.incarnation,
      bootId: this.bootId,
      secret: options.secret,
      level,
    };
    const links = new PeerLinks(runtime, peerDirectoryOf(membership, directory, own), {
      onFrame: (from) => this.#clock.heard(from),
      onPart: (from, kind, reader, fresh) => this.#inbox.onPart(from, kind, reader, fresh),
      onUp: (peer) => this.#inbox.onPeerUp(peer),
      onLost: (peer) => this.#inbox.onPeerLost(peer),
      onApplicant: (applicant, answer) => this.#coordinator.onApplicant(applicant, answer),
      onNews: (news) => this.#coordinator.onNews(news),
      onRefused: (peer, reason, detail) => this.#coordinator.onRefused(peer, reason, detail),
    });
    this.#links = links;
    this.scrubber = new Scrubber({ ...common, slices: this.slices, links, fail: (error) => this.fail(error) });
    const claimed = (): number => this.diskSpace.claimedBytes;
    this.wal = directory.opening(() => openLog(runtime, directory, options.segmentBytes, this.#onSynced, this.scrubber, claimed));
    const limits = { segmentBytes: options.segmentBytes ?? DEFAULT_SEGMENT_BYTES, quotaBytes: options.quotaBytes };
    const diskSpace = new DiskSpace({ disk: runtime.disk, directory: directory.path, wal: this.wal, groups, ...limits });
    this.diskSpace = diskSpace;
    const { electionTimeout, heartbeatInterval, processorTime, meters, placement } = options;
    const timings = { electionTimeout, heartbeatInterval, tickEvery: TICK, processorTime, level, meters, placement };
    const monitored = { [Symbol.iterator]: () => [...groups, this.shards].values() };
    const usedLevel = (): number => levelOf(directory.configuration);
    const monitorHost = { groups: monitored, links, diskSpace, usedLevel };
    const monitor = new PeerMonitor(timings, runtime.log, monitorHost, runtime.clock.now());
    this.#monitor = monitor;
    this.#clock = new MemberClock(runtime.clock, monitor, groups.timed, () => this.#tick());
    this.#coordinator = new ClusterCoordinator({
      ...common,
      self,
      links,
      diskSpace,
      levelOf: (node) => (node === self.nodeId ? level : monitor.levelOf(node)),
      member: this,
      ownTime: () => this.#clock.own,
      wake: () => this.#turns.schedule(),
      startGroups: (branch) => this.#startGroups(branch),
      configurationStored: () => this.shards.onConfigurationStored(),
      failed: (error) => events.failed(error),
    });
    const { reconfiguration } = this.#coordinator;
    this.reconfiguration = reconfiguration;
    this.forks = this.#coordinator.forks;
    this.#diskSpacePolicy = new DiskSpacePolicy({ self: self.nodeId, log: runtime.log, groups, diskSpace, monitor }, options);
    this.shards = new Shards({
      ...{ groups, membership, reconfiguration, links, monitor, diskSpace },
      shared: this.#sharedByGroups(),
      advance: () => this.#clock.advance(),
      scheduleTurn: () => this.#turns.schedule(),
      fail: (error) => this.fail(error),
    });
    this.housekeeping = new Housekeeping({
      ...common,
      self: self.nodeId,
      slices: this.slices,
      scrubber: this.scrubber,
      links,
      diskSpace,
      fail: (error) => this.fail(error),
    });
    this.#readiness = new Readiness({
      ...common,
      self,
      passedInitialCheck: () => this.housekeeping.passedInitialCheck && this.forks.whyUnserved() === undefined,
      wake: () => this.#turns.schedule(),
      ready: () => events.ready(),
    });
    const { wal, shards, housekeeping } = this;
    const shared = { ...common, monitor, clock: this.#clock };
    const afterTurn = { diskSpacePolicy: this.#diskSpacePolicy, readiness: this.#readiness };
    this.#turns = new MemberTurns({ ...shared, ...afterTurn, links, wal, tick: () => this.#tick() });
    this.#inbox = new MemberInbox({ ...shared, shards, housekeeping, coordinator: this.#coordinator, turns: this.#turns });
  }

  readonly #onSynced = (took: Millis): void => {
    this.#monitor.onLogSynced(took, this.runtime.clock.now());
    this.#groups.onSynced();
    this.options.meters?.logSync(took);
  };

  #tick(): void {
    if (this.#closed) return;
    const now = this.runtime.clock.now();
    const late = this.#monitor.tick(now);
    this.options.meters?.loopDelay(late);
    this.#copyPace.onTick(late, now);
    this.#diskSpacePolicy.tick(now);
    this.#clock.ticks(late);
    this.shards.sleep.tick(now, this.#monitor.ownTime(now));
    const expires = this.#clock.takeExpiry(now);
    this.#groups.tick(now, this.#monitor.ownTime(now), expires ? 'all' : 'due');
    if (expires) {
      const { own } = this.#clock;
      for (const group of this.#groups.core) group.expire(own);
      this.shards.tick(own);
      this.reconfiguration.tick(own);
      this.#links.tick(own);
      this.scrubber.tick(now);
      this.housekeeping.tick(now);
      this.#coordinator.tick(own);
    }
    if (this.#clock.stoodStill) this.#turns.schedule();
    else this.#turns.take();
    for (const listener of this.tickListeners) listener.tick(now);
    if (!this.#closed) this.#clock.sleep(now);
  }

  // Start and end

  /** Reads the stored states in slices. A host does this before it listens for clients, because the users are part of a state. */
  readStates(done: () => void): void {
    this.slices.add(this.#states.reading(this.#sharedByGroups(), done));
  }

  /**
   * Reads the states unless that is done, listens for peers, then dials them.
   * @param listening called once, with the cause if an address cannot be bound
   */
  start(listening: (error: StartError | undefined) => void): void {
    if (this.#states.areRead) this.#listen(listening);
    else this.readStates(() => (this.#closed ? listening(undefined) : this.#listen(listening)));
  }

  #listen(listening: (error: StartError | undefined) => void): void {
    this.#links.listen(this.options.listenPeers, (error) => {
      listening(error);
      if (error !== undefined) return;
      this.#coordinator.start();
      this.#tick();
    });
  }

  #startGroups(branch: string): void {
    try {
      for (const { name, group } of KEYSPACES) {
        const identity = { group: group as GroupId, branch, epoch: 1 };
        const options = { name, identity, configuration: this.#membership.configuration };
        this.#groups.addCore(this.directory.opening(() => openGroup(this.#coreHost(identity.group), options)));
      }
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      return this.#events.failed(error);
    }
    // A replica's time begins with its first tick. Input before that could not set its timers.
    const now = this.runtime.clock.now();
    this.#groups.tick(now, this.#monitor.ownTime(now), 'due');
    this.shards.follow();
    this.#states.close();
    if (this.#closed) return;
    for (const { nodeId } of this.cluster.members) if (this.#links.isUp(nodeId)) this.#inbox.onPeerUp(nodeId);
    this.#readiness.begin();
    this.#turns.schedule();
  }

  #sharedByGroups(): SharedByGroups {
    return {
      runtime: this.runtime,
      options: this.options,
      self: this.self.nodeId,
      directory: this.directory,
      wal: this.wal,
      states: this.#states,
      links: this.#links,
      copyPace: this.#copyPace,
      diskSpace: this.diskSpace,
      damage: this.scrubber,
      forks: this.forks,
      usesFloor: (peer) => this.#monitor.usesFloor(peer),
      ownTime: () => this.#clock.own,
    };
  }

  #coreHost(id: GroupId): GroupHost {
    return {
      ...this.#sharedByGroups(),
      origin: Number.parseInt(this.bootId.slice(0, 8), 16),
      wake: () => {
        this.#groups.wakeCore(id);
        this.#turns.schedule();
      },
      epochChanged: () => this.#coordinator.onEpochChanged(),
      configurationChanged: (configuration) => this.#coordinator.onConfiguration(configuration),
    };
  }

  /** Tells the host that this member cannot or must not continue. */
  fail(error: StartError): void {
    if (!this.#closed) this.#events.failed(error);
  }

  /** Anything that is not durable may be lost, as in a crash. Waiting clients are told. */
  close(): void {
    this.#closed = true;
    this.#turns.close();
    this.#clock.close();
    for (const listener of this.tickListeners) listener.close();
    this.shards.close();
    for (const group of this.#groups.core) group.close();
    this.#states.close();
    this.reconfiguration.close();
    this.#links.close();
    this.wal.close();
  }

  // Status, for the API and the host

  /** The cluster as this member knows it. The object is replaced as a whole when it changes. */
  get cluster(): Cluster {
    return this.#membership.cluster;
  }

  /** The level that this version speaks. The cluster's level is in its configuration. */
  get level(): number {
    return this.options.level ?? newestLevel();
  }

  /** Returns undefined before the cluster's genesis, and for an unknown name. */
  group(keyspace: string): Group | undefined {
    return this.#groups.named(keyspace);
  }

  /** `_system` and `default`. */
  get groups(): Iterable<Group> {
    return this.#groups.core;
  }

  /** The shards that this member holds now. */
  get replicas(): Iterable<Group> {
    return this.#groups.shards;
  }

  /** A learner receives the log but does not vote. As in etcd, it serves few calls. */
  get isLearner(): boolean {
    return !this.#membership.votes;
  }

  /** It was added as a voter, and is a learner until it has caught up. */
  get isJoining(): boolean {
    return this.#membership.isPending;
  }

  /** Tells whether clients must log in. It is read from the applied state here, so it needs no quorum. */
  get authEnabled(): boolean {
    return this.#groups.named('default')?.auth.access.enabled === true;
  }

  get started(): boolean {
    return this.#groups.started;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isReady(): boolean {
    return this.#readiness.isReady;
  }

  get vitals(): Vitals {
    return this.#monitor.vitals(this.runtime.clock.now());
  }

  /** The places where stored data differs from what was written. */
  get damage(): readonly string[] {
    return this.scrubber.found;
  }

  /** The quarantined members, each with the reason. */
  get distrusted(): Quarantine['reports'] {
    return this.#coordinator.quarantine.reports;
  }

  /** The voters of the applied configuration, and those of them that this member hears voting. */
  get voters(): ClusterCoordinator['voters'] {
    return this.#coordinator.voters;
  }

  get peerTraffic(): readonly PeerTraffic[] {
    return this.#links.traffic;
  }

  get peersUp(): number {
    return this.#links.upCount;
  }

  /** Tells whether the link to that member is up. A member always reaches itself. */
  reaches(node: NodeId): boolean {
    return node === this.self.nodeId || this.#links.isUp(node);
  }

  /** Makes an id for a configuration change whose client gave none. */
  newRequestId(): string {
    return toHex(this.runtime.random.bytes(8));
  }
}
