// The shard table says which members hold which shards. It is part of the cluster's record, so it changes by the same
// compare-and-set as the members do, and each member stores it before acting on it. docs/contributing/adr has the numbered rules.
import type { NodeId, ProtocolName } from '@reknit/consensus';

export const SHARDS_MAX: number = 64;
export const REPLICAS_PER_MEMBER_MAX: number = 64;
/** Lower numbers are kept for the groups that every member hosts. */
export const FIRST_ID: number = 16;

export interface ReplicaRecord {
  readonly member: NodeId;
  /** Names the replica's log and directory on its member. A member that gets the shard again gets a new id. */
  readonly id: number;
  /** The epoch in which a move added the replica. It is absent for the shard's first replicas. */
  readonly addedIn?: number | undefined;
  /** Its member cannot use it, and asks for its removal. */
  readonly damaged?: true | undefined;
}

/** One change of a shard's voters, which ends its epoch. With neither `from` nor `to`, only the protocol changes. */
export interface Move {
  readonly id: number;
  readonly from?: NodeId | undefined;
  readonly to?: ReplicaRecord | undefined;
  readonly protocol: ProtocolName;
  /** The target has opened the new replica, and therefore closed any earlier one of this shard. */
  readonly opened?: true | undefined;
  /** Leaders now propose a stop-sign that changes nothing. Whichever stop-sign is decided first counts. */
  readonly cancelled?: true | undefined;
}

export interface ShardRecord {
  /** Addresses the shard's messages. */
  readonly id: number;
  /** During a move the shard itself may be one epoch ahead. */
  readonly epoch: number;
  readonly protocol: ProtocolName;
  /** The voters of the first epoch. */
  readonly founders: readonly NodeId[];
  /** The voters of `epoch`. The first is the preferred leader. */
  readonly replicas: readonly ReplicaRecord[];
  readonly move?: Move | undefined;
  /** The revision of the shard's empty state, if that is not 1. */
  readonly firstRevision?: number | undefined;
  /** It is present while the shard is being filled, and refuses clients. The end of the filling jumps to this revision. */
  readonly opensAt?: number | undefined;
  /** It is present if the shard continues a lost one. */
  readonly survivor?: SurvivorRecord | undefined;
}

/** The replica of a lost shard that goes on alone, in this epoch and from this revision. */
export interface SurvivorRecord {
  readonly replica: number;
  readonly epoch: number;
  readonly revision: number;
}

export interface KeyspaceRecord {
  readonly name: string;
  readonly id: number;
  /** The version of the function that maps keys to shards. */
  readonly hash: number;
  /** The number of replicas that each shard should have. */
  readonly replicas: number;
  /** The protocol of the shards' first epoch. */
  readonly firstProtocol: ProtocolName;
  /** The members that have been given their share. Replicas move to any other without a loss. */
  readonly balancedOver: readonly NodeId[];
  readonly shards: readonly ShardRecord[];
}

/** A deleted keyspace that some members may still serve. Its name is not free until they have closed their replicas. */
export interface DeletedKeyspace {
  readonly name: string;
  readonly id: number;
  readonly holders: readonly NodeId[];
}

/** What a member declares about itself. */
export interface Placement {
  /** Its share of the replicas, relative to the other members. */
  readonly weight: number;
  /** Members of one failure domain may fail together, so they share no shard. A member without one is a domain of its own. */
  readonly domain?: string | undefined;
}

export interface PlacementRecord extends Placement {
  readonly member: NodeId;
}

export const DEFAULT_PLACEMENT: Placement = { weight: 1 };

