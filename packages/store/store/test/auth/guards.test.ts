// What each kind of caller may do while authentication is on.
import { AlarmAction, AlarmType, createCompare, createRequestOp, createTxnRequest } from '@reknit/etcd-api';
import { beforeEach, expect, it } from 'vitest';
import { servicesOf } from '../../src/index.js';
import { type ClusterWithUsers, clusterWithUsers, keys, outcomeOf } from '../support/auth-calls.js';
import { bytes } from '../support/etcd-calls.js';
import { KeepAliveClient } from '../support/keep-alive-client.js';
import { OpenCall } from '../support/open-call.js';
import { put } from '../support/operations.js';
import { WatchClient } from '../support/watch-client.js';

const DENIED = 'permission denied';
const NO_USER = 'user name is empty';

let users: ClusterWithUsers;
beforeEach(() => {
  users = clusterWithUsers(1, { usersByCertificate: true });
});

it('serves no method but log-in, the status of authentication and health to a caller without a name', () => {
  const { cluster, nobody } = users;
  // Field 1 is a key or a name in most requests. Where it is a number, the empty request is tried instead.
  const requests = [new Uint8Array([0x0a, 1, 0x61]), new Uint8Array(0)];
  const unrefused = [...servicesOf(nobody.member.member)]
    .filter(([path, { kind }]) => kind !== 'bidirectional' && !/Authenticate|AuthStatus|grpc\.health/.test(path))
    .filter(([path]) => {
      const calls = requests.map((request) => new OpenCall(nobody.member, path, request));
      cluster.until(() => calls.every(({ settled }) => settled), path);
      return calls.some(({ answers }) => answers.length > 0) || !calls.some(({ failure }) => failure?.message.endsWith(NO_USER));
    });
  expect(unrefused.map(([path]) => path)).toEqual([]);
  expect(nobody.member.call('/grpc.health.v1.Health/Check', new Uint8Array(0)).failure).toBeUndefined();
});

it('checks ranges against the union of the grants', () => {
  const { root, alice } = users;
  root.permit('app', 'READ', 'm', 'p');
  root.permit('app', 'READ', 'k', 'm');
  root.permit('app', 'READ', 'single');
  root.permit('app', 'READ', 'x', '\0');
  const read = (key: string, end?: string): string => alice.try('KV/Range', keys(key, end));
  expect([read('k', 'p'), read('single'), read('y', '\0'), read('app/', 'app0')]).toEqual(Array(4).fill('ok'));
  const refused = [read('k', 'p\0'), read('p'), read('single/'), read('m', '\0'), read('\0', '\0'), read('write/a')];
  expect(refused).toEqual(Array(6).fill(DENIED));
  expect(alice.try('KV/Range', { ...keys('b'), serializable: true })).toBe(DENIED);
});

it('needs the right to read for a previous value', () => {
  const { alice } = users;
  for (const method of ['KV/Put', 'KV/DeleteRange']) {
    expect(alice.try(method, keys('write/a'))).toBe('ok');
    expect(alice.try(method, { ...keys('write/a'), prevKv: true })).toBe(DENIED);
    expect(alice.try(method, keys('read/a'))).toBe(DENIED);
  }
  expect(alice.try('KV/DeleteRange', keys('app/', 'app1'))).toBe(DENIED);
});

it('checks the comparisons and both branches of nested transactions', () => {
  const { root, alice } = users;
  const nested = (key: string) => createRequestOp({ requestTxn: createTxnRequest({ failure: [put(key)] }) });
  expect(alice.try('KV/Txn', { success: [put('app/a')], failure: [nested('other')] })).toBe(DENIED);
  expect(alice.try('KV/Txn', { compare: [createCompare(keys('write/a'))] })).toBe(DENIED);
  expect(alice.try('KV/Txn', { compare: [createCompare(keys('read/', 'z'))], success: [put('app/a')] })).toBe(DENIED);
  expect(root.must('KV/Range', keys('app/a'))).toMatchObject({ count: 0 });
  expect(alice.try('KV/Txn', { compare: [createCompare(keys('read/a'))], success: [nested('write/a')] })).toBe('ok');
});

