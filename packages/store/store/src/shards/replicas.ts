// Opens and deletes this member's replicas, so that they match the shard table that it has stored. Nothing else creates or deletes
// a replica. A replica whose state is damaged is set aside, and the member goes on serving its other shards.
import type { Epoch, NodeId } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import type { KeySpace } from '@reknit/mvcc';
import { DiskError } from '@reknit/runtime';
import type { GroupId } from '@reknit/wal';
import { EtcdErrors } from '../errors.js';
import { CopyRate } from '../group/copy-pace.js';
import type { Group } from '../group/group.js';
import type { GroupHost, ShardOptions, SharedByGroups } from '../group/group-host.js';
import type { GroupSet } from '../group/group-set.js';
import { openGroup } from '../group/open-group.js';
import type { DamageReports } from '../group/state-damage.js';
import { DEFAULT_COPY_BYTES_PER_SECOND } from '../options.js';
import { StartError } from '../start-error.js';
import { ShardBudget, type Spender } from './budget.js';
import { ShardDriver } from './moves.js';
import { removeReplicaFiles, storedReplicas } from './replica-files.js';
import { awaitsTakeOver, takeOver } from './survivor.js';
import {
  allReplicas,
  FIRST_ID,
  membersOf,
  type PlacedShard,
  type ReplicaRecord,
  replicaName,
  type ShardTable,
  shardsOf,
  shardWithId,
} from './table.js';

/** Entries that lie before this many of the newest segments are copied forward. It is more than a group keeps for its followers. */
const SEGMENTS_UNMOVED = 5;
const RELOCATED_BYTES_MAX = 1024 * 1024;

export interface ReplicasHost {
  readonly shared: SharedByGroups;
  readonly groups: GroupSet;
  /** Tells a new group which peers are linked, and which are suspected. */
  introducePeers(group: Group): void;
  /** Called when a replica closes. */
  closing(group: Group): void;
  scheduleTurn(): void;
  /** Calls `follow` with the current table. */
  followAgain(): void;
  fail(error: StartError): void;
}

/** A client's call that a replica is serving. */
export interface ServedCall {
  /** The replica is about to close. */
  abort(failure: Failure): void;
}

export interface Replica {
  readonly group: Group;
  readonly driver: ShardDriver;
  readonly calls: Set<ServedCall>;
  /** The table has dropped it, and a later epoch of its shard has confirmed a read. */
  isSuperseded: boolean;
}

interface OpenReplica extends Replica {
  readonly spender: Spender;
  /** The applied index when the log was last checked for pinned entries. */
  lastApplied: number;
}

/** Tells whether the replica votes, and so can answer clients. */
export const isServing = ({ group: { status } }: Replica): boolean =>
  status.role !== 'learner' && status.handOver.kind !== 'retired';

export class Replicas {
  readonly #host: ReplicasHost;
  readonly #budget: ShardBudget;
  readonly #copyRate: CopyRate;
  /** By the id of the shard. */
  readonly #open = new Map<number, OpenReplica>();
  /** The reason for each damaged replica, by its id. It stays open if it can still apply entries, and so goes on voting. */
  readonly #damaged = new Map<number, string>();
  /** The open states of survivors that are between their lost shard and its successor, by the id of the replica. */
  readonly #between = new Map<number, { readonly space: KeySpace; isBusy: boolean }>();
  #swept = false;
  #closed = false;

  constructor(host: ReplicasHost) {
    const { options } = host.shared;
    this.#host = host;
    this.#budget = new ShardBudget(options.memoryShare);
    this.#copyRate = new CopyRate(options.copyBytesPerSecond ?? DEFAULT_COPY_BYTES_PER_SECOND);
  }

  of(shardId: number): Replica | undefined {
    return this.#open.get(shardId);
  }

  get hasDamaged(): boolean {
    return this.#damaged.size > 0;
  }

  /** Returns why a replica must be replaced, if it must. */
  damageOf({ id }: ReplicaRecord): string | undefined {
    return this.#damaged.get(id);
  }

