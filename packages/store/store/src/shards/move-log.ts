// Tells the operator of the moves that have begun or ended between two tables.
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Cluster } from '../cluster/identity.js';
import { type Move, replicasAfter, type ShardRecord, type ShardTable, shardsOf, shardWithId } from './table.js';

export const nameIn = ({ members }: Cluster, id: NodeId): string => members.find(({ nodeId }) => nodeId === id)?.name || id;

export function logMoves(log: Logger, cluster: Cluster, before: ShardTable, after: ShardTable): void {
  const nameOf = (id: NodeId | undefined): string => (id === undefined ? 'none' : nameIn(cluster, id));
  for (const { name, shard } of shardsOf(after)) {
    const old = shardWithId(before, shard.id)?.shard;
    if (old?.move?.id === shard.move?.id) continue;
    const say = (message: string, { from, to, protocol }: Move): void =>
      log.log('info', message, { keyspace: name, from: nameOf(from), to: nameOf(to?.member), protocol });
    if (old?.move !== undefined) say(isDone(old, shard) ? 'a move is done' : 'a move was cancelled', old.move);
    if (shard.move !== undefined) say('a move begins', shard.move);
  }
}

const isDone = (old: ShardRecord, { protocol, replicas }: ShardRecord): boolean =>
  protocol === old.move?.protocol &&
  replicasAfter(old).every(({ id, member }, at) => replicas[at]?.id === id && replicas[at].member === member) &&
  replicasAfter(old).length === replicas.length;
