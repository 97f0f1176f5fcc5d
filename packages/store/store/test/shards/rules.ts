// One scenario for each rule that keeps deleted and re-added replicas apart. Each throws if its rule is broken. The mutation tests
// run them too, so they do not use vitest.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { Envelope, type MemberObserver } from '../../src/index.js';
import { allReplicas, membersOf } from '../../src/shards/table.js';
import { bytes } from '../support/etcd-calls.js';
import type { TestMember } from '../support/test-cluster.js';
import { LEASE_SCENARIOS } from './lease-bounds.js';
import { RECOVERY_SCENARIOS } from './lost-shards.js';
import { ShardedCluster } from './sharded-cluster.js';
import { SLEEP_SCENARIOS } from './sleeping.js';

const KEYS = 8;
/** Every state is flushed within this time. */
const FLUSHED_AFTER = 7000;

const nothing = (): void => undefined;
const UNHEARD: MemberObserver = {
  ...{ started: nothing, installed: nothing, leads: nothing, serves: nothing },
  ...{ stores: nothing, decided: nothing, applied: nothing },
};

function oneShard(members: number, seed: number, observer: Partial<MemberObserver> = {}) {
  const options = { rebuildReplicasAfter: 300_000, observer: { ...UNHEARD, ...observer } };
  const cluster = new ShardedCluster(members, options, seed).create(1);
  cluster.fill(KEYS);
  const [a, b, c] = cluster.holders() as [TestMember, TestMember, TestMember];
  return { cluster, a, b, c, outsider: cluster.outsider() };
}

function drain(cluster: ShardedCluster, from: TestMember, asked: TestMember = from): void {
  cluster.must('Drain', { member: from.name }, asked);
  cluster.until(() => cluster.replica(from) === undefined, `${from.name} has closed its replica`);
}

/** In a cluster of four, the replica can only go back to the member that it came from. */
function sendBack(cluster: ShardedCluster, to: TestMember, from: TestMember): void {
  cluster.must('Drain', { member: to.name, cancel: true });
  cluster.must('Drain', { member: from.name });
}

function isolate(cluster: ShardedCluster, member: TestMember): void {
  for (const { name } of cluster.members) if (name !== member.name) cluster.world.cut(member.name, name);
}

function expectWhole(cluster: ShardedCluster): void {
  cluster.untilQuiet();
  const { epoch, replicas } = cluster.shard();
  const voters = replicas.map(({ member }) => member).sort();
  for (const holder of cluster.holders()) {
    const stage = cluster.replica(holder)?.stage;
    deepEqual([stage?.epoch, stage?.voters], [epoch, voters], `the table says what ${holder.name} has decided`);
  }
  cluster.expectFilled(KEYS);
  cluster.expectNoOrphans();
}

function returnsWithNewIds(seed: number): void {
  const marks = new Map<number, string>();
  const { cluster, a, outsider } = oneShard(4, seed, {
    decided: (group, { index, kind, payload }) => {
      const envelope = group === 'orders/0' && kind === 'normal' ? new Envelope().open(payload) : undefined;
      if (envelope !== undefined) marks.set(index, `${envelope.origin} ${envelope.sequence}`);
    },
  });
  const { id } = cluster.replica(a)!;
  drain(cluster, a);
  sendBack(cluster, a, outsider);
  cluster.until(() => cluster.replica(outsider) === undefined, 'the replica is back');
  ok(cluster.replica(a)!.id > id, 'the replica has a new id');
  equal(cluster.client(a).put({ key: bytes('new') }).failure, undefined);
  equal(new Set(marks.values()).size, KEYS + 1, 'no entry could answer the write of another');
  expectWhole(cluster);
}

function ignoresLateMessages(seed: number): void {
  const { cluster, a, b, c } = oneShard(5, seed);
  isolate(cluster, c);
  cluster.run(3000);
  drain(cluster, a, b);
  // It is still in the first epoch, and asks the old voters for their votes.
  cluster.world.heal(a.name, c.name);
  cluster.run(5000);
  cluster.world.heal();
  cluster.run(3000);
  expectWhole(cluster);
}

