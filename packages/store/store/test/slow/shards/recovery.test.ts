import { encodeFillRequest, type FilledKey, type FillRequest } from '@reknit/etcd-api';
import { describe, expect, it } from 'vitest';
import { beforeLoss, KEYS, lose, orderFor, surveyOf, untilWhole } from '../../shards/lost-shards.js';
import { keyIn, ShardedCluster } from '../../shards/sharded-cluster.js';
import { ALL, bytes } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';

const client = (cluster: ShardedCluster) => cluster.client(cluster.up[0]!);
const everything = (cluster: ShardedCluster) => client(cluster).range({ key: ALL, rangeEnd: ALL });
const nextRevision = (cluster: ShardedCluster): number => client(cluster).put({ key: bytes('next') }).value!.header!.revision;

function restartAll(cluster: ShardedCluster): void {
  const { up } = cluster;
  for (const { machine } of up) machine.crash();
  for (const each of up) each.start();
  cluster.run(5000);
}

describeOverProtocols('a lost shard', () => {
  it('goes on from the survivor that holds most', () => {
    const cluster = new ShardedCluster(7, { rebuildReplicasAfter: 300_000 }).create(1, 5);
    const [behind, best, ...lost] = cluster.holders().toSorted((left, right) => (left.name < right.name ? -1 : 1));
    lose(cluster, [behind!]);
    cluster.fill(KEYS);
    cluster.run(100);
    lose(cluster, lost);
    behind!.start();
    cluster.run(5000);
    expect(surveyOf(cluster).survivors.map(({ member }) => member)).toEqual([best!.name, behind!.name]);
    cluster.must('Recover', orderFor(cluster, 'survivor'));
    untilWhole(cluster, 4);
    cluster.expectFilled(KEYS);
  });

  it('is recovered although its survivor loses power again and again', () => {
    const { cluster, survivor, lost, outsider } = beforeLoss();
    lose(cluster, lost);
    const { id } = cluster.shard();
    outsider.call('/reknit.v1.Keyspaces/Recover', bytes(JSON.stringify(orderFor(cluster, 'survivor'))));
    while (survivor.member.shards.table.keyspaces[0]!.shards[0]!.id === id) cluster.world.step();
    let crashes = 0;
    while ((cluster.replica(survivor)?.address ?? id) === id) {
      survivor.machine.crash();
      survivor.start();
      cluster.run(++crashes / 25);
    }
    expect(crashes).toBeGreaterThan(3);
    untilWhole(cluster);
    cluster.expectFilled(KEYS);
  });

  it('goes on empty, and can be lost and recovered again', () => {
    const { cluster, lost } = beforeLoss();
    const first = nextRevision(cluster);
    lose(cluster, lost);
    cluster.must('Recover', orderFor(cluster, 'empty'));
    expect(cluster.describe().shards[0]!.unavailable).toEqual([]);
    expect(everything(cluster).value?.kvs).toEqual([]);
    const second = nextRevision(cluster);
    expect(second).toBeGreaterThan(first);
    for (const each of lost) each.start();
    cluster.run(3000);
    lose(cluster, cluster.holders().slice(0, 2));
    cluster.must('Recover', orderFor(cluster, 'survivor'));
    untilWhole(cluster);
    expect(everything(cluster).value?.kvs).toMatchObject([{ modRevision: second }]);
    expect(nextRevision(cluster)).toBeGreaterThan(second + 1e8);
  });
});

describe('the recovery of a shard', () => {
  it('is refused unless the order fits what the members hold now, and is done once', () => {
    const { cluster, lost, outsider } = beforeLoss();
    const refusal = (order: object): string | undefined => cluster.ask('Recover', order).failure?.message;
    expect(refusal(orderFor(cluster, 'empty'))).toMatch(/orders\/0 has its majority/);
    lose(cluster, lost);
    const order = orderFor(cluster, 'survivor');
    expect(refusal({ ...order, off: [lost[0].name] })).toContain(`${lost[1].name} may still serve`);
    expect(refusal({ ...order, shards: [{ ...order.shards[0], survivor: outsider.name }] })).toMatch(/now holds the best/);
    expect(refusal({ ...order, shards: [null] })).toMatch(/shards must list/);
    expect(refusal({ ...order, above: -1 })).toMatch(/above must be/);
    expect(cluster.must('Recover', { ...order, id: 'once' })).toEqual(cluster.must('Recover', { ...order, id: 'once' }));
    expect(refusal(order)).toMatch(/no shard with the id/);
  });

  it('is refused by a member that merely cannot reach the majority', () => {
    const { cluster, lost, outsider, survivor } = beforeLoss();
    cluster.leader('_system').member.group('_system')!.transfer(survivor.member.self.nodeId);
    for (const { name } of lost) cluster.world.cut(name, outsider.name);
    cluster.run(10_000);
    expect(surveyOf(cluster, outsider)).toMatchObject({ state: 'available', missing: lost.map(({ name }) => name).sort() });
  });

  it('mends a shard with two damaged replicas', () => {
    const { cluster, lost } = beforeLoss();
    cluster.must('Hold', { held: true });
    // A flush is due within 7 s, and a sleeping replica looks once a second.
    cluster.run(8100);
    for (const each of lost) {
      each.changeStored(`replica-${cluster.replica(each)!.id}`, 'key3');
      cluster.client(each).range({ key: ALL, rangeEnd: ALL });
    }
    cluster.run(3000);
    cluster.must('Hold', { held: false });
    expect(surveyOf(cluster)).toMatchObject({ state: 'lost', missing: [], unusable: lost.map(({ name }) => name).sort() });
    cluster.must('Recover', orderFor(cluster, 'survivor'));
    untilWhole(cluster);
    cluster.expectFilled(KEYS);
  });

  it('may follow the removal of the lost members, but the survivor cannot be removed before it', () => {
    const { cluster, lost, survivor } = beforeLoss();
    const ids = lost.map(({ member }) => member.self.id);
    lose(cluster, lost);
    for (const id of ids) expect(client(cluster).memberRemove(id).failure).toBeUndefined();
    expect(client(cluster).memberRemove(survivor.member.self.id).failure?.message).toMatch(/reknit keyspace recover orders/);
    cluster.must('Recover', orderFor(cluster, 'survivor'));
    untilWhole(cluster);
    cluster.expectFilled(KEYS);
  });
});

