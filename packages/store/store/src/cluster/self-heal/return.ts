// If so many disks go back that a keyspace loses its majority to the quarantine, no successor can ever be admitted. All members are then
// asked, and one quarantined member at a time returns with its data. Every majority of that keyspace needs all who stayed, so none of
// their writes is lost. All functions are pure.
import type { NodeId } from '@reknit/consensus';
import { voterIds } from '../../configuration/plans.js';
import type { Configuration } from '../../configuration/record.js';
import { membersOf, shardsOf } from '../../shards/table.js';
import { tableOf } from '../../shards/table-changes.js';
import type { Contents } from './directory.js';
import type { AskedPeer } from './inquiry.js';

/**
 * Returns the incarnations of the silent voters of all groups that have no majority without them.
 * @param isStranded tells of a shard that elects nobody, so that its real voters may be fewer than the table shows
 */
export function neededMembers(
  now: Configuration | undefined,
  answers: (member: NodeId) => boolean,
  isStranded: (shard: number) => boolean,
): readonly string[] {
  if (now === undefined) return [];
  const lacksMajority = (voters: readonly NodeId[]): boolean => voters.filter(answers).length <= voters.length / 2;
  const shards = [...shardsOf(tableOf(now))].filter(
    ({ shard }) => isStranded(shard.id) || lacksMajority(membersOf(shard.replicas)),
  );
  const lost = [...[voterIds(now.members)].filter(lacksMajority), ...shards.map(({ shard }) => membersOf(shard.replicas))];
  const needed = now.members.filter(({ id }) => !answers(id) && lost.some((voters) => voters.includes(id)));
  return needed.flatMap(({ incarnation }) => incarnation ?? []);
}

/** @param peers all other members that are configured */
export function mustReturn({ identity, genesis, outAs }: Contents, peers: readonly AskedPeer[]): boolean {
  const heard = peers.flatMap(({ name, answer }) => (typeof answer === 'string' ? [] : { name, ...answer }));
  if (outAs !== 'quarantined' || identity === undefined || heard.length < peers.length) return false;
  if (heard.some((peer) => peer.genesis?.branch !== genesis?.branch)) return false;
  // A member that is out for another reason, such as a lost disk, may have held the only copy of a write. A person decides then.
  const isRemoved = (id: string): boolean => heard.some(({ removed }) => removed.includes(id));
  const running = heard.filter((peer) => peer.outAs === undefined && !isRemoved(peer.nodeId));
  if (!running.every(({ living }) => running.every(({ name }) => living.includes(name)))) return false;
  const isNeeded = (incarnation: string): boolean => running.some(({ needed }) => needed.includes(incarnation));
  const goesFirst = heard.some((peer) => peer.outAs === 'quarantined' && isNeeded(peer.incarnation) && peer.name < identity.name);
  return isNeeded(identity.incarnation) && !goesFirst;
}
