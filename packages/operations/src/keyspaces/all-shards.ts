import { type Client, Code, EtcdError, type ShardDescription } from '@reknit/client';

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
