// Creates, lists, describes and deletes sharded keyspaces. These calls are Reknit's own and use JSON. A change carries an id, so it
// takes effect once, however often it is sent.
import { randomUUID } from 'node:crypto';
import { checkOptions, type OptionRules, optionRule, utf8Decode, utf8Encode } from '@reknit/base';
import { encodeFillRequest } from '@reknit/etcd-api';
import type { Caller, CallOptions, Operation } from '../caller.js';
import type { ProtocolName } from '../configuration.js';
import { fillRequests, type ShardContent } from './fill.js';

export interface KeyspaceSummary {
  /** The name to pass to `Client.keyspace`. */
  readonly name: string;
  /** A keyspace that is created again under the same name has another id. */
  readonly id: number;
  /** The number of shards, which never changes. */
  readonly shards: number;
  /** The number of copies of each shard. */
  readonly replicas: number;
  /** The version of the function that maps keys to shards. */
  readonly hash: number;
  /** Some of its shards are being filled. */
  readonly filling?: true;
}

export interface ShardDescription {
  /** Its position in the keyspace, from 0. */
  readonly index: number;
  /** It identifies the shard among those of all keyspaces. */
  readonly id: number;
  /** Its configuration epoch, which rises when its voters or its protocol change. */
  readonly epoch: number;
  /** The consensus protocol that it runs. */
  readonly protocol: ProtocolName;
  /** The names of the members that hold its replicas. */
  readonly members: readonly string[];
  /** Those of them that are unreachable, or whose replica is damaged. */
  readonly unavailable: readonly string[];
  /** The shard refuses clients until it is filled. */
  readonly filling?: true;
  /** The name of the member that leads it, if one answers. */
  readonly leader?: string;
  /** The number of its keys. It is absent if the shard does not answer. */
  readonly keys?: number;
  /** The size of its data. It is absent if the shard does not answer. */
  readonly bytes?: number;
  /** Its newest revision, if it answers. Each shard counts its own. */
  readonly revision?: number;
  /** It is present while a replica moves. */
  readonly move?: {
    readonly from?: string;
    readonly to?: string;
    /** About this many of the shard's `bytes` are on the target. It is absent while the copy waits for its turn. */
    readonly copiedBytes?: number;
    /** The target cannot be reached. */
    readonly unreachable?: true;
  };
  /** Why the shard does not answer, or refuses writes. */
  readonly error?: string;
  /** The alarms that make it refuse writes, such as `NOSPACE`. */
  readonly alarms?: readonly string[];
  /** The code of `error`, if it has one. */
  readonly code?: string;
}

export interface KeyspaceDescription extends Omit<KeyspaceSummary, 'shards'> {
  /** The state of each shard, in the order of their indexes. */
  readonly shards: readonly ShardDescription[];
  /** The members that vote, in the order of their names. */
  readonly members: readonly {
    readonly name: string;
    readonly weight: number;
    /** Its failure domain, if it has declared one. */
    readonly domain?: string;
    /** The number of this keyspace's replicas that it holds. */
    readonly replicas: number;
  }[];
}

/** The move of one replica between two members, which are given by their names. */
export interface ReplicaMove {
  /** The name of the shard's keyspace. */
  readonly keyspace: string;
  /** The shard's index. */
  readonly shard: number;
  /** The member that gives the replica away. */
  readonly from: string;
  /** The member that gets it. */
  readonly to: string;
}

export interface KeyspacesOverview {
  /** All sharded keyspaces, as `list` returns them. */
  readonly keyspaces: readonly KeyspaceSummary[];
  /** The names of the members that give their replicas away and get none. */
  readonly draining: readonly string[];
  /** While this is set, no move begins. */
  readonly held: boolean;
}

export interface DrainOptions extends CallOptions {
  /** Only returns the moves. */
  readonly dryRun?: boolean | undefined;
  /** Lets the member hold replicas again. It then gets its share back. */
  readonly cancel?: boolean | undefined;
}

