// Decides which moves begin and which are cancelled. It is a pure function that the leader of `_system` applies again and again, so
// a new leader needs nothing from the old one. No decision here can lose data: moves.ts makes each move safe.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Configuration } from '../configuration/record.js';
import type { CopiesAllowed } from './failed-copies.js';
import {
  type Candidates,
  type ReportOf,
  type WantedMove,
  wantedHandOvers,
  wantedRepairs,
  wantedShares,
  withPlacements,
} from './placement.js';
import {
  isSame,
  type KeyspaceRecord,
  type Move,
  replicasAfter,
  type ShardRecord,
  type ShardTable,
  shardsOf,
  withShards,
} from './table.js';
import { eligibleMembers, hasMajority, tableOf } from './table-changes.js';

/** A move is cancelled once its target has been unreachable for this long, because it blocks every other move of its shard. */
const TARGET_SILENT_MAX: Millis = 30_000;

export interface RebalancerView {
  /** The replicas of a member that has been unreachable for this long are rebuilt. */
  readonly rebuildAfter: Millis;
  /** Returns how long a member has been unreachable, or undefined if it is reachable. */
  silentFor(member: NodeId): Millis | undefined;
  readonly reportOf: ReportOf;
  /** The members with a forked history, each with the ids of the shards that keep it from leaving. */
  readonly leaving?: ReadonlyMap<NodeId, readonly number[]>;
  /** Without it, no copy has failed. */
  copiesAllowed?(member: NodeId, keyspace: KeyspaceRecord): CopiesAllowed;
}

/** Returns the same table if nothing is to be done. */
export function rebalance(configuration: Configuration, view: RebalancerView): ShardTable {
  const candidates = candidatesOf(configuration, view);
  const { usable } = candidates;
  const members = configuration.members.map(({ id }) => id);
  const current = withPlacements(forgetRemoved(configuration), members, view.reportOf);
  const table = withShards(current, (shard) => cancelIfHopeless(shard, usable, view));
  if (table.held) return table;
  const starter = new MoveStarter(configuration, table, view);
  for (const { shard } of shardsOf(table)) starter.dropDamaged(shard);
  // Lost replicas go first, then those of drained members. New members get their share when both are done.
  const isDrain = ({ from }: WantedMove): number =>
    Number(from !== undefined && view.silentFor(from) === undefined && table.draining.includes(from));
  for (const repair of wantedRepairs(table, candidates).toSorted((left, right) => isDrain(left) - isDrain(right)))
    starter.copy(repair);
  for (const handOver of wantedHandOvers(table, candidates, view.leaving ?? new Map())) starter.copy(handOver);
  const shares = starter.isRepairing(usable) ? undefined : wantedShares(table, candidates);
  for (const share of shares ?? []) starter.copy(share);
  for (const { shard } of shardsOf(table)) starter.switchProtocol(shard);
  return noteBalance(starter.table(), candidates, shares);
}

export function candidatesOf(configuration: Configuration, view: RebalancerView): Candidates {
  const eligible = eligibleMembers(configuration, tableOf(configuration));
  const isThere = (member: NodeId): boolean =>
    configuration.members.some(({ id }) => id === member) && (view.silentFor(member) ?? 0) < view.rebuildAfter;
  const lacksReplica = ({ shards, replicas: wanted }: KeyspaceRecord): boolean =>
    shards.some(({ replicas }) => replicas.filter(({ member }) => isThere(member)).length < wanted);
  return {
    usable: eligible.filter(isThere),
    accepts: (member, keyspace) => {
      if (view.silentFor(member) !== undefined || view.reportOf(member)?.hasRoom !== true) return false;
      if (view.leaving?.has(member) === true) return false;
      const allowed = view.copiesAllowed?.(member, keyspace) ?? 'all';
      return allowed === 'all' || (allowed === 'repairs' && lacksReplica(keyspace));
    },
  };
}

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
      : to.damaged === true || !usable.includes(to.member) || isLost(to.member) || view.reportOf(to.member)?.hasRoom === false;
  if (!isHopeless) return shard;
  // No leader acts on a move before its target has opened the replica.
  const isUnknown = to !== undefined && move.opened !== true;
  return { ...shard, move: isUnknown ? undefined : { ...move, cancelled: true } };
}

/** @param shares the moves that new members still want, or undefined if that was not computed */
function noteBalance(table: ShardTable, { usable, accepts }: Candidates, shares: readonly WantedMove[] | undefined): ShardTable {
  const keyspaces = table.keyspaces.map((keyspace) => {
    const isQuiet = keyspace.shards.every((shard) => shard.move === undefined && isPlacedOn(shard, usable));
    const isSettled = isQuiet && shares?.every((share) => share.keyspace.id !== keyspace.id) === true;
    const balancedOver = usable.filter((id) => keyspace.balancedOver.includes(id) || (isSettled && accepts(id, keyspace)));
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
