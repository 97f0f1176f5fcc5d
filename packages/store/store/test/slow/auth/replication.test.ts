// All members keep the same users, and decide alike on every write.
import { createHmac } from 'node:crypto';
import { challengeIn, currentSecret, PROOF_HEADER, PROOF_OFFER, provenText } from '@reknit/base';
import { createRangeRequest, createRequestOp, encodeRangeRequest } from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import { expect, it } from 'vitest';
import { AuthClient, clusterWithUsers, keys, outcomeOf } from '../../support/auth-calls.js';
import { OpenCall } from '../../support/open-call.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import type { TestCluster } from '../../support/test-cluster.js';
import { WatchClient } from '../../support/watch-client.js';

function revisionsOf(cluster: TestCluster): number[] {
  cluster.run(500);
  return cluster.members.map(({ member }) => member.group('default')!.space.revision);
}

/** Spreads puts around a change that is under way. Each arrives while its member has not applied the change. */
function putWhile(client: AuthClient, unapplied: () => boolean): string[] {
  const puts = [];
  while (unapplied() && puts.length < 1000) {
    puts.push(client.begin('KV/Put', keys('app/a')));
    client.cluster.run(0.25);
  }
  return puts.map((put) => outcomeOf(client.cluster.settle(put)));
}

function expectOnlyAcknowledged(cluster: TestCluster, outcomes: readonly string[]): void {
  const written = outcomes.filter((outcome) => outcome === 'ok').length;
  expect(revisionsOf(cluster)).toEqual(Array(3).fill(1 + written));
}