  /**
   * Must not be called during a turn. Returns false if a replica could not be opened or deleted for now.
   * @param table must be durable here, or a restart could reopen a deleted replica with an empty log
   */
  follow(table: ShardTable, branch: string): boolean {
    const { self, wal } = this.#host.shared;
    const wanted = new Map<number, readonly [PlacedShard, ReplicaRecord]>();
    for (const placed of shardsOf(table)) {
      const replica = allReplicas(placed.shard).find(({ member }) => member === self);
      if (replica !== undefined) wanted.set(replica.id, [placed, replica]);
    }
    // A replica that differs from a peer may hold writes that no other has, so it stays until that is judged.
    for (const replica of this.#open.values()) {
      const { id, comparison } = replica.group;
      if (!wanted.has(id) && !comparison.awaitsVerdict && !this.#mayStillVote(replica, table)) this.#close(replica);
    }
    for (const id of this.#between.keys()) if (!wanted.has(id)) this.#dropState(id);
    // A table can only have dropped the ids that it has given out.
    const isDropped = (id: number): boolean => id >= FIRST_ID && id < table.nextId && !wanted.has(id);
    if (!this.#swept) this.#sweep((id) => isDropped(id) && !wal.groups.has(id as GroupId));
    const dropped = [...wal.groups].flatMap(([id, { identity }]) => (isDropped(id) && identity.branch === branch ? id : []));
    const deletable = this.#host.shared.forks.isLeaving ? [] : dropped.filter((id) => !this.#isOpen(id));
    for (const id of deletable) this.#delete(id);
    const missing = [...wanted.values()].filter(([{ shard }, { id }]) => !this.#open.has(shard.id) && !this.#damaged.has(id));
    return (
      missing.map(([placed, replica]) => this.#tryOpen(placed, replica, branch)).every(Boolean) &&
      deletable.length === dropped.length
    );
  }

  /** Call this about ten times a second. */
  tick(): void {
    const { shards } = this.#host.groups;
    if (shards.allAsleep) return;
    this.#budget.tick();
    for (const { address } of shards.awake) {
      const replica = this.#open.get(address)!;
      if (!isServing(replica)) abortCalls(replica);
    }
  }

  /** A damaged leader cannot send the snapshot that a lagging voter needs before the damaged replica can be removed. */
  handOverDamaged(successors: ReadonlySet<NodeId>): void {
    if (!this.hasDamaged) return;
    for (const { group } of this.#open.values()) if (this.#damaged.has(group.id)) group.handOver(successors);
  }

  /** A shard without a majority cannot apply its last entries, which would keep every later segment of the shared log. */
  relocatePinnedEntries(): void {
    const { wal } = this.#host.shared;
    const stuck = [...this.#damaged.keys()].filter((id) => !this.#isOpen(id)) as GroupId[];
    for (const replica of this.#open.values()) {
      const { id, log, space } = replica.group;
      if (space.applied.index === replica.lastApplied && log.lastIndex > space.applied.index) stuck.push(id);
      replica.lastApplied = space.applied.index;
    }
    for (const id of stuck) if (wal.groups.has(id)) wal.relocate(id, SEGMENTS_UNMOVED, RELOCATED_BYTES_MAX, () => undefined);
  }

  close(): void {
    this.#closed = true;
    // A permit that one replica gives back must not start the flush of the next.
    for (const { spender } of this.#open.values()) this.#budget.leave(spender);
    for (const replica of this.#open.values()) this.#close(replica);
    for (const id of this.#between.keys()) this.#dropState(id);
  }

  /**
   * After disks have gone back, the table may have dropped this replica by a move that the shard knows nothing of. It may then hold the
   * only copy. So one that has not seen the end of its vote stays until the shard is seen to serve without it.
   */
  #mayStillVote({ group: { address, status }, isSuperseded }: Replica, table: ShardTable): boolean {
    const votes = status.stage.voters.includes(this.#host.shared.self) && ['running', 'stopping'].includes(status.handOver.kind);
    return votes && !isSuperseded && shardWithId(table, address) !== undefined;
  }

  #isOpen(id: number): boolean {
    return [...this.#open.values()].some(({ group }) => group.id === id);
  }

  #tryOpen(placed: PlacedShard, replica: ReplicaRecord, branch: string): boolean {
    const { runtime, directory, wal } = this.#host.shared;
    if (this.#between.get(replica.id)?.isBusy === true) return false;
    try {
      const isSurvivor = awaitsTakeOver(wal, placed.shard, replica);
      directory.opening(() =>
        isSurvivor ? this.#takeOver(placed, replica, branch) : this.#openReplica(placed, replica, branch),
      );
      return !isSurvivor;
    } catch (error) {
      this.#dropState(replica.id);
      if (!(error instanceof StartError)) throw error;
      if (error.code === 'data-directory-damaged') this.#setAside(placed, replica, error.message);
      else if (error.code === 'data-directory-unusable')
        runtime.log.log('error', 'a replica cannot be opened now', { keyspace: placed.name, cause: error.message });
      // All groups share the log, so none of them can trust it.
      else this.#host.fail(error);
      return this.#damaged.has(replica.id);
    }
  }

  /** The state stays open throughout, because its files are closed in the background and could not be opened again at once. */
  #takeOver(placed: PlacedShard, replica: ReplicaRecord, branch: string): void {
    const { shared } = this.#host;
    const lost = [...this.#open.values()].find(({ group }) => group.id === replica.id);
    const log = shared.wal.groups.get(replica.id as GroupId);
    if (log === undefined) return this.#setAside(placed, replica, 'the surviving replica has no log');
    if (lost?.group.releaseState() === false) return;
    if (lost !== undefined) this.#close(lost);
    const state = { space: lost?.group.space ?? this.#openState(placed, replica, branch), isBusy: true };
    this.#between.set(replica.id, state);
    const done = (error: Error | undefined): void => {
      state.isBusy = false;
      if (error === undefined) {
        shared.runtime.log.log('warn', 'a lost shard continues from this replica', {
          keyspace: placed.name,
          revision: state.space.revision,
        });
        return this.#host.followAgain();
      }
      this.#dropState(replica.id);
      this.#setAside(placed, replica, error.message);
    };
    const { first } = optionsOf(placed, replica, shared.self);
    takeOver(shared, { placed, space: state.space, log, first, isWanted: () => this.#between.has(replica.id), done });
  }

  #openState({ name, shard }: PlacedShard, { id }: ReplicaRecord, branch: string): KeySpace {
    const { states, options, directory, runtime, wal } = this.#host.shared;
    const entries = wal.groups.get(id as GroupId);
    const stored = { options, directory, log: runtime.log, name, storageName: replicaName(id), branch, entries };
    const space = this.#between.get(id)?.space ?? states.open(stored);
    this.#between.delete(id);
    // Every replica does this before its first entry, and again at each start until a flush has stored it.
    if (shard.firstRevision !== undefined && space.revision < shard.firstRevision) space.leap(shard.firstRevision);
    return space;
  }

  #dropState(id: number): void {
    this.#between.get(id)?.space.close();
    this.#between.delete(id);
  }

  #openReplica(placed: PlacedShard, replica: ReplicaRecord, branch: string): void {
    const { shared, groups } = this.#host;
    const { runtime, self } = shared;
    let group: Group | undefined;
    const wake = (): void => {
      if (group !== undefined) groups.shards.wake(group);
      this.#host.scheduleTurn();
    };
    const spender: Spender = { unflushedBytes: () => unflushedBytes(group), flush: () => group?.flush(), wake };
    const host: GroupHost = {
      ...shared,
      states: { open: () => this.#openState(placed, replica, branch) },
      // An entry of an earlier replica of this process must not answer a write of this one.
      origin: Math.floor(runtime.random.next() * 2 ** 32),
      damage: this.#damageReports(placed, replica),
      budget: this.#budget.join(spender),
      leaseClock: groups.shards.leaseClock,
      wake,
      epochChanged: () => undefined,
      configurationChanged: () => undefined,
    };
    const identity = { group: replica.id as GroupId, branch, epoch: 1 };
    try {
      group = openGroup(host, { name: placed.name, identity, configuration: undefined, shard: optionsOf(placed, replica, self) });
    } finally {
      if (group === undefined) this.#budget.leave(spender);
    }
    const driver = new ShardDriver(self, group, this.#copyRate);
    this.#open.set(placed.shard.id, { group, driver, spender, calls: new Set(), isSuperseded: false, lastApplied: -1 });
    groups.shards.add(group);
    // A replica's time begins with its first tick. Input before that could not set its timers.
    group.tick(runtime.clock.now(), shared.ownTime());
    // A replica that has never had a leader campaigns when it hears of a link. Only the preferred one should.
    if (group.status.round > 0 || placed.shard.replicas[0]!.member === self) this.#host.introducePeers(group);
    wake();
  }

  #damageReports(placed: PlacedShard, replica: ReplicaRecord): DamageReports {
    const { damage, runtime } = this.#host.shared;
    // An only replica has no copy elsewhere. A restart may still rebuild it from its log.
    if (placed.keyspace.replicas === 1) return damage;
    return {
      note: (detail) => this.#setAside(placed, replica, detail),
      replaced: (name) => damage.replaced(name),
      // The group must not be closed in the middle of the work that met the damage.
      halt: (detail) =>
        runtime.clock.soon(() => {
          const open = this.#open.get(placed.shard.id);
          if (open?.group.id !== replica.id) return;
          this.#close(open);
          this.#setAside(placed, replica, detail);
        }),
      needsWholeLog: false,
      get inLog() {
        return damage.inLog;
      },
    };
  }

  #setAside({ name }: PlacedShard, { id }: ReplicaRecord, cause: string): void {
    if (this.#damaged.has(id)) return;
    this.#damaged.set(id, cause);
    this.#host.shared.runtime.log.log('error', 'a damaged replica is set aside until its shard has replaced it', {
      keyspace: name,
      cause,
    });
  }

  #close(replica: OpenReplica): void {
    this.#open.delete(replica.group.address);
    this.#host.groups.shards.remove(replica.group);
    this.#host.closing(replica.group);
    this.#budget.leave(replica.spender);
    abortCalls(replica);
    replica.group.close();
  }

  /** The log goes first. If the state went first, a crash in between would look like damage. */
  #delete(id: GroupId): void {
    this.#damaged.delete(id);
    this.#host.shared.wal.dropGroup(id, () => {
      if (!this.#closed) this.#removeFiles(id);
    });
  }

  /** Completes the deletions that a crash has interrupted. */
  #sweep(isOrphan: (id: number) => boolean): void {
    const { runtime, directory } = this.#host.shared;
    this.#swept = true;
    this.#unlessRefused(() => {
      for (const id of storedReplicas(runtime.disk, directory.path)) if (isOrphan(id)) this.#removeFiles(id);
    });
  }

  #removeFiles(id: number): void {
    const { runtime, directory, options } = this.#host.shared;
    this.#unlessRefused(() => {
      removeReplicaFiles(runtime.disk, directory.path, id);
      options.forgetPages?.(replicaName(id));
      runtime.log.log('info', 'a replica was deleted', { replica: id });
    });
  }

  #unlessRefused(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const message = 'the files of a deleted replica stay until the next start';
      this.#host.shared.runtime.log.log('warn', message, { cause: error.message });
    }
  }
}

/** A write that is under way may still be applied by the other replicas, so the failure must not invite a retry. */
function abortCalls({ calls }: Replica): void {
  for (const call of calls) call.abort(EtcdErrors.timeout);
}

const unflushedBytes = (group: Group | undefined): number =>
  group === undefined || group.space.applied.index === group.space.flushed.index ? 0 : group.size.unflushedBytes;

function optionsOf({ keyspace, shard }: PlacedShard, { addedIn }: ReplicaRecord, self: NodeId): ShardOptions {
  const { founders: voters } = shard;
  const first = { epoch: 1 as Epoch, protocol: keyspace.firstProtocol, voters, learners: [], plan: '', preferred: undefined };
  const others = membersOf(shard.replicas).filter((member) => member !== self);
  const added = addedIn === undefined ? undefined : { epoch: addedIn as Epoch, voters: [...others].sort() };
  return { address: shard.id as GroupId, first, opensAt: shard.opensAt, addedIn: added };
}
