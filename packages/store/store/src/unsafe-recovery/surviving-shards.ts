// An unsafe recovery gives up all other members, and with them the majority of every shard. Each shard goes on from the survivor's
// replica, as shards/survivor.ts does it after the start. A shard of which the survivor has none stays lost until it is recovered.
import type { NodeId } from '@reknit/consensus';
import type { GroupId, Wal } from '@reknit/wal';
import { continuedBy, type IssuedRevisions, nextRevision } from '../shards/succession.js';
import { awaitsTakeOver } from '../shards/survivor.js';
import { type ReplicaRecord, type ShardRecord, type ShardTable, withShards } from '../shards/table.js';

export interface HeldShards {
  readonly keyspace: string;
  /** The indexes of the shards of which this member has a sound replica, and those of the others. */
  readonly kept: readonly number[];
  readonly lacking: readonly number[];
}

const soundReplica = ({ replicas, opensAt }: ShardRecord, self: NodeId): ReplicaRecord | undefined =>
  replicas.find(({ member, damaged }) => member === self && damaged !== true && opensAt === undefined);

export const heldShards = (table: ShardTable, self: NodeId): readonly HeldShards[] =>
  table.keyspaces.map(({ name, shards }) => {
    const kept = [...shards.keys()].filter((index) => soundReplica(shards[index]!, self) !== undefined);
    return { keyspace: name, kept, lacking: [...shards.keys()].filter((index) => !kept.includes(index)) };
  });

export function describeShardLoss({ keyspace, kept, lacking }: HeldShards, survivor: string): string {
  const held = `${keyspace}: ${kept.length} of ${kept.length + lacking.length} shards continue from ${survivor}, and lose what only others held`;
  if (lacking.length === 0) return held;
  return `${held}; the others (${lacking.join(', ')}) lose all their data, and stay down until  reknit keyspace recover ${keyspace} --from backup`;
}

interface Survival {
  readonly self: NodeId;
  readonly wal: Wal;
  /** The branch that ends. */
  readonly branch: string;
  readonly issued: IssuedRevisions;
}

export function tableOfSurvivor(table: ShardTable, { self, wal, branch, issued }: Survival): ShardTable {
  const revision = nextRevision(table, issued);
  let { nextId } = table;
  const continued = withShards(table, (shard) => {
    const replica = soundReplica(shard, self);
    const log = replica && wal.groups.get(replica.id as GroupId);
    if (replica === undefined || log === undefined || awaitsTakeOver(wal, shard, replica)) return shard;
    return continuedBy(shard, { ...replica, epoch: log.identity.epoch }, { id: nextId++, revision });
  });
  // The lost members may have known of further keyspaces.
  return { ...continued, nextId, draining: [], formerNames: undefined, lastJump: revision, branch: table.branch ?? branch };
}
