import { utf8Decode, utf8Encode } from '@reknit/base';
import { createRangeRequest, encodeRangeRequest } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { nodeIdOf } from '../../../src/cluster/identity.js';
import type { PlannedMove } from '../../../src/index.js';
import { REBUILD_AFTER, ShardedCluster } from '../../shards/sharded-cluster.js';
import { change, settled } from '../../support/changes.js';
import { ALL } from '../../support/etcd-calls.js';
import { OpenCall } from '../../support/open-call.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import type { TestMember } from '../../support/test-cluster.js';

const KEYS = 30;
/** The log is so short that a new replica needs a snapshot. */
const SHORT_LOG = { snapshotCount: 2, catchupEntries: 1 };

function filled(members: number, shards: number, replicas = 3, options: object = {}): ShardedCluster {
  const cluster = new ShardedCluster(members, options).create(shards, replicas);
  cluster.fill(KEYS);
  return cluster;
}

const holds = (cluster: ShardedCluster, { nodeId }: TestMember['member']['self']): boolean =>
  cluster.table.keyspaces.some(({ shards }) => shards.some(({ replicas }) => replicas.some(({ member }) => member === nodeId)));

/** Returns the members that have lost a replica, once for each. */
const losers = (before: readonly (readonly string[])[], after: readonly (readonly string[])[]): readonly string[] =>
  before.flatMap((members, index) => members.filter((name) => !after[index]!.includes(name)));

describeOverProtocols('moving replicas', () => {
  it('rebuilds the replicas of a lost member and moves no other, and gives it a share when it returns', () => {
    const cluster = filled(5, 5, 3, SHORT_LOG);
    // A log is shortened only after a flush, which comes within this time.
    cluster.run(7000);
    const before = cluster.placement();
    const lost = cluster.leader('_system');
    const { self } = lost.member;
    lost.machine.kill();
    cluster.run(REBUILD_AFTER - 500);
    expect(cluster.placement()).toEqual(before);
    cluster.untilQuiet(() => !holds(cluster, self));
    expect(losers(before, cluster.placement())).toEqual(Array(3).fill(lost.name));
    expect(cluster.up.some(({ lines }) => lines.some(({ message }) => message === 'snapshot installed'))).toBe(true);
    cluster.expectFilled(KEYS);
    lost.start();
    cluster.untilQuiet(() => holds(cluster, self));
    expect(cluster.members.map(({ member }) => [...member.replicas].length)).toEqual([3, 3, 3, 3, 3]);
    cluster.expectFilled(KEYS);
    cluster.expectNoOrphans();
  });

  it('moves an only replica away and back', () => {
    const cluster = filled(2, 1, 1);
    const [first, other] = [cluster.holders()[0]!, cluster.outsider()];
    for (const from of [first, other, first]) {
      cluster.must('Drain', { member: from.name });
      cluster.untilQuiet(() => !holds(cluster, from.member.self));
      cluster.must('Drain', { member: from.name, cancel: true });
      cluster.expectFilled(KEYS);
      cluster.expectNoOrphans();
    }
  });
});

