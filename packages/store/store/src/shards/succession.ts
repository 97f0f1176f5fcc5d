// Pure functions for the shards that take the place of others: those of a name that was used before, and the successors of lost ones.
// A successor has a new id, so no message of an old replica reaches it. Its revisions lie above all that were issued before.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { revisionAfterRestore } from '../restore/load-snapshot.js';
import { EMPTY_TABLE, type KeyspaceRecord, type ReplicaRecord, type ShardRecord, type ShardTable } from './table.js';

/** The table forgets its former names when they are more than this. Every name then counts as used before. */
const FORMER_NAMES_MAX = 64;

/** What the member that is asked knows about the revisions that may have been issued. */
export interface IssuedRevisions {
  /** The highest one that is known, or 0. */
  readonly highest: number;
  readonly wall: Millis;
}

/** The clock covers the revisions that nobody knows any more, and the fixed distance covers a clock that is behind. */
export const nextRevision = ({ lastJump = 0 }: ShardTable, { highest, wall }: IssuedRevisions): number =>
  Math.max(revisionAfterRestore(0, wall), revisionAfterRestore(Math.max(lastJump, highest), 0));

/** Returns undefined if any name may have been used. */
export const formerNamesOf = (table: ShardTable): readonly string[] | undefined =>
  table.nextId === EMPTY_TABLE.nextId ? [] : table.formerNames;

export function withFormerName({ formerNames }: ShardTable, name: string): readonly string[] | undefined {
  if (formerNames === undefined || formerNames.includes(name)) return formerNames;
  return formerNames.length < FORMER_NAMES_MAX ? [...formerNames, name] : undefined;
}

export function newShard(id: number, protocol: KeyspaceRecord['firstProtocol'], members: readonly NodeId[]): ShardRecord {
  return { id, epoch: 1, protocol, founders: [...members].sort(), replicas: members.map((member) => ({ member, id })) };
}

export interface SurvivingReplica extends ReplicaRecord {
  /** The epoch of its log. */
  readonly epoch: number;
}

/** The survivor keeps its replica, and the rebalancer adds the others. */
export function continuedBy(lost: ShardRecord, replica: SurvivingReplica, next: { id: number; revision: number }): ShardRecord {
  // The state may be one epoch ahead of the log, and the synthetic stop-sign needs an epoch of its own.
  const epoch = Math.max(lost.epoch, replica.epoch) + 3;
  const survivor = { replica: replica.id, epoch, revision: next.revision };
  return { ...lost, id: next.id, epoch, replicas: [{ member: replica.member, id: replica.id }], move: undefined, survivor };
}
