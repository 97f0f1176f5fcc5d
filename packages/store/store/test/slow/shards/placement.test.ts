// Weights, failure domains and the limits on copies, on whole members.
import { describe, expect, it } from 'vitest';
import type { ShardDescription } from '../../../src/index.js';
import { shardsOf } from '../../../src/shards/table.js';
import { lose, orderFor, untilWhole } from '../../shards/lost-shards.js';
import { keyIn, ShardedCluster } from '../../shards/sharded-cluster.js';
import { bytes } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import type { TestMember } from '../../support/test-cluster.js';

const MIB = 1024 * 1024;
/** The log is so short that a new replica needs a snapshot. */
const SLOW_COPIES = { snapshotCount: 2, catchupEntries: 1, segmentBytes: MIB, copyBytesPerSecond: MIB };

function declare(cluster: ShardedCluster, domains: string): void {
  for (const [at, each] of cluster.members.entries()) {
    each.restart({ placement: { weight: 1, domain: domains[at] } });
  }
  cluster.until(() => cluster.members.every(({ ready }) => ready), 'all members are ready');
  cluster.run(200);
}

/** Puts 2 MiB into each shard. */
function load(cluster: ShardedCluster, shards: number): ShardedCluster {
  for (let index = 0; index < shards; index++)
    for (let at = 0; at < 32; at++) {
      const key = bytes(`{${Buffer.from(keyIn(index, shards))}}${at}`);
      expect(cluster.client(cluster.up[0]!).put({ key, value: new Uint8Array(MIB / 16) }).failure).toBeUndefined();
    }
  cluster.run(7000);
  return cluster;
}

const counts = (cluster: ShardedCluster): readonly number[] => cluster.describe().members.map(({ replicas }) => replicas);

describe('failure domains', () => {
  it('let a lost shard begin anew in the only one that is left, and get their replicas when they return', () => {
    const cluster = new ShardedCluster(5);
    declare(cluster, 'aaabc');
    const lost = cluster.create(1).members.slice(3);
    lose(cluster, lost);
    cluster.must('Recover', orderFor(cluster, 'empty'));
    cluster.fill(4);
    expect(cluster.shard().replicas).toHaveLength(1);
    for (const [at, each] of lost.entries()) each.start({ placement: { weight: 1, domain: 'bc'[at] } });
    untilWhole(cluster);
    cluster.expectFilled(4);
  });

  it('are written nowhere until a keyspace exists, and refuse one with more replicas', () => {
    const cluster = new ShardedCluster(3);
    declare(cluster, 'aab');
    expect(cluster.ask('Create', { name: 'orders' }).failure?.message).toMatch(/need as many failure domains/);
    for (const { member } of cluster.up) expect(member.directory.configuration).not.toHaveProperty('shards');
  });

  it('that are declared later let every shard survive the loss of one', () => {
    const cluster = new ShardedCluster(5).create(5);
    cluster.fill(20);
    declare(cluster, 'aabbc');
    cluster.untilQuiet();
    expect(cluster.describe().members.at(-1)).toEqual({ name: 'n5', weight: 1, domain: 'c', replicas: 5 });
    cluster.expectNoOrphans();
    for (const { machine } of cluster.members.slice(0, 2)) machine.kill();
    cluster.run(10_000);
    cluster.expectFilled(20);
    expect(cluster.table.placements).toHaveLength(5);
  });
});

it('grows from 14 members to 15, by the weight of the new one, and then survives the loss of two', () => {
  const cluster = new ShardedCluster(14).create(16);
  cluster.fill(20);
  expect(cluster.client(cluster.up[0]!).memberAdd(['http://n15:2380']).failure).toBeUndefined();
  const added = cluster.newcomer('n15', { placement: { weight: 2 } }).start();
  cluster.untilQuiet(() => added.ready && [...added.member.replicas].length > 0);
  expect(counts(cluster).toSorted()).toEqual([...Array(14).fill(3), 6]);
  for (const lost of cluster.members.slice(0, 2)) {
    const { nodeId } = lost.member.self;
    lost.machine.kill();
    cluster.untilQuiet(() =>
      [...shardsOf(cluster.table)].every(({ shard }) => shard.replicas.every(({ member }) => member !== nodeId)),
    );
  }
  cluster.expectFilled(20);
  cluster.expectNoOrphans();
});

describeOverProtocols('copies', () => {
  it('leave a member one at a time and at its rate, and any member shows their progress', () => {
    const cluster = load(new ShardedCluster(1, SLOW_COPIES).create(2, 1), 2);
    cluster.must('Hold', { held: true });
    for (const name of ['n2', 'n3']) {
      expect(cluster.client(cluster.up[0]!).memberAdd([`http://${name}:2380`]).failure).toBeUndefined();
      const added = cluster.newcomer(name, { protocol: cluster.up[0]!.member.options.protocol }).start();
      cluster.until(() => added.ready && cluster.up[0]!.member.reconfiguration.applied?.plan === undefined, 'it votes');
    }
    cluster.must('Drain', { member: 'n1' });
    cluster.must('Hold', { held: false });
    const began = cluster.world.now;
    const seen: (readonly ShardDescription[])[] = [];
    const isDrained = (): boolean => {
      cluster.run(100);
      const { shards } = cluster.must<{ shards: ShardDescription[] }>(
        'Describe',
        { name: 'orders' },
        cluster.up[seen.length % 3],
      );
      seen.push(shards);
      return shards.every(({ members }) => !members.includes('n1'));
    };
    cluster.until(isDrained, 'both shards have moved');
    const isPartial = ({ move, bytes: all }: ShardDescription): boolean =>
      (move?.copiedBytes ?? 0) > 0 && move!.copiedBytes! < 0.8 * all!;
    expect(seen.some((shards) => shards.every(({ move }) => move !== undefined))).toBe(true);
    expect(Math.max(...seen.map((shards) => shards.filter(isPartial).length))).toBe(1);
    const copied = seen.flatMap((shards) => shards[0]!.move?.copiedBytes ?? []);
    expect(new Set(copied).size).toBeGreaterThan(4);
    expect(copied).toEqual(copied.toSorted((left, right) => left - right));
    expect(cluster.world.now - began, 'virtual ms for 4 MiB').toBeGreaterThan(3000);
    expect(seen.at(-1)!.map(({ keys }) => keys)).toEqual([32, 32]);
  });
});