describeOverProtocols('users in a cluster', () => {
  it('lose a write whose permission is revoked before it is applied', () => {
    const { cluster, root, alice } = clusterWithUsers(3);
    const follower = cluster.follower();
    const revocation = root.begin('Auth/UserRevokeRole', { name: 'alice', role: 'app' });
    const { auth } = follower.group;
    const outcomes = putWhile(alice.at(follower), () => auth.access.users.get('alice')!.roles.length > 0);
    expect(outcomeOf(cluster.settle(revocation))).toBe('ok');
    expect(outcomes.at(-1)).toBe('permission denied');
    expectOnlyAcknowledged(cluster, outcomes);
  });

  it('lose a write without a name that is applied after the enabling', () => {
    const { cluster, nobody, root } = clusterWithUsers(3);
    root.must('Auth/AuthDisable');
    const follower = cluster.follower();
    cluster.until(() => !follower.member.authEnabled, 'the follower has applied the disabling');
    nobody.begin('Auth/AuthEnable');
    const outcomes = putWhile(nobody.at(follower), () => !follower.member.authEnabled);
    expect(outcomes.at(-1)).toBe('user name is empty');
    expectOnlyAcknowledged(cluster, outcomes);
  });

  it('can use a new token at once on a member that has not applied the log-in', () => {
    const { cluster, nobody } = clusterWithUsers(3);
    const follower = cluster.follower();
    follower.machine.pause();
    const alice = nobody.logIn('alice').at(follower);
    follower.machine.resume();
    expect(follower.group.space.applied.index).toBeLessThan(Number(alice.metadata.token!.split('.')[1]));
    const watch = new WatchClient(follower, alice).create(keys('app/a'));
    expect(alice.try('KV/Put', keys('app/a'))).toBe('ok');
    cluster.run(10);
    expect(watch.news()).toEqual(['0 created', '0 put app/a=@2']);
  });

  it('are not bypassed at a member that was down when they were enabled', () => {
    const { cluster, nobody, root } = clusterWithUsers(3);
    const laggard = cluster.members.find((each) => each !== nobody.member && !cluster.leads(each.name, '_system'))!;
    root.must('Auth/AuthDisable');
    cluster.run(200);
    laggard.machine.kill();
    nobody.must('Auth/AuthEnable');
    const late = nobody.at(laggard.start());
    cluster.until(() => laggard.up && laggard.member.started, 'the member has opened its groups');
    expect(laggard.member.authEnabled).toBe(false);
    const calls = [
      late.with({ 'reknit-keyspace': '_system' }).begin('KV/Put', keys('a')),
      late.with({ 'reknit-keyspace': '_system', [PROOF_HEADER]: 'made up' }).begin('KV/Put', keys('a')),
      late.begin('Cluster/MemberRemove', { ID: laggard.member.self.id }),
    ];
    const proof = expect.stringMatching(/proof|challenge/);
    expect(calls.map((call) => outcomeOf(cluster.settle(call)))).toEqual([proof, proof, 'user name is empty']);
  });

  it.each(['was down', 'lost its peers'])(
    'keep the keys from strangers at a member that %s and may have missed the enabling',
    (how) => {
      const { cluster, nobody, root } = clusterWithUsers(3);
      const laggard = cluster.members.find((each) => each !== nobody.member)!;
      root.must('Auth/AuthDisable');
      for (let at = 0; at < 5; at++) nobody.must('KV/Put', keys('app/a'));
      cluster.run(2000);
      if (how === 'was down') {
        laggard.machine.kill();
        cluster.run(3000);
        nobody.must('Auth/AuthEnable');
      }
      for (const each of cluster.members) if (each !== laggard) each.machine.kill();
      if (!laggard.up) laggard.start();
      cluster.run(5000);
      expect(laggard.member.authEnabled).toBe(false);
      const late = nobody.at(laggard);
      const range = createRangeRequest({ ...keys('app/a'), serializable: true });
      const streams = [
        new WatchClient(laggard).create({ ...keys('app/a'), startRevision: 1 }),
        new OpenCall(laggard, '/etcdserverpb.KV/RangeStream', encodeRangeRequest(range)),
        new OpenCall(laggard, '/etcdserverpb.Maintenance/Snapshot', new Uint8Array(0)),
      ];
      expect([
        late.try('KV/Range', range),
        late.try('KV/Txn', { success: [createRequestOp({ requestRange: range })] }),
        late.with({ 'reknit-keyspace': '_system' }).try('KV/Range', range),
      ]).not.toContain('ok');
      for (const stream of streams) expect([stream.answers, stream.failure?.code]).toEqual([[], Status.unavailable]);
      expect(late.try('Maintenance/Status')).toBe('ok');

      const challenge = challengeIn(late.with({ [PROOF_HEADER]: PROOF_OFFER }).begin('KV/Range', range).failure!.message)!;
      const nonce = 'a'.repeat(24);
      const code = createHmac('sha256', currentSecret(laggard.member.options.secret))
        .update(provenText(challenge, nonce, 'default /etcdserverpb.KV/Range'))
        .digest('hex');
      expect(late.with({ [PROOF_HEADER]: `${challenge}.${nonce}.${code}` }).must('KV/Range', range)).toMatchObject({ count: 1 });
    },
  );

  it('are not bypassed at a new member that has yet to replay their enabling', () => {
    const { cluster, nobody, root } = clusterWithUsers(3);
    root.must('Auth/AuthDisable');
    for (let at = 0; at < 60; at++) nobody.must('KV/Put', { ...keys(`app/${at}`), value: new Uint8Array(100_000) });
    nobody.must('Cluster/MemberAdd', { peerURLs: ['http://n4:2380'], isLearner: true });
    nobody.must('Auth/AuthEnable');
    const joining = nobody.at(cluster.newcomer('n4').start());
    const calls = [];
    let snapshot: OpenCall | undefined;
    cluster.until(() => {
      if (joining.member.up) calls.push(joining.begin('KV/Range', { ...keys('app/0'), serializable: true }));
      if (joining.member.up && joining.member.member.group('default')?.hasLeader)
        snapshot ??= new OpenCall(joining.member, '/etcdserverpb.Maintenance/Snapshot', new Uint8Array(0), {});
      return joining.member.ready;
    }, 'the learner is ready');
    const outcomes = new Set(calls.map((call) => outcomeOf(cluster.settle(call))));
    expect([...outcomes].sort()).toEqual(['rpc not supported for learner', 'user name is empty']);
    expect(snapshot.failure?.message).toContain('user name is empty');
  });

  it('are enforced after a restart, even without a quorum', () => {
    const { cluster, alice } = clusterWithUsers(3);
    alice.must('KV/Put', keys('app/a'));
    cluster.run(200);
    for (const { machine } of cluster.members) machine.kill();
    const [first, ...others] = cluster.members;
    const nobody = new AuthClient(cluster, first!.start());
    cluster.run(100);
    expect(nobody.try('KV/Range', { ...keys('app/a'), serializable: true })).toBe('user name is empty');
    for (const member of others) member.start();
    expect(nobody.logIn('alice').must('KV/Range', keys('app/a'))).toMatchObject({ count: 1 });
  });

  it('reach a member by a snapshot', () => {
    const { cluster, nobody, root } = clusterWithUsers(3, { snapshotCount: 20, catchupEntries: 5 });
    const laggard = cluster.follower();
    root.must('Auth/AuthDisable');
    cluster.run(200);
    laggard.machine.kill();
    nobody.addUser('bob', 'app');
    nobody.must('Auth/AuthEnable');
    const bob = nobody.logIn('bob');
    for (let at = 0; at < 100; at++) bob.must('KV/Put', keys(`app/${at}`));
    cluster.until(() => cluster.leader().group.log.base.index > 50, 'the log is shortened');
    laggard.start();
    cluster.until(() => laggard.lines.some(({ message }) => message === 'snapshot installed'), 'a snapshot is installed');
    expect(laggard.member.authEnabled).toBe(true);
    expect(nobody.at(laggard).logIn('bob').try('KV/Put', keys('other'))).toBe('permission denied');
    expect(revisionsOf(cluster)).toEqual([101, 101, 101]);
  });
});
