// What must hold for `default` and for a shard alike.
import { describe } from 'vitest';
import type { Group, MemberOptions } from '../../src/index.js';
import { ShardedCluster } from '../shards/sharded-cluster.js';
import { callsOf, type EtcdCalls } from './etcd-calls.js';
import { TestCluster, type TestMember } from './test-cluster.js';

export interface TestedKeyspace {
  readonly name: string;
  readonly isShard: boolean;
  /** Starts a cluster in which every member holds the group. */
  start(size: number, options?: Partial<MemberOptions>): TestCluster;
  groupOf(member: TestMember): Group | undefined;
  /** Returns the name of the group's state on that member. */
  stateOf(member: TestMember): string;
  callsOf(cluster: TestCluster, member: TestMember): EtcdCalls;
  leads(member: TestMember): boolean;
  leader(cluster: TestCluster): TestMember;
  follower(cluster: TestCluster): TestMember;
}

function tested(name: string): TestedKeyspace {
  const isShard = name !== 'default';
  const groupOf = (each: TestMember): Group | undefined =>
    each.up ? [...each.member.groups, ...each.member.replicas].find((group) => group.name === name) : undefined;
  const leads = (each: TestMember): boolean => groupOf(each)?.status.role === 'leader';
  return {
    ...{ name, isShard, groupOf, leads },
    start: (size, options) => {
      if (!isShard) return new TestCluster(size, options).started();
      const cluster = new ShardedCluster(size, { rebuildReplicasAfter: 300_000, ...options }).create(1, size);
      cluster.until(() => cluster.members.every((each) => groupOf(each)?.hasLeader), 'the shard has a leader');
      return cluster;
    },
    stateOf: (each) => (isShard ? `replica-${groupOf(each)!.id}` : name),
    callsOf: (cluster, member) => callsOf(cluster, member, isShard ? { 'reknit-keyspace': name } : {}),
    leader: ({ members }) => members.find(leads)!,
    follower: ({ members }) => members.find((each) => groupOf(each)?.status.role === 'follower')!,
  };
}

export const SHARD: TestedKeyspace = tested('orders/0');

/** The same tests once for each kind of group. */
export function describeOverKeyspaces(tests: (keyspace: TestedKeyspace) => void): void {
  describe.each([tested('default'), SHARD])('in $name', (keyspace) => tests(keyspace));
}
