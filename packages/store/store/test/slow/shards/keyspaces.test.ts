import { utf8Decode } from '@reknit/base';
import {
  createCompare,
  createMemberListRequest,
  createPutRequest,
  createRequestOp,
  decodeMemberListResponse,
  encodeMemberListRequest,
  encodePutRequest,
} from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import { shardOf } from '@reknit/hashring';
import { describe, expect, it } from 'vitest';
import { type KeyspaceList, type KeyspaceSummary, keyspaceServices, servicesOf } from '../../../src/index.js';
import { keyIn, ShardedCluster } from '../../shards/sharded-cluster.js';
import { AuthClient, keys } from '../../support/auth-calls.js';
import { ALL, bytes, callsOf } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import { TestCluster } from '../../support/test-cluster.js';
import { WatchClient } from '../../support/watch-client.js';

const putOf = (key: string) => createRequestOp({ requestPut: createPutRequest({ key: bytes(key) }) });

describeOverProtocols('a sharded keyspace', () => {
  it('spreads keys and leaders over the members, and keeps its data through a restart of all', () => {
    const cluster = new ShardedCluster(5).create(5);
    cluster.fill(40);
    const { shards } = cluster.describe();
    const expected = shards.map(
      ({ index }) => Array.from({ length: 40 }).filter((_, at) => shardOf(`key${at}`, 5) === index).length,
    );
    expect(shards.map(({ keys }) => keys)).toEqual(expected);
    expect(new Set(shards.map(({ leader }) => leader)).size).toBe(5);
    expect(cluster.members.map(({ member }) => [...member.replicas].length)).toEqual([3, 3, 3, 3, 3]);
    expect(callsOf(cluster, cluster.up[0]!).range({ key: ALL, rangeEnd: ALL }).value?.count).toBe(0);
    for (const { machine } of cluster.members) machine.kill();
    cluster.started().expectFilled(40);
  });
});

describe('managing keyspaces', () => {
  it('writes no table until a keyspace is created, even if agents ask for a hold', () => {
    const cluster = new ShardedCluster(3);
    cluster.must('Hold', { held: true });
    expect(cluster.must('List', {})).toEqual({ keyspaces: [], draining: [], held: false });
    expect(cluster.up[0]!.member.directory.configuration).not.toHaveProperty('shards');
  });

  it('refuses bad input with the cause and the cure', () => {
    const cluster = new ShardedCluster(3).create(60);
    const refusal = (request: object, method = 'Create') => cluster.ask(method, request).failure?.message;
    expect(refusal({ name: 'orders' })).toMatch(/exists already; choose another name/);
    expect(refusal({ name: 'Orders' })).toMatch(/differs only in case from orders/);
    expect(refusal({ name: 'Default' })).toMatch(/differs only in case from default/);
    expect(refusal({ name: 'a/b' })).toMatch(/must begin with a letter/);
    expect(refusal({ name: 'a', shards: 65 })).toMatch(/from 1 to 64/);
    expect(refusal({ name: 'a', replicas: 2 })).toMatch(/1, 3 or 5/);
    expect(refusal({ name: 'a', replicas: 5 })).toMatch(/5 replicas need as many voting members.*add members/);
    expect(refusal({ name: 'a', shards: 5 })).toMatch(/no room.*add members/);
    expect(refusal([])).toMatch(/JSON object/);
    expect(refusal({ name: 'default' }, 'Delete')).toMatch(/belong to the cluster/);
    expect(refusal({ name: 'a' }, 'Describe')).toBe('reknit: no keyspace a; there are orders');
    expect(refusal({ member: 'n9' }, 'Drain')).toBe('reknit: no member n9; there are n1, n2, n3');
    for (const method of ['Create', 'Describe', 'Delete', 'Drain', 'Hold']) {
      const odd = { toString: 0, valueOf: 0 };
      expect(refusal({ name: odd, member: odd, held: odd, id: odd }, method), method).toMatch(/must/);
    }
    expect(refusal({ member: 'n1' }, 'Drain')).toMatch(/needs 3 members.*add a member first/);
  });

  it('can be created as soon as a new cluster serves, before that has its level', () => {
    const cluster = new TestCluster(1).started();
    const [only] = cluster.members;
    expect(only!.member.reconfiguration.applied?.level).toBeUndefined();
    const request = bytes(JSON.stringify({ name: 'a', shards: 1, replicas: 1 }));
    expect(cluster.settle(only!.call('/reknit.v1.Keyspaces/Create', request)).failure).toBeUndefined();
  });

  it('makes one change of two requests with the same id', () => {
    const cluster = new ShardedCluster(3);
    const first = cluster.must('Create', { name: 'orders', shards: 2, id: 'once' });
    expect(cluster.must('Create', { name: 'orders', shards: 2, id: 'once' }, cluster.up[1])).toEqual(first);
    expect(cluster.must<KeyspaceList>('List', {}).keyspaces).toEqual([first]);
  });

  it('deletes all data, ends the watches, and keeps old handles out of a new keyspace of that name', () => {
    const cluster = new ShardedCluster(4);
    const { id } = cluster.must<KeyspaceSummary>('Create', { name: 'orders', shards: 1 });
    cluster.fill(4);
    const watches = cluster.up.map((at) => new WatchClient(at, { metadata: { 'reknit-keyspace': 'orders' } }).create(keys('a')));
    cluster.run(100);
    cluster.must('Delete', { name: 'orders' });
    cluster.run(200);
    expect(watches.map(({ failure }) => failure?.code)).toEqual(Array(4).fill(Status.notFound));
    cluster.expectNoOrphans();
    cluster.create(1);
    expect(cluster.client(cluster.up[0]!).range({ key: ALL, rangeEnd: ALL }).value?.count).toBe(0);
    expect(cluster.client(cluster.up[0]!, `orders#${id}/0`).put({ key: ALL }).failure?.message).toMatch(/created again/);
  });

  it('keeps a deleted name until a member that was down has closed its replicas', () => {
    const cluster = new ShardedCluster(3).create(2);
    cluster.fill(3);
    const away = cluster.follower('_system');
    away.machine.kill();
    cluster.must('Delete', { name: 'orders' });
    expect(cluster.ask('Create', { name: 'orders' }).failure?.message).toContain(`may still be open on ${away.name}`);
    away.start();
    cluster.until(() => cluster.table.deleted.length === 0, 'the name is free');
    cluster.run(100);
    cluster.expectNoOrphans();
  });
});

