// One replicated group (a keyspace) on this member. It feeds the protocol's replica and carries out the replica's effects in order.
// It does nothing by itself: the member gives it turns. The sections below follow the pipeline that member-turns.ts describes.

import { assert, type ByteReader, type Millis, mayWrite } from '@reknit/base';
import {
  type BeginEffect,
  type ConfigurationEpoch,
  type EngineMessage,
  encodeControl,
  type Index,
  type NodeId,
  type Protocol,
  type ReconfigurableInput,
  type ReconfigurableReplica,
  type ReconfigurableStatus,
} from '@reknit/consensus';
import { type KeySpace, WatchHub } from '@reknit/mvcc';
import type { GroupId, LogIdentity, WalGroupLog } from '@reknit/wal';
import { GroupAuth } from '../auth/group-auth.js';
import { levelOf } from '../cluster/level.js';
import { protocolNamed } from '../cluster/protocol.js';
import { EtcdErrors } from '../errors.js';
import { Comparison } from '../forks/comparison.js';
import type { Timed } from '../member-clock.js';
import type { GroupName } from '../options.js';
import { PartKind } from '../peers/frames.js';
import { AlarmRaiser } from './alarm-raiser.js';
import { Alarms } from './alarms.js';
import type { CompactionHashes } from './compaction-hashes.js';
import { createReplica } from './create-replica.js';
import { Operation, operationOf } from './envelope.js';
import { EpochOrders } from './epoch-orders.js';
import type { BegunTurn, GroupHost, GroupOptions, Storing } from './group-host.js';
import { GroupInbox } from './group-inbox.js';
import { GroupSender } from './group-messages.js';
import { LeaderMonitor } from './leader-monitor.js';
import { logLeadership, transferTarget } from './leadership.js';
import type { GroupLeases } from './leases/leases.js';
import { LogWriter } from './log-writer.js';
import { type Quota, quotaOf } from './quota.js';
import { Reads, type ReadWaiter } from './reads.js';
import type { Snapshots } from './snapshots.js';
import type { DamageReports } from './state-damage.js';
import { StateMachine } from './state-machine.js';
import type { CompactionWaiter, StateSize } from './storage-maintenance.js';
import { createLeases, createWrites } from './wiring.js';
import type { Writes, WriteWaiter } from './writes.js';

export class Group implements Timed {
  /** The group's number in this member's log. */
  readonly id: GroupId;
  /** The group's number in messages, which is the same on all members. */
  readonly address: GroupId;
  readonly name: GroupName;
  /** The epoch in which a move added this replica, or 0. */
  readonly addedIn: number;
  readonly space: KeySpace;
  readonly log: WalGroupLog;
  readonly leases: GroupLeases;
  readonly watches: WatchHub;
  readonly leaderMonitor: LeaderMonitor;
  readonly alarms: Alarms;
  readonly auth: GroupAuth;
  readonly alarmRaiser: AlarmRaiser;
  readonly damage: DamageReports;
  readonly comparison: Comparison;
  readonly epochs: EpochOrders;
  /** A request waits this long for its outcome: 5 s plus two election time-outs, as in etcd. */
  readonly requestTimeout: Millis;
  readonly #host: GroupHost;
  readonly #inbox: GroupInbox;
  readonly #replica: ReconfigurableReplica;
  readonly #sender: GroupSender;
  readonly #logWriter: LogWriter;
  readonly #writes: Writes;
  readonly #quota: Quota | undefined;
  readonly #reads: Reads;
  readonly #machine: StateMachine;
  #status: ReconfigurableStatus;
  #leaderLostAt: Millis = Number.NEGATIVE_INFINITY;
  #leaderChanges = 0;
  #closed = false;

