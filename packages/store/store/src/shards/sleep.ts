// Decides which shards sleep. A replica that is asleep gets no ticks and sends no heartbeats. See
// docs/contributing/adr/0027-idle-shards-sleep.md.
//
//  1. A replica sleeps only while all its partners keep listing it as quiet, at its own epoch, round and commit index.
//  2. It wakes when a partner's list changes in that, or has not come for half an election time-out.
//  3. Any input wakes it first (`ShardSchedule.wake`). Its timers are then set as if the last lists had been heartbeats.
//  4. Once a second it does its upkeep, and wakes if it has work, or if a lease may run out before the next time.
import type { ByteReader, Millis } from '@reknit/base';
import { type NodeId, nextBeat } from '@reknit/consensus';
import type { Group } from '../group/group.js';
import type { PeerLinks } from '../peers/peer-links.js';
import { isSamePosition, type Position, type Quiet, QuietLists } from './quiet-lists.js';
import type { ShardSchedule } from './schedule.js';

const LISTS_PER_TIMEOUT = 4;
/** A leader that wakes for a missing list still has a quarter of a time-out in which to hear its followers. */
const LIST_LASTS_TIMEOUTS = 0.5;
const UPKEEP_EVERY: Millis = 1000;
/** This covers the time until the next upkeep, even if that is late. */
const LEASES_AHEAD: Millis = 1.5 * UPKEEP_EVERY;

export interface ShardSleepHost {
  readonly self: NodeId;
  readonly electionTimeout: Millis;
  readonly schedule: ShardSchedule;
  readonly links: Pick<PeerLinks, 'writer' | 'isUp'>;
  ownTime(): Millis;
  scheduleTurn(): void;
}

export class ShardSleep {
  readonly #host: ShardSleepHost;
  readonly #lists: QuietLists;
  /** The replicas that were quiet at the last review. Those that sleep are among them. */
  readonly #quiet = new Map<Group, Quiet>();
  #changed = false;
  #reviewAt: Millis = 0;
  #upkeepAt: Millis = 0;

  constructor(host: ShardSleepHost) {
    this.#host = host;
    this.#lists = new QuietLists(host.links);
  }

  /** Call this in each tick of the member, before the shards are ticked. */
  tick(now: Millis, own: Millis): void {
    this.#host.schedule.advance(own);
    if (now >= this.#upkeepAt) this.#upkeep(now);
    if (own < this.#reviewAt) return;
    const { electionTimeout, schedule } = this.#host;
    this.#reviewAt = nextBeat(own, electionTimeout / LISTS_PER_TIMEOUT);
    this.#lists.expire(own - LIST_LASTS_TIMEOUTS * electionTimeout, (peer) => this.#wakeUnlisted(peer, undefined));
    for (const group of schedule.awake) this.#review(group, own);
    if (this.#changed) this.#lists.set(this.#quiet.values());
    this.#changed = false;
    this.#lists.send();
  }

  /** Tells whether the replica is asleep. */
  has(group: Group): boolean {
    return this.#host.schedule.isAsleep(group);
  }

  onList(from: NodeId, reader: ByteReader, fresh: boolean): void {
    if (!fresh) return;
    const bytes = reader.rawView(reader.remaining);
    this.#lists.receive(from, bytes, this.#host.ownTime(), (next) => this.#wakeUnlisted(from, next));
  }

  /** The replica is closed, so this member no longer vouches for it. */
  forget(group: Group): void {
    if (this.#quiet.delete(group)) this.#changed = true;
  }

  #review(group: Group, own: Millis): void {
    const quiet = group.isQuiet() ? quietOf(group, this.#host.self) : undefined;
    if (quiet === undefined) return this.forget(group);
    this.#changed ||= !isSamePosition(this.#quiet.get(group), quiet);
    this.#quiet.set(group, quiet);
    const at = this.#lists.vouchedAt(quiet, own);
    if (at === Number.NEGATIVE_INFINITY) return;
    // Its partners may sleep although it has work of its own.
    group.vouch(at);
    if (group.isIdleFor(LEASES_AHEAD)) this.#host.schedule.sleep(group, (time) => this.#lists.vouchedAt(quiet, time));
  }

  #wakeUnlisted(peer: NodeId, listed: ReadonlyMap<number, Position> | undefined): void {
    for (const [group, quiet] of this.#quiet)
      if (quiet.partners.includes(peer) && !isSamePosition(listed?.get(quiet.group), quiet)) this.#wake(group);
  }

  #upkeep(now: Millis): void {
    this.#upkeepAt = now + UPKEEP_EVERY;
    for (const group of this.#host.schedule.asleep) {
      group.upkeep(now);
      if (!group.isIdleFor(LEASES_AHEAD)) this.#wake(group);
    }
  }

  #wake(group: Group): void {
    const { schedule, scheduleTurn } = this.#host;
    if (schedule.isAsleep(group) && schedule.wake(group)) scheduleTurn();
  }
}

/** Returns undefined if the status of the last turn shows no leader. */
function quietOf({ identity, status: { leader, round, commit, progress } }: Group, self: NodeId): Quiet | undefined {
  if (leader === undefined) return undefined;
  const { group, branch, epoch } = identity;
  return { group, branch, epoch, round, commit, partners: leader === self ? progress.map(({ id }) => id) : [leader] };
}