describe('routing', () => {
  it('serves calls within one tag, and refuses those across shards', () => {
    const cluster = new ShardedCluster(3).create(8);
    const client = cluster.client(cluster.up[1]!);
    expect(client.txn({ success: [putOf('{a}/1'), putOf('x{a}')] }).failure).toBeUndefined();
    expect(client.range(keys('{a}/', '{a}0')).value?.count).toBe(1);
    const [one, two] = [0, 1].map((index) => putOf(utf8Decode(keyIn(index, 8))));
    const nested = createRequestOp({ requestTxn: { compare: [], success: [], failure: [two!] } });
    for (const { failure } of [
      client.range(keys('a', 'b')),
      client.remove(keys('a', 'b')),
      client.txn({ success: [one!, nested] }),
    ])
      expect(failure).toMatchObject({ code: Status.invalidArgument, message: expect.stringMatching(/has 8 shards.*one tag/) });
    expect(client.grant({ TTL: 5 }).failure?.message).toMatch(/concerns only one; name it, as in reknit-keyspace: orders\/0/);
    expect(client.grant({ TTL: 5 }).failure?.message).toContain('reknit keyspace create NAME --shards 1');
    for (const method of ['KV/Compact', 'Maintenance/Defragment'])
      expect(client.raw(method, new Uint8Array()).failure?.message).toContain('reknit keyspace disarm orders --compact');
    expect(client.raw('KV/Put', new Uint8Array([0xff])).failure?.code).toBe(Status.internal);
    expect(client.status().failure).toBeUndefined();
  });

  it('keeps foreign keys out of a shard that is named', () => {
    const cluster = new ShardedCluster(3).create(4);
    const client = new AuthClient(cluster).with({ 'reknit-keyspace': 'orders/1' });
    const { ID: lease } = client.must<{ ID: bigint }>('Lease/LeaseGrant', { TTL: 60 });
    const [own, foreign] = [utf8Decode(keyIn(1, 4)), keyIn(2, 4)];
    expect(client.try('KV/Put', { key: bytes(own), lease })).toBe('ok');
    expect(client.try('KV/Put', { key: foreign })).toMatch(/belongs to shard 2, not 1/);
    expect(client.try('KV/Txn', { failure: [putOf(utf8Decode(foreign))] })).toMatch(/belongs to shard 2/);
    expect(client.try('KV/DeleteRange', { key: foreign })).toMatch(/belongs to shard 2/);
    const compare = [createCompare({ key: foreign })];
    expect(client.try('KV/Txn', { compare, success: [putOf(own)] })).toMatch(/belongs to shard 2/);
    expect(client.try('Election/Proclaim', { leader: { name: ALL, key: foreign, rev: 0, lease } })).toMatch(/belongs to shard 2/);
    expect(client.try('Lock/Lock', { name: bytes(own), lease })).toMatch(/give its name a tag/);
    expect(client.try('Lock/Lock', { name: bytes(`{${own}}`), lease })).toBe('ok');
    expect(client.must<{ count: number }>('KV/Range', { key: ALL, rangeEnd: ALL }).count).toBe(2);
    expect(client.with({ 'reknit-keyspace': 'orders/4' }).try('KV/Range', keys('a'))).toMatch(/they are 0 to 3/);
  });

  it('sends each watcher of a stream to its shard, and answers in the order of the requests', () => {
    const cluster = new ShardedCluster(5).create(5);
    const at = cluster.outsider(0);
    const local = cluster.placement().findIndex((members) => members.includes(at.name));
    const [far, near] = [keyIn(0, 5), keyIn(local, 5)];
    const watch = new WatchClient(at, { metadata: { 'reknit-keyspace': 'orders' } });
    watch.create({ key: far }).create(keys('a', 'b')).create({ key: near }).create({ key: near, watchId: 1n });
    cluster.run(500);
    expect(watch.news()).toEqual([
      '0 created',
      expect.stringMatching(/^-1 created canceled .*one tag/),
      '1 created',
      expect.stringMatching(/duplicate/),
    ]);
    for (const key of [far, near]) cluster.client(at).put({ key, value: bytes('v') });
    watch.cancel(1n).create({ key: far, watchId: 1n });
    cluster.run(100);
    expect(watch.news()).toEqual([`0 put ${utf8Decode(far)}=v@2`, `1 put ${utf8Decode(near)}=v@2`, '1 canceled', '1 created']);
    expect(watch.progress().failure?.message).toMatch(/a progress request concerns only one/);
  });

  it('bounds the requests that wait in all watch streams of a member', () => {
    const at = new ShardedCluster(3).create(2).up[0]!;
    const { handle } = servicesOf(at.member).get('/etcdserverpb.Watch/Watch');
    const key = new Uint8Array(1_000_000);
    const flood = (streams: number) =>
      Array.from({ length: streams }, () => {
        const watch = new WatchClient(at, { metadata: { 'reknit-keyspace': 'orders' }, handler: handle });
        watch.reads = false;
        watch.create(keys('a', 'b'));
        for (let count = 0; count < 8; count++) watch.create({ key });
        return watch.failure?.code;
      });
    expect(flood(10)).toEqual([...Array(8).fill(undefined), Status.resourceExhausted, Status.resourceExhausted]);
  });

  it("gives a keyspace's listener only that keyspace, and its own URLs", () => {
    const cluster = new ShardedCluster(1, { advertiseKeyspaceUrls: { orders: ['http://n1:2479'] } }).create(1, 1);
    const at = cluster.up[0]!;
    const services = keyspaceServices(servicesOf(at.member), 'orders');
    const put = (metadata: Record<string, string>) =>
      cluster.settle(at.call('/etcdserverpb.KV/Put', encodePutRequest(createPutRequest({ key: ALL })), { services, metadata }))
        .failure;
    expect([put({}), put({ 'reknit-keyspace': 'orders/0' })]).toEqual([undefined, undefined]);
    expect(put({ 'reknit-keyspace': '_system' })?.message).toMatch(/serves only keyspace orders/);
    expect(cluster.client(at).range({ key: ALL }).value?.kvs[0]?.version).toBe(2);
    const list = at.call('/etcdserverpb.Cluster/MemberList', encodeMemberListRequest(createMemberListRequest()), { services });
    expect(decodeMemberListResponse(cluster.settle(list).response!).members[0]?.clientURLs).toEqual(['http://n1:2479']);
    expect(callsOf(cluster, at).memberList(false).value?.members[0]?.clientURLs).toEqual(['http://n1:2379']);
  });
});

