// Checks whether the replicas of each shard hold the same state. A shard is `equal` only if it has all its replicas.
import type { Millis } from '@reknit/base';
import type { PlacedShard, ShardClient, ShardedStore, ShardHolder } from '@reknit/model';
import { StoreError } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { compareUntilSettled, type ReplicaComparison, type ReplicaHash } from './compare.js';

export interface ShardComparisonRequest {
  readonly store: Pick<ShardedStore, 'withShard'>;
  readonly clock: Clock;
  readonly members: readonly ShardHolder[];
  readonly shards: readonly PlacedShard[];
  readonly timeoutMs: Millis;
}

/** A hash reads a whole shard, so only a few are computed at a time. */
const SHARDS_AT_ONCE = 4;

export async function compareShards(request: ShardComparisonRequest): Promise<readonly ReplicaComparison[]> {
  const comparisons: ReplicaComparison[] = [];
  for (let at = 0; at < request.shards.length; at += SHARDS_AT_ONCE) {
    const batch = request.shards.slice(at, at + SHARDS_AT_ONCE);
    comparisons.push(...(await Promise.all(batch.map((shard) => compareShard(request, shard)))));
  }
  return comparisons;
}

async function compareShard(request: ShardComparisonRequest, shard: PlacedShard): Promise<ReplicaComparison> {
  const { store, clock, members, timeoutMs } = request;
  const available = shard.members.filter((name) => !shard.unavailable.includes(name));
  const holders = members.filter(({ name, endpoint }) => available.includes(name) && endpoint !== undefined);
  const endpoints = holders.flatMap(({ endpoint }) => endpoint ?? []);
  const compared = await store.withShard(shard.address, (client) =>
    compareUntilSettled({ store: withoutRelay(client, holders), clock, endpoints, timeoutMs }, 'default'),
  );
  const lacking = Array.from({ length: Math.max(0, shard.replicas - holders.length) }, (_, at): ReplicaHash => {
    const name = shard.unavailable[at];
    const endpoint = members.find((member) => member.name === name)?.endpoint ?? name ?? '–';
    return { endpoint, hash: undefined, reason: name === undefined ? 'the replica is missing' : 'the replica is not available' };
  });
  const verdict = compared.verdict === 'equal' && lacking.length > 0 ? 'incomplete' : compared.verdict;
  return { ...compared, keyspace: shard.name, replicas: [...compared.replicas, ...lacking], verdict };
}

/** A member whose replica does not serve relays the call, and one replica would then be compared with itself. */
const withoutRelay = (client: ShardClient, holders: readonly ShardHolder[]): ShardClient => ({
  hashKV: (...call) => client.hashKV(...call),
  status: async (keyspace, endpoint, options) => {
    const status = await client.status(keyspace, endpoint, options);
    if (holders.some((holder) => holder.endpoint === endpoint && holder.id === status.memberId)) return status;
    throw new StoreError('unavailable', 'another member has answered');
  },
});
