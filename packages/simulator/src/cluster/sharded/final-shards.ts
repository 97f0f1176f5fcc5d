// At the end of a run every shard must have all its replicas again, with equal states, and no member may keep anything else.
import { createRangeRequest } from '@reknit/etcd-api';
import { shardOf } from '@reknit/hashring';
import type { Group, ShardTable } from '@reknit/store';
import { hashOf } from '../final-state.js';
import type { SimulatedMember } from '../simulated-member.js';
import type { Violation } from '../violation.js';

type Keyspace = ShardTable['keyspaces'][number];
type Shard = Keyspace['shards'][number];

const EVERYTHING = createRangeRequest({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1), keysOnly: true });

/** Returns the newest table that a running member has. */
export function newestTable(members: readonly SimulatedMember[]): ShardTable | undefined {
  const version = ({ member }: SimulatedMember): number => member?.directory.configuration?.version ?? -1;
  return members.toSorted((left, right) => version(right) - version(left))[0]?.member?.shards.table;
}

export const replicasOf = (members: readonly SimulatedMember[], { id }: Shard): readonly Group[] =>
  members.flatMap(({ member }) => member?.shards.replicas.of(id)?.group ?? []);

export function isWhole(members: readonly SimulatedMember[], { replicas }: Keyspace, shard: Shard): boolean {
  // A member knows of damage a moment before the table does.
  const isDamaged = (replica: Shard['replicas'][number]): boolean =>
    replica.damaged === true ||
    members.some(
      ({ member }) => member?.self.nodeId === replica.member && member.shards.replicas.damageOf(replica) !== undefined,
    );
  return shard.move === undefined && replicasOf(members, shard).length === replicas && !shard.replicas.some(isDamaged);
}

/** Describes the first thing that is not as it should be at the end, if any. @param members those that are not out for good */
export function whyUnsettled(members: readonly SimulatedMember[]): string | undefined {
  const table = newestTable(members);
  if (table === undefined) return 'no member runs';
  for (const keyspace of table.keyspaces) {
    for (const [index, shard] of keyspace.shards.entries()) {
      const groups = replicasOf(members, shard);
      const isEqual = new Set(groups.flatMap(({ space, status }) => [space.applied.index, status.commit])).size === 1;
      if (!isWhole(members, keyspace, shard) || !isEqual || !groups.every(({ hasLeader }) => hasLeader))
        return `${keyspace.name}/${index} is ${JSON.stringify(shard)}; ${members.flatMap((each) => describeReplica(each, shard)).join('; ')}`;
    }
  }
  return members.map((each) => orphanOf(each, table)).find((orphan) => orphan !== undefined);
}

function describeReplica({ name, member }: SimulatedMember, shard: Shard): readonly string[] {
  const group = member?.shards.replicas.of(shard.id)?.group;
  if (group === undefined) return [];
  const { role, epoch, round, commit, progress } = group.status;
  const peers = progress.map(({ id, state, match }) => `${id.slice(0, 4)} ${state} ${match}`).join(', ');
  const self = member?.self.nodeId.slice(0, 4);
  return [`${name} (${self}) ${role} in ${epoch}.${round}, commit ${commit}, applied ${group.space.applied.index} [${peers}]`];
}

function orphanOf(each: SimulatedMember, table: ShardTable): string | undefined {
  const { member, name } = each;
  if (member === undefined) return `${name} is down`;
  const records = table.keyspaces.flatMap(({ shards }) => shards.flatMap(({ replicas }) => replicas));
  const own = records.filter((record) => record.member === member.self.nodeId).map(({ id }) => id);
  const core = Array.from(member.groups, ({ id }): number => id);
  const orphan = [...member.wal.groups.keys(), ...each.replicaDirectories].find((id) => !own.includes(id) && !core.includes(id));
  return orphan === undefined ? undefined : `${name} keeps the log or the directory of replica ${orphan}`;
}

/** A shard is rightly lost if half of its voters were removed or had their data damaged. */
export function hasLostShard(
  table: ShardTable,
  members: readonly SimulatedMember[],
  damaged: SimulatedMember | undefined,
): boolean {
  const intact = members.filter((each) => each !== damaged).map(({ member }) => member?.self.nodeId);
  const isLost = (voters: readonly Shard['replicas'][number][]): boolean =>
    voters.filter(({ member }) => intact.includes(member)).length <= voters.length / 2;
  return table.keyspaces.some(({ shards }) => shards.some(({ replicas }) => isLost(replicas)));
}

/** The members must have settled. */
export function compareReplicas(members: readonly SimulatedMember[], { name, shards }: Keyspace): readonly Violation[] {
  return shards.flatMap((shard, index): readonly Violation[] => {
    const groups = replicasOf(members, shard);
    const hashes = groups.map(({ space }) => hashOf(space));
    if (new Set(hashes).size > 1) return [{ rule: 'equal states', detail: `${name}/${index}: ${hashes.join(', ')}` }];
    const all = groups[0]!.space.range(EVERYTHING);
    const isPlaced = all.ok && all.value.kvs.every(({ key }) => shardOf(key, shards.length) === index);
    return isPlaced ? [] : [{ rule: 'misplaced key', detail: `${name}/${index} holds a key of another shard` }];
  });
}
