// Keeps the engine's records in an existing etcd instead of the keyspace `_system` of Reknit's own members. Such an etcd
// has one keyspace for everybody, so all keys begin with a prefix.
//
// A call that names an endpoint is not about records. It asks a supervised member for its state, so it goes to that
// member.
import { FIRST_RELEASED_LEVEL, FLOOR_LEVEL } from '@reknit/base';
import type { ClientOptions } from '@reknit/client';
import type { ExternalStore } from '@reknit/engine';
import { agentKey, type CallOptions, type Condition, LEVEL_KEY, type StoreClient, type Write } from '@reknit/model';
import { type ExistingEtcd, etcdctlCheck, explainRefusal } from './etcd-access.js';
import { EtcdConnection } from './etcd-connection.js';
import { createEtcdStoreClient, type MembersClient, storeClientOver } from './store-client.js';

export interface ExistingEtcdClient extends MembersClient {
  readonly external: ExternalStore;
  /** Takes up other endpoints or credentials. The prefix stays. */
  change(etcd: ExistingEtcd): void;
}

/** @param members the client URLs of Reknit's own members, if there are any */
export function createExistingEtcdClient(
  etcd: ExistingEtcd,
  members: readonly string[],
  over: Pick<ClientOptions, 'secret' | 'transport'> & { readonly tls?: ExistingEtcd['tls'] } = {},
): ExistingEtcdClient {
  const withTls = (given: ExistingEtcd): ExistingEtcd => ({ ...given, tls: given.tls ?? over.tls });
  const connection = new EtcdConnection(withTls(etcd), over.transport && { transport: over.transport });
  const records = withPrefix(connection, etcd.prefix);
  const memberClient = members.length === 0 ? undefined : createEtcdStoreClient(members, over);
  return {
    ...splitByEndpoint(records, memberClient ?? records),
    level: levelKeeper(records),
    external: {
      endpoints: () => connection.etcd.endpoints,
      explain: (text, code) => ({
        refusal: explainRefusal(connection.etcd, { text, code }),
        next: etcdctlCheck(connection.etcd),
      }),
    },
    change: (next) => connection.change(withTls(next)),
    useEndpoints: (next) => memberClient?.useEndpoints(next),
    close: () => {
      connection.close();
      memberClient?.close();
    },
  };
}

/**
 * Reads the level, and writes it again if the etcd was emptied or restored. Otherwise the next agent would take no part in the fleet.
 *
 * A level below the floor rises once no agent has a session, which only older ones open there. It rises no further than the floor,
 * because agents of 0.7.0 may be about to return to an etcd that was emptied.
 */
function levelKeeper(records: Pick<StoreClient, 'get' | 'listKeys' | 'transact'>): (options: CallOptions) => Promise<number> {
  let highest = 0;
  return async (options) => {
    const found = await records.get('_system', LEVEL_KEY, options);
    const stored = levelIn(found?.value);
    highest = Math.max(highest, stored);
    const rises = highest < FLOOR_LEVEL && (await records.listKeys('_system', agentKey(''), options)).length === 0;
    const level = rises ? FLOOR_LEVEL : highest;
    if (stored === level) return level;
    const when = [{ key: LEVEL_KEY, modRevision: found?.modRevision ?? 0 }];
    const put: Write = { kind: 'put', key: LEVEL_KEY, value: `${level}` };
    if ((await records.transact('_system', { when, writes: [put] }, options)).committed) highest = Math.max(highest, level);
    return highest;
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

function withPrefix(connection: EtcdConnection, prefix: string): StoreClient {
  const condition = (each: Condition): Condition => ({ ...each, key: prefix + each.key });
  const write = (each: Write): Write => ({ ...each, key: prefix + each.key });
  const use = <Result>({ timeoutMs }: CallOptions, call: (store: StoreClient) => Promise<Result>): Promise<Result> =>
    connection.use(timeoutMs, (client) => call(storeClientOver({ _system: client, default: client })));
  return {
    get: (keyspace, key, options) => use(options, (store) => store.get(keyspace, prefix + key, options)),
    put: (keyspace, key, value, options) => use(options, (store) => store.put(keyspace, prefix + key, value, options)),
    putIf: (keyspace, key, value, modRevision, options) =>
      use(options, (store) => store.putIf(keyspace, prefix + key, value, modRevision, options)),
    listKeys: async (keyspace, start, options) => {
      const marks = await use(options, (store) => store.listKeys(keyspace, prefix + start, options));
      return marks.map((mark) => ({ ...mark, key: mark.key.slice(prefix.length) }));
    },
    transact: (keyspace, { when, writes }, options) =>
      use(options, (store) => store.transact(keyspace, { when: when.map(condition), writes: writes.map(write) }, options)),
    grantLease: (...call) => use(call[2], (store) => store.grantLease(...call)),
    keepLease: (...call) => use(call[2], (store) => store.keepLease(...call)),
    revokeLease: (...call) => use(call[2], (store) => store.revokeLease(...call)),
    status: (...call) => use(call[2], (store) => store.status(...call)),
    hashKV: (...call) => use(call[3], (store) => store.hashKV(...call)),
  };
}
