// Keeps the engine's records in an existing etcd instead of the keyspace `_system` of Reknit's own members. Such an etcd
// has one keyspace for everybody, so all keys begin with a prefix.
//
// A call that names an endpoint is not about records. It asks a supervised member for its state, so it goes to that
// member.
import { FIRST_RELEASED_LEVEL } from '@reknit/base';
import { type ClientOptions, createClient } from '@reknit/client';
import { type CallOptions, type Condition, LEVEL_KEY, type StoreClient, type Write } from '@reknit/recovery';
import { createEtcdStoreClient, type EtcdStoreClient, storeClientOver } from './store-client.js';

export interface ExistingEtcd {
  /** The endpoints, each as `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  /** The prefix of every key, for example `reknit-of-shop/`. Agents that share it share one controller. */
  readonly prefix: string;
}

/** @param members the client URLs of Reknit's own members, if there are any */
export function createExistingEtcdClient(
  etcd: ExistingEtcd,
  members: readonly string[],
  over: Pick<ClientOptions, 'tls' | 'secret'> = {},
): EtcdStoreClient {
  // The secret is proven only to the cluster's own members.
  const client = createClient({ endpoints: etcd.endpoints, tls: over.tls });
  const existing = storeClientOver({ _system: client, default: client });
  const records = withPrefix(existing, etcd.prefix);
  const memberClient = members.length === 0 ? undefined : createEtcdStoreClient(members, over);
  return {
    ...splitByEndpoint(records, memberClient ?? records),
    level: async (options) => levelIn((await records.get('_system', LEVEL_KEY, options))?.value),
    close: () => {
      existing.close();
      memberClient?.close();
    },
  };
}

/** Parses the stored compatibility level. No level is stored before the first upgrade is finished. */
export const levelIn = (value: string | undefined): number =>
  value !== undefined && /^\d{1,9}$/.test(value) ? Number(value) : FIRST_RELEASED_LEVEL;

function splitByEndpoint(records: StoreClient, members: StoreClient): StoreClient {
  const of = ({ endpoint }: CallOptions): StoreClient => (endpoint === undefined ? records : members);
  return {
    ...records,
    get: (keyspace, key, options) => of(options).get(keyspace, key, options),
    put: (keyspace, key, value, options) => of(options).put(keyspace, key, value, options),
    putIf: (keyspace, key, value, modRevision, options) => of(options).putIf(keyspace, key, value, modRevision, options),
    status: (...call) => members.status(...call),
    hashKV: (...call) => members.hashKV(...call),
  };
}

function withPrefix(store: StoreClient, prefix: string): StoreClient {
  const condition = (each: Condition): Condition => ({ ...each, key: prefix + each.key });
  const write = (each: Write): Write => ({ ...each, key: prefix + each.key });
  return {
    ...store,
    get: (keyspace, key, options) => store.get(keyspace, prefix + key, options),
    put: (keyspace, key, value, options) => store.put(keyspace, prefix + key, value, options),
    putIf: (keyspace, key, value, modRevision, options) => store.putIf(keyspace, prefix + key, value, modRevision, options),
    listKeys: async (keyspace, start, options) => {
      const marks = await store.listKeys(keyspace, prefix + start, options);
      return marks.map((mark) => ({ ...mark, key: mark.key.slice(prefix.length) }));
    },
    transact: (keyspace, { when, writes }, options) =>
      store.transact(keyspace, { when: when.map(condition), writes: writes.map(write) }, options),
  };
}
