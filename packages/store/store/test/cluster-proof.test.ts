// What the proof of the cluster's secret opens, and how peers change their secret.

import { challengeIn, derivedSecret, newestLevel, PROOF_HEADER, PROOF_OFFER, utf8Encode } from '@reknit/base';
import { AlarmAction, AlarmType, createRangeRequest, createTxnRequest } from '@reknit/etcd-api';
import { describe, expect, test } from 'vitest';
import { deleting } from '../src/api/concurrency/inner-calls.js';
import type { MemberOptions } from '../src/index.js';
import { AuthClient } from './support/auth-calls.js';
import { KeepAliveClient } from './support/keep-alive-client.js';
import { requestOf } from './support/messages.js';
import { AS_AGENT, proofOver } from './support/proofs.js';
import { IDLE_OBSERVER, SECRET, TestCluster, type TestMember } from './support/test-cluster.js';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const READ = requestOf('KV/Range', { key: utf8Encode('k'), serializable: true });
const SYSTEM = { 'reknit-keyspace': '_system' };
const DERIVED = derivedSecret('etcd-cluster');

/** Returns a cluster in which only `auth enable` is missing. */
function withRoot(options: Partial<MemberOptions> = {}, agentLevel?: number): TestCluster {
  const cluster = new TestCluster(3, options).started();
  const client = new AuthClient(cluster);
  client.must('Auth/UserAdd', { name: 'root', password: 'pw' });
  client.must('Auth/RoleAdd', { name: 'root' });
  client.must('Auth/UserGrantRole', { user: 'root', role: 'root' });
  const value = utf8Encode(JSON.stringify({ observer: 'agent of a', level: agentLevel }));
  if (agentLevel !== undefined) client.with(AS_AGENT).must('KV/Put', { key: utf8Encode('reknit/agents/1'), value });
  return cluster;
}

const enable = (cluster: TestCluster): string | undefined =>
  cluster.settle(cluster.leader().call('/etcdserverpb.Auth/AuthEnable', new Uint8Array())).failure?.message;

function withUsers(options: Partial<MemberOptions> = {}): TestCluster {
  const cluster = withRoot(options);
  expect(enable(cluster)).toBeUndefined();
  cluster.until(() => cluster.members.every(({ member }) => member.authEnabled), 'users are on everywhere');
  return cluster;
}

function proofFor(member: TestMember, secret: Uint8Array, target: string): Record<string, string> {
  const offer = { [PROOF_HEADER]: PROOF_OFFER };
  const refusal = target.startsWith('POST')
    ? String(member.post('/reknit/unsafe-recovery', {}, offer).body)
    : member.call(RANGE, READ, { metadata: offer }).failure!.message;
  return proofOver(challengeIn(refusal)!, secret, target);
}

const readSystem = (cluster: TestCluster, member: TestMember, proof: Record<string, string>): string | undefined =>
  cluster.settle(member.call(RANGE, READ, { metadata: { ...SYSTEM, ...proof } })).failure?.message;

/** An empty order is malformed, so status 400 shows that the request has passed the guard. */
const orderRecovery = (member: TestMember, secret: Uint8Array): number =>
  member.post('/reknit/unsafe-recovery', {}, proofFor(member, secret, 'POST /reknit/unsafe-recovery')).status;

