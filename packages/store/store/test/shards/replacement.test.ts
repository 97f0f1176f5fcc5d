// A restore replaces a keyspace in one change of the table.
import { expect, it } from 'vitest';
import { bytes } from '../support/etcd-calls.js';
import { ShardedCluster } from './sharded-cluster.js';

function replace(cluster: ShardedCluster, fields: object = {}): string | undefined {
  const request = { name: 'orders', shards: 2, replicas: 3, filling: true, replaces: cluster.table.keyspaces[0]!.id };
  return cluster.ask('Create', { ...request, ...fields }).failure?.message;
}

it('keeps the old keyspace unless the new one is created', () => {
  const cluster = new ShardedCluster(3).create(2);
  cluster.fill(4);
  expect(replace(cluster, { replicas: 5 })).toMatch(/5 replicas/);
  expect(replace(cluster, { replaces: 1 })).toMatch(/replaced meanwhile/);
  expect(replace(cluster, { filling: false })).toMatch(/needs filling/);
  cluster.expectFilled(4);
});

it('replaces a keyspace, also twice, while a minority is down, which deletes its old replicas when it returns', () => {
  const cluster = new ShardedCluster(3).create(2);
  cluster.fill(4);
  const away = cluster.members[2]!;
  away.machine.kill();
  cluster.run(3000);
  expect([replace(cluster), replace(cluster)]).toEqual([undefined, undefined]);
  away.start();
  cluster.untilQuiet(() => cluster.table.deleted.length === 0);
  expect(cluster.client(away).range({ key: bytes('key0') }).failure?.message).toMatch(/is being restored/);
  cluster.expectNoOrphans();
});

it('is refused while unreachable members could go on serving an old shard', () => {
  const cluster = new ShardedCluster(3).create(1, 1);
  const holder = cluster.holders()[0]!;
  holder.machine.kill();
  cluster.run(3000);
  expect(replace(cluster, { replicas: 1 })).toContain(`${holder.name} cannot be reached and may still serve orders/0`);
});
