// Implements the engine's `StoreClient` over the etcd API. It works against any etcd. Only the keyspaces are specific to
// Reknit, and a plain etcd serves both from its single one.
import { FIRST_RELEASED_LEVEL, FLOOR_LEVEL, messageOf, utf8Decode } from '@reknit/base';
import {
  type Client,
  type ClientOptions,
  Code,
  type CompareInput,
  createClient,
  EtcdError,
  type OperationInput,
} from '@reknit/client';
import {
  type CallOptions,
  type Committed,
  type Condition,
  type KeyMark,
  type Keyspace,
  type KeyValue,
  type LeaseId,
  type PutIf,
  type StoreClient,
  StoreError,
  type Transaction,
  type Write,
} from '@reknit/model';

/** Values of `etcdserverpb.Compare.CompareTarget`. The default comparison is EQUAL. */
const TARGET_MOD = 2;
const TARGET_CREATE = 1;

export interface EtcdStoreClient extends StoreClient {
  close(): void;
}

export interface MembersClient extends EtcdStoreClient {
  /** Later calls go to these members. Those under way are not disturbed. */
  useEndpoints(endpoints: readonly string[]): void;
}

/**
 * Creates a client for both keyspaces of Reknit's own members.
 * @param over the transport, by default HTTP/2, its certificate, and who calls
 */
export const createEtcdStoreClient = (
  endpoints: readonly string[],
  over: Pick<ClientOptions, 'transport' | 'tls' | 'secret' | 'auth'> = {},
): MembersClient => {
  const connect = (to: readonly string[]): Record<Keyspace, Client> => ({
    _system: createClient({ endpoints: to, keyspace: '_system', ...over }),
    default: createClient({ endpoints: to, keyspace: 'default', ...over }),
  });
  const clients = connect(endpoints);
  const replaced: Client[] = [];
  return {
    ...storeClientOver(clients),
    level: (options) => mapped(levelOf(clients._system, options)),
    useEndpoints: (next) => {
      for (const older of replaced.splice(0, replaced.length, ...Object.values(clients))) older.close();
      Object.assign(clients, connect(next));
    },
    close: () => {
      for (const client of [...replaced, ...Object.values(clients)]) client.close();
    },
  };
};

export function storeClientOver(clients: Readonly<Record<Keyspace, Client>>): EtcdStoreClient {
  return {
    get: (keyspace, key, options) => mapped(get(clients[keyspace], key, options)),
    put: (keyspace, key, value, options) => mapped(clients[keyspace].kv.put({ key, value }, options).then(() => undefined)),
    putIf: (keyspace, key, value, modRevision, options) =>
      mapped(putIf(clients[keyspace], { kind: 'put', key, value }, modRevision, options)),
    listKeys: (keyspace, prefix, options) => mapped(listKeys(clients[keyspace], prefix, options)),
    transact: (keyspace, transaction, options) => mapped(transact(clients[keyspace], transaction, options)),
    grantLease: (keyspace, ttlMs, options) =>
      mapped(
        clients[keyspace].leases
          .grant({ ttl: Math.ceil(ttlMs / 1000) }, options)
          .then(({ ID, TTL }) => ({ id: ID.toString(16), ttlMs: TTL * 1000 })),
      ),
    keepLease: (keyspace, id, options) =>
      mapped(clients[keyspace].leases.keepAliveOnce(leaseNumber(id), options)).then(({ TTL }) =>
        TTL > 0 ? TTL * 1000 : undefined,
      ),
    revokeLease: (keyspace, id, options) =>
      mapped(clients[keyspace].leases.revoke(leaseNumber(id), options).then(() => undefined)),
    status: (keyspace, endpoint, options) =>
      mapped(
        clients[keyspace].maintenance.status(endpoint, options).then(({ header, leader, raftAppliedIndex }) => ({
          memberId: (header?.memberId ?? 0n).toString(16),
          leaderId: leader.toString(16),
          raftAppliedIndex,
          revision: header?.revision ?? 0,
        })),
      ),
    hashKV: (keyspace, endpoint, revision, options) =>
      mapped(
        clients[keyspace].maintenance
          .hashKV(revision, endpoint, options)
          .then(({ hash, compactRevision }) => ({ hash, compactRevision })),
      ),
    close: () => {
      for (const client of Object.values(clients)) client.close();
    },
  };
}

