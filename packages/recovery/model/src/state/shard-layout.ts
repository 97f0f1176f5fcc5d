// What the engine knows of the store's sharded keyspaces, and how it asks for that. Only Reknit's own members have any.
import { means } from '@reknit/base/codes';
import type { DataLoss } from '../actions.js';
import type { CallOptions, StoreClient } from '../store-client.js';

/** Members are given by their names. One that the cluster no longer lists is given by its id. */
export interface ShardState {
  readonly index: number;
  readonly members: readonly string[];
  /** Those of the members that are unreachable, or whose replica is damaged. */
  readonly unavailable: readonly string[];
  readonly move?:
    | { readonly from?: string | undefined; readonly to?: string | undefined; readonly unreachable?: boolean | undefined }
    | undefined;
  /** Why a linearizable read of the shard has failed, or why it refuses writes. */
  readonly error?: string | undefined;
  /** The alarms that make it refuse writes, such as `NOSPACE`. */
  readonly alarms?: readonly string[] | undefined;
  /** The code of `error`, if it has one. */
  readonly code?: string | undefined;
}

export interface KeyspaceLayout {
  readonly name: string;
  readonly id: number;
  /** The number of replicas that each shard should have. */
  readonly replicas: number;
  readonly shards: readonly ShardState[];
}

export interface ShardHolder {
  /** Hex digits, as in `MemberStatus`. */
  readonly id: string;
  readonly name: string;
  /** It is absent until the member has started once. */
  readonly endpoint: string | undefined;
}

export interface ShardLayout {
  readonly keyspaces: readonly KeyspaceLayout[];
  /** The list is empty while there is no keyspace. */
  readonly members: readonly ShardHolder[];
  /** While this is set, no move begins. */
  readonly held: boolean;
}

export interface PlacedShard extends ShardState {
  /** For example `orders/7`. */
  readonly name: string;
  /** It also has the keyspace's id, so it never names a shard of a later keyspace with the same name. */
  readonly address: string;
  readonly replicas: number;
}

export type ShardClient = Pick<StoreClient, 'status' | 'hashKV'>;

export interface ShardedStore {
  /** Makes a linearizable read of every shard. A store that knows no keyspaces has an empty layout. */
  layout(options: CallOptions): Promise<ShardLayout>;
  hold(held: boolean, options: CallOptions): Promise<void>;
  /** Lends a client whose keyspace `default` is the shard. */
  withShard<Result>(address: string, use: (shard: ShardClient) => Promise<Result>): Promise<Result>;
}

export const shardsIn = ({ keyspaces }: Pick<ShardLayout, 'keyspaces'>): readonly PlacedShard[] =>
  keyspaces.flatMap(({ name, id, replicas, shards }) =>
    shards.map((shard) => ({ ...shard, name: `${name}/${shard.index}`, address: `${name}#${id}/${shard.index}`, replicas })),
  );

export const hasAlarm = ({ alarms = [] }: ShardState): boolean => alarms.length > 0;
export const isDown = (shard: ShardState): boolean => shard.error !== undefined && !hasAlarm(shard);
/** A shard refuses clients while it is filled from a backup. */
export const isBeingRestored = ({ error = '', code }: Pick<ShardState, 'error' | 'code'>): boolean =>
  means({ text: error, code }, 'error.shard-restoring');
export const lacksMajority = ({ members, unavailable }: ShardState): boolean => unavailable.length * 2 >= members.length;
export const isShort = ({ members, unavailable }: ShardState, replicas: number): boolean =>
  members.length - unavailable.length < replicas;

/** Returns the shard's voters before and after its move. */
const voterSetsOf = ({ members, move }: Pick<ShardState, 'members' | 'move'>): readonly (readonly string[])[] => [
  members,
  [...members.filter((each) => each !== move?.from), ...(move?.to === undefined ? [] : [move.to])],
];

/**
 * Returns why a shard cannot spare the member, before or after its move. A keyspace with one replica has no majority to keep, and
 * guarding it would forbid every restart. Neither has a shard that is lost already.
 */
export function shardRiskWithout(layout: ShardLayout, member: string): string | undefined {
  for (const { name, replicas, members, unavailable, move } of shardsIn(layout).filter(
    (shard) => !(isDown(shard) && lacksMajority(shard)),
  )) {
    if (replicas === 1 || unavailable.includes(member)) continue;
    for (const voters of voterSetsOf({ members, move }).filter((each) => each.includes(member))) {
      const missing = voters.filter((each) => unavailable.includes(each));
      const left = voters.length - missing.length - 1;
      if (left * 2 > voters.length) continue;
      const cause = missing.length === 0 ? 'a replica is being rebuilt' : `${missing.join(', ')} is not available`;
      return `would leave shard ${name} with ${left} of ${voters.length}, no majority: ${cause}`;
    }
  }
  return undefined;
}

/**
 * The data of an unavailable member may only be unmounted, and its replacement would bar them for ever. So it is needed by every shard
 * that has no majority without it, before or after its move. The store applies the same rule to a member that joins by name.
 */
export function shardLossWithout(layout: ShardLayout, member: string): DataLoss | undefined {
  for (const shard of shardsIn(layout).filter(({ members, move }) => members.includes(member) || move?.to === member)) {
    const { name, members, unavailable } = shard;
    const recover = `reknit keyspace recover ${name.split('/')[0]}`;
    const missing = shard.move?.unreachable === true ? [...unavailable, shard.move.to] : unavailable;
    const isLost = voterSetsOf(shard).some(
      (voters) => voters.filter((each) => missing.includes(each)).length * 2 >= voters.length,
    );
    const orReturn = `(if its data can return, put them back and run  reknit restart ${member} )`;
    if (unavailable.length === members.length)
      return {
        text: `could lose the last replica of shard ${name}, which has none available ${orReturn}`,
        next: `${recover} --from backup`,
      };
    if (missing.includes(member) && isLost)
      return { text: `would give up a replica without which shard ${name} has no majority ${orReturn}`, next: recover };
    if (missing.includes(member) || !members.includes(member)) continue;
    if (members.length === 1)
      return { text: `would lose the keys of shard ${name}, which has no other replica`, next: `reknit member drain ${member}` };
    if (isDown(shard) && lacksMajority(shard)) return { text: `would lose what is left of shard ${name}`, next: recover };
  }
  return undefined;
}