it('guards a lease by the keys that are attached to it', () => {
  const { cluster, nobody, root, alice } = users;
  alice.must('Lease/LeaseGrant', { ID: 7n, TTL: 100 });
  alice.must('KV/Put', { ...keys('app/a'), lease: 7n });
  const renewing = new KeepAliveClient(alice.member, alice).renew(7n);
  cluster.until(() => renewing.answers.length === 1, 'the lease is renewed');
  expect(alice.try('Lease/LeaseLeases')).toBe('ok');

  root.must('KV/Put', { ...keys('other'), lease: 7n });
  expect(renewing.renew(7n).failure?.message).toContain(DENIED);
  expect(alice.try('KV/Put', { ...keys('app/b'), lease: 7n })).toBe(DENIED);
  expect(alice.try('KV/Txn', { success: [put('app/b', '', { lease: 7n })] })).toBe(DENIED);
  expect(alice.try('Lease/LeaseRevoke', { ID: 7n })).toBe(DENIED);
  expect(alice.try('Lease/LeaseLeases')).toBe(DENIED);
  expect(alice.try('Lease/LeaseTimeToLive', { ID: 7n, keys: true })).toBe(DENIED);
  expect(alice.try('Lease/LeaseTimeToLive', { ID: 7n })).toBe('ok');
  expect(new KeepAliveClient(nobody.member).renew(7n).failure?.message).toContain(NO_USER);
});

it('lets leases expire', () => {
  const { cluster, alice } = users;
  alice.must('Lease/LeaseGrant', { ID: 7n, TTL: 2 });
  alice.must('KV/Put', { ...keys('app/a'), lease: 7n });
  cluster.run(3000);
  expect(alice.must('KV/Range', keys('app/a'))).toMatchObject({ count: 0 });
});

it('checks a watcher when it is created', () => {
  const { cluster, root, alice } = users;
  const watch = new WatchClient(alice.member, alice).create(keys('other')).create(keys('', '\0')).create(keys('app/a'));
  const refused = '-1 created canceled rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  expect(watch.news()).toEqual([refused, refused, '0 created']);
  expect(new WatchClient(alice.member).create(keys('app/a')).news()).toEqual([expect.stringContaining(NO_USER)]);
  root.must('Auth/UserRevokeRole', { name: 'alice', role: 'app' });
  root.must('KV/Put', keys('app/a'));
  cluster.run(10);
  expect(watch.create(keys('app/a')).news()).toEqual(['0 put app/a=@2', refused]);
});

it('ends the streams that were opened before the enabling, so that their clients are checked', () => {
  const { cluster, nobody, root } = users;
  root.must('Auth/AuthDisable');
  const watch = new WatchClient(nobody.member).create(keys('a'));
  const observe = new OpenCall(nobody.member, '/v3electionpb.Election/Observe', new Uint8Array(0));
  nobody.must('Auth/AuthEnable');
  nobody.logIn('root').must('KV/Put', keys('a'));
  cluster.run(10);
  expect(watch.news()).toEqual(['0 created']);
  for (const { failure } of [watch, observe])
    expect(failure).toMatchObject({ code: 14, message: expect.stringContaining('was enabled') });
});

it('guards locks and elections by their keys', () => {
  const { root, alice } = users;
  const { key } = alice.must<{ key: Uint8Array }>('Lock/Lock', { name: bytes('app/lock') });
  expect(alice.try('Lock/Unlock', { key })).toBe('ok');
  for (const name of ['read/x', 'write/x']) expect(alice.try('Lock/Lock', { name: bytes(name) })).toBe(DENIED);
  const name = bytes('other');
  const { leader } = root.must<{ leader: { key: Uint8Array } }>('Election/Campaign', { name });
  for (const method of ['Campaign', 'Leader', 'Proclaim', 'Resign'])
    expect(alice.try(`Election/${method}`, { name, leader })).toBe(DENIED);
  expect(alice.try('Lock/Unlock', { key: leader.key })).toBe(DENIED);
});