export interface ShardTable {
  /** Keyspaces, shards, replicas and moves take their ids from this one counter. */
  readonly nextId: number;
  readonly keyspaces: readonly KeyspaceRecord[];
  readonly deleted: readonly DeletedKeyspace[];
  /** These members give their replicas away, and get no new ones. */
  readonly draining: readonly NodeId[];
  /** The last known declarations, apart from those that equal the default. */
  readonly placements: readonly PlacementRecord[];
  /** No move begins while this is set. */
  readonly held: boolean;
  /** The ids of the latest requests, newest last. Repeating one changes nothing. */
  readonly requests: readonly string[];
  /** The names of all deleted keyspaces. It is absent if they are not known. */
  readonly formerNames?: readonly string[] | undefined;
  /** The highest revision that a shard was told to jump to. */
  readonly lastJump?: number | undefined;
  /** The branch of all shards, if an unsafe recovery has given the cluster another. Their new ids separate their histories. */
  readonly branch?: string | undefined;
}

export const EMPTY_TABLE: ShardTable = {
  nextId: FIRST_ID,
  keyspaces: [],
  deleted: [],
  draining: [],
  placements: [],
  held: false,
  requests: [],
};

export interface PlacedShard {
  readonly keyspace: KeyspaceRecord;
  readonly index: number;
  readonly shard: ShardRecord;
  readonly name: `${string}/${number}`;
}

interface TableIndex {
  readonly shards: ReadonlyMap<number, PlacedShard>;
  readonly keyspaces: ReadonlyMap<string, KeyspaceRecord>;
}

const indexes = new WeakMap<ShardTable, TableIndex>();

function indexOf(table: ShardTable): TableIndex {
  const known = indexes.get(table);
  if (known !== undefined) return known;
  const placed = table.keyspaces.flatMap((keyspace) =>
    keyspace.shards.map((shard, index): PlacedShard => ({ keyspace, index, shard, name: `${keyspace.name}/${index}` })),
  );
  const index = {
    shards: new Map(placed.map((each) => [each.shard.id, each])),
    keyspaces: new Map(table.keyspaces.map((keyspace) => [keyspace.name, keyspace])),
  };
  indexes.set(table, index);
  return index;
}

export const shardsOf = (table: ShardTable): Iterable<PlacedShard> => indexOf(table).shards.values();

export const shardWithId = (table: ShardTable, id: number): PlacedShard | undefined => indexOf(table).shards.get(id);

export const keyspaceNamed = (table: ShardTable, name: string): KeyspaceRecord | undefined => indexOf(table).keyspaces.get(name);

/** Returns the shard's voters, and the replica that its move adds. */
export const allReplicas = ({ replicas, move }: ShardRecord): readonly ReplicaRecord[] =>
  move?.to === undefined ? replicas : [...replicas, move.to];

/** Returns the shard's replicas once its move is done. The new replica takes the place of the old one. */
export function replicasAfter({ replicas, move }: ShardRecord): readonly ReplicaRecord[] {
  const added = move?.to === undefined ? [] : [move.to];
  if (move?.from === undefined) return [...replicas, ...added];
  return replicas.flatMap((replica) => (replica.member === move.from ? added : [replica]));
}

export const membersOf = (replicas: readonly ReplicaRecord[]): readonly NodeId[] => replicas.map(({ member }) => member);

/** Returns how many more replicas a member can take. */
export function roomIn(table: ShardTable): (member: string) => number {
  const held = new Map<string, number>();
  for (const { shard } of shardsOf(table))
    for (const { member } of allReplicas(shard)) held.set(member, (held.get(member) ?? 0) + 1);
  return (member) => REPLICAS_PER_MEMBER_MAX - (held.get(member) ?? 0);
}

/** Returns the same table if `change` returns each shard as it is. */
export function withShards(table: ShardTable, change: (shard: ShardRecord) => ShardRecord): ShardTable {
  const keyspaces = table.keyspaces.map((keyspace) => {
    const shards = keyspace.shards.map(change);
    return isSame(shards, keyspace.shards) ? keyspace : { ...keyspace, shards };
  });
  return isSame(keyspaces, table.keyspaces) ? table : { ...table, keyspaces };
}

export const isSame = <T>(left: readonly T[], right: readonly T[]): boolean =>
  left.length === right.length && left.every((item, at) => item === right[at]);

/** Names a replica's directory and notes. */
export const replicaName = (id: number): string => `replica-${id}`;
