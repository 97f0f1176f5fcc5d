// The upkeep that an operator of etcd expects: automatic compaction, defragmentation and corruption checks. `default` is
// compacted only on request. `_system` and the shards are always compacted, the shards on the schedule of `default` if it has one.
import type { ByteReader, Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { MemberOptions } from '../options.js';
import { AutoCompaction } from './auto-compaction.js';
import { AutoDefragmentation } from './auto-defragmentation.js';
import { CorruptionChecks, type CorruptionChecksHost } from './corruption-checks.js';
import { Defragmenter, type DefragmenterHost } from './defragmenter.js';
import { repairDivergedReplica } from './diverged-replicas.js';
import { HashExchange, type HashExchangeHost } from './hash-exchange.js';

export type HousekeepingHost = DefragmenterHost &
  HashExchangeHost &
  CorruptionChecksHost & { readonly options: MemberOptions; readonly groups: GroupSet };

/**
 * Nobody watches `_system` or reads its past, except for a comparison of hashes at a revision that is moments old. A revision there
 * holds at most a few records of about 8 kB.
 */
export const SYSTEM_REVISIONS_KEPT = 1000;

/** A client cannot compact all shards with one call, so they keep this much history unless the operator has chosen otherwise. */
const SHARD_COMPACTION = { mode: 'periodic', retention: 3_600_000 } as const;
const SHARDS_EVERY: Millis = 1000;

export class Housekeeping {
  readonly #host: HousekeepingHost;
  readonly #compaction: AutoCompaction | undefined;
  readonly #systemCompaction: AutoCompaction;
  readonly #defragmenter: Defragmenter;
  readonly #shardCompactions = new WeakMap<Group, AutoCompaction>();
  readonly #shrinking = new WeakMap<Group, AutoDefragmentation>();
  #shardsAt: Millis = 0;
  readonly #exchange: HashExchange;
  readonly #checks: CorruptionChecks;

  constructor(host: HousekeepingHost) {
    const { runtime, options } = host;
    this.#host = host;
    this.#compaction = options.autoCompaction && new AutoCompaction(options.autoCompaction, runtime.log, runtime.clock.now());
    const kept = { mode: 'revision', revisions: SYSTEM_REVISIONS_KEPT } as const;
    this.#systemCompaction = new AutoCompaction(kept, runtime.log, runtime.clock.now());
    this.#defragmenter = new Defragmenter(host);
    this.#exchange = new HashExchange(host);
    this.#checks = new CorruptionChecks(host, this.#exchange);
  }

  get defragmenting(): boolean {
    return this.#defragmenter.running;
  }

  /** This is true from the start if the check is off. */
  get passedInitialCheck(): boolean {
    return this.#checks.passedInitialCheck;
  }

  /** Clients should wait, because the initial corruption check is about to decide. */
  get holdsClients(): boolean {
    return this.#checks.holdsClients;
  }

  defragment(group: Group, done: (failure: Failure | undefined) => void): void {
    this.#defragmenter.request(group, done);
  }

  /** @param kind a kind for which `isHashPart` holds */
  onPart(from: NodeId, kind: number, group: Group, reader: ByteReader): void {
    this.#exchange.onPart(from, kind, group, reader);
  }

  /** This is called about ten times a second. */
  tick(now: Millis): void {
    const group = this.#host.groups.named('default');
    if (group === undefined || this.#host.closed()) return;
    this.#compaction?.tick(group, now);
    this.#defragmenter.tick();
    this.#shrinkIfDue(group, now);
    const system = this.#host.groups.named('_system');
    if (system !== undefined) {
      this.#systemCompaction.tick(system, now);
      this.#shrinkIfDue(system, now);
    }
    if (now >= this.#shardsAt) this.#tickShards(now);
    // A shard with an alarm does not sleep.
    for (const shard of this.#host.groups.shards.awake)
      if (shard.alarms.raised.length > 0) repairDivergedReplica(shard, this.#host.self, this.#host.runtime.log);
    this.#checks.tick(group, now);
    this.#exchange.tick(now);
  }

  #tickShards(now: Millis): void {
    const { runtime, options, groups } = this.#host;
    this.#shardsAt = now + SHARDS_EVERY;
    for (const group of groups.shards) {
      const compaction =
        this.#shardCompactions.get(group) ?? new AutoCompaction(options.autoCompaction ?? SHARD_COMPACTION, runtime.log, now);
      this.#shardCompactions.set(group, compaction);
      compaction.tick(group, now);
      this.#shrinkIfDue(group, now);
    }
  }

  /** It is off if defragmenting fails health checks, because the operator must then choose the moment. */
  #shrinkIfDue(group: Group, now: Millis): void {
    const { runtime, options } = this.#host;
    if (this.defragmenting || options.notServingWhileDefragmenting === true) return;
    const shrinking = this.#shrinking.get(group) ?? new AutoDefragmentation(() => runtime.random.next());
    this.#shrinking.set(group, shrinking);
    if (shrinking.isDue(group.space, now)) this.defragment(group, () => undefined);
  }
}