describe('a copy', () => {
  /** Drains a follower, and returns once the copy is under way. */
  function copying(): { cluster: ShardedCluster; from: TestMember; target: TestMember } {
    const cluster = load(new ShardedCluster(5, SLOW_COPIES).create(1), 1);
    const from = cluster.holders()[1]!;
    cluster.must('Drain', { member: from.name });
    cluster.until(() => (cluster.describe().shards[0]!.move?.copiedBytes ?? 0) > 0, 'the copy has begun');
    return { cluster, from, target: cluster.named(cluster.describe().shards[0]!.move!.to!) };
  }

  it('leaves the replica that is about to go open to a comparison', () => {
    const { cluster, from } = copying();
    const client = cluster.client(from, 'orders/0');
    expect(client.status().value.header.memberId).toBe(from.member.self.id);
    expect(client.hash(0).value.header.memberId).toBe(from.member.self.id);
  });

  it('says that its target cannot be reached', () => {
    const { cluster, target } = copying();
    const move = () => cluster.describe().shards[0]!.move;
    expect(move()).not.toHaveProperty('unreachable');
    target.machine.kill();
    cluster.until(() => move()?.unreachable === true, 'the loss is described');
    expect(move()!.to).toBe(target.name);
  });

  it("goes to another member when its target's disk runs full", () => {
    const { cluster, from, target } = copying();
    target.machine.disk.capacityBytes = target.machine.disk.usedBytes() + 64 * 1024;
    cluster.untilQuiet();
    expect(cluster.placement()[0]!.filter((name) => name === from.name || name === target.name)).toEqual([]);
    expect(cluster.describe().shards[0]!.keys).toBe(32);
  });

  it('is repeated only after a growing wait if deleting it frees the disk that it has filled', () => {
    const cluster = load(new ShardedCluster(4, SLOW_COPIES).create(1), 1);
    const [from, target] = [cluster.holders()[1]!, cluster.outsider()];
    const { disk } = target.machine;
    const { capacityBytes } = disk;
    cluster.must('Drain', { member: from.name });
    const waits = [0, 1, 2].map(() => {
      const since = cluster.world.now;
      cluster.until(() => cluster.replica(target)?.fetchesSnapshot === true, 'a copy begins', 70_000);
      const waited = cluster.world.now - since;
      disk.capacityBytes = disk.usedBytes() + 64 * 1024;
      cluster.until(() => cluster.replica(target) === undefined, 'it is cancelled');
      disk.capacityBytes = capacityBytes;
      return Math.round(waited / 10_000) * 10;
    });
    expect(waits, 'virtual seconds').toEqual([0, 10, 60]);
  });

  it('goes to another member when its target cannot write it, though the disk never looks full', () => {
    const cluster = load(new ShardedCluster(5, SLOW_COPIES).create(1), 1);
    const from = cluster.holders()[1]!;
    const outsiders = cluster.up.filter((each) => cluster.replica(each) === undefined);
    cluster.must('Drain', { member: from.name });
    cluster.until(() => outsiders.some((each) => cluster.replica(each) !== undefined), 'a target has opened its replica');
    const [other, target] = outsiders.toSorted((each) => (cluster.replica(each) === undefined ? -1 : 1));
    cluster.replica(target!)!.space.beginInstall = () => ({
      add: (_, written) => written?.(),
      finish: (done) => done(new Error('no space left on device')),
      abort: () => undefined,
    });
    cluster.untilQuiet(() => cluster.replica(from) === undefined);
    expect(cluster.placement()[0]).toContain(other!.name);
    cluster.expectNoOrphans();
  });

  it('keeps its rate and shows its progress when its sender hands the leadership over', () => {
    const { cluster, from } = copying();
    const sender = cluster.replica(cluster.named(cluster.describe().shards[0]!.leader!))!;
    sender.transfer(from.member.self.nodeId);
    cluster.until(() => cluster.replica(from)?.status.role === 'leader', 'another replica leads');
    const copied = new Set<number | undefined>();
    const hasMoved = (): boolean => {
      cluster.run(100);
      const { move } = cluster.describe().shards[0]!;
      copied.add(move?.copiedBytes);
      return move === undefined;
    };
    cluster.until(hasMoved, 'the move has ended');
    expect([...copied].filter((bytes = 0) => bytes > 0).length).toBeGreaterThan(3);
    expect(cluster.placement()[0]).not.toContain(from.name);
  });

  it('is sent by the next leader when its sender is lost', () => {
    const { cluster, target } = copying();
    cluster.named(cluster.describe().shards[0]!.leader!).machine.kill();
    cluster.until(() => cluster.replica(target)?.status.epoch === 2, 'the target votes', 30_000);
    cluster.untilQuiet();
    expect(cluster.describe().shards[0]!.keys).toBe(32);
  });
});
