// Compares the members of a cluster by what each reports about its replicas: who claims to lead, in which configuration
// epoch and round, and how far each lags. All members are polled every few seconds, also those that other agents
// supervise.
//
// The figures of different members never come from the same moment. Under load a follower is always some entries behind a
// value that was read a moment later, so it counts as lagging only if it has been seconds behind for a while.
import type { Millis } from '@reknit/base';
import type { Claim, Lag } from '@reknit/model';

/** One replica, as `GET /reknit/replicas` tells it. */
export interface Replica {
  readonly keyspace: string;
  /** A shard that is created again or recovered keeps its name, but gets another id and begins another log. */
  readonly shardId?: number | undefined;
  /** The configuration epoch. */
  readonly configuration: number;
  readonly round: number;
  readonly role: string;
  readonly commit: number;
  readonly applied: number;
}

interface Seen extends Replica {
  readonly at: Millis;
  /** The time since which it has had this role in this configuration epoch and round. */
  readonly since: Millis;
  readonly appliesPerSecond: number;
  /** The time since which it has been behind, or undefined while it is not. */
  readonly behindSince: Millis | undefined;
}

/** Two polls may fail on a busy machine. An older report is ignored. */
const FRESH_MS: Millis = 15_000;
/** After a longer gap a state does not count as having lasted, because a member that wakes up reports stale state. */
const UNBROKEN_MS: Millis = 8000;
/** Rounds are below this number. With the configuration epoch a round orders all claims, as `raft_term` does for clients. */
const ROUNDS = 2 ** 32;
/** This is a few batches of entries at any load. */
const ENTRIES_MIN = 1000;
/** The time between two answers and a garbage collection are both shorter than this. */
const BEHIND_MS: Millis = 5000;

const groupOf = ({ keyspace, shardId }: Replica): string => (shardId === undefined ? keyspace : `${keyspace} (id ${shardId})`);

export class ReplicaStates {
  /** The reports, keyed by member and then by group. */
  readonly #seen: Map<string, ReadonlyMap<string, Seen>> = new Map();

  /** @param replicas all replicas of that member */
  note(member: string, replicas: readonly Replica[], at: Millis): void {
    const before = this.#seen.get(member);
    this.#seen.set(member, new Map(replicas.map((each) => [groupOf(each), this.#after(before?.get(groupOf(each)), each, at)])));
  }

  /** Returns the claims of all members that have recently reported that they lead. */
  claims(now: Millis): readonly Claim[] {
    return this.#fresh(now)
      .filter(([, { role }]) => role === 'leader')
      .map(([by, seen]) => ({
        by,
        role: `the lead of ${groupOf(seen)}`,
        epoch: seen.configuration * ROUNDS + seen.round,
        since: seen.since,
        at: seen.at,
      }));
  }

  /** Returns the lag of the replica that has been behind longest, or undefined if none is behind. */
  lag(member: string, now: Millis): Lag | undefined {
    const [worst] = this.#fresh(now)
      .filter(([name, { behindSince }]) => name === member && behindSince !== undefined)
      .sort(([, a], [, b]) => (a.behindSince ?? now) - (b.behindSince ?? now));
    if (worst === undefined) return undefined;
    const [, seen] = worst;
    const entries = this.#furthest(seen, now) - seen.applied;
    return { entries, appliesPerSecond: seen.appliesPerSecond, forMs: now - (seen.behindSince ?? now) };
  }

  leads(member: string, keyspace: string): boolean {
    return this.#seen.get(member)?.get(keyspace)?.role === 'leader';
  }

  shardsLedBy(member: string, now: Millis): readonly string[] {
    return [...(this.#seen.get(member)?.values() ?? [])]
      .filter(({ shardId, role, at }) => shardId !== undefined && role === 'leader' && now - at <= FRESH_MS)
      .map(({ keyspace }) => keyspace);
  }

  #after(before: Seen | undefined, replica: Replica, at: Millis): Seen {
    const last = before !== undefined && at - before.at <= FRESH_MS ? before : undefined;
    const isSame = last?.role === replica.role && last.round === replica.round && last.configuration === replica.configuration;
    const goesOn = isSame && at - last.at <= UNBROKEN_MS;
    const applied = last === undefined ? 0 : replica.applied - last.applied;
    const appliesPerSecond = last === undefined || at <= last.at ? 0 : (Math.max(0, applied) * 1000) / (at - last.at);
    const entries = this.#furthest(replica, at) - replica.applied;
    // A learner is expected to be behind.
    const isBehind =
      last !== undefined &&
      replica.role !== 'learner' &&
      entries >= ENTRIES_MIN &&
      entries * 1000 >= BEHIND_MS * appliesPerSecond;
    return {
      ...replica,
      at,
      since: goesOn ? last.since : at,
      appliesPerSecond,
      behindSince: isBehind ? (last.behindSince ?? at) : undefined,
    };
  }

  /** Returns the highest commit index among the recent reports. */
  #furthest(replica: Replica, now: Millis): number {
    const reports = [...this.#seen.values()].flatMap((replicas) => replicas.get(groupOf(replica)) ?? []);
    return Math.max(replica.commit, ...reports.filter(({ at }) => now - at <= FRESH_MS).map(({ commit }) => commit));
  }

  #fresh(now: Millis): readonly (readonly [string, Seen])[] {
    return [...this.#seen].flatMap(([member, replicas]) =>
      [...replicas.values()].filter(({ at }) => now - at <= FRESH_MS).map((seen) => [member, seen] as const),
    );
  }
}
