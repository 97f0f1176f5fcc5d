// Chooses members for replicas, by the ring and by the weights and failure domains in the table. All functions are pure.
// No choice puts two replicas of a shard into one domain. If no domain is left, the replica stays where it is, unless its member has forked.
import type { NodeId } from '@reknit/consensus';
import { type BoundedMove, movesAfterJoin, movesAfterLoss, type RebalancePolicy, Ring } from '@reknit/hashring';
import {
  allReplicas,
  DEFAULT_PLACEMENT,
  type KeyspaceRecord,
  membersOf,
  type Placement,
  replicasAfter,
  roomIn,
  type ShardTable,
  shardWithId,
} from './table.js';

/** A member's state, as its last pulse gives it. */
export interface MemberReport {
  readonly placement: Placement;
  /** Its disk has enough free space. */
  readonly hasRoom: boolean;
}

/** Returns undefined while the member is not linked. */
export type ReportOf = (member: NodeId) => MemberReport | undefined;

export interface WantedMove {
  readonly keyspace: KeyspaceRecord;
  readonly index: number;
  /** It is undefined if the shard lacks a replica. */
  readonly from: NodeId | undefined;
  readonly to: NodeId;
}

/** The members that may keep their replicas, and whether each may get more. */
export interface Candidates {
  readonly usable: readonly NodeId[];
  accepts(member: NodeId, keyspace: KeyspaceRecord): boolean;
}

export const placementIn = ({ placements }: ShardTable, id: NodeId): Placement =>
  placements.find(({ member }) => member === id) ?? DEFAULT_PLACEMENT;

/** No declared name has a space. */
const domainOf = (table: ShardTable, member: NodeId): string => placementIn(table, member).domain ?? `member ${member}`;

export const countDomains = (table: ShardTable, members: readonly NodeId[]): number =>
  new Set(members.map((member) => domainOf(table, member))).size;

/** The weights are scaled down, because each unit costs points on the ring. */
export function ringOf(table: ShardTable, members: readonly NodeId[]): Ring {
  const weightOf = (id: NodeId): number => placementIn(table, id).weight;
  const heaviest = Math.max(...members.map(weightOf));
  return new Ring(members.map((id) => ({ id, weight: weightOf(id) / heaviest, domain: [domainOf(table, id)] })));
}

/** Records what the members declare now. Returns the same table if nothing has changed. */
export function withPlacements(table: ShardTable, members: readonly NodeId[], reportOf: ReportOf): ShardTable {
  const declared = members.map((member) => ({ ...(reportOf(member)?.placement ?? placementIn(table, member)), member }));
  const changed = declared.filter((each) => !isEqual(each, placementIn(table, each.member))).map(({ member }) => member);
  if (changed.length === 0 && table.placements.every(({ member }) => members.includes(member))) return table;
  // A new member only takes its share. After the change of any other, every member may have a share to take.
  const keyspaces = table.keyspaces.map((keyspace) => {
    const known = [...keyspace.balancedOver, ...keyspace.shards.flatMap((shard) => membersOf(allReplicas(shard)))];
    return changed.some((member) => known.includes(member)) ? { ...keyspace, balancedOver: [] } : keyspace;
  });
  return { ...table, keyspaces, placements: declared.filter((each) => !isEqual(each, DEFAULT_PLACEMENT)) };
}

const isEqual = (left: Placement, right: Placement): boolean => left.weight === right.weight && left.domain === right.domain;

/** Returns the moves that replace replicas which are missing, or lie on members that are not usable. */
export function wantedRepairs(table: ShardTable, candidates: Candidates): readonly WantedMove[] {
  const { usable } = candidates;
  const planned: WantedMove[] = [];
  for (const keyspace of usable.length === 0 ? [] : table.keyspaces) {
    const holders = holdersOf(keyspace);
    if ([...holders.values()].flat().every((member) => usable.includes(member))) continue;
    const moves = movesAfterLoss(ringOf(table, usable), holders, policyOf(table, keyspace, candidates, planned));
    // If there are too few targets, a drained member waits, because its replica still works.
    const isDraining = (member: NodeId): number => Number(table.draining.includes(member));
    const leaving = (key: string): readonly NodeId[] =>
      holders
        .get(key)!
        .filter((member) => !usable.includes(member))
        .sort((left, right) => isDraining(left) - isDraining(right));
    planned.push(...paired(table, keyspace, moves, leaving));
  }
  return planned;
}

