// The groups that a member hosts: `_system` and `default` for its whole life, and replicas of shards that come and go. The set exists
// before any group does, so the member's other parts can hold it from the start.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { GroupId } from '@reknit/wal';
import type { Timed } from '../member-clock.js';
import { ShardSchedule } from '../shards/schedule.js';
import type { Group } from './group.js';

export class GroupSet implements Iterable<Group> {
  /** `_system` and `default`. */
  readonly core: Group[] = [];
  readonly shards: ShardSchedule = new ShardSchedule();
  /** What the member's clock drives. The shards count as one. */
  readonly timed: Timed[] = [this.shards];
  /** The core groups that have had input since their last turn. */
  readonly #needTurn = new Set<GroupId>();
  readonly #byAddress = new Map<GroupId, Group>();
  readonly #byName = new Map<string, Group>();

  /** The core groups start together, once the cluster's genesis is complete. */
  get started(): boolean {
    return this.core.length > 0;
  }

  addCore(group: Group): void {
    this.core.push(group);
    this.timed.push(group);
    this.#byAddress.set(group.address, group);
    this.#byName.set(group.name, group);
  }

  /** Returns the group for a message. */
  at(address: GroupId): Group | undefined {
    return this.#byAddress.get(address) ?? this.shards.at(address);
  }

  /** Returns a core group. */
  named(keyspace: string): Group | undefined {
    return this.#byName.get(keyspace);
  }

  /** Tells whether that peer leads `default`, while this member has no heartbeats to send. */
  onlyFollows(peer: NodeId): boolean {
    const leadsNoCore = this.core.every(({ status }) => status.role !== 'leader');
    return this.named('default')?.status.leader === peer && leadsNoCore && this.shards.allAsleep;
  }

  wakeCore(id: GroupId): void {
    this.#needTurn.add(id);
  }

  /** Makes a group ready for input, and gives it the next turn. Returns false if it is a replica that has been closed. */
  wake(group: Group): boolean {
    if (!this.core.includes(group)) return this.shards.wake(group);
    this.wakeCore(group.id);
    return true;
  }

  hasWork(): boolean {
    return this.#needTurn.size > 0 || this.shards.hasWork();
  }

  /** Returns the groups for one turn, the core groups first. */
  takeWoken(): readonly Group[] {
    const woken: Group[] = [];
    for (const group of this.core) if (this.#needTurn.delete(group.id)) woken.push(group);
    if (this.shards.hasWork()) woken.push(...this.shards.takeWoken());
    return woken;
  }

  /** @param shards the core groups are always ticked */
  tick(now: Millis, own: Millis, shards: 'due' | 'all'): void {
    for (const group of this.core) {
      group.tick(now, own);
      if (group.hasWork()) this.#needTurn.add(group.id);
    }
    this.shards.tick(now, own, shards);
  }

  /** A batch of any group is durable. */
  onSynced(): void {
    for (const group of this.core) group.onSynced();
    this.shards.onSynced();
  }

  *[Symbol.iterator](): Iterator<Group> {
    yield* this.core;
    yield* this.shards;
  }
}
