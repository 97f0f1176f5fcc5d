// Lists what a member knows to be wrong with its store, under the recovery engine's names, for agents and metrics.

import type { NodeId } from '@reknit/consensus';
import type { Cluster, ClusterMember } from '../cluster/identity.js';
import type { Group } from '../group/group.js';

export type StoreAlarm = 'nospace' | 'corrupt' | 'rot' | 'lost-write';

export interface StoreSignal {
  readonly alarm: StoreAlarm;
  /** The member that the signal is about, if that is another one. */
  readonly member?: string;
  /** A description for people. */
  readonly detail: string;
  /** The alarm stands in the replicated state, so every member refuses writes. */
  readonly refusesWrites?: true;
  /** The alarm stands in these shards, and concerns no other group. */
  readonly shards?: readonly string[];
}

/** The part of a member from which its signals are read. */
export interface SignalSources {
  readonly self: ClusterMember;
  readonly cluster: Cluster;
  readonly groups: Iterable<Group>;
  readonly replicas?: Iterable<Group>;
  readonly diskSpace: { readonly scarcity: string | undefined };
  readonly damage: readonly string[];
  readonly distrusted: readonly { readonly name: string; readonly detail: string }[];
}

/** An alarm is in every member's state, but is about one member. */
function about({ self, cluster }: SignalSources, raiser: NodeId): Pick<StoreSignal, 'member'> {
  if (raiser === self.nodeId) return {};
  return { member: cluster.members.find(({ nodeId }) => nodeId === raiser)?.name ?? raiser };
}

export function storeSignals(member: SignalSources): readonly StoreSignal[] {
  const signals: StoreSignal[] = [...shardSignals(member)];
  const { scarcity } = member.diskSpace;
  if (scarcity !== undefined) signals.push({ alarm: 'nospace', detail: scarcity });
  const damage = new Set(member.damage);
  for (const { name, alarms, log } of member.groups) {
    // Reads have found this damage. It ends when the log's base passes it, or a peer's copy replaces it.
    if (log.damaged.length > 0) damage.add(describeDamage(name, log.damaged));
    for (const { member: raiser, kind } of alarms.raised) {
      const detail = `the alarm of member ${raiser} stays active in keyspace ${name} until it is disarmed`;
      signals.push({ alarm: kind, ...about(member, raiser), detail, refusesWrites: true });
    }
  }
  for (const detail of damage) signals.push({ alarm: 'rot', detail });
  for (const { name, detail } of member.distrusted) signals.push({ alarm: 'lost-write', member: name, detail });
  return signals;
}

/**
 * An alarm is reported by the member that it names, or by the leader once that member's replica has moved away. CORRUPT is left
 * out: the shard replaces that one replica, whereas an agent would rebuild the whole member.
 */
function shardSignals({ self, replicas = [] }: SignalSources): readonly StoreSignal[] {
  const isOwn = ({ status }: Group, named: NodeId): boolean =>
    status.stage.voters.includes(named) ? named === self.nodeId : status.role === 'leader';
  const shards = [...replicas]
    .filter((group) => group.alarms.raised.some(({ kind, member }) => kind === 'nospace' && isOwn(group, member)))
    .map(({ name }) => name);
  if (shards.length === 0) return [];
  return [{ alarm: 'nospace', detail: `the alarm stays active in ${shards.join(', ')} until it is disarmed`, shards }];
}

/** @param damaged the damaged indexes, at least one */
export const describeDamage = (keyspace: string, damaged: readonly number[]): string =>
  `${damaged.length} entries of the log of keyspace ${keyspace} are damaged on disk, starting at ${damaged[0]}`;
