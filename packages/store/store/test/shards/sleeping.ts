// One scenario for each rule by which shards sleep and wake. Each throws if its rule is broken. The mutation tests run them too, so
// they do not use vitest.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import type { Group, MemberOptions } from '../../src/index.js';
import { PartKind } from '../../src/peers/frames.js';
import { bytes, text } from '../support/etcd-calls.js';
import { responseOf } from '../support/messages.js';
import type { TestMember } from '../support/test-cluster.js';
import { ShardedCluster } from './sharded-cluster.js';

const ELECTION_TIMEOUT = 1000;
const key = bytes('key');

export const isAsleep = (cluster: ShardedCluster, at: TestMember): boolean => at.member.shards.sleep.has(cluster.replica(at)!);

const isFlushed = ({ space }: Group): boolean => space.flushed.index === space.applied.index;

/** Returns three members whose first shard has slept for several election time-outs. */
export function sleepingShard(seed: number, options: Partial<MemberOptions> = {}, shards = 1) {
  const cluster = new ShardedCluster(3, { rebuildReplicasAfter: 300_000, ...options }, seed).create(shards);
  const [leader, ...followers] = cluster.holders() as [TestMember, TestMember, TestMember];
  equal(cluster.client(leader).put({ key, value: bytes('old') }).failure, undefined);
  const replica = (at: TestMember): Group => cluster.replica(at)!;
  const leads = (at: TestMember): boolean => replica(at).status.role === 'leader';
  const untilAsleep = (): void =>
    cluster.until(() => cluster.up.every((each) => isAsleep(cluster, each)), 'all replicas sleep', 2 * ELECTION_TIMEOUT);
  cluster.run(3 * ELECTION_TIMEOUT);
  untilAsleep();
  ok(leads(leader));
  return { cluster, leader, followers, replica, leads, untilAsleep };
}

function keepsLeader(seed: number): void {
  const { cluster, leader, followers, replica, untilAsleep } = sleepingShard(seed);
  const changes = (): number[] => cluster.members.map((each) => replica(each).leaderChanges);
  const before = changes();
  for (const at of [leader, ...followers]) {
    equal(cluster.client(at).put({ key, value: bytes(at.name) }).failure, undefined);
    untilAsleep();
    cluster.run(3 * ELECTION_TIMEOUT);
    // Only this replica wakes, and its partners send it nothing.
    for (let count = 0; count < 30; count++) {
      replica(at).onPeerTrusted(leader.member.self.nodeId);
      cluster.run(100);
    }
    equal(text(cluster.client(at).range({ key }).value!.kvs[0]!.value), at.name);
    untilAsleep();
    cluster.run(3 * ELECTION_TIMEOUT);
  }
  deepEqual(changes(), before);
}

/** The leader's member and its links stay as they are, so only the lists can tell. */
function losesLeadingReplica(seed: number, lastList: 'arrives' | 'is lost'): void {
  // Other shards keep the member's lists coming, or their absence would wake the followers.
  const { cluster, leader, followers, replica, leads, untilAsleep } = sleepingShard(seed, {}, lastList === 'arrives' ? 3 : 1);
  // The end of a flush would wake the followers too.
  cluster.run(6000);
  cluster.until(() => followers.every((each) => isFlushed(replica(each))), 'the write is flushed');
  untilAsleep();
  if (lastList === 'is lost') {
    for (const { sleep } of followers.map(({ member }) => member.shards)) {
      const onList = sleep.onList.bind(sleep);
      sleep.onList = (from, reader, fresh) => onList(from, reader, fresh && reader.remaining > 0);
    }
  }
  leader.machine.arrive(() => replica(leader).damage.halt('a test has damaged it'));
  // A follower waits up to two time-outs after the last heartbeat, and a split vote is repeated at once.
  cluster.until(() => followers.some(leads), 'another replica leads', 2.2 * ELECTION_TIMEOUT);
}

function expiresLease(seed: number): void {
  const { cluster, leader, followers, replica, untilAsleep } = sleepingShard(seed);
  // The upkeep comes once a second, and these leases end at different moments in between.
  for (const pause of [0, 330, 330]) {
    cluster.run(pause);
    const began = cluster.world.now;
    const { ID } = cluster.client(followers[0]).grant({ TTL: 8 }).value!;
    untilAsleep();
    cluster.run(began + 5000 - cluster.world.now);
    // The flush of the grant comes at a random time, and wakes the shard until the next review.
    cluster.until(() => isAsleep(cluster, leader), 'a lease that is far from its end lets the shard sleep', 300);
    cluster.until(
      () => replica(followers[0]).space.leases.get(ID) === undefined,
      'the lease expires',
      began + 8400 - cluster.world.now,
    );
    ok(cluster.world.now >= began + 8000, 'the lease has lasted for its time to live');
  }
}

