// Implements the engine's `ShardedStore` over the members' service reknit.v1.Keyspaces.
import { type Client, type ClientOptions, Code, createClient, EtcdError } from '@reknit/client';
import {
  type CallOptions,
  isDown,
  type KeyspaceLayout,
  lacksMajority,
  type ShardedStore,
  type ShardHolder,
  type ShardLayout,
} from '@reknit/model';
import { type MembersClient, storeClientOver } from '../etcd/store-client.js';

const NO_KEYSPACES: ShardLayout = { keyspaces: [], members: [], held: false };

/** It connects at its first call, so it costs a cluster without keyspaces nothing. */
export function createShardedStore(
  given: Omit<ClientOptions, 'keyspace'>,
): ShardedStore & Disposable & Pick<MembersClient, 'useEndpoints'> {
  let options = given;
  let replaced: Client | undefined;
  let opened: Client | undefined;
  const client = (): Client => (opened ??= createClient(options));
  return {
    // An agent of components alone may know no member.
    layout: async (call) => (options.endpoints?.length === 0 ? NO_KEYSPACES : await readShardLayout(client(), call)),
    hold: (held, call) => client().keyspaces.hold(held, call),
    async withShard(keyspace, use) {
      await using shard = createClient({ ...options, keyspace });
      return await use(storeClientOver({ default: shard, _system: shard }));
    },
    useEndpoints(endpoints) {
      replaced?.close();
      [replaced, opened, options] = [opened, undefined, { ...options, endpoints }];
    },
    [Symbol.dispose]() {
      replaced?.close();
      opened?.close();
    },
  };
}

/** etcd does not have the service, and a keyspace may be deleted between two calls. */
export async function readShardLayout({ keyspaces, cluster }: Client, options: CallOptions): Promise<ShardLayout> {
  const overview = await keyspaces.overview(options).catch(ignoring(Code.unimplemented));
  if (overview === undefined || overview.keyspaces.length === 0) return { ...NO_KEYSPACES, held: overview?.held ?? false };
  const [{ members }, described] = await Promise.all([
    cluster.memberList(options),
    Promise.all(overview.keyspaces.map(({ name }) => keyspaces.describe(name, options).catch(ignoring(Code.notFound)))),
  ]);
  const holders = members.map(({ ID, name, clientURLs }): ShardHolder => {
    const id = ID.toString(16);
    return { id, name: name || id.padStart(16, '0'), endpoint: clientURLs[0] };
  });
  const confirmed = described.flatMap((keyspace) => (keyspace ? withSecondOpinions(keyspaces, keyspace, holders, options) : []));
  return { keyspaces: await Promise.all(confirmed), members: holders, held: overview.held };
}

/** The member that was asked may only have lost its link to a shard's leader. So a shard is down only if no other can read it either. */
async function withSecondOpinions(
  keyspaces: Client['keyspaces'],
  first: KeyspaceLayout,
  holders: readonly ShardHolder[],
  options: CallOptions,
): Promise<KeyspaceLayout> {
  const doubted = first.shards.filter((shard) => isDown(shard) && !lacksMajority(shard));
  const asked = holders.filter(({ name }) =>
    doubted.some((shard) => shard.members.includes(name) && !shard.unavailable.includes(name)),
  );
  const opinions = await Promise.allSettled(
    asked.map(({ endpoint }) => keyspaces.describe(first.name, { ...options, endpoint })),
  );
  const seen = opinions.flatMap((each) => (each.status === 'fulfilled' && each.value.id === first.id ? each.value.shards : []));
  const shards = first.shards.map((shard) => {
    const read = doubted.includes(shard) ? seen.find((each) => each.index === shard.index && !isDown(each)) : undefined;
    return read === undefined ? shard : { ...read, unavailable: shard.unavailable };
  });
  return { ...first, shards };
}

const ignoring =
  (code: number) =>
  (error: unknown): undefined => {
    if (error instanceof EtcdError && error.code === code) return undefined;
    throw error;
  };
