// Decides which moves begin and which are cancelled. It is a pure function that the leader of `_system` applies again and again, so
// a new leader needs nothing from the old one. No decision here can lose data: moves.ts makes each move safe.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { movesAfterJoin, movesAfterLoss } from '@reknit/hashring';
import type { Configuration } from '../configuration/record.js';
import {
  isSame,
  type KeyspaceRecord,
  type Move,
  membersOf,
  replicasAfter,
  roomIn,
  type ShardRecord,
  type ShardTable,
  shardsOf,
  withShards,
} from './table.js';
import { eligibleMembers, hasMajority, ringOf, tableOf } from './table-changes.js';

/** A move is cancelled once its target has been unreachable for this long, because it blocks every other move of its shard. */
const TARGET_SILENT_MAX: Millis = 30_000;

export interface RebalancerView {
  /** The replicas of a member that has been unreachable for this long are rebuilt. */
  readonly rebuildAfter: Millis;
  /** Returns how long a member has been unreachable, or undefined if it is reachable. */
  silentFor(member: NodeId): Millis | undefined;
  /** Tells whether a member is reachable and has space on its disk. */
  accepts(member: NodeId): boolean;
}

export interface WantedMove {
  readonly keyspace: KeyspaceRecord;
  readonly index: number;
  readonly from: NodeId | undefined;
  readonly to: NodeId;
}

/** Returns the same table if nothing is to be done. */
export function rebalance(configuration: Configuration, view: RebalancerView): ShardTable {
  const usable = usableMembers(configuration, view);
  const table = withShards(forgetRemoved(configuration), (shard) => cancelIfHopeless(shard, usable, view));
  if (table.held) return table;
  const repairs = wantedRepairs(table, usable, view);
  const starter = new MoveStarter(configuration, table, view);
  for (const { shard } of shardsOf(table)) starter.dropDamaged(shard);
  for (const repair of repairs) starter.copy(repair);
  // Repairs go first, and get all the bandwidth.
  const shares = starter.isRepairing(usable) ? undefined : wantedShares(table, usable, view);
  for (const share of shares ?? []) starter.copy(share);
  for (const { shard } of shardsOf(table)) starter.switchProtocol(shard);
  return noteBalance(starter.table(), usable, shares, view);
}

export function usableMembers(configuration: Configuration, view: RebalancerView): readonly NodeId[] {
  const eligible = eligibleMembers(configuration, tableOf(configuration));
  return eligible.filter((member) => (view.silentFor(member) ?? 0) < view.rebuildAfter);
}

/** Returns the moves that replace replicas which are missing, or lie on members that are not usable. */
export function wantedRepairs(table: ShardTable, usable: readonly NodeId[], view: RebalancerView): readonly WantedMove[] {
  return table.keyspaces.flatMap((keyspace) => {
    const placement = placementOf(keyspace);
    const isWhole = [...placement.values()].flat().every((member) => usable.includes(member));
    if (isWhole || usable.length === 0) return [];
    const moves = movesAfterLoss(ringOf(usable), placement, policyOf(table, keyspace, view));
    return moves.map((move) => wanted(keyspace, move));
  });
}

/** Returns the moves that give new and returned members their share. */
function wantedShares(table: ShardTable, usable: readonly NodeId[], view: RebalancerView): readonly WantedMove[] {
  return table.keyspaces.flatMap((keyspace) => {
    const joined = usable.filter((member) => !keyspace.balancedOver.includes(member));
    if (joined.length === 0) return [];
    const moves = movesAfterJoin(ringOf(usable), placementOf(keyspace), policyOf(table, keyspace, view), joined);
    return moves.map((move) => wanted(keyspace, move));
  });
}

/** Stands in the placement for a replica that a shard lacks. No ring has this member. */
const MISSING = '' as NodeId;

/** Moves that are under way count as done. */
function placementOf({ name, shards, replicas }: KeyspaceRecord): ReadonlyMap<string, readonly NodeId[]> {
  return new Map(
    shards.map((shard, index) => {
      const members = membersOf(shard.move?.cancelled === true ? shard.replicas : replicasAfter(shard));
      return [`${name}/${index}`, Array.from({ length: replicas }, (_, at) => members[at] ?? MISSING)];
    }),
  );
}

function policyOf(table: ShardTable, { replicas }: KeyspaceRecord, view: RebalancerView) {
  const room = roomIn(table);
  return { replicas, room: (member: string): number => (view.accepts(member as NodeId) ? room(member) : 0) };
}

const wanted = (
  keyspace: KeyspaceRecord,
  { key, from, to }: { key: string; from?: string | undefined; to?: string | undefined },
): WantedMove => ({
  keyspace,
  index: Number(key.slice(keyspace.name.length + 1)),
  // The ring returns the ids that it was given.
  from: from === MISSING ? undefined : (from as NodeId),
  to: to as NodeId,
});

