// One cluster of three real servers goes through its life. Each test continues where the last one has ended.
import { appendFileSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { postgresKind } from '../../packages/drivers/postgres/src/kind.js';
import { call, connect, eventually, type Instance, PASSWORDS, useServers } from '../support/postgres-servers.js';
import { slowEventLoop } from '../support/slow-event-loop.js';

const servers = await useServers();
const [a, b, c] = servers.instances;

beforeAll(() => {
  // The socket of this one has a longer path than a socket may have, and the path needs quoting everywhere.
  c.reopen({ data: `var/it's "a" \\ $path ${'long'.repeat(20)}/db-3` });
});

const rows = (instance: Instance): Promise<readonly unknown[]> => instance.sql('select n from t order by n');
const slots = (instance: Instance): Promise<readonly unknown[]> =>
  instance.sql('select slot_name from pg_replication_slots order by 1');
const waiting = (instance: Instance): Promise<readonly unknown[]> =>
  instance.sql("select pid from pg_stat_activity where wait_event = 'SyncRep'");

async function whileFrozen(pids: readonly number[], work: () => Promise<void>): Promise<void> {
  expect(pids).not.toEqual([]);
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  try {
    await work();
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
}

test('a new cluster starts read-only, and takes writes after its promotion', async () => {
  expect(await a.observe()).toMatchObject({ data: 'absent', role: 'stopped' });
  await a.driver.initialize(call);
  const created = await a.observe();
  await a.reopen().initialize(call);
  expect(await a.observe()).toEqual(created);
  await a.start();
  await a.reaches({ role: 'replica', upstream: undefined, incarnation: created.incarnation });
  await expect(a.driver.verifyWrite(a.self, call)).rejects.toThrow('read-only');
  await a.promote();
  await a.driver.promote(call);
  await a.driver.verifyWrite(a.self, call);
  expect(await a.observe()).toMatchObject({ role: 'primary', synchronous: [], forkedFrom: { history: '1' } });
  expect(await slots(a)).toEqual(['reknit_db_2', 'reknit_db_3']);
  await a.sql('create table t (n int); insert into t values (1)');
});

test('clones stream, each with an incarnation of its own', async () => {
  await Promise.all([b, c].map((each) => each.resync(a, 'clone').then(() => each.catchUp(a))));
  const all = await Promise.all([a, b, c].map((each) => each.observe()));
  expect(new Set(all.map(({ dataset }) => dataset)).size).toBe(1);
  expect(new Set(all.map(({ incarnation }) => incarnation)).size).toBe(3);
  await a.reaches({ replicas: ['db-2', 'db-3'].map((name) => ({ name, offset: expect.any(Number) })) });
  const receivers = b.children('walreceiver');
  await b.follow(a);
  await b.catchUp(a);
  expect(b.children('walreceiver')).toEqual(receivers);
  await expect(a.driver.verifyWrite(b.self, call)).rejects.toThrow('leads to db-2');
});

test('a replica is not synchronous before the checkpointer has reloaded', async () => {
  await whileFrozen(a.children('checkpointer'), async () => {
    await a.waitFor([c]);
    await eventually(() => a.sql("select application_name from pg_stat_replication where sync_state = 'sync'")).toEqual([
      'reknit_db_3',
    ]);
    expect((await a.observe()).synchronous).toEqual([]);
  });
  await a.reaches({ synchronous: ['db-3'] });
});

test('a replica is not synchronous while the sender of another could release commits', async () => {
  const senders = await a.sql("select pid from pg_stat_replication where application_name = 'reknit_db_3'");
  await whileFrozen(senders as number[], async () => {
    await a.waitFor([b]);
    expect((await a.observe()).synchronous).toEqual([]);
  });
  await a.reaches({ synchronous: ['db-2'] });
});

test('a starved agent finds the synchronous replica of a primary with a slow disk', async () => {
  await a.sql('alter database postgres set commit_siblings = 0; alter database postgres set commit_delay = 50000');
  a.reopen();
  {
    using _ = slowEventLoop(120);
    await a.reaches({ synchronous: ['db-2'] });
  }
  await a.sql('alter database postgres reset all');
});

test('commits wait for a detached synchronous replica, and the driver does not', async () => {
  await b.driver.detach(call);
  expect(b.children('walreceiver')).toEqual([]);
  expect(await b.observe()).toMatchObject({ role: 'replica', upstream: undefined, isStreaming: false });
  a.reopen();
  await a.reaches({ synchronous: ['db-2'] });
  await eventually(() => waiting(a)).toEqual([]);
  await a.waitFor([b]);
  const verified = a.driver.verifyWrite(a.self, call);
  await eventually(() => waiting(a)).toHaveLength(1);
  await b.catchUp(a);
  await verified;
});

test('a server that is full of clients is observed, probed and verified', async () => {
  const attempts = [];
  for (let count = 0; count < 11; count++) attempts.push(...(await Promise.allSettled([connect(a.self.port)])));
  await expect(connect(a.self.port)).rejects.toThrow('too many clients');
  a.reopen();
  expect((await a.observe()).role).toBe('primary');
  await a.driver.verifyWrite(a.self, call);
  const target = { subject: 'db-1', settings: a.settings, port: a.self.port, cwd: '/', env: {} };
  expect(await postgresKind.probe?.({ ...target, signal: AbortSignal.timeout(60_000) })).toMatchObject({ ok: true });
  await whileFrozen([a.pid], () =>
    expect(postgresKind.probe?.({ ...target, signal: AbortSignal.timeout(200) })).rejects.toThrow(),
  );
  for (const attempt of attempts) if (attempt.status === 'fulfilled') await attempt.value.end();
});

test('a killed replica comes back detached, with its incarnation and its position', async () => {
  await a.sql('create table filler as select generate_series(1, 100000)');
  await b.catchUp(a);
  await b.driver.detach(call);
  const { position, incarnation } = await b.observe();
  await b.stop('SIGKILL');
  await b.start();
  let first = await b.observe();
  while (first.role === 'starting') first = await new Promise(setImmediate).then(() => b.observe());
  expect(first).toMatchObject({ role: 'replica', upstream: undefined, position, incarnation });
  await b.catchUp(a);
});

test('after a failover the old primary starts read-only whatever its files say, and returns by a rewind', async () => {
  await a.sql('insert into t values (2)');
  await Promise.all([b, c].map((each) => each.driver.detach(call)));
  await a.sql('set synchronous_commit = local; insert into t values (-1)');
  const { incarnation } = await a.observe();
  // The crash of one backend ends the whole server.
  process.kill(a.children('background writer')[0]!, 'SIGKILL');
  await eventually(() => a.isRunning).toBe(false);
  expect(await a.observe()).not.toHaveProperty('position');
  const final = (await b.observe()).position;
  await b.promote();
  await b.driver.verifyWrite(b.self, call);
  expect((await b.observe()).forkedFrom).toEqual(final);
  await c.catchUp(b);

  for (const name of ['promote', 'trigger']) writeFileSync(join(a.data, name), '');
  const settings = [
    `Primary_Conninfo 'port=${b.self.port}'`,
    "promote_trigger_file = 'trigger'",
    "work_mem = '7MB'",
    'hot_standby=off',
  ];
  appendFileSync(join(a.data, 'postgresql.auto.conf'), settings.join('\n'));
  await a.start();
  await a.reaches({ role: 'replica', upstream: undefined, incarnation });
  expect(await a.sql('show work_mem')).toEqual(['7MB']);
  expect(await a.follow(b)).toBe('diverged');
  await a.stop();
  expect(await a.resync(b, 'rewind')).toBe('done');
  await a.catchUp(b);
  expect((await a.observe()).incarnation).not.toBe(incarnation);
  expect(await rows(a)).toEqual([1, 2]);
  expect(await slots(a)).toEqual([]);
  expect(readdirSync(`${a.data}.reknit/rewound-wal`)).toHaveLength(1);
});

test('after a switchover the old primary follows without a rewind, and drops its slots', async () => {
  await c.driver.detach(call);
  expect(await b.driver.drain(call)).toBe('by-stopping');
  await b.stop();
  const final = (await b.observe()).position!;
  await a.driver.detach(call);
  // Neither may seem to be ahead, or the primary would lose its unlogged tables at each restart.
  const end = (await a.observe()).extent!.position;
  expect([(await b.observe()).extent?.position, (await b.driver.scan(call)).extent?.position]).toEqual([end, end]);
  const [complete, behind] = [(await a.observe()).position!, (await c.observe()).position!];
  expect([complete.history, behind.history]).toEqual([final.history, final.history]);
  expect([complete.offset >= final.offset, behind.offset >= final.offset]).toEqual([true, false]);
  await a.promote();
  await Promise.all([b.catchUp(a), c.catchUp(a)]);
  await a.driver.discardOldData(call);
  await b.driver.discardOldData(call);
  expect([await slots(a), await slots(b)]).toEqual([['reknit_db_2', 'reknit_db_3'], []]);
});

test('two promotions at the same point give different histories, which only a clone joins', async () => {
  await a.stop();
  await Promise.all([b, c].map((each) => each.driver.detach(call)));
  await Promise.all([b.promote(), c.promote()]);
  const [ofB, ofC] = await Promise.all([b.observe(), c.observe()]);
  expect(ofB.forkedFrom).toEqual(ofC.forkedFrom);
  expect(ofB.position?.history).not.toBe(ofC.position?.history);
  await c.sql('insert into t values (-2)');
  await c.stop('SIGKILL');
  await c.start();
  await c.reaches({ role: 'replica' });
  expect(await c.follow(b)).toBe('diverged');
  await c.stop();
  expect(await c.resync(b, 'rewind')).toBe('needs-clone');
  await c.resync(b, 'clone');
  const asides = () => readdirSync(join(c.data, '..')).filter((name) => name.includes('-old-'));
  await Promise.all([a.catchUp(b), c.catchUp(b)]);
  expect(asides()).toHaveLength(1);
  await c.driver.discardOldData(call);
  expect(asides()).toEqual([]);
  expect(await rows(c)).toEqual([1, 2]);
});

test('a strict primary acknowledges nothing without a replica', async () => {
  await b.stop('SIGKILL');
  await Promise.all([a, c].map((each) => each.driver.detach(call)));
  b.mode = 'strict';
  b.reopen({ settings: { ...b.settings.settings, max_slot_wal_keep_size: '32MB', wal_keep_size: 0, max_connections: 5 } });
  await b.start();
  await b.promote();
  const inserted = b.sql('insert into t values (3)');
  await eventually(() => waiting(b)).toHaveLength(1);
  await a.catchUp(b);
  expect(await waiting(b)).toHaveLength(1);
  await b.waitFor([a]);
  await inserted;
  await b.reaches({ synchronous: ['db-1'] });
});

test('an absent replica loses its slot, gets a new one, and needs a clone', async () => {
  const lost = () => b.sql("select slot_name from pg_replication_slots where wal_status = 'lost'");
  for (let round = 0; round < 4; round++) await b.sql('select pg_switch_wal(); insert into filler values (0)');
  for (const _ of [1, 2]) await b.sql('checkpoint');
  expect(await lost()).toEqual(['reknit_db_3']);
  await b.waitFor([a]);
  expect([await lost(), await slots(b)]).toEqual([[], ['reknit_db_1', 'reknit_db_3']]);
  expect(await c.follow(b)).toBe('diverged');
  await c.stop();
  expect(await c.resync(b, 'rewind')).toBe('needs-clone');
});

test('a server that crashed among many subtransactions answers no query, and can still be promoted', async () => {
  await a.stop();
  b.mode = 'sync';
  await b.waitFor([]);
  const client = await connect(b.self.port);
  await client.query(`begin; ${'savepoint s; insert into t values (-3);'.repeat(70)}`);
  await b.sql('checkpoint');
  await b.sql('insert into t values (4)');
  const before = (await b.observe()).position!;
  await b.stop('SIGKILL');
  b.reopen();
  await b.start();
  const { position } = await b.reaches({ role: 'replica' });
  await expect(connect(b.self.port)).rejects.toThrow(/not yet accepting|starting up/);
  expect(position!.offset).toBeGreaterThanOrEqual(before.offset);
  await b.promote();
  expect((await b.observe()).forkedFrom).toEqual(position);
  expect(await rows(b)).toEqual([1, 2, 3, 4]);
});

test('no log holds a password or a verifier', () => {
  for (const { log, data } of [a, b, c]) {
    for (const secret of [...Object.values(PASSWORDS), 'sup3r', 'r3pl', 'SCRAM-SHA-256$']) expect(log).not.toContain(secret);
    expect(existsSync(join(data, 'pgpass'))).toBe(false);
  }
});
