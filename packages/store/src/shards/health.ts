// Sums up the shards as one member sees them, for agents and for `status`. It needs no quorum.
import type { NodeId } from '@reknit/consensus';
import { membersOf, replicasAfter, type ShardTable, shardsOf } from './table.js';
import { hasMajority } from './table-changes.js';

/** Shards are given by name, as in `orders/7`. */
export interface ShardHealth {
  readonly all: number;
  /** These have fewer usable replicas than their keyspace asks for. */
  readonly degraded: readonly string[];
  readonly withoutMajority: readonly string[];
  /**
   * These would lose their majority if this member stopped now, before or after their move. Shards of one replica are left out,
   * because waiting would not help them.
   */
  readonly needThisMember: readonly string[];
  readonly moving: number;
}

/** Returns undefined if there is no sharded keyspace. */
export function shardHealth(table: ShardTable, self: NodeId, answers: (member: NodeId) => boolean): ShardHealth | undefined {
  const shards = [...shardsOf(table)];
  if (shards.length === 0) return undefined;
  const names = (holds: (placed: (typeof shards)[number]) => boolean): readonly string[] =>
    shards.filter(holds).map(({ name }) => name);
  const others = (member: NodeId): boolean => member !== self && answers(member);
  return {
    all: shards.length,
    degraded: names(
      ({ shard, keyspace }) =>
        shard.replicas.filter(({ member, damaged }) => !damaged && answers(member)).length < keyspace.replicas,
    ),
    withoutMajority: names(({ shard }) => !hasMajority(shard.replicas, answers)),
    needThisMember: names(
      ({ shard, keyspace }) =>
        keyspace.replicas > 1 &&
        [shard.replicas, replicasAfter(shard)].some(
          (voters) => membersOf(voters).includes(self) && hasMajority(voters, answers) && !hasMajority(voters, others),
        ),
    ),
    moving: shards.filter(({ shard }) => shard.move !== undefined).length,
  };
}