describe('keyspaces with users', () => {
  const ORDERS = { 'reknit-keyspace': 'orders' };

  function withUsers() {
    const cluster = new ShardedCluster(4).create(1);
    const [at, holder] = [cluster.outsider(), cluster.holders()[0]!];
    const early = new WatchClient(at, { metadata: ORDERS }).create(keys('a'));
    const nobody = new AuthClient(cluster, at);
    nobody.addUser('root', 'root');
    for (const use of ['read', 'write']) {
      nobody.must('Auth/RoleAdd', { name: `keyspace:orders:${use}` });
      expect(nobody.try('Auth/RoleAdd', { name: `keyspace:orders:${use}r` })).toContain('would give no access');
      nobody.addUser(use, `keyspace:orders:${use}`);
    }
    nobody.must('Auth/RoleAdd', { name: 'all' });
    nobody.permit('all', 'READWRITE', '\0', '\0');
    nobody.addUser('other', 'all');
    nobody.must('Auth/AuthEnable');
    const as = (name: string): AuthClient => nobody.with({ ...nobody.logIn(name).metadata, ...ORDERS });
    return { cluster, nobody, as, early, holder };
  }

  it('checks the roles at the member that receives the call', () => {
    const { cluster, nobody, as, early, holder } = withUsers();
    const tries = (client: AuthClient) => [
      client.try('KV/Range', keys('a')),
      client.try('KV/Txn', { failure: [putOf('a')] }),
      client.try('Lease/LeaseGrant', { TTL: 5 }),
      client.try('Maintenance/HashKV'),
    ];
    const denied = 'permission denied';
    expect(tries(as('root'))).toEqual(['ok', 'ok', 'ok', 'ok']);
    expect(tries(as('write'))).toEqual(['ok', 'ok', 'ok', denied]);
    expect(tries(as('read'))).toEqual(['ok', denied, denied, denied]);
    expect(tries(as('read').at(holder))).toEqual(['ok', denied, denied, denied]);
    expect(tries(as('other'))).toEqual([denied, denied, denied, denied]);
    expect(tries(nobody.with(ORDERS))).toEqual(Array(4).fill('user name is empty'));
    const watch = new WatchClient(holder, { metadata: as('other').metadata }).create(keys('a'));
    cluster.run(100);
    expect([watch.failure?.code, watch.news(), early.failure === undefined]).toEqual([Status.permissionDenied, [], false]);
    expect(cluster.ask('List', {}, holder, as('other').metadata).failure).toBeUndefined();
    expect(cluster.ask('Delete', { name: 'orders' }, holder, as('write').metadata).failure?.code).toBe(Status.permissionDenied);
  });

  it('takes no more watchers on an open stream once the role is revoked', () => {
    const { cluster, as, holder } = withUsers();
    const watch = new WatchClient(holder, { metadata: as('read').metadata }).create(keys('a'));
    as('root').must('Auth/UserRevokeRole', { name: 'read', role: 'keyspace:orders:read' });
    cluster.run(100);
    watch.create(keys('b'));
    expect([watch.news(), watch.failure?.code]).toEqual([['0 created'], Status.permissionDenied]);
  });

  it('serves nobody at a member that may have missed the enabling of users', () => {
    const cluster = new ShardedCluster(4).create(1);
    const holder = cluster.holders()[0]!;
    const nobody = new AuthClient(cluster, holder);
    const tries = () => [
      nobody.with(ORDERS).try('KV/Range', { ...keys('a'), serializable: true }),
      nobody.with(ORDERS).try('Maintenance/HashKV'),
    ];
    nobody.addUser('root', 'root');
    expect(tries()).toEqual(['ok', 'ok']);
    for (const each of cluster.members) if (each !== holder) each.machine.kill();
    cluster.run(5000);
    expect(tries()).not.toContain('ok');
  });

  it('stops trusting the roles at a member that is cut off, even for serializable reads', () => {
    const { cluster, as, holder } = withUsers();
    const reader = as('read').at(holder);
    const read = () => reader.try('KV/Range', { ...keys('a'), serializable: true });
    expect(read()).toBe('ok');
    for (const each of cluster.members) if (each !== holder) each.machine.kill();
    expect(read()).toBe('ok');
    cluster.run(5000);
    expect(read()).not.toBe('ok');
  });
});