describe('the rebalancer', () => {
  it('plans a drain without doing it, waits while it is held, and then does what it planned', () => {
    const cluster = filled(4, 4);
    const before = cluster.placement();
    const { moves } = cluster.must<{ moves: PlannedMove[] }>('Drain', { member: 'n2', dryRun: true });
    expect(moves.map(({ from }) => from)).toEqual(['n2', 'n2', 'n2']);
    cluster.run(2000);
    cluster.must('Hold', { held: true });
    cluster.must('Drain', { member: 'n2' });
    cluster.run(2000);
    expect(cluster.placement()).toEqual(before);
    cluster.must('Hold', { held: false });
    cluster.untilQuiet(() => !holds(cluster, cluster.named('n2').member.self));
    const after = cluster.placement();
    expect(moves.filter(({ shard, to }) => !after[shard]!.includes(to))).toEqual([]);
  });

  it('gives an added member its share', () => {
    const cluster = filled(3, 4);
    const asked = cluster.up[0]!;
    expect(cluster.client(asked).memberAdd(['http://n4:2380']).failure).toBeUndefined();
    const added = cluster.newcomer('n4').start();
    cluster.untilQuiet(() => added.ready && holds(cluster, added.member.self));
    expect(cluster.members.map(({ member }) => [...member.replicas].length)).toEqual([3, 3, 3, 3]);
    cluster.expectFilled(KEYS);
  });

  it('cancels a move whose target is lost, and chooses another', () => {
    const cluster = filled(5, 1);
    const from = cluster.holders()[1]!;
    cluster.must('Drain', { member: from.name });
    cluster.until(() => cluster.shard().move?.opened === true, 'the target has opened its replica');
    const target = cluster.up.find(({ member }) => member.self.nodeId === cluster.shard().move?.to?.member)!;
    target.machine.kill();
    cluster.untilQuiet(() => !holds(cluster, from.member.self));
    expect([cluster.shard().epoch, cluster.placement()[0]!.includes(target.name)]).toEqual([3, false]);
    const logged = from.lines.map(({ message }) => message).filter((message) => message.startsWith('a move'));
    expect(logged).toEqual(['a move begins', 'a move was cancelled', 'a move begins', 'a move is done']);
    target.start();
    cluster.untilQuiet();
    cluster.expectFilled(KEYS);
    cluster.expectNoOrphans();
  });

  it('switches the protocol of every shard', () => {
    const cluster = filled(3, 2);
    change(cluster, cluster.up[0]!, { kind: 'switch', protocol: 'zab' });
    cluster.untilQuiet();
    expect(cluster.up.flatMap(({ member }) => [...member.replicas].map(({ status }) => status.protocol))).toEqual(
      Array(6).fill('zab'),
    );
    cluster.expectFilled(KEYS);
  });

  it('returns the leadership to the preferred replica', () => {
    const cluster = filled(3, 1);
    const preferred = cluster.holders()[0]!;
    preferred.machine.kill();
    cluster.run(2000);
    preferred.start();
    cluster.until(() => cluster.replica(preferred)?.status.role === 'leader', 'the preferred replica leads');
  });
});

describe('a damaged replica', () => {
  it('gives up leading, because it cannot send a snapshot to a voter that is far behind', () => {
    const cluster = filled(3, 1);
    const leader = cluster.holders()[0]!;
    const replica = cluster.replica(leader)!;
    cluster.run(7000);
    cluster.must('Hold', { held: true });
    expect(replica.status.role).toBe('leader');
    leader.changeStored(`replica-${replica.id}`, 'key17');
    leader.member.scrubber.scrubNow(() => undefined);
    cluster.until(() => replica.status.role === 'follower', 'another replica leads', 3000);
  });

  it('is blamed alone when a streamed range finds the damage', () => {
    const cluster = filled(3, 1);
    const at = cluster.holders()[1]!;
    cluster.run(7000);
    at.changeStored(`replica-${cluster.replica(at)!.id}`, 'key17');
    const request = encodeRangeRequest(createRangeRequest({ key: ALL, rangeEnd: ALL }));
    new OpenCall(at, '/etcdserverpb.KV/RangeStream', request, { 'reknit-keyspace': 'orders' });
    cluster.until(() => cluster.shard().replicas.some(({ damaged }) => damaged), 'the replica is marked', 1000);
    expect(at.member.damage).toEqual([]);
  });

  it('is not recreated in place if its state cannot be opened', () => {
    const cluster = filled(3, 2, 3, SHORT_LOG);
    cluster.run(7000);
    const at = cluster.holders()[0]!;
    const { id } = cluster.replica(at)!;
    at.machine.kill();
    at.spoilState(`replica-${id}`);
    at.start();
    cluster.until(() => at.ready, 'the member is ready');
    expect([cluster.replica(at, 0)?.id === id, cluster.replica(at, 1)?.id]).toEqual([false, cluster.shard(1).id]);
    cluster.untilQuiet(() => cluster.replica(at) !== undefined);
    expect(cluster.replica(at)!.id).toBeGreaterThan(id);
    cluster.expectFilled(KEYS);
    cluster.expectNoOrphans();
  });
});