it('keeps compaction, maintenance and member changes for root', () => {
  const { root, alice } = users;
  const raise = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
  const forRoot = ['KV/Compact', 'Maintenance/HashKV', 'Maintenance/MoveLeader', 'Maintenance/Alarm', 'Cluster/MemberRemove'];
  for (const method of forRoot) expect(alice.try(method, raise), method).toBe(DENIED);
  for (const method of ['Maintenance/Status', 'Maintenance/Alarm', 'Cluster/MemberList']) expect(alice.try(method)).toBe('ok');
  expect(outcomeOf(alice.member.call('/reknit.v1.Configuration/Change', bytes('{}'), alice))).toBe(DENIED);
  expect(root.try('KV/Compact', { revision: 1 })).toBe('ok');
  expect(alice.with({ ...alice.metadata, 'reknit-keyspace': '_system' }).try('KV/Range', keys('app/a'))).not.toBe('ok');
});

it('refuses a user’s put under NOSPACE, and lets root log in to disarm CORRUPT', () => {
  const { nobody, root, alice } = users;
  root.must('Maintenance/Alarm', { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n });
  expect(alice.try('KV/Put', keys('app/a'))).toBe('mvcc: database space exceeded');
  expect(alice.try('KV/DeleteRange', keys('app/a'))).toBe('ok');
  const corrupt = { alarm: AlarmType.CORRUPT, memberID: 1n };
  root.must('Maintenance/Alarm', { ...corrupt, action: AlarmAction.ACTIVATE });
  expect(nobody.logIn('root').try('Maintenance/Alarm', { ...corrupt, action: AlarmAction.DEACTIVATE })).toBe('ok');
});

it('takes the user from a certificate, unless there is a token or the option is off', () => {
  const { cluster, nobody } = users;
  const putAs = (commonName: string, client = nobody): string =>
    outcomeOf(client.cluster.settle(client.begin('KV/Put', keys('app/a'), { commonName })));
  expect([putAs('alice'), putAs('stranger'), putAs('')]).toEqual(['ok', DENIED, NO_USER]);
  expect(putAs('alice', nobody.with({ token: 'wrong' }))).toBe('invalid auth token');
  expect(outcomeOf(cluster.settle(nobody.begin('Auth/UserList', {}, { commonName: 'stranger' })))).toBe('user name not found');
  expect(putAs('alice', clusterWithUsers().nobody)).toBe(NO_USER);
});

it('refuses the role readwrite of a keyspace, and leaves other names free', () => {
  expect(users.root.try('Auth/RoleAdd', { name: 'keyspace:orders:readwrite' })).toContain('keyspace:orders:write');
  expect(users.root.try('Auth/RoleAdd', { name: 'keyspace:unrelated:admin' })).toBe('ok');
});

it('refuses a permission by key that is meant for a sharded keyspace, because it would open default instead', () => {
  const { root, alice } = users;
  const perm = { permType: 0, ...keys('public/', 'public0') };
  const atOrders = root.with({ ...root.metadata, 'reknit-keyspace': 'orders/0' });
  const refused = /keyspace orders has no permissions by key/;
  for (const name of ['keyspace:orders:read', 'keyspace:orders:write']) {
    root.must('Auth/RoleAdd', { name });
    root.must('Auth/UserGrantRole', { user: 'alice', role: name });
    expect(root.try('Auth/RoleGrantPermission', { name, perm })).toMatch(refused);
  }
  expect(atOrders.try('Auth/RoleGrantPermission', { name: 'app', perm })).toMatch(refused);
  expect(alice.try('KV/Range', keys('public/a'))).toBe(DENIED);
  root.must('Auth/RoleGrantPermission', { name: 'app', perm });
  expect(alice.try('KV/Range', keys('public/a'))).toBe('ok');
});