describe('while users are off', () => {
  const key = utf8Encode('reknit/roles/db');
  const NEEDS_PROOF = /_system .* needs the proof of the cluster secret; .*REKNIT_SECRET_FILE/;
  const refusalOf = (cluster: TestCluster, method: string, request: object, metadata: Record<string, string>) =>
    cluster.settle(cluster.leader().begin(method, request as never, { metadata })).failure?.message;

  test('no call changes `_system` without the proof', () => {
    const cluster = new TestCluster(1).started();
    expect(refusalOf(cluster, 'Lease/LeaseGrant', { ID: 7n, TTL: 60 }, AS_AGENT)).toBeUndefined();
    expect(refusalOf(cluster, 'KV/Put', { key, lease: 7n }, AS_AGENT)).toBeUndefined();
    const { space } = cluster.leader().member.group('_system')!;
    const before = space.revision;
    const leader = { name: key, key, rev: before, lease: 7n };
    for (const [method, request] of Object.entries({
      'KV/Put': { key },
      'KV/DeleteRange': { key },
      'KV/Txn': { failure: [{ requestTxn: createTxnRequest({ success: [deleting(key)] }) }] },
      'KV/Compact': { revision: before },
      'Lease/LeaseGrant': { TTL: 60 },
      'Lease/LeaseRevoke': { ID: 7n },
      'Lock/Lock': { name: key, lease: 7n },
      'Lock/Unlock': { key },
      'Election/Campaign': { name: key, lease: 7n },
      'Election/Proclaim': { leader },
      'Election/Resign': { leader },
      'Maintenance/Alarm': { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT },
    }))
      expect(refusalOf(cluster, method, request, SYSTEM), method).toMatch(NEEDS_PROOF);
    expect(new KeepAliveClient(cluster.leader(), { metadata: SYSTEM }).renew(7n).failure?.message).toMatch(NEEDS_PROOF);
    expect(space.revision).toBe(before);
  });

  test('the proof of another secret does not open `_system`', () => {
    const cluster = new TestCluster(1).started();
    const challenge = challengeIn(refusalOf(cluster, 'KV/Put', { key }, { ...SYSTEM, [PROOF_HEADER]: PROOF_OFFER })!)!;
    const proof = proofOver(challenge, DERIVED, `_system ${PUT}`);
    expect(refusalOf(cluster, 'KV/Put', { key }, { ...SYSTEM, ...proof })).toMatch(/does not hold/);
  });

  test("anybody may read `_system`, and write the clients' keys", () => {
    const cluster = new TestCluster(1).started();
    expect(refusalOf(cluster, 'KV/Range', { key }, SYSTEM)).toBeUndefined();
    expect(refusalOf(cluster, 'KV/Txn', { success: [{ requestRange: createRangeRequest({ key }) }] }, SYSTEM)).toBeUndefined();
    expect(refusalOf(cluster, 'Maintenance/Alarm', { action: AlarmAction.GET }, SYSTEM)).toBeUndefined();
    expect(refusalOf(cluster, 'KV/Put', { key }, { 'reknit-keyspace': 'default' })).toBeUndefined();
  });

  test('`_system` stays open until a rotation has removed the derived secret', () => {
    for (const secret of [DERIVED, { current: SECRET, accepted: [SECRET, DERIVED] }])
      expect(refusalOf(new TestCluster(1, { secret }).started(), 'KV/Put', { key }, SYSTEM)).toBeUndefined();
  });
});

describe('while users are on', () => {
  test('the proof opens `_system` and unsafe recovery without a quorum', () => {
    const cluster = withUsers();
    const [survivor, ...lost] = cluster.members as [TestMember, ...TestMember[]];
    for (const { machine } of lost) machine.kill();
    cluster.run(5000);
    expect(readSystem(cluster, survivor, {})).toMatch(/needs the proof/);
    expect(readSystem(cluster, survivor, proofFor(survivor, SECRET, `_system ${RANGE}`))).toBeUndefined();
    expect(survivor.post('/reknit/unsafe-recovery', {}).status).toBe(401);
    expect(orderRecovery(survivor, SECRET)).toBe(400);
  });

  test('a proof holds once, at one process, for one method and keyspace, and for a short time', () => {
    const cluster = withUsers();
    const [member, other] = cluster.members as [TestMember, TestMember];
    const fresh = (target = `_system ${RANGE}`): Record<string, string> => proofFor(member, SECRET, target);
    const used = fresh();
    expect(readSystem(cluster, member, used)).toBeUndefined();
    expect(readSystem(cluster, member, used)).toMatch(/over the challenge/);
    expect(readSystem(cluster, other, fresh())).toMatch(/over the challenge/);
    expect(readSystem(cluster, member, fresh(`_system ${PUT}`))).toMatch(/does not hold/);
    expect(readSystem(cluster, member, fresh(`default ${RANGE}`))).toMatch(/does not hold/);
    const late = fresh();
    // The other members are ended, because two minutes of their heartbeats would only cost time.
    for (const { machine } of cluster.members.slice(1)) machine.kill();
    cluster.run(120_001);
    expect(readSystem(cluster, member, late)).toMatch(/over the challenge/);
    expect(readSystem(cluster, member, fresh())).toBeUndefined();
  });

  test('a derived secret opens neither `_system`, nor unsafe recovery, nor the keys of clients', () => {
    const cluster = withUsers({ secret: DERIVED });
    const member = cluster.leader();
    expect(readSystem(cluster, member, proofFor(member, DERIVED, `_system ${RANGE}`))).toMatch(/derived.*--secret-file/);
    expect(orderRecovery(member, DERIVED)).toBe(401);
    const metadata = proofFor(member, DERIVED, `default ${RANGE}`);
    expect(cluster.settle(member.call(RANGE, READ, { metadata })).failure?.message).toMatch(/user name is empty/);
  });
});