describe('guards', () => {
  it('removes a member only if every shard keeps a majority, and then rebuilds its replicas', () => {
    const cluster = filled(5, 1, 3, { rebuildReplicasAfter: 300_000 });
    const [removed, down] = cluster.holders() as [TestMember, TestMember];
    const [asked, { self }] = [cluster.outsider(), removed.member];
    down.machine.kill();
    cluster.run(2000);
    expect(change(cluster, asked, { kind: 'remove', member: self.nodeId })).toMatch(
      /shard orders\/0 would have no majority; bring back/,
    );
    down.start();
    cluster.until(() => down.ready, 'the member is back');
    expect(change(cluster, asked, { kind: 'remove', member: self.nodeId })).not.toBeTypeOf('string');
    settled(cluster);
    cluster.untilQuiet(() => !holds(cluster, self));
    expect(cluster.placement()[0]).toHaveLength(3);
    cluster.expectFilled(KEYS);
  });

  it.each([
    ['runs', 'down'],
    ['restarts', 'down'],
    ['runs', 'damaged'],
  ])('keeps a replaced member that %s while a shard needs it, because another replica is %s', (state, other) => {
    const cluster = filled(5, 1, 3, { rebuildReplicasAfter: 300_000 });
    const [old, down] = cluster.holders() as [TestMember, TestMember];
    const [asked, { self }] = [cluster.outsider(), old.member];
    const hold = (held: boolean) => change(cluster, asked, { kind: 'shards', table: { kind: 'hold', held } });
    const shown = () =>
      JSON.parse(utf8Decode(cluster.settle(asked.call('/reknit.v1.Configuration/Show', utf8Encode('{}'))).response!));
    hold(true);
    change(cluster, asked, { kind: 'replace', member: self.nodeId, id: nodeIdOf(0xabcn), peerUrls: ['http://n6:2380'] });
    if (other === 'down') down.machine.kill();
    else {
      // Only a state that was flushed can be damaged.
      cluster.run(7000);
      down.changeStored(`replica-${cluster.replica(down)!.id}`, 'key17');
      down.member.scrubber.scrubNow(() => undefined);
      cluster.until(() => cluster.shard(0).replicas.some(({ damaged }) => damaged), 'the damage is known');
    }
    cluster.newcomer('n6').start();
    cluster.run(5000);
    if (state === 'restarts') {
      old.machine.kill();
      cluster.run(5000);
      old.start();
      cluster.run(5000);
    }
    expect(cluster.client(asked).put({ key: utf8Encode('meanwhile') }).failure).toBeUndefined();
    expect(shown().plan?.missing).toEqual([
      expect.stringMatching(
        /^without n\d, shard orders\/0 would have no majority; bring back its other members( \(n\d\))?, end the pause/,
      ),
    ]);
    hold(false);
    cluster.until(() => shown().plan === undefined, 'the member has left, after its replica');
    cluster.untilQuiet(() => !old.up);
    cluster.expectFilled(KEYS);
  });

  it.each([3, 6])('never calls a successor ready whose waiting replacement is cancelled (seed %i)', (seed) => {
    const cluster = new ShardedCluster(5, { rebuildReplicasAfter: 300_000 }, seed).create(1);
    cluster.fill(KEYS);
    const [old, down] = cluster.holders() as [TestMember, TestMember];
    const asked = cluster.outsider();
    cluster.must('Hold', { held: true });
    change(cluster, asked, {
      kind: 'replace',
      member: old.member.self.nodeId,
      id: nodeIdOf(0xabcn),
      peerUrls: ['http://n6:2380'],
    });
    down.machine.kill();
    const successor = cluster.newcomer('n6').start();
    cluster.run(5000);
    expect([old.up, successor.up, successor.ready], 'the replacement waits').toEqual([true, true, false]);
    // A real process goes on for a moment after its failure.
    const kill = successor.machine.kill.bind(successor.machine);
    Object.assign(successor.machine, { kill: () => cluster.world.after(50, kill) });
    change(cluster, asked, { kind: 'cancel', plan: undefined });
    cluster.until(() => successor.failures.length > 0, 'it learns of its removal');
    cluster.run(20);
    expect([successor.up, successor.ready]).toEqual([true, false]);
    cluster.until(() => !successor.up, 'it has exited');
    cluster.expectFilled(KEYS);
  });
});