describe('a new keyspace', () => {
  it('passes the revisions of earlier ones of its name, also on replicas that restart or are added', () => {
    const cluster = new ShardedCluster(4).create(1);
    let issued = nextRevision(cluster);
    expect(issued).toBe(2);
    for (let round = 0; round < 2; round++) {
      cluster.must('Delete', { name: 'orders' });
      const next = nextRevision(cluster.create(1));
      expect(next).toBeGreaterThan(issued);
      issued = next;
    }
    restartAll(cluster);
    cluster.must('Drain', { member: cluster.holders()[0]!.name });
    untilWhole(cluster);
    expect(nextRevision(cluster)).toBe(issued + 1);
  });

  it.each([3, 5])('gets no replica on one of %i members that is down, until that returns', (size) => {
    const cluster = new ShardedCluster(size, { rebuildReplicasAfter: 300_000 });
    lose(cluster, [cluster.named('n2')]);
    expect(cluster.create(4).placement().flat()).not.toContain('n2');
    cluster.fill(KEYS);
    cluster.named('n2').start();
    cluster.run(2000);
    cluster.untilQuiet();
    expect(cluster.placement().flat()).toContain('n2');
    expect(cluster.placement().flat()).toHaveLength(12);
  });
});

describe('a shard that is being filled', () => {
  const keyAt = (name: string, revision: number, lease = 0n): FilledKey => {
    return { key: bytes(name), value: bytes(name), revision, createRevision: 3, version: 2, lease };
  };
  const fill = (cluster: ShardedCluster, part: Partial<FillRequest>): string | undefined => {
    const request = encodeFillRequest({ shard: cluster.shard().id, last: false, leases: [], keys: [], ...part });
    return cluster.settle(cluster.outsider().call('/reknit.v1.Keyspaces/Fill', request)).failure?.message;
  };
  const filling = (shards: number): ShardedCluster => {
    const cluster = new ShardedCluster(4);
    cluster.must('Create', { name: 'orders', shards, filling: true, above: 500 });
    return cluster;
  };

  it('refuses clients, keeps revisions and leases through repeats and restarts, and then opens', () => {
    const cluster = filling(1);
    const first = { leases: [{ id: -7n, ttl: 3 }], keys: [keyAt('a', 5, -7n), keyAt('b', 5, 9n), keyAt('c', 40)] };
    expect([fill(cluster, first), fill(cluster, first)]).toEqual([undefined, undefined]);
    restartAll(cluster);
    cluster.run(10_000);
    expect(everything(cluster).failure?.message).toMatch(/orders\/0 is being restored/);
    const last = { keys: [keyAt('d', 41), keyAt('late', 5)], last: true };
    expect([fill(cluster, last), fill(cluster, last)]).toEqual([undefined, undefined]);
    const { kvs, header } = everything(cluster).value!;
    expect(kvs.slice(0, 4).map((kv) => `${kv.createRevision} ${kv.modRevision} ${kv.version} ${kv.lease}`)).toEqual([
      '3 5 2 -7',
      '3 5 2 0',
      '3 40 2 0',
      '3 41 2 0',
    ]);
    expect(kvs[4]!.modRevision).toBeGreaterThan(500);
    expect(header!.revision).toBeGreaterThan(kvs[4]!.modRevision);
    expect(fill(cluster, first)).toMatch(/open to clients/);
    cluster.run(5000);
    expect(everything(cluster).value?.count).toBe(4);
    restartAll(cluster);
    untilWhole(cluster);
    expect(cluster.up.flatMap(({ lines }) => lines.filter(({ level }) => level === 'error'))).toEqual([]);
  });

  it('refuses data that do not fit, and can be begun again', () => {
    const cluster = filling(2);
    const own = { ...keyAt('', 5), key: keyIn(0, 2) };
    expect(fill(cluster, { keys: [{ ...own, key: keyIn(1, 2) }] })).toMatch(/another shard/);
    expect(fill(cluster, { keys: [{ ...own, revision: 2 ** 52 }] })).toMatch(/is higher than/);
    expect(fill(cluster, { leases: [{ id: 1n, ttl: 0 }] })).toMatch(/TTL/);
    expect(fill(cluster, { keys: [own] })).toBeUndefined();
    const { id } = cluster.shard();
    cluster.must('Recover', orderFor(cluster, 'fill'));
    expect(fill(cluster, { shard: id, last: true })).toMatch(/no such shard/);
    expect(fill(cluster, { last: true })).toBeUndefined();
    expect(client(cluster).range({ key: own.key }).value?.kvs).toEqual([]);
  });
});
