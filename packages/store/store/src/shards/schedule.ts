// Keeps the cost of a frame, a sync and a tick independent of the number of shards. A shard's time is advanced only when it is
// woken for input, and it is ticked only when its deadline has come, or on the member's slow beat. One that sleeps is not ticked.
import type { Millis } from '@reknit/base';
import type { GroupId } from '@reknit/wal';
import type { Group } from '../group/group.js';
import { LeaseClock } from '../group/leases/lessor.js';
import type { Timed } from '../member-clock.js';

/** Returns the last time at which the partners of a sleeping replica were known to be quiet too. */
type VouchedAt = (own: Millis) => Millis;

export class ShardSchedule implements Timed, Iterable<Group> {
  /** The shards share it, because a lease clock that is not ticked stands still. */
  readonly leaseClock: LeaseClock = new LeaseClock(0);
  readonly #byAddress = new Map<GroupId, Group>();
  /** The deadline of each shard that is awake, as of its last turn or tick. */
  readonly #deadlines = new Map<Group, Millis>();
  readonly #asleep = new Map<Group, VouchedAt>();
  /** The shards that have had input since their last turn. */
  #needTurn = new Set<Group>();
  /** The number of batches that each shard has on their way to the disk. */
  readonly #storing = new Map<Group, number>();
  /** No deadline is earlier. */
  #earliest: Millis = Number.POSITIVE_INFINITY;
  #own: Millis = 0;

  add(group: Group): void {
    this.#byAddress.set(group.address, group);
    this.#deadlines.set(group, Number.NEGATIVE_INFINITY);
    this.#earliest = Number.NEGATIVE_INFINITY;
  }

  remove(group: Group): void {
    this.#byAddress.delete(group.address);
    this.#deadlines.delete(group);
    this.#asleep.delete(group);
    this.#needTurn.delete(group);
    this.#storing.delete(group);
  }

  /** Returns this member's replica of a shard. */
  at(address: GroupId): Group | undefined {
    return this.#byAddress.get(address);
  }

  [Symbol.iterator](): Iterator<Group> {
    return this.#byAddress.values();
  }

  get awake(): Iterable<Group> {
    return this.#deadlines.keys();
  }

  get asleep(): Iterable<Group> {
    return this.#asleep.keys();
  }

  get allAsleep(): boolean {
    return this.#deadlines.size === 0;
  }

  isAsleep(group: Group): boolean {
    return this.#asleep.has(group);
  }

  /** Stops ticking a shard until it is woken. One that waits for a turn stays awake. */
  sleep(group: Group, vouchedAt: VouchedAt): void {
    if (this.#needTurn.has(group) || !this.#deadlines.delete(group)) return;
    this.#asleep.set(group, vouchedAt);
  }

  advance(own: Millis): void {
    this.#own = own;
  }

  hasWork(): boolean {
    return this.#needTurn.size > 0;
  }

  nextDeadline(): Millis {
    return this.#earliest;
  }

  /** Makes a shard ready for input, and gives it the next turn. Returns false if it is not open. */
  wake(group: Group): boolean {
    if (!this.#deadlines.has(group) && !this.#endSleep(group)) return false;
    group.advance(this.#own);
    this.#needTurn.add(group);
    return true;
  }

  /** Returns the shards for one turn. Call `noteDeadline` for each of them after it. */
  takeWoken(): Iterable<Group> {
    const woken = this.#needTurn;
    this.#needTurn = new Set();
    for (const group of woken) group.advance(this.#own);
    return woken;
  }

  noteDeadline(group: Group): void {
    if (!this.#deadlines.has(group)) return;
    const deadline = group.nextDeadline();
    this.#deadlines.set(group, deadline);
    this.#earliest = Math.min(this.#earliest, deadline);
  }

  /** @param which 'all' also does the work that has no deadline, such as flushes and request time-outs */
  tick(now: Millis, own: Millis, which: 'due' | 'all'): void {
    this.#own = own;
    this.leaseClock.tick(now);
    if (which === 'due' && own < this.#earliest) return;
    this.#earliest = Number.POSITIVE_INFINITY;
    for (const [group, deadline] of this.#deadlines) {
      if (which === 'due' && own < deadline) {
        this.#earliest = Math.min(this.#earliest, deadline);
        continue;
      }
      if (which === 'all') group.expire(own);
      group.tick(now, own);
      if (group.hasWork()) this.#needTurn.add(group);
      else this.noteDeadline(group);
    }
  }

  onStoring(group: Group): void {
    if (this.#deadlines.has(group)) this.#storing.set(group, (this.#storing.get(group) ?? 0) + 1);
  }

  onStored(group: Group): void {
    const batches = this.#storing.get(group) ?? 0;
    if (batches > 1) this.#storing.set(group, batches - 1);
    else this.#storing.delete(group);
  }

  /** Only a shard that waits for the disk can take it for stalled. */
  onSynced(): void {
    if (this.#storing.size === 0) return;
    for (const group of this.#storing.keys()) {
      group.advance(this.#own);
      group.onSynced();
    }
  }

  #endSleep(group: Group): boolean {
    const vouchedAt = this.#asleep.get(group);
    if (vouchedAt === undefined) return false;
    this.#asleep.delete(group);
    this.#deadlines.set(group, Number.POSITIVE_INFINITY);
    group.vouch(vouchedAt(this.#own));
    return true;
  }
}
