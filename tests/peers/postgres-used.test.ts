// Two real servers with what a database in use has. Each test continues where the last one has ended.
import { spawn } from 'node:child_process';
import { readdirSync, realpathSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { sqlText } from '../../packages/drivers/postgres/src/names.js';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { call, connect, eventually, type Instance, PASSWORDS, useServers } from '../support/postgres-servers.js';

const servers = await useServers();
const [a, b] = servers.instances;

const SETTINGS = {
  max_prepared_transactions: 2,
  max_standby_streaming_delay: -1,
  max_standby_archive_delay: -1,
  wal_level: 'logical',
  wal_sender_timeout: 0,
};

beforeAll(async () => {
  const hba = ['host replication postgres 127.0.0.1/32 scram-sha-256'];
  for (const each of [a, b]) each.reopen({ hba, settings: { ...each.settings.settings, ...SETTINGS } });
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create table t as select 1 as n; create table orders (n int)');
  await a.sql("begin; insert into orders values (7); prepare transaction 'order'");
  await b.resync(a, 'clone');
  await b.start();
  await b.follow(a);
  await b.reaches({ isStreaming: true });
}, 120_000);

function runClient(program: string, { self }: Instance, args: readonly string[]) {
  const child = spawn(
    join(findBinaries(undefined), program),
    ['-h', self.address, '-p', `${self.port}`, '-U', 'postgres', ...args],
    {
      env: { PGPASSWORD: PASSWORDS.POSTGRES_PASSWORD },
    },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

test('unlogged tables of all databases are named, and their database can still be copied and dropped', async () => {
  expect(await a.inspect()).toMatchObject({ problems: [], unreplicated: [] });
  await a.sql('create unlogged table carts (id serial primary key, note text); insert into carts default values');
  await a.sql('create database shop');
  runClient('psql', a, ['-c', 'create unlogged table visits ()', 'shop']);
  await eventually(() => a.inspect()).toMatchObject({
    problems: [],
    unreplicated: ['the rows of 2 unlogged tables (carts, visits)'],
  });
  for (const statement of ['create database copy template shop', 'drop database shop', 'drop database copy'])
    await a.sql(statement);
});

test('a stop ends a base backup and a consumer that hang, and the replica gets the final position', async () => {
  await a.sql("commit prepared 'order'");
  await a.sql("select pg_create_logical_replication_slot('search', 'test_decoding')");
  await a.sql("begin; insert into orders values (8); prepare transaction 'order'");
  const consumer = runClient('pg_recvlogical', a, ['-d', 'postgres', '-S', 'search', '--start', '-f', '-']);
  runClient('pg_basebackup', a, ['-D', '-', '-Ft', '-Xnone', '-cfast']);
  await eventually(() => a.sql("select state from pg_stat_replication where application_name like 'pg%' order by 1")).toEqual([
    'backup',
    'streaming',
  ]);
  consumer.kill('SIGSTOP');
  await a.sql('insert into t values (2)');
  const { position } = await a.stopObserved();
  expect((await b.observe()).position?.offset).toBeGreaterThanOrEqual(position!.offset);
});

test('a primary that resumes keeps its unlogged rows, and admits no client before its promotion', async () => {
  const { canResume, incarnation, position } = await a.observe();
  expect(canResume).toBe(true);
  await a.driver.prepareStart(call);
  await a.start('primary');
  expect(await a.reaches({ role: 'primary', incarnation })).toMatchObject({ position: { history: position?.history } });
  await a.waitFor([]);
  await a.inspect();
  await expect(connect(a.self.port)).rejects.toThrow('pg_hba.conf');
  await a.reopen().promote(call);
  expect(await a.sql('select id from carts')).toEqual([1]);
  await b.catchUp(a);
});

test('slots that a change of primary would lose are named', async () => {
  await a.sql("select pg_create_physical_replication_slot('barman')");
  expect(await a.inspect()).toMatchObject({
    problems: [expect.stringContaining('would lose 1 logical slot (search)')],
    unreplicated: ['1 logical slot (search)', '1 physical slot (barman)', 'the rows of 1 unlogged table (carts)'],
  });
});

test('a physical slot that keeps WAL on a replica without a consumer is a problem', async () => {
  await b.sql("select pg_create_physical_replication_slot('barman', true)");
  expect((await b.inspect()).problems).toEqual([expect.stringContaining('keeps WAL for 1 physical slot (barman)')]);
  await b.sql("select pg_drop_replication_slot('barman')");
});

test('a changed replication password is a problem while the replica still streams', async () => {
  const problem = expect.stringContaining('REPLICATION_PASSWORD is not the password');
  await a.sql("alter role reknit_replication password 'another'");
  for (const each of [a, b]) await eventually(async () => (await each.inspect()).problems).toContainEqual(problem);
  await a.sql(`alter role reknit_replication password ${sqlText(PASSWORDS.REPLICATION_PASSWORD)}`);
  await eventually(() => b.inspect()).toMatchObject({ problems: [] });
});

test('a replica says what blocks its replay, and its promotion ends only that', async () => {
  const [locking, reading, idle] = await Promise.all([connect(b.self.port), connect(b.self.port), connect(b.self.port)]);
  await locking.query('begin; select from t');
  await reading.query('begin isolation level repeatable read; select 1');
  await b.sql('select pg_wal_replay_pause()');
  await a.sql("commit prepared 'order'");
  await a.sql('alter table t add note text; delete from t where n = 1');
  await a.sql('vacuum t');
  await a.sql("begin; insert into orders values (9); prepare transaction 'order'");
  await b.catchUp(a);
  await b.reaches({ replayBlockedBy: 'pg_wal_replay_pause()' });
  await b.sql('select pg_wal_replay_resume()');
  expect((await b.reaches({ replayBlockedBy: 'a query that holds a lock' })).unappliedBytes).toBeGreaterThan(0);
  await b.sql('select pg_wal_replay_pause()');
  await b.driver.detach(call);
  await a.sql('insert into t values (3)');
  await a.stop('SIGKILL');
  await b.promote();
  expect((await idle.query('select n from t')).rows).toEqual([{ n: 2 }]);
  for (const ended of [locking, reading]) await expect(ended.query('select 1')).rejects.toThrow();
  await idle.end();
});

test('a primary that has crashed cannot resume', async () => {
  expect((await a.observe()).canResume).toBeFalsy();
  await expect(a.start('primary')).rejects.toThrow('not shut down cleanly');
  expect(await a.resync(b, 'rewind')).toBe('done');
  await a.catchUp(b);
});

test('only in the strict mode does a replica end a query in order to stream again', async () => {
  await eventually(() => a.sql('select count(note)::int from t')).toEqual([0]);
  const report = await connect(a.self.port);
  await report.query('begin; select from t');
  await b.sql('truncate t');
  await a.reaches({ replayBlockedBy: 'a query that holds a lock' });
  await a.driver.detach(call);
  await a.follow(b);
  await report.query('select from t');
  a.mode = 'strict';
  a.reopen();
  await a.catchUp(b);
  await expect(report.query('select from t')).rejects.toThrow();
  a.mode = 'sync';
});

test('a replica does not promise to stay read-only once any agent has asked for its promotion', async () => {
  await a.driver.detach(call);
  await b.stop();
  a.reopen();
  await a.reaches({ role: 'replica', staysReadOnly: true, unappliedBytes: 0, replayBlockedBy: undefined });
  const [replay] = a.children('startup');
  process.kill(replay!, 'SIGSTOP');
  const agent = new AbortController();
  const promotion = a.driver.promote({ ...call, signal: agent.signal });
  await a.reaches({ staysReadOnly: false });
  agent.abort();
  await expect(promotion).rejects.toThrow();
  a.reopen();
  expect(await a.observe()).toMatchObject({ role: 'replica', staysReadOnly: false });
  process.kill(replay!, 'SIGCONT');
  await a.driver.promote(call);
  await a.waitFor([]);
});

test('a tablespace is a problem, and neither a rewind nor a clone touches its files', async () => {
  await a.sql(`create tablespace fast location '${a.makeDirectory('fast')}'`);
  await a.sql('create table notes tablespace fast as select 1');
  expect((await a.inspect()).problems).toEqual([expect.stringContaining('1 tablespace (fast)')]);
  expect(await b.resync(a, 'rewind')).toBe('needs-clone');
  await expect(b.resync(a, 'clone')).rejects.toThrow('would replace the files of the tablespace fast');
  await a.sql('alter table notes set tablespace pg_default');
  await a.sql('drop tablespace fast');
  expect((await a.inspect()).problems).toEqual([]);
});

test('the WAL stays on its own volume through a clone, also if the data were moved away', async () => {
  const [wal, volume] = [join(b.data, 'pg_wal'), join(servers.directory, 'volume')];
  renameSync(wal, volume);
  symlinkSync(volume, wal);
  writeFileSync(join(volume, 'README'), '');
  const cloneAndList = async (): Promise<readonly string[]> => {
    await b.resync(a, 'clone');
    await b.catchUp(a);
    await b.driver.discardOldData(call);
    expect(realpathSync(wal)).toBe(volume);
    return readdirSync(volume).filter((name) => /^re/i.test(name));
  };
  expect(await cloneAndList()).toEqual(['README']);
  await b.stop();
  renameSync(b.data, `${b.data}-away`);
  expect(await cloneAndList()).toEqual(['README', expect.stringMatching(/^reknit-kept-/)]);
});

test('prepared transactions have survived all that', async () => {
  await a.stop();
  await b.promote();
  await b.sql("commit prepared 'order'");
  expect(await b.sql('select n from orders order by 1')).toEqual([7, 8, 9]);
});