  constructor(host: GroupHost, options: GroupOptions) {
    const { name, log, space } = options;
    const { electionTimeout, observer } = host.options;
    this.id = log.identity.group;
    this.address = options.shard?.address ?? this.id;
    this.name = name;
    this.addedIn = options.shard?.addedIn?.epoch ?? 0;
    this.space = space;
    this.log = log;
    this.damage = host.damage;
    this.requestTimeout = 5000 + 2 * electionTimeout;
    this.#host = host;
    this.#logWriter = new LogWriter(host, options);
    this.alarms = new Alarms(space);
    this.auth = new GroupAuth(space, host.runtime.clock, host.options.tokens);
    this.alarmRaiser = new AlarmRaiser({
      raised: () => this.alarms.raised,
      write: (operation, request, waiter) => this.write(operation, request, waiter),
    });
    const quota = quotaOf(host, this, () => this.#machine.maintenance.flushSoon());
    this.#quota = quota;
    this.watches = new WatchHub(space, () => host.wake());
    this.leaderMonitor = new LeaderMonitor(host.runtime.clock, electionTimeout, () => this.hasLeader);
    const sender = new GroupSender(() => this.identity, host.links);
    this.#sender = sender;
    observer?.started(name, space.flushed.index);
    this.#logWriter.finishInterruptedInstall();
    const replica = createReplica(host, options);
    this.#replica = replica;
    this.#status = replica.status();
    const wiring = { host, shard: options.shard, replica, sender };
    this.#writes = createWrites(wiring, this.alarms, quota);
    this.#reads = new Reads(
      (token) => replica.step({ kind: 'read', token }),
      () => host.runtime.clock.now(),
    );
    this.leases = createLeases(wiring, this);
    this.comparison = new Comparison(host, this, sender, replica);
    const { leases, alarms, auth, watches, comparison } = this;
    const parts = {
      replica,
      sender,
      leases,
      alarms,
      auth,
      watches,
      comparison,
      logWriter: this.#logWriter,
      writes: this.#writes,
    };
    this.#machine = new StateMachine(host, options, parts);
    this.#inbox = new GroupInbox(host, { ...parts, snapshots: this.snapshots });
    this.epochs = new EpochOrders(host, { storageName: options.storageName, replica, maintenance: this.#machine.maintenance });
  }

  // 1. Receive

  write(operation: Operation, request: Uint8Array, waiter: WriteWaiter): void {
    if (this.#closed) return waiter.failed(EtcdErrors.stopped);
    assert(mayWrite('operation', operation, this.#level), 'an operation is written once every member knows it');
    const refused = this.alarms.writeRefusal(operation, request);
    if (refused !== undefined) return waiter.failed(refused);
    this.#writes.submit(operation, request, this.#host.ownTime() + this.requestTimeout, waiter);
    this.#host.wake();
  }

  /** Calls the waiter once everything that was acknowledged before now is applied here. */
  read(waiter: ReadWaiter, within: Millis = this.requestTimeout): void {
    if (this.#closed) return waiter.failed(EtcdErrors.stopped);
    this.#reads.submit(this.#host.ownTime() + within, waiter);
    this.#host.wake();
  }

  onPart(from: NodeId, kind: number, epoch: number, reader: ByteReader, fresh: boolean): void {
    this.#inbox.onPart(from, kind, epoch, reader, fresh);
  }

  // 2. Replicate

  /** The first half of a turn proposes what is queued, writes the messages for the peers, and returns what must be persisted. */
  beginTurn(): BegunTurn {
    if (this.#writes.dispatch() === 'more') this.#host.wake();
    this.leases.dispatch();
    this.#reads.dispatch(this.#host.ownTime(), this.hasLeader);
    const protocol = this.#replica.protocolOf(this.#replica.epoch);
    const effects = this.#replica.effects();
    this.comparison.beforeSending(effects);
    this.#sender.messages(effects.send, effects.epoch, protocol);
    for (const { to, message } of effects.control)
      this.#sender.send(to, PartKind.control, (writer) => encodeControl(message, writer));
    return { storing: effects.store === undefined ? undefined : this.#logWriter.prepare(effects.store, effects.epoch), effects };
  }

  // 3. Persist

  /** The effect is durable, so the messages that waited for it may leave. The member takes a turn right after this. */
  onStored({ effect, epoch }: Storing): void {
    const { sequence, unlocks } = effect;
    this.#logWriter.durable.stored(effect);
    this.#replica.step({ kind: 'stored', sequence });
    // A member that knows that its epoch has ended confirms nothing in it: `protocolOf` returns undefined then.
    if (epoch === this.#replica.epoch) this.#sender.messages(unlocks, epoch, this.#replica.protocolOf(epoch));
  }

  /** The beginning of the next epoch is durable. The member takes a turn right after this. */
  onBegun({ index, stage }: BeginEffect): void {
    this.#logWriter.durable.begun(index);
    this.#replica.step({ kind: 'begun', epoch: stage.epoch });
  }

  /** A batch of any group is durable, which shows that the disk works. */
  onSynced(): void {
    this.#replica.step({ kind: 'disk-answers' });
  }

  // 4. Apply and 5. reply

  /**
   * Tells whether this leader's turn only decides one entry, while one client of this member waits. An entry that can change the
   * members does not count, because applying it may end a link before the peer has heard of it. Nor does a revocation, for
   * which the next holder of a lock may wait at a follower.
   */
  decidesLoneWrite({ storing, effects }: BegunTurn): boolean {
    const isOnlyCommit = storing === undefined && effects.commit.length === 1 && effects.control.length === 0;
    const isPlain = isOnlyCommit && this.name === 'default' && effects.commit[0]!.kind === 'normal';
    if (!isPlain || operationOf(effects.commit[0]!.payload) === Operation.leaseRevoke) return false;
    return this.#status.role === 'leader' && this.#writes.waiting === 1;
  }

  /** The second half of a turn applies the decided entries, which answers their writes, and then releases the reads. */
  finishTurn({ effects }: BegunTurn): void {
    if (effects.prepare !== undefined) this.epochs.onPrepare(effects.prepare);
    // Watchers that are behind go first, or new events would use up the space in their streams.
    if (this.watches.catchUp() === 'more') this.#host.wake();
    if (this.#machine.apply(effects.commit) === 'halted') return;
    for (const outcome of effects.reads) this.#reads.onOutcome(outcome);
    if (this.#reads.release(this.space.applied.index as Index) === 'more') this.#host.wake();
    if (effects.install !== undefined) this.#machine.installer.begin(effects.install);
    this.#machine.reportUnreadable(effects.unreadable);
    this.#observeLeadership();
  }

  #observeLeadership(): void {
    const { options, runtime } = this.#host;
    const before = this.#status;
    const now = this.#replica.status();
    this.#status = now;
    this.leases.observe(now);
    if (now.ready && !before.ready) options.observer?.serves(this.name, now.round, now.commit, now.epoch);
    const sameEpoch = before.epoch === now.epoch;
    if (!sameEpoch) this.epochs.onEpochBegun();
    if (sameEpoch && before.leader === now.leader && before.round === now.round) return;
    if (now.role !== 'leader') this.#quota?.onLeadershipLost();
    if (now.leader !== undefined && now.leader !== before.leader) this.#leaderChanges++;
    // The outcome of writes sent to an earlier leader is unknown, unless the epoch has ended and its stop-sign settles them.
    // Writes sent to the new leader left in this very turn, and stay pending.
    if (sameEpoch && before.leader !== undefined && now.handOver.kind !== 'ended')
      this.#writes.onLeaderChanged(before.leader === now.leader ? undefined : now.leader);
    if (now.leader !== undefined) this.#host.wake();
    else if (before.leader !== undefined) this.#leaderLostAt = this.#host.ownTime();
    if (now.role === 'leader') options.observer?.leads(this.name, now.round, this.log, now.epoch);
    logLeadership(runtime.log, this.name, now);
  }

  // Time

  /** @param own the member's own time, so that its stalls do not make the peers seem silent */
  tick(now: Millis, own: Millis): void {
    this.#replica.step({ kind: 'tick', now: own });
    this.#writes.tick();
    this.upkeep(now);
    this.snapshots.tick(own);
  }

  /** The part of a tick that a sleeping shard gets too. */
  upkeep(now: Millis): void {
    this.leases.tick(now);
    this.#machine.maintenance.tick(now);
  }

  isQuiet(): boolean {
    return this.#replica.isQuiet();
  }

  vouch(at: Millis): void {
    this.#replica.vouch(at);
  }

  /** Tells whether the group needs no tick for that long, apart from heartbeats, unless it gets input. */
  isIdleFor(span: Millis): boolean {
    if (this.hasWork() || this.#writes.waiting > 0 || !this.#reads.isEmpty || this.alarms.raised.length > 0) return false;
    return this.leases.isIdleFor(span) && this.#machine.maintenance.isIdle && this.snapshots.isIdle;
  }

  get isWithinQuota(): boolean {
    return this.#quota?.hasRoom ?? true;
  }

  advance(own: Millis): void {
    this.#replica.advance(own);
  }

  hasWork(): boolean {
    if (this.#writes.hasWork() || this.#reads.hasWork() || this.leases.hasWork() || this.#machine.midEntry) return true;
    return this.#replica.hasWork() || this.space.applied.index !== this.#status.commit;
  }

  nextDeadline(): Millis {
    const requests = Math.min(this.#writes.nextDeadline(), this.#reads.nextDeadline(), this.leases.nextDeadline());
    return Math.min(requests, this.#replica.nextDeadline());
  }

  /** Fails the requests that have waited too long. It uses own time, because an answer that came during a stall is still unread. */
  expire(own: Millis): void {
    this.#writes.expire(own);
    this.#reads.expire(own);
    this.leases.expire(own);
  }

  // Peers and leadership

  onPeerUp(peer: NodeId): void {
    this.#step({ kind: 'peer-connected', peer });
    this.comparison.onLinkChanged(peer, 'up');
    this.snapshots.onPeerUp(peer, this.#host.ownTime());
  }

  onPeerLost(peer: NodeId): void {
    this.#step({ kind: 'peer-lost', peer });
    this.comparison.onLinkChanged(peer, 'lost');
    this.#writes.failSentTo(peer, EtcdErrors.timeoutConnectionLost);
    this.leases.onPeerLost(peer);
  }

  onPeerSuspected(peer: NodeId): void {
    this.#step({ kind: 'peer-suspected', peer });
  }

  onPeerTrusted(peer: NodeId): void {
    this.#step({ kind: 'peer-trusted', peer });
  }

  /** Stops counting anything that this peer has said or will say. */
  distrust(peer: NodeId): void {
    this.#step({ kind: 'peer-distrusted', peer });
  }

  /** A leader hands over to that voter. It takes no writes until the other leads, or an election time-out has passed. */
  transfer(to: NodeId): void {
    this.#step({ kind: 'transfer', to });
  }

  /** A leader hands over to whichever of these peers holds most of the log. */
  handOver(successors: ReadonlySet<NodeId>): void {
    const successor = transferTarget(this.#replica.status(), successors);
    if (successor === undefined) return;
    this.#host.runtime.log.log('warn', 'this member is too slow to lead', { keyspace: this.name, successor });
    this.transfer(successor);
  }

  #step(input: ReconfigurableInput): void {
    this.#host.wake();
    this.#replica.step(input);
  }

  // Status and upkeep

  /** The address of the group's messages, with the epoch that this member acts in. */
  get identity(): LogIdentity {
    return { group: this.address, branch: this.log.identity.branch, epoch: this.#replica.epoch };
  }

  get protocol(): Pick<Protocol<EngineMessage>, 'name' | 'roundName'> {
    return protocolNamed(this.#status.protocol);
  }

  /** The epoch in force at the last applied entry. */
  get stage(): ConfigurationEpoch {
    return this.#machine.stage;
  }

  /** The replica's status at the end of the last turn. */
  get status(): ReconfigurableStatus {
    return this.#status;
  }

  /** Tells whether a read barrier has passed since the start, so that this member has everything that it missed while down. */
  get caughtUpOnce(): boolean {
    return this.#reads.passedOnce;
  }

  get hasLeader(): boolean {
    return this.#status.leader !== undefined;
  }

  /**
   * Tells whether there has been no leader for an election time-out. Reknit notices a lost leader at once, and etcd only after a
   * time-out. Without this delay, clients that require a leader would give up at each hand-over.
   */
  get lacksLeader(): boolean {
    return !this.hasLeader && this.#host.ownTime() - this.#leaderLostAt >= this.#host.options.electionTimeout;
  }

  /** The number of leader changes that this member has seen since it started. */
  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  get size(): StateSize {
    return this.#machine.maintenance.size;
  }

  get compactionHashes(): CompactionHashes {
    return this.#machine.compactionHashes;
  }

  get snapshots(): Snapshots {
    return this.#machine.installer.snapshots;
  }

  get fetchesSnapshot(): boolean {
    return this.#machine.installer.isFetching;
  }

  /** The number of writes whose outcome is open. */
  get waitingWrites(): number {
    return this.#writes.waiting;
  }

  /** The requests that have failed or were slow since the start. */
  get requestCounts(): { readonly failedWrites: number; readonly failedReads: number; readonly slowBarriers: number } {
    const { failed, slow } = this.#reads.counts;
    return { failedWrites: this.#writes.failures, failedReads: failed, slowBarriers: slow };
  }

  compactPhysically(waiter: CompactionWaiter): void {
    this.#machine.maintenance.startCompaction(waiter);
  }

  /** Moves the log's base past an applied entry that was found damaged. */
  dropLogThrough(index: number): void {
    this.#machine.maintenance.dropLogThrough(index);
  }

  /** Flushes at once, if there is anything that may be flushed now. */
  flush(): void {
    this.#machine.maintenance.flushSoon();
    this.#machine.maintenance.tick(this.#host.runtime.clock.now());
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Returns false while the state is being changed. Otherwise call `close` at once, which then leaves the state open. */
  releaseState(): boolean {
    return this.#machine.releaseState();
  }

  close(): void {
    this.#closed = true;
    this.#writes.failAll(EtcdErrors.stopped);
    this.leases.close();
    this.#reads.failAll(EtcdErrors.stopped);
    this.#machine.close();
  }

  readonly #level = (): number => levelOf(this.#host.directory.configuration);
}
