// Logical slots through changes of primary on PostgreSQL 17. Each test continues where the last one has ended.
import { beforeAll, expect, test } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { call, eventually, type Instance, useServers } from '../support/postgres-servers.js';

const servers = await useServers();
const [a, b] = servers.instances;

beforeAll(() => {
  const bin = findBinaries(process.env.POSTGRES_17_BIN, 17);
  for (const each of [a, b]) each.reopen({ bin, settings: { ...each.settings.settings, wal_level: 'logical' } });
});

const consume = (primary: Instance): Promise<readonly unknown[]> =>
  primary.sql(
    "select substring(data from '[0-9]+$')::int from pg_logical_slot_get_changes('search', null, null) where data like 'table%'",
  );

/** A replica can keep its copy only once the consumer has passed the point at which the copy began. */
const untilCopied = (primary: Instance): Promise<void> =>
  eventually(async () => {
    await primary.sql('select pg_log_standby_snapshot()');
    await consume(primary);
    return primary.inspect();
  }).toMatchObject({ problems: [], unreplicated: [] });

test('only a slot without the option failover would be lost', async () => {
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create table t (n int)');
  await a.sql(
    "select pg_create_logical_replication_slot(name, 'test_decoding', failover => name = 'search') from unnest('{search,audit}'::name[]) name",
  );
  expect((await a.inspect()).problems).toEqual([expect.stringMatching(/1 logical slot \(audit\).*failover/)]);
  await a.sql("select pg_drop_replication_slot('audit')");
  await b.resync(a, 'clone');
  await b.catchUp(a);
  await untilCopied(a);
});

test('a consumer waits for the synchronous replica, and goes on when that is given up', async () => {
  await a.waitFor([b]);
  await b.driver.detach(call);
  await a.sql('set synchronous_commit = local; insert into t values (1)');
  const changes = consume(a);
  await eventually(() => a.sql('select wait_event from pg_stat_activity')).toContain('WaitForStandbyConfirmation');
  await a.waitFor([]);
  expect(await changes).toEqual([1]);
});

test('a consumer misses no change through a switchover and a crash', async () => {
  await a.sql('insert into t values (2)');
  await b.catchUp(a);
  await a.stopObserved();
  await b.promote();
  await b.sql('insert into t values (3)');
  expect((await consume(b)).slice(-2)).toEqual([2, 3]);
  await a.start();
  await a.reaches({ role: 'replica' });
  await a.catchUp(b);
  await untilCopied(b);
  await b.sql('insert into t values (4)');
  await a.catchUp(b);
  await b.stop('SIGKILL');
  await a.promote();
  await a.sql('insert into t values (5)');
  expect((await consume(a)).slice(-2)).toEqual([4, 5]);
});

test('without synchronous replicas, a consumer waits for those that stream', async () => {
  a.mode = 'async';
  a.reopen();
  const awaited = () => a.inspect().then(() => a.sql('show synchronized_standby_slots'));
  expect(await b.resync(a, 'rewind')).toBe('done');
  await b.catchUp(a);
  await eventually(awaited).toEqual(['reknit_db_2']);
  await b.stop();
  await eventually(awaited).toEqual(['']);
});
