// A sharded keyspace as applications see it. Members route calls for one key or tag. The client addresses shards itself only for
// what spans them (scans, watches) or belongs to one (leases, locks).
import { concatBytes } from '@reknit/base';
import { createRangeResponse, type KeyValue } from '@reknit/etcd-api';
import { hashTag, shardOf, shardOfRange } from '@reknit/hashring';
import type { Caller, CallOptions } from '../caller.js';
import { type ClientContext, contextOf, retryTransient } from '../context.js';
import { type Election, electionOf } from '../coordination/election.js';
import { acquireLock, type Lock } from '../coordination/lock.js';
import type { LockOptions } from '../coordination/queue.js';
import { type Bytes, keyRange, toBytes } from '../inputs.js';
import type { KvClient } from '../kv.js';
import { KeepAliveLease, type Lease, type LeaseOptions } from '../lease/keep-alive-lease.js';
import { prefixedContext } from '../prefix.js';
import { type Codec, checkCodec } from '../values/codecs.js';
import { type FollowOptions, type TextValues, textValuesOf, type Values, valuesOf } from '../values/values.js';
import { BufferedWatch, type WatchOptions } from '../watch/watch.js';
import { type KeyspaceWatch, type KeyspaceWatchInput, MergedSubscription } from './merged-watch.js';
import { type ScanInput, type ScanOptions, scan } from './scan.js';
import { Shards } from './shards.js';

/**
 * A key belongs to the shard of its *tag*: the text between its first braces, or else the whole key. Each key is linearizable, and
 * a transaction works within one tag. Revisions and leases belong to one shard, and nothing is ordered across shards. `list`
 * merges the shards as `scan` does.
 */
export interface Keyspace extends TextValues {
  readonly name: string;
  /** The calls of etcd's KV service. A member refuses those that span shards. */
  readonly kv: KvClient;
  /** Returns the values below the prefix. A prefix with a tag, such as `users/{ada}/`, keeps them in one shard. */
  prefixed(prefix: string): TextValues;
  prefixed<Value, Input = Value>(prefix: string, codec: Codec<Value, Input>): Values<Value, Input>;
  /** Returns the key's shard, from 0. It asks the cluster only if the number of shards is not known yet. */
  shardOf(key: Bytes, options?: CallOptions): Promise<number>;
  /**
   * Yields the keys of a range from all shards, in their order. It is not a snapshot: a key that exists throughout is yielded
   * once, and one that is written or deleted meanwhile may be yielded or not.
   */
  scan(input: ScanInput, options?: ScanOptions): AsyncIterableIterator<KeyValue, void>;
  /**
   * Delivers each revision of each shard exactly once, in that shard's order. `ready` and each batch give a cursor to resume from.
   * It ends with a CompactedError if a shard has compacted its next revision.
   */
  watch(input: KeyspaceWatchInput, options?: WatchOptions): KeyspaceWatch;
  /** Grants a lease in the shard of this key, and keeps it alive. Keys with the same tag can use it. */
  lease(key: Bytes, options?: LeaseOptions): Promise<Lease>;
  /** A name without a tag becomes `{name}`. The fence works in transactions on keys with the same tag. */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** The name gets a tag like that of a lock. */
  election(name: string): Election;
}

const NAME = /^[A-Za-z][\w-]*$/;

export function keyspaceOf(root: Caller, name: string): Keyspace {
  if (typeof name !== 'string' || !NAME.test(name) || name === 'default')
    throw new TypeError(`keyspace: ${JSON.stringify(name)} is not the name of a sharded keyspace, such as 'orders'`);
  const shards = new Shards(root, name);
  const routed = contextOf(root.forKeyspace(name));
  const merging = withMergedRanges(routed, shards);
  const contextFor = async (key: Bytes, options: CallOptions = {}): Promise<ClientContext> => {
    const keyspace = await shards.lookUp(options);
    return shards.context(keyspace, shardOf(toBytes(key), keyspace.shards));
  };
  /** What follows a key has no time limit, and waits while no member answers. */
  const contextToFollow = (key: Bytes, signal: AbortSignal | undefined): Promise<ClientContext> =>
    retryTransient(root, signal, () => contextFor(key, { signal }));

  /** `follow` addresses its shard, because its revision would be wrong in a later keyspace of the same name. */
  function below<View extends Pick<Values<unknown>, 'follow'>>(prefix: string, view: (context: ClientContext) => View): View {
    return {
      ...view(prefixedContext(merging, prefix)),
      async *follow(key: Bytes, options?: FollowOptions) {
        const context = await contextToFollow(concatBytes([toBytes(prefix), toBytes(key)]), options?.signal);
        yield* view(prefixedContext(context, prefix)).follow(key, options);
      },
    };
  }

  function prefixed(prefix: string): TextValues;
  function prefixed<Value, Input>(prefix: string, codec: Codec<Value, Input>): Values<Value, Input>;
  function prefixed<Value, Input>(prefix: string, codec?: Codec<Value, Input>): TextValues | Values<Value, Input> {
    checkCodec(codec);
    return codec === undefined ? below(prefix, textValuesOf) : below(prefix, (context) => valuesOf(context, codec));
  }

  return {
    ...prefixed(''),
    name,
    kv: routed.kv,
    prefixed,
    shardOf: async (key, options = {}) => shardOf(toBytes(key), (shards.known ?? (await shards.lookUp(options))).shards),
    scan: (input, options = {}) => scan(shards, input, options),
    watch: (input, options = {}) =>
      new BufferedWatch((_range, handlers) => new MergedSubscription(root, shards, input, handlers), input, options),
    lease: async (key, options = {}) => KeepAliveLease.grant((await contextFor(key, options)).caller, options),
    async lock(given, options = {}) {
      const tagged = withTag(given);
      return acquireLock(await contextFor(tagged, options), tagged, options);
    },
    election(given) {
      const tagged = withTag(given);
      const inShard = async (options?: CallOptions): Promise<Election> => electionOf(await contextFor(tagged, options), tagged);
      return {
        name: tagged,
        campaign: async (value, options) => (await inShard(options)).campaign(value, options),
        leader: async (options) => (await inShard(options)).leader(options),
        async *observe(options) {
          yield* electionOf(await contextToFollow(tagged, options?.signal), tagged).observe(options);
        },
      };
    },
  };
}

/** Lets `list` read all shards. It is the only call on values that reads a range, and it uses only the keys of the answer. */
function withMergedRanges(context: ClientContext, shards: Shards): ClientContext {
  const range: KvClient['range'] = async (input, options = {}) => {
    const { key, rangeEnd } = keyRange(input);
    // Whether a range lies within one tag does not depend on the number of shards.
    if (shardOfRange(key, rangeEnd, 2) !== undefined) return context.kv.range(input, options);
    const kvs: KeyValue[] = [];
    for await (const kv of scan(shards, input, options)) kvs.push(kv);
    return createRangeResponse({ kvs, count: kvs.length });
  };
  return { ...context, kv: { ...context.kv, range } };
}

/** All keys of a queue begin with its name, so a tag in the name puts all contenders in one shard. */
function withTag(name: string): string {
  const tagged = [name, `{${name}}`].find((text) => hashTag(toBytes(text)).length < toBytes(text).length);
  if (tagged !== undefined) return tagged;
  throw new TypeError(`${JSON.stringify(name)} cannot name a lock or an election in a keyspace: it is empty, or begins with "}"`);
}