export interface KeyspaceChangeOptions extends CallOptions {
  /** Pass the same id to repeat a call whose outcome is unknown. The default is a random one. */
  readonly id?: string | undefined;
}

export interface CreateKeyspaceOptions extends KeyspaceChangeOptions {
  /** From 1 to 64, and fixed for the life of the keyspace. The default is 16. */
  readonly shards?: number | undefined;
  /** The copies of each shard: 1, 3 or 5. The default is 3. */
  readonly replicas?: number | undefined;
  /** Each shard refuses clients until `fill` has given it its data. */
  readonly filling?: boolean | undefined;
  /** The id of a keyspace of this name, which is deleted only if the creation succeeds. It needs `filling`. */
  readonly replaces?: number | undefined;
  /** The keyspace's own revisions lie above this one. */
  readonly above?: number | undefined;
}

export interface FillOptions extends CallOptions {
  /** Gets the number of keys so far. */
  readonly onProgress?: ((keys: number) => void) | undefined;
}

/** What is left of a shard. Members are given by name, and removed ones by id. */
export interface ShardSurvey {
  /** Its position in the keyspace, from 0. */
  readonly index: number;
  /** The id by which a recovery names it. */
  readonly id: number;
  /** A shard is `available` while a majority of its replicas is reachable and sound. */
  readonly state: 'available' | 'lost' | 'filling';
  /** The members that hold a replica and cannot be reached. */
  readonly missing: readonly string[];
  /** The reachable members whose replica is damaged, incomplete or not open. */
  readonly unusable: readonly string[];
  /** The one that holds most comes first. Its log may hold writes beyond `revision`, which a recovery keeps. */
  readonly survivors: readonly {
    readonly member: string;
    readonly lastIndex: number;
    readonly revision: number;
    readonly keys: number;
  }[];
}

export interface RecoverShardsOptions extends KeyspaceChangeOptions {
  /** The lost shards by their ids. `survivor` must name the first one of the survey. */
  readonly shards: readonly ({ readonly id: number } & (
    | { readonly from: 'empty' | 'fill' }
    | { readonly from: 'survivor'; readonly survivor: string }
  ))[];
  /** The caller confirms that these members are off. All missing ones must be among them. */
  readonly off: readonly string[];
  /** The new revisions lie above this one, too. */
  readonly above?: number | undefined;
}

/**
 * The cluster's sharded keyspaces. `default` and `_system` are not among them.
 *
 * @example
 * ```ts
 * import { startCluster } from 'reknit';
 *
 * await using cluster = await startCluster({ nodes: 1 });
 * const { keyspaces } = cluster.client();
 * await keyspaces.create('orders', { shards: 4, replicas: 1 });
 * console.log(await keyspaces.list(), (await keyspaces.describe('orders')).shards);
 * await keyspaces.delete('orders');
 * ```
 */
export interface KeyspacesClient {
  /** Creates a keyspace, and places its shards on the members. */
  create(name: string, options?: CreateKeyspaceOptions): Promise<KeyspaceSummary>;
  /** Lists the sharded keyspaces. */
  list(options?: CallOptions): Promise<readonly KeyspaceSummary[]>;
  /** Lists the keyspaces and the draining members, and tells whether moves are held. */
  overview(options?: CallOptions): Promise<KeyspacesOverview>;
  /** Returns the members, the leader and the size of each shard. */
  describe(name: string, options?: CallOptions): Promise<KeyspaceDescription>;
  /** Deletes the keyspace with all its data, for good. */
  delete(name: string, options?: KeyspaceChangeOptions): Promise<void>;
  /** Asks each replica what it holds, which needs no majority of its shard. */
  survey(name: string, options?: CallOptions): Promise<readonly ShardSurvey[]>;
  /** Gives up lost shards for successors, which may lose acknowledged writes. Returns the ids of all shards, by their index. */
  recover(name: string, options: RecoverShardsOptions): Promise<readonly number[]>;
  /** Loads a shard that waits for its data, and opens it to clients. Returns the number of keys. The time-out is for each request. */
  fill(shardId: number, content: ShardContent, options?: FillOptions): Promise<number>;
  /** Moves all replicas away from a member, which is given by its name or id. Returns the moves as soon as they are planned. */
  drain(member: string, options?: DrainOptions): Promise<readonly ReplicaMove[]>;
  /** Holds rebalancing back, or lets it go on. Where agents run, they set this from their pauses and modes. */
  hold(held: boolean, options?: CallOptions): Promise<void>;
}