function ignoresReplayedTables(seed: number): void {
  let opened = 0;
  const { cluster, a } = oneShard(4, seed, { started: (group) => void (opened += Number(group === 'orders/0')) });
  cluster.run(FLUSHED_AFTER);
  const system = a.member.group('_system')!;
  // The state of `_system` must not be flushed again before the restart.
  cluster.client(a, '_system').put({ key: bytes('flushed') });
  cluster.until(() => system.space.flushed.index === system.space.applied.index, '_system is flushed');
  drain(cluster, a);
  cluster.run(20);
  ok(system.space.flushed.index < system.space.applied.index);
  a.machine.kill();
  a.start();
  expectWhole(cluster);
  equal(opened, 4, 'only the founders and the target have opened a replica');
}

function returnsAsLearner(seed: number): void {
  const { cluster, a, outsider } = oneShard(4, seed);
  drain(cluster, a);
  sendBack(cluster, a, outsider);
  cluster.until(() => cluster.replica(a) !== undefined, 'the founder opens a new replica');
  const { epoch, role } = cluster.replica(a)!.status;
  deepEqual({ epoch, role }, { epoch: 1, role: 'learner' });
  expectWhole(cluster);
}

function cancelsTooLate(seed: number): void {
  const { cluster, a, b } = oneShard(5, seed);
  cluster.must('Drain', { member: b.name });
  cluster.until(() => cluster.replica(a)!.status.epoch === 2, 'the stop-sign is decided');
  cluster.must('Drain', { member: cluster.shard().move?.to?.member });
  cluster.until(() => {
    const listed = membersOf(allReplicas(cluster.shard()));
    ok(
      cluster.replica(a)!.status.stage.voters.every((voter) => listed.includes(voter)),
      'the table drops no voter',
    );
    return cluster.shard().epoch === 3;
  }, 'the replica has moved on');
  expectWhole(cluster);
}

function completesDeletion(seed: number): void {
  const { cluster, a } = oneShard(4, seed);
  const { id } = cluster.replica(a)!;
  const { wal } = a.member;
  const dropGroup = wal.dropGroup.bind(wal);
  // The process ends at the moment when the log's deletion is durable.
  wal.dropGroup = (group) => dropGroup(group, () => a.machine.kill());
  cluster.must('Drain', { member: a.name });
  cluster.until(() => !a.up, 'the log is dropped');
  ok(a.states.includes(`replica-${id}`), 'the state outlives the log');
  a.start();
  expectWhole(cluster);
}

function replacesDamagedReplica(seed: number): void {
  const { cluster, b } = oneShard(3, seed);
  const count = () => cluster.client(b).range({ key: bytes('key'), rangeEnd: bytes('kez') });
  cluster.run(FLUSHED_AFTER);
  const { id } = cluster.replica(b)!;
  b.changeStored(`replica-${id}`, 'key3');
  match(count().failure?.message ?? '', /damaged/);
  cluster.until(() => (cluster.replica(b)?.id ?? id) !== id, 'the member has a new replica');
  equal(cluster.replica(b)!.status.role, 'learner');
  expectWhole(cluster);
  deepEqual([count().value?.count, b.member.damage], [KEYS, []]);
}

function relaysWriteOnce(seed: number): void {
  const { cluster, a, outsider } = oneShard(5, seed);
  const [client, key] = [cluster.client(outsider), bytes('once')];
  const { revision } = cluster.replica(a)!.space;
  const put = client.raw('KV/Put', encodePutRequest(createPutRequest({ key })));
  while (cluster.replica(a)!.space.revision === revision) cluster.world.step();
  cluster.world.cut(a.name, outsider.name);
  equal(client.range({ key }).value?.kvs[0]?.version, 1, 'a read is repeated at another replica');
  match(cluster.settle(put).failure?.message ?? 'answered', /request timed out/);
  equal(client.range({ key }).value?.kvs[0]?.version, 1);
}

export const SCENARIOS = {
  'a replica that returns has a new id, and marks its writes anew': returnsWithNewIds,
  'a late message creates no replica': ignoresLateMessages,
  'a restart does not follow the tables that it replays': ignoresReplayedTables,
  'a founder returns as a learner': returnsAsLearner,
  'a cancellation after the stop-sign changes nothing': cancelsTooLate,
  'a start completes a deletion': completesDeletion,
  'a damaged replica is removed and copied again, while its member goes on': replacesDamagedReplica,
  'a relayed write is not repeated when its server is lost': relaysWriteOnce,
  ...RECOVERY_SCENARIOS,
  ...SLEEP_SCENARIOS,
  ...LEASE_SCENARIOS,
} as const;