/** A removed member never returns, so nothing waits for it. */
function forgetRemoved(configuration: Configuration): ShardTable {
  const table = tableOf(configuration);
  const exists = (id: NodeId): boolean => configuration.members.some((member) => member.id === id);
  const draining = table.draining.filter(exists);
  const deleted = table.deleted.filter(({ holders }) => holders.some(exists));
  return isSame(draining, table.draining) && isSame(deleted, table.deleted) ? table : { ...table, draining, deleted };
}

function cancelIfHopeless(shard: ShardRecord, usable: readonly NodeId[], view: RebalancerView): ShardRecord {
  const { move } = shard;
  if (move === undefined || move.cancelled === true) return shard;
  const isLost = (member: NodeId): boolean => (view.silentFor(member) ?? 0) >= Math.min(TARGET_SILENT_MAX, view.rebuildAfter);
  const { to } = move;
  const isHopeless =
    to === undefined
      ? !hasMajority(replicasAfter(shard), (member) => !isLost(member))
      : to.damaged === true || !usable.includes(to.member) || isLost(to.member);
  if (!isHopeless) return shard;
  // No leader acts on a move before its target has opened the replica.
  const isUnknown = to !== undefined && move.opened !== true;
  return { ...shard, move: isUnknown ? undefined : { ...move, cancelled: true } };
}

/** @param shares the moves that new members still want, or undefined if that was not computed */
function noteBalance(
  table: ShardTable,
  usable: readonly NodeId[],
  shares: readonly WantedMove[] | undefined,
  view: RebalancerView,
): ShardTable {
  const keyspaces = table.keyspaces.map((keyspace) => {
    const isQuiet = keyspace.shards.every((shard) => shard.move === undefined && isPlacedOn(shard, usable));
    const isSettled = isQuiet && shares?.every((share) => share.keyspace.id !== keyspace.id) === true;
    const balancedOver = usable.filter((id) => keyspace.balancedOver.includes(id) || (isSettled && view.accepts(id)));
    return isSame(balancedOver, keyspace.balancedOver) ? keyspace : { ...keyspace, balancedOver };
  });
  return isSame(keyspaces, table.keyspaces) ? table : { ...table, keyspaces };
}

const isPlacedOn = ({ replicas }: ShardRecord, members: readonly NodeId[]): boolean =>
  replicas.every(({ member }) => members.includes(member));

/** Collects the moves that can begin now: one for each shard, and one copy to each member at a time. */
class MoveStarter {
  readonly #configuration: Configuration;
  readonly #table: ShardTable;
  readonly #reaches: (member: NodeId) => boolean;
  readonly #started = new Map<ShardRecord, Move>();
  readonly #receiving = new Set<NodeId>();
  #nextId: number;

  constructor(configuration: Configuration, table: ShardTable, view: RebalancerView) {
    this.#configuration = configuration;
    this.#table = table;
    this.#reaches = (member) => view.silentFor(member) === undefined;
    this.#nextId = table.nextId;
    for (const { shard } of shardsOf(table))
      if (shard.move?.to !== undefined && this.#isAlive(shard)) this.#receiving.add(shard.move.to.member);
  }

  /** A damaged replica is removed first, so that its own member can get a new copy. */
  dropDamaged(shard: ShardRecord): void {
    const from = shard.replicas.find(({ damaged }) => damaged === true)?.member;
    if (from !== undefined && this.#isFree(shard)) this.#start(shard, { from });
  }

  copy({ keyspace, index, from, to }: WantedMove): void {
    const shard = keyspace.shards[index]!;
    if (!this.#isFree(shard) || this.#receiving.has(to)) return;
    this.#receiving.add(to);
    this.#start(shard, { from, to: { member: to, id: this.#nextId++, addedIn: shard.epoch } });
  }

  switchProtocol(shard: ShardRecord): void {
    if (shard.protocol !== this.#configuration.protocol && this.#isFree(shard)) this.#start(shard, {});
  }

  /** Tells whether a shard that can make progress is replacing a replica. */
  isRepairing(usable: readonly NodeId[]): boolean {
    return [...shardsOf(this.#table)].some(({ shard }) => {
      const move = shard.move ?? this.#started.get(shard);
      return move?.to !== undefined && (move.from === undefined || !usable.includes(move.from)) && this.#isAlive(shard);
    });
  }

  table(): ShardTable {
    if (this.#started.size === 0) return this.#table;
    const withMove = (shard: ShardRecord): ShardRecord =>
      this.#started.has(shard) ? { ...shard, move: this.#started.get(shard) } : shard;
    return { ...withShards(this.#table, withMove), nextId: this.#nextId };
  }

  #isAlive({ replicas }: ShardRecord): boolean {
    return hasMajority(replicas, this.#reaches);
  }

  #isFree(shard: ShardRecord): boolean {
    return shard.move === undefined && !this.#started.has(shard) && this.#isAlive(shard);
  }

  #start(shard: ShardRecord, change: Pick<Move, 'from' | 'to'>): void {
    this.#started.set(shard, { id: this.#nextId++, protocol: this.#configuration.protocol, ...change });
  }
}