const operation = (method: string, effect: Operation['effect']): Operation => ({
  path: `/reknit.v1.Keyspaces/${method}`,
  effect,
});

const CREATE = operation('Create', 'idempotent-write');
const LIST = operation('List', 'read');
const DESCRIBE = operation('Describe', 'read');
const DELETE = operation('Delete', 'idempotent-write');
const DRAIN = operation('Drain', 'idempotent-write');
const HOLD = operation('Hold', 'idempotent-write');
const SURVEY = operation('Survey', 'read');
const RECOVER = operation('Recover', 'idempotent-write');
const FILL = operation('Fill', 'idempotent-write');
const PLAN_DRAIN = operation('Drain', 'read');

const CALL_RULES = { endpoint: optionRule.text, timeoutMs: optionRule.milliseconds, signal: optionRule.object };
const COUNT = { expected: 'a whole number', accepts: Number.isSafeInteger };
/** A misspelt option would otherwise fix the default number of shards for good. */
const CREATE_RULES: OptionRules<CreateKeyspaceOptions> = {
  shards: COUNT,
  replicas: COUNT,
  filling: optionRule.boolean,
  above: COUNT,
  replaces: COUNT,
  id: optionRule.text,
  ...CALL_RULES,
};
/** A misspelt `dryRun` would otherwise move data. */
const DRAIN_RULES: OptionRules<DrainOptions> = { dryRun: optionRule.boolean, cancel: optionRule.boolean, ...CALL_RULES };

export function keyspacesClient(caller: Caller): KeyspacesClient {
  const call = async <Answer>(method: Operation, request: object, options: CallOptions): Promise<Answer> =>
    JSON.parse(utf8Decode(await caller.call(method, utf8Encode(JSON.stringify(request)), options)));
  return {
    async create(name, given = {}) {
      checkOptions('keyspaces.create', given, CREATE_RULES);
      const { shards, replicas, filling, above, replaces, id = randomUUID(), ...options } = given;
      return await call(CREATE, { name, shards, replicas, filling, above, replaces, id }, options);
    },
    survey: async (name, options = {}) => (await call<{ shards: ShardSurvey[] }>(SURVEY, { name }, options)).shards,
    recover: async (name, { shards, off, above, id = randomUUID(), ...options }) =>
      (await call<{ ids: number[] }>(RECOVER, { name, shards, off, above, id }, options)).ids,
    async fill(shardId, content, { onProgress, ...options } = {}) {
      let keys = 0;
      for (const request of fillRequests(shardId, content)) {
        await caller.call(FILL, encodeFillRequest(request), options);
        keys += request.keys.length;
        onProgress?.(keys);
      }
      return keys;
    },
    list: async (options = {}) => (await call<KeyspacesOverview>(LIST, {}, options)).keyspaces,
    overview: (options = {}) => call(LIST, {}, options),
    describe: (name, options = {}) => call(DESCRIBE, { name }, options),
    async delete(name, { id = randomUUID(), ...options } = {}) {
      await call(DELETE, { name, id }, options);
    },
    async hold(held, options = {}) {
      await call(HOLD, { held }, options);
    },
    async drain(member, given = {}) {
      checkOptions('keyspaces.drain', given, DRAIN_RULES);
      const { dryRun, cancel, ...options } = given;
      const request = { member, dryRun: dryRun || undefined, cancel: cancel || undefined };
      return (await call<{ moves: ReplicaMove[] }>(dryRun === true ? PLAN_DRAIN : DRAIN, request, options)).moves;
    },
  };
}
