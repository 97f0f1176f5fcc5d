// After disks have gone back to different moments, a shard may go on from another moment than the table. Its own log knows who votes,
// so the table follows the shard. Ordinary moves then bring both to where they should be. All functions are pure.
import type { ConfigurationEpoch, NodeId } from '@reknit/consensus';
import { allReplicas, type Move, membersOf, type ReplicaRecord, replicasAfter, type ShardRecord } from './table.js';

export const planOf = ({ id }: Move, outcome: 'done' | 'cancelled'): string => `move ${id} ${outcome}`;

const areVoters = (replicas: readonly ReplicaRecord[], { voters }: ConfigurationEpoch): boolean =>
  replicas.length === voters.length && membersOf(replicas).every((member) => voters.includes(member));

/** Tells whether the record describes that epoch, or has the move that has led to it. */
export function fits(shard: ShardRecord, stage: ConfigurationEpoch): boolean {
  const { epoch, move, replicas, protocol } = shard;
  // Any move names all voters of the next epoch, and its protocol.
  if (stage.epoch === epoch)
    return move === undefined
      ? areVoters(replicas, stage) && protocol === stage.protocol
      : membersOf(replicas).every((member) => stage.voters.includes(member));
  if (stage.epoch !== epoch + 1 || move === undefined) return false;
  if (stage.plan === planOf(move, 'done')) return areVoters(replicasAfter(shard), stage);
  return stage.plan === planOf(move, 'cancelled') && areVoters(replicas, stage);
}

export interface Refit {
  /** The shard's epoch, as a read barrier has shown it. */
  readonly stage: ConfigurationEpoch;
  /** The replica that has passed the barrier. The table may have dropped it. */
  readonly witness: ReplicaRecord;
  /** The replicas of these members could take part in no move. */
  readonly removed: readonly NodeId[];
  readonly unusedId: number;
}

/** Keeps the replicas that are known to vote in that epoch. A move then ends the votes of all others. */
export function refitted(shard: ShardRecord, { stage, witness, removed, unusedId }: Refit): ShardRecord {
  const { epoch, protocol, voters } = stage;
  const listed = allReplicas(shard).filter(({ member, id }) => member !== witness.member || id === witness.id);
  const known = membersOf(listed).includes(witness.member) ? listed : [...listed, witness];
  const replicas = known.filter(
    ({ member, addedIn = 0 }) => voters.includes(member) && addedIn < epoch && !removed.includes(member),
  );
  return { ...shard, epoch, protocol, replicas, move: areVoters(replicas, stage) ? undefined : { id: unusedId, protocol } };
}