describe('a member that has not applied `auth enable`', () => {
  const unproven = (member: TestMember): number => member.post('/reknit/unsafe-recovery', {}).status;

  /** Restarts one member alone and without its state. Returns the answers before that is opened, and while the log is replayed. */
  function answersAtRestart(cluster: TestCluster, ask: (member: TestMember) => number): { early: number; replaying: number[] } {
    for (const { machine } of cluster.members) machine.kill();
    const survivor = cluster.members[0]!;
    const answers = new Set<number>();
    const applied = (keyspace: string): void => {
      if (keyspace === 'default' && !survivor.member.authEnabled) answers.add(ask(survivor));
    };
    survivor.spoilState('default');
    survivor.start({ observer: { ...IDLE_OBSERVER, decided: applied, applied } });
    const early = ask(survivor);
    cluster.run(1000);
    return { early, replaying: [...answers] };
  }

  test('demands the proof while it replays a log with users, and the proof is enough for unsafe recovery', () => {
    expect(answersAtRestart(withUsers(), unproven)).toEqual({ early: 401, replaying: [401] });
    expect(answersAtRestart(withUsers(), (member) => orderRecovery(member, SECRET))).toEqual({ early: 400, replaying: [400] });
  });

  test('demands nothing while it replays a log without users', () => {
    const cluster = new TestCluster(3).started();
    for (const key of 'abcdef') cluster.settle(cluster.leader().begin('KV/Put', { key: utf8Encode(key) }));
    cluster.run(1000);
    expect(answersAtRestart(cluster, unproven).replaying).toEqual([400]);
  });

  test.each([SECRET, DERIVED])('demands the proof while it knows root and no leader (secret %#)', (secret) => {
    const cluster = withRoot({ secret });
    const lonely = cluster.follower();
    const vitals = lonely.get('/reknit/vitals');
    cluster.until(() => vitals.response?.status === 200, 'a barrier has shown that users are off');
    const others = cluster.others(lonely);
    for (const { machine } of others) machine.kill();
    cluster.until(() => unproven(lonely) === 401, 'it demands the proof');
    expect(orderRecovery(lonely, secret)).toBe(400);
    for (const other of others) other.start();
    cluster.until(() => unproven(lonely) === 400, 'it knows again that users are off');
  });
});

describe('auth enable', () => {
  test('is refused where agents would be left with a derived secret', () => {
    expect(enable(withRoot({ secret: DERIVED }, newestLevel()))).toMatch(/locked out.*--secret-file/);
    expect(enable(withRoot({ secret: DERIVED, supervised: true }))).toMatch(/locked out/);
    expect(enable(withRoot({}, newestLevel()))).toBeUndefined();
  });
});

test('members that are one step of a rotation apart form a cluster, and those two steps apart do not meet', () => {
  const next = utf8Encode('the next secret of the tests');
  const cluster = new TestCluster(3);
  const [added, switched, finished] = cluster.members as [TestMember, TestMember, TestMember];
  added.start({ secret: { current: SECRET, accepted: [SECRET, next] } });
  switched.start({ secret: { current: next, accepted: [next, SECRET] } });
  finished.start({ secret: next });
  cluster.run(5000);
  const meet = (from: TestMember, to: TestMember): boolean => from.member.reaches(to.member.self.nodeId);
  expect([meet(added, switched), meet(switched, finished), meet(added, finished)]).toEqual([true, true, false]);
});