/** A member of the first release does not report its level, and a plain etcd has no such call. */
async function levelOf(client: Client, options: CallOptions): Promise<number> {
  try {
    return (await client.configuration.show(options)).level ?? FIRST_RELEASED_LEVEL;
  } catch (error) {
    if (error instanceof EtcdError && error.code === Code.unimplemented) return FLOOR_LEVEL;
    throw error;
  }
}

async function get(client: Client, key: string, options: CallOptions): Promise<KeyValue | undefined> {
  const [found] = (await client.kv.range({ key }, options)).kvs;
  return found === undefined ? undefined : toKeyValue(found);
}

const toKeyValue = ({
  value,
  modRevision,
  createRevision,
}: Omit<KeyValue, 'value'> & { readonly value: Uint8Array }): KeyValue => ({
  value: utf8Decode(value),
  modRevision,
  createRevision,
});

async function putIf(
  client: Client,
  { key, value }: Extract<Write, { kind: 'put' }>,
  modRevision: number,
  options: CallOptions,
): Promise<PutIf> {
  const { succeeded, header, responses } = await client.kv.txn(
    {
      compare: [{ key, target: TARGET_MOD, modRevision }],
      success: [{ put: { key, value } }],
      failure: [{ range: { key } }],
    },
    options,
  );
  if (succeeded) return { written: true, modRevision: header?.revision ?? 0 };
  const found = responses[0]?.responseRange?.kvs[0];
  return { written: false, current: found === undefined ? undefined : toKeyValue(found) };
}

async function listKeys(client: Client, prefix: string, options: CallOptions): Promise<readonly KeyMark[]> {
  const { kvs } = await client.kv.range({ key: prefix, prefix: true, keysOnly: true }, options);
  return kvs.map(({ key, modRevision }) => ({ key: utf8Decode(key), modRevision }));
}

async function transact(client: Client, { when, writes }: Transaction, options: CallOptions): Promise<Committed> {
  const { succeeded, header } = await client.kv.txn(
    { compare: when.flatMap(toCompares), success: writes.map(toOperation) },
    options,
  );
  return succeeded ? { committed: true, revision: header?.revision ?? 0 } : { committed: false };
}

const toCompares = ({ key, createRevision, modRevision }: Condition): CompareInput[] => [
  ...(createRevision === undefined ? [] : [{ key, target: TARGET_CREATE, createRevision }]),
  ...(modRevision === undefined ? [] : [{ key, target: TARGET_MOD, modRevision }]),
];

function toOperation(write: Write): OperationInput {
  if (write.kind === 'delete') return { deleteRange: { key: write.key } };
  const { key, value, lease } = write;
  return { put: { key, value, ...(lease === undefined ? {} : { lease: leaseNumber(lease) }) } };
}

const leaseNumber = (id: LeaseId): bigint => BigInt(`0x${id}`);

export function mapped<Result>(call: Promise<Result>): Promise<Result> {
  return call.catch((error: unknown) => {
    throw toStoreError(error);
  });
}

function toStoreError(error: unknown): StoreError {
  if (!(error instanceof EtcdError)) return new StoreError('other', messageOf(error));
  if (error.code === Code.outOfRange) return new StoreError('out-of-range', error.message, { cause: error });
  if (error.outcome === 'unknown') return new StoreError('unknown-outcome', error.message, { cause: error });
  return new StoreError(error.code === Code.unavailable ? 'unavailable' : 'other', error.message, { cause: error });
}
