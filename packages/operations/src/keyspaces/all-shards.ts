import { type Client, Code, EtcdError, type ShardDescription } from '@reknit/client';
import { lacksMajority } from '@reknit/model';
import { OperationError } from '../common/operation-error.js';

/** Returns the shards of all keyspaces, by names such as `orders/7`. A keyspace that is deleted meanwhile has none. */
export async function allShards({ keyspaces }: Client): Promise<ReadonlyMap<string, ShardDescription>> {
  const shards = new Map<string, ShardDescription>();
  for (const { name } of await keyspaces.list()) {
    try {
      for (const shard of (await keyspaces.describe(name)).shards) shards.set(`${name}/${shard.index}`, shard);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.code !== Code.notFound) throw error;
    }
  }
  return shards;
}

/** Throws if all the shards that an operation waits for have lost their majority, because they can do nothing then. */
export function refuseToAwaitLost(shards: ReadonlyMap<string, ShardDescription>, awaited: readonly string[], task: string): void {
  if (!awaited.map((name) => shards.get(name)!).every((shard) => shard.error !== undefined && lacksMajority(shard))) return;
  throw new OperationError(
    `${awaited.join(', ')} cannot ${task} without a majority, but all other shards are done`,
    `bring back the members, or run  reknit keyspace recover ${awaited[0]!.split('/')[0]}`,
  );
}
