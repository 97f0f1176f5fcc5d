// Compares two placements of a keyspace, and finds the replicas that moved without need.
import type { ShardDescription } from '@reknit/client';

type Placement = readonly Pick<ShardDescription, 'index' | 'epoch' | 'members'>[];

export interface ReplicaChanges {
  readonly moved: number;
  /** The number of replicas on each member afterwards. */
  readonly replicas: Readonly<Record<string, number>>;
  readonly objections: readonly string[];
}

/** When a member leaves, only its replicas may move. When one joins, replicas may move only to it, and it must get its share. */
export function compareReplicas(before: Placement, after: Placement, member: string, role: 'leaves' | 'joins'): ReplicaChanges {
  const objections: string[] = [];
  const replicas: Record<string, number> = {};
  let moved = 0;
  for (const [at, { index, epoch, members }] of after.entries()) {
    const old = before[at]!.members;
    const gone = old.filter((name) => !members.includes(name));
    const added = members.filter((name) => !old.includes(name));
    moved += added.length;
    for (const name of members) replicas[name] = (replicas[name] ?? 0) + 1;
    if (new Set(members).size !== old.length || (role === 'leaves' ? gone : added).some((name) => name !== member))
      objections.push(`shard ${index} went from ${old.join(', ')} to ${members.join(', ')}, although only ${member} ${role}`);
    // Each move ends an epoch, so this finds a replica that went somewhere else first, or came back.
    const moves = epoch - before[at]!.epoch;
    if (moves > added.length) objections.push(`shard ${index} took ${moves} moves instead of ${added.length}`);
  }
  const share = after.flatMap(({ members }) => members).length / new Set([...Object.keys(replicas), member]).size;
  const held = replicas[member] ?? 0;
  if (role === 'leaves' ? held > 0 : Math.abs(held - share) >= 1)
    objections.push(`${member} ${role}, and holds ${held} replicas`);
  return { moved, replicas, objections };
}
