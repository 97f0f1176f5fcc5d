// A member that starts reads its leases over many turns of the event loop.
import { createLeaseGrantRequest, encodeLeaseGrantRequest } from '@reknit/etcd-api';
import { afterEach, expect, test, vi } from 'vitest';
import { LeaseTable } from '../../../../mvcc/src/leases/lease-table.js';
import { restore, snapshotOf } from '../../restore/support.js';
import { ShardedCluster } from '../../shards/sharded-cluster.js';
import { TestCluster, type TestMember } from '../../support/test-cluster.js';

const LEASES = 12_000;
/** A turn runs at most eight slices of 500 rows. */
const PER_TURN_MAX = 4000;

afterEach(() => void vi.restoreAllMocks());

function clusterWithLeases(keyspace: string): ShardedCluster {
  const cluster = new ShardedCluster(1, { snapshotCount: 100, catchupEntries: 5 }).create(1, 1);
  const member = cluster.members[0]!;
  const metadata = keyspace === 'default' ? {} : { 'reknit-keyspace': keyspace };
  cluster.until(() => groupOf(member, keyspace)?.hasLeader === true, 'the keyspace has a leader');
  for (let first = 1; first <= LEASES; first += 1000) {
    const requests = Array.from({ length: 1000 }, (_, at) => createLeaseGrantRequest({ ID: BigInt(first + at), TTL: 9000 }));
    const answers = requests.map((each) =>
      member.call('/etcdserverpb.Lease/LeaseGrant', encodeLeaseGrantRequest(each), { metadata }),
    );
    cluster.until(() => answers.every(({ settled }) => settled), 'the leases are granted');
  }
  const group = groupOf(member, keyspace)!;
  group.flush();
  cluster.until(() => group.space.flushed.index === group.space.applied.index, 'the leases are stored', 120_000);
  return cluster;
}

const groupOf = ({ member }: TestMember, keyspace: string) =>
  [...member.groups, ...member.replicas].find(({ name }) => name === keyspace);

/** Starts the member, and returns the number of leases that it has read in each turn. */
function startCounting(cluster: TestCluster, member: TestMember): number[] {
  const restored = vi.spyOn(LeaseTable.prototype, 'restore');
  const counts: number[] = [];
  const count = (): void => {
    counts.push(restored.mock.calls.length);
    restored.mockClear();
    if (!member.member.started) member.member.runtime.clock.soon(count);
  };
  member.start();
  count();
  cluster.until(() => member.ready, 'the member is ready');
  return counts;
}

function expectBounded(counts: readonly number[]): void {
  expect(counts.reduce((sum, count) => sum + count)).toBe(LEASES);
  expect(Math.max(...counts)).toBeLessThanOrEqual(PER_TURN_MAX);
}

test.each(['default', 'orders/0'])('a restart reads a bounded number of the leases of %s in one turn', (keyspace) => {
  const cluster = clusterWithLeases(keyspace);
  const member = cluster.members[0]!;
  member.machine.kill();
  expectBounded(startCounting(cluster, member));
  expect(groupOf(member, keyspace)!.space.leases.size).toBe(LEASES);
});

test('the first start after a restore reads a bounded number of leases in one turn', () => {
  const source = clusterWithLeases('default');
  const cluster = new TestCluster(1);
  const member = cluster.members[0]!;
  restore(cluster, member, snapshotOf(source, source.leader()));
  expectBounded(startCounting(cluster, member));
  expect(groupOf(member, 'default')!.space.leases.size).toBe(LEASES);
});

test('a member that is closed while it reads stops reading, and starts no group', () => {
  const cluster = clusterWithLeases('default');
  const member = cluster.members[0]!;
  member.machine.kill();
  const restored = vi.spyOn(LeaseTable.prototype, 'restore');
  member.start().member.close();
  const read = restored.mock.calls.length;
  cluster.run(1000);
  expect(read).toBeGreaterThan(0);
  expect([restored.mock.calls.length, member.member.started, member.failures]).toEqual([read, false, []]);
});