function readsNothingStale(seed: number): void {
  const { cluster, leader, followers, leads } = sleepingShard(seed);
  cluster.isolate(leader, 'a-to-b');
  cluster.until(() => followers.some(leads), 'another replica leads', ELECTION_TIMEOUT / 2);
  cluster.isolate(leader);
  equal(cluster.client(followers.find(leads)!).put({ key, value: bytes('new') }).failure, undefined);
  const read = cluster.client(leader).begin('KV/Range', { key });
  cluster.run(2 * ELECTION_TIMEOUT);
  cluster.world.heal();
  equal(text(responseOf('KV/Range', cluster.settle(read).response!).kvs[0]!.value), 'new');
}

function readsNothingStaleInIsolation(seed: number): void {
  const { cluster, leader, followers, leads } = sleepingShard(seed);
  cluster.isolate(leader);
  cluster.until(() => followers.some(leads), 'another replica leads', ELECTION_TIMEOUT / 2);
  equal(cluster.client(followers.find(leads)!).put({ key, value: bytes('new') }).failure, undefined);
  ok(leads(leader), 'the old leader does not know yet');
  const read = cluster.client(leader).begin('KV/Range', { key });
  cluster.until(() => !leads(leader), 'the old leader resigns', ELECTION_TIMEOUT);
  cluster.world.heal();
  equal(text(responseOf('KV/Range', cluster.settle(read).response!).kvs[0]!.value), 'new');
}

/** A leader that runs soon suspects the peers that it does not hear, and wakes. One that stands still is deposed in its sleep. */
function readsNothingStaleAfterStall(seed: number): void {
  const { cluster, leader, followers, leads } = sleepingShard(seed);
  cluster.isolate(leader);
  leader.machine.pause();
  cluster.until(() => followers.some(leads), 'another replica leads', ELECTION_TIMEOUT / 2);
  equal(cluster.client(followers.find(leads)!).put({ key, value: bytes('new') }).failure, undefined);
  ok(leads(leader) && isAsleep(cluster, leader), 'the old leader sleeps, and does not know');
  const read = cluster.client(leader).begin('KV/Range', { key });
  leader.machine.resume();
  cluster.run(2 * ELECTION_TIMEOUT);
  cluster.world.heal();
  equal(text(responseOf('KV/Range', cluster.settle(read).response!).kvs[0]!.value), 'new');
}

function timesOutLostWrite(seed: number): void {
  const { cluster, leader, followers, replica } = sleepingShard(seed);
  const group = replica(leader);
  const onPart = group.onPart.bind(group);
  group.onPart = (from, kind, ...rest) => (kind === PartKind.forward ? undefined : onPart(from, kind, ...rest));
  const put = cluster.client(followers[0]).begin('KV/Put', { key });
  match(cluster.settle(put, group.requestTimeout + 200).failure?.message ?? 'answered', /request timed out/);
}

function flushesAsleep(seed: number): void {
  const { cluster, leader, replica, untilAsleep } = sleepingShard(seed);
  cluster.until(() => isFlushed(replica(leader)), 'the first write is flushed', 8000);
  cluster.client(leader).put({ key });
  untilAsleep();
  ok(!isFlushed(replica(leader)));
  cluster.until(() => cluster.members.map(replica).every(isFlushed), 'the second write is flushed', 8000);
}

function handsOver(seed: number): void {
  const { cluster, leader, followers, replica, leads, untilAsleep } = sleepingShard(seed);
  const { round } = replica(leader).status;
  // The offer is lost, so the leader must go on with timers that are right.
  const group = replica(followers[0]);
  const onPart = group.onPart.bind(group);
  group.onPart = () => undefined;
  leader.machine.arrive(() => replica(leader).transfer(followers[0].member.self.nodeId));
  cluster.run(50);
  group.onPart = onPart;
  ok(leads(leader) && replica(leader).status.round === round, 'the leader stays in office');
  cluster.run(ELECTION_TIMEOUT);
  if (leads(leader)) leader.machine.arrive(() => replica(leader).transfer(followers[0].member.self.nodeId));
  cluster.until(() => leads(followers[0]), 'the follower leads', 100);
  notEqual(replica(followers[0]).status.round, round);
  const returnsBy = cluster.world.now + 15_300;
  untilAsleep();
  cluster.until(() => leads(leader), 'the leadership returns as soon as without sleep', returnsBy - cluster.world.now);
}

export const SLEEP_SCENARIOS = {
  'a shard that wakes keeps its leader': keepsLeader,
  'followers wake when their leader is no longer listed': (seed: number) => losesLeadingReplica(seed, 'arrives'),
  'followers wake when the lists stay away': (seed: number) => losesLeadingReplica(seed, 'is lost'),
  'a lease in a sleeping shard expires on time': expiresLease,
  'a sleeping leader that is not heard serves no stale read': readsNothingStale,
  'a sleeping leader that is cut off serves no stale read': readsNothingStaleInIsolation,
  'a leader that is deposed in its sleep serves no stale read': readsNothingStaleAfterStall,
  'a write that is lost on its way to a sleeping leader times out': timesOutLostWrite,
  'a sleeping shard flushes its state': flushesAsleep,
  'a sleeping leader hands over, and gets its leadership back': handsOver,
} as const;
