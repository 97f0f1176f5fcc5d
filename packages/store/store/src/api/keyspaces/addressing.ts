// Finds the shard of a call from its metadata and its keys. The metadata is `orders`, or `orders/7` for one shard. With the
// keyspace's id, as in `orders#16/7`, it does not fit a keyspace of that name that was created later.
import { MalformedBytesError } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import {
  decodeCampaignRequest,
  decodeDeleteRangeRequest,
  decodeLockRequest,
  decodeProclaimRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  type TxnRequest,
} from '@reknit/etcd-api';
import { type Failure, Status } from '@reknit/grpc';
import { shardOf, shardOfRange } from '@reknit/hashring';
import type { KeyRange, KeyUse } from '../../auth/access.js';
import { plainPutKey } from '../../group/plain-put.js';
import { type KeyspaceRecord, keyspaceNamed, type ShardTable } from '../../shards/table.js';
import { noKeyspace } from '../../shards/table-changes.js';
import { candidatesOf } from '../concurrency/inner-calls.js';
import { MALFORMED } from '../context.js';

export interface Address {
  readonly keyspace: KeyspaceRecord;
  /** The shard that the metadata names, or the only one. */
  readonly index: number | undefined;
}

export function addressOf(table: ShardTable, metadata: string): Address | Failure {
  const [, name = metadata, id, index] = /^([^#/]+)(?:#(\d{1,15}))?(?:\/(\d{1,9}))?$/.exec(metadata) ?? [];
  const keyspace = keyspaceNamed(table, name);
  if (keyspace === undefined) return noKeyspace(table, name);
  if (id !== undefined && Number(id) !== keyspace.id)
    return {
      code: Status.notFound,
      message: `reknit: no keyspace ${name}#${id}; ${name} was restored, or deleted and created again`,
      detailCode: 'error.keyspace-replaced' satisfies MessageCode,
    };
  const count = keyspace.shards.length;
  if (index === undefined) return { keyspace, index: count === 1 ? 0 : undefined };
  return Number(index) < count ? { keyspace, index: Number(index) } : invalid(keyspace, `they are 0 to ${count - 1}`);
}

/** The keys of one request. */
interface Keys {
  readonly touched: readonly KeyRange[];
  /** Those of them that the request may create. */
  readonly created: readonly KeyRange[];
  readonly use: KeyUse;
}

export interface MethodRule {
  /** The role that the call needs, unless its keys say otherwise. Without one, only auth/guards.ts checks the caller. */
  readonly use?: KeyUse;
  /** Throws MalformedBytesError. */
  readonly keys?: (request: Uint8Array) => Keys;
  /** What becomes of a call that names no shard: its keys choose one, `default` answers, or it is refused. */
  readonly unaddressed?: 'by keys' | 'default';
  /** What a user of etcdctl, which cannot name a shard, can type instead. */
  readonly instead?: (keyspace: string) => string;
}

const reading = (range: KeyRange): Keys => ({ touched: [range], created: [], use: 'read' });
const creating = (range: KeyRange): Keys => ({ touched: [range], created: [range], use: 'write' });
const byKeys = (keys: (request: Uint8Array) => Keys): MethodRule => ({ use: 'read', keys, unaddressed: 'by keys' });
const READS: MethodRule = { use: 'read' };
const WRITES: MethodRule = { use: 'write' };
const FREES_SPACE: MethodRule = {
  instead: (name) => `shards do this by themselves, and a full one is freed by  reknit keyspace disarm ${name} --compact`,
};
const HASHES: MethodRule = { instead: () => 'compare the replicas with  reknit check' };
const useOneShard = (): string => 'it needs a keyspace from  reknit keyspace create NAME --shards 1';
const RANGE = byKeys((bytes) => reading(decodeRangeRequest(bytes)));

export const WATCH: string = '/etcdserverpb.Watch/Watch';

/** Methods that are not listed concern the cluster, and ignore a sharded keyspace in the metadata. */
export const METHOD_RULES: Readonly<Record<string, MethodRule>> = {
  '/etcdserverpb.KV/Range': RANGE,
  '/etcdserverpb.KV/RangeStream': RANGE,
  '/etcdserverpb.KV/Put': byKeys((bytes) => creating({ key: plainPutKey(bytes) ?? decodePutRequest(bytes).key })),
  '/etcdserverpb.KV/DeleteRange': byKeys((bytes) => ({ ...reading(decodeDeleteRangeRequest(bytes)), use: 'write' })),
  '/etcdserverpb.KV/Txn': byKeys((bytes) => keysOfTxn(decodeTxnRequest(bytes))),
  '/etcdserverpb.KV/Compact': FREES_SPACE,
  [WATCH]: READS,
  '/etcdserverpb.Lease/LeaseGrant': WRITES,
  '/etcdserverpb.Lease/LeaseRevoke': WRITES,
  '/etcdserverpb.Lease/LeaseKeepAlive': WRITES,
  '/etcdserverpb.Lease/LeaseTimeToLive': READS,
  '/etcdserverpb.Lease/LeaseLeases': READS,
  '/v3lockpb.Lock/Lock': { ...WRITES, keys: (bytes) => creating(candidatesOf(decodeLockRequest(bytes).name)) },
  '/v3lockpb.Lock/Unlock': WRITES,
  '/v3electionpb.Election/Campaign': { ...WRITES, keys: (bytes) => creating(candidatesOf(decodeCampaignRequest(bytes).name)) },
  '/v3electionpb.Election/Proclaim': { ...WRITES, keys: keysOfProclaim },
  '/v3electionpb.Election/Resign': WRITES,
  '/v3electionpb.Election/Leader': READS,
  '/v3electionpb.Election/Observe': READS,
  // Clients ask these two to check the health of an endpoint.
  '/etcdserverpb.Maintenance/Status': { unaddressed: 'default' },
  '/etcdserverpb.Maintenance/Alarm': { unaddressed: 'default' },
  '/etcdserverpb.Maintenance/Hash': HASHES,
  '/etcdserverpb.Maintenance/HashKV': HASHES,
  '/etcdserverpb.Maintenance/Defragment': FREES_SPACE,
  '/etcdserverpb.Maintenance/Downgrade': { unaddressed: 'default' },
  '/etcdserverpb.Maintenance/MoveLeader': {},
  '/etcdserverpb.Maintenance/Snapshot': { instead: () => 'back up all shards with  reknit backup now' },
};

function keysOfProclaim(bytes: Uint8Array): Keys {
  const { leader } = decodeProclaimRequest(bytes);
  return leader === undefined ? { touched: [], created: [], use: 'write' } : creating({ key: leader.key });
}

function keysOfTxn(request: TxnRequest): Keys {
  const touched: KeyRange[] = [];
  const created: KeyRange[] = [];
  let deletes = false;
  const pending = [request];
  for (let txn = pending.pop(); txn !== undefined; txn = pending.pop()) {
    for (const compare of txn.compare) touched.push(compare);
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [...txn.success, ...txn.failure]) {
      for (const range of [requestRange, requestPut, requestDeleteRange]) if (range !== undefined) touched.push(range);
      if (requestPut !== undefined) created.push(requestPut);
      if (requestTxn !== undefined) pending.push(requestTxn);
      deletes ||= requestDeleteRange !== undefined;
    }
  }
  return { touched, created, use: deletes || created.length > 0 ? 'write' : 'read' };
}

export interface Destination {
  readonly index: number;
  readonly use: KeyUse | undefined;
}

export function destinationOf({ keyspace, index }: Address, rule: MethodRule, request: Uint8Array): Destination | Failure {
  if (index === undefined && rule.unaddressed !== 'by keys') return needsOneShard(keyspace, 'this call', rule.instead);
  const keys = keysOf(rule, request);
  if (keys !== undefined && 'code' in keys) return keys;
  const use = keys?.use ?? rule.use;
  if (index !== undefined) return (keys && foreignKey(keyspace, index, keys)) ?? { index, use };
  let common: number | undefined;
  for (const range of keys?.touched ?? []) {
    const home = shardOfKeys(keyspace, range);
    if (home === undefined || home !== (common ?? home)) return acrossShards(keyspace);
    common = home;
  }
  return { index: common ?? 0, use };
}

function keysOf(rule: MethodRule, request: Uint8Array): Keys | Failure | undefined {
  try {
    return rule.keys?.(request);
  } catch (error) {
    if (error instanceof MalformedBytesError) return MALFORMED;
    throw error;
  }
}

/** Returns undefined if the keys may lie in several shards. */
export const shardOfKeys = ({ shards }: KeyspaceRecord, { key, rangeEnd }: KeyRange): number | undefined =>
  rangeEnd === undefined ? shardOf(key, shards.length) : shardOfRange(key, rangeEnd, shards.length);

/** A write must not compare or delete a key of another shard either, because that key would seem not to exist. */
function foreignKey(keyspace: KeyspaceRecord, index: number, { touched, created, use }: Keys): Failure | undefined {
  if (created.some((range) => shardOfKeys(keyspace, range) === undefined))
    return invalid(keyspace, 'the keys of a lock or election must share one; give its name a tag, as in {name}');
  for (const range of use === 'write' ? touched : []) {
    const home = shardOfKeys(keyspace, range) ?? index;
    if (home !== index)
      return invalid(keyspace, `this key belongs to shard ${home}, not ${index}; name ${keyspace.name}/${home}, or no shard`);
  }
  return undefined;
}

export const acrossShards = (keyspace: KeyspaceRecord): Failure =>
  invalid(
    keyspace,
    `the keys of this call may lie in several; give them one tag, as in {user42}/name, or ask each shard with reknit-keyspace: ${keyspace.name}/0; etcdctl cannot send that: ${useOneShard()}`,
  );

export const needsOneShard = (keyspace: KeyspaceRecord, what: string, instead: MethodRule['instead'] = useOneShard): Failure =>
  invalid(
    keyspace,
    `${what} concerns only one; name it, as in reknit-keyspace: ${keyspace.name}/0; etcdctl cannot send that: ${instead(keyspace.name)}`,
  );

const invalid = ({ name, shards: { length } }: KeyspaceRecord, text: string): Failure => ({
  code: Status.invalidArgument,
  message: `reknit: keyspace ${name} has ${length} ${length === 1 ? 'shard' : 'shards'}, and ${text}`,
});