/**
 * Returns the moves that free forked members. The successor of such a member separates replicas that end up in one domain.
 * @param leaving the ids of the shards that each member wants to hand over
 */
export function wantedHandOvers(
  table: ShardTable,
  { usable, accepts }: Candidates,
  leaving: ReadonlyMap<NodeId, readonly number[]>,
): readonly WantedMove[] {
  const room = roomIn(table);
  return [...leaving].flatMap(([from, ids]) =>
    ids.flatMap((id) => {
      const placed = shardWithId(table, id);
      const holders = membersOf(placed?.shard.replicas ?? []);
      if (placed === undefined || !holders.includes(from)) return [];
      const { keyspace, index } = placed;
      const others = holders.filter((member) => member !== from);
      const domainsWith = (member: NodeId): number => countDomains(table, [...others, member]);
      const [to] = usable
        .filter((member) => !holders.includes(member) && accepts(member, keyspace) && room(member) > 0)
        .sort((left, right) => domainsWith(right) - domainsWith(left) || room(right) - room(left));
      return to === undefined ? [] : { keyspace, index, from, to };
    }),
  );
}

/** Returns the moves that give new, returned and changed members their share, and that separate replicas of one domain. */
export function wantedShares(table: ShardTable, candidates: Candidates): readonly WantedMove[] {
  return table.keyspaces.flatMap((keyspace) => {
    const joined = candidates.usable.filter((member) => !keyspace.balancedOver.includes(member));
    if (joined.length === 0) return [];
    const ring = ringOf(table, candidates.usable);
    const moves = movesAfterJoin(ring, holdersOf(keyspace), policyOf(table, keyspace, candidates, []), joined);
    return paired(table, keyspace, moves, (key) => moves.filter((move) => move.key === key).map(({ from }) => from as NodeId));
  });
}

/** Stands for a replica that a shard lacks. No ring has this member. */
const MISSING = '' as NodeId;

/** Moves that are under way count as done. */
function holdersOf({ name, shards, replicas }: KeyspaceRecord): ReadonlyMap<string, readonly NodeId[]> {
  return new Map(
    shards.map((shard, index) => {
      const members = membersOf(shard.move?.cancelled === true ? shard.replicas : replicasAfter(shard));
      return [`${name}/${index}`, Array.from({ length: replicas }, (_, at) => members[at] ?? MISSING)];
    }),
  );
}

/** @param planned the moves of other keyspaces, which take room too */
function policyOf(
  table: ShardTable,
  keyspace: KeyspaceRecord,
  { accepts }: Candidates,
  planned: readonly WantedMove[],
): RebalancePolicy {
  const room = roomIn(table);
  const coming = (member: string): number => planned.filter(({ to }) => to === member).length;
  return {
    replicas: keyspace.replicas,
    room: (member) => (accepts(member as NodeId, keyspace) ? room(member) - coming(member) : 0),
  };
}

/**
 * A shard does one move at a time. So each target replaces the leaving replica of its own domain, if there is one. Otherwise that
 * domain would hold two voters between the moves.
 */
function paired(
  table: ShardTable,
  keyspace: KeyspaceRecord,
  moves: readonly BoundedMove[],
  leaving: (key: string) => readonly NodeId[],
): readonly WantedMove[] {
  return [...new Set(moves.map(({ key }) => key))].flatMap((key) => {
    // The ring returns the ids that it was given.
    const targets = moves.filter((move) => move.key === key).map(({ to }) => to as NodeId);
    const sources = leaving(key);
    const neighbours = targets.map((to) => sources.find((from) => domainOf(table, from) === domainOf(table, to)));
    const others = sources.filter((from) => !neighbours.includes(from));
    return targets.map((to, at) => {
      const from = neighbours[at] ?? others.shift();
      return { keyspace, index: Number(key.slice(keyspace.name.length + 1)), from: from === MISSING ? undefined : from, to };
    });
  });
}
