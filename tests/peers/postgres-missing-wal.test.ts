// A real replica returns to a primary that may lack its WAL. Each test continues where the last one has ended.
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { call, connect, eventually, type Instance, useServers } from '../support/postgres-servers.js';

const [a, b] = (await useServers()).instances;

beforeAll(async () => {
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.sql('create table t (n int)');
  await b.resync(a, 'clone');
  await b.start();
}, 120_000);

const walOf = ({ data }: Instance, name: string = ''): string => join(data, 'pg_wal', name);
const refusals = (): number => b.log.split('has already been removed').length - 1;
const leaveSegment = async (): Promise<string> =>
  `${(await a.sql('insert into t values (0); select pg_walfile_name(pg_switch_wal() - 1)'))[0]}`;

/** With an archive, an orderly stop would begin a new segment. */
async function promoteTwiceWithoutReplica(): Promise<void> {
  await leaveSegment();
  await a.sql('insert into t values (1)');
  await b.catchUp(a);
  await b.stop();
  await a.sql('insert into t values (1)');
  for (const _ of [1, 2]) {
    await a.stop('SIGKILL');
    await a.start();
    await a.promote();
  }
  await a.sql('insert into t values (2)');
  await b.start();
  await b.reaches({ role: 'replica' });
}

async function cloneAnew(): Promise<void> {
  await b.stop();
  await b.resync(a, 'clone');
  await b.catchUp(a);
}

test('without an archive, a replica streams through two promotions within one segment', async () => {
  await promoteTwiceWithoutReplica();
  await b.catchUp(a);
});

test('with an archive that segment is partial, and the replica needs a clone', async () => {
  a.reopen({ settings: { ...a.settings.settings, archive_mode: 'on', archive_command: 'true' } });
  await promoteTwiceWithoutReplica();
  expect(readdirSync(walOf(a)).filter((name) => name.endsWith('.partial'))).toHaveLength(2);
  expect(await b.follow(a)).toBe('diverged');
  await b.stop();
  expect(await b.resync(a, 'rewind')).toBe('needs-clone');
  await cloneAnew();
});

test('a replica with a paused replay needs no clone for segments that it has received', async () => {
  await b.sql('select pg_wal_replay_pause()');
  const received = [await leaveSegment(), await leaveSegment()];
  await a.sql('insert into t values (3)');
  await b.catchUp(a);
  await b.driver.detach(call);
  for (const name of received) renameSync(walOf(a, name), walOf(a, `${name}.gone`));
  expect(await b.follow(a)).toBe('ok');
  await b.sql('select pg_wal_replay_resume()');
  await b.catchUp(a);
});

test('a replica streams up to a gap behind older segments, and then needs a clone', async () => {
  await b.driver.detach(call);
  const [, gap] = [await leaveSegment(), await leaveSegment(), await leaveSegment()];
  renameSync(walOf(a, gap), walOf(a, `${gap}.gone`));
  const before = refusals();
  expect(await b.follow(a)).toBe('ok');
  await eventually(refusals).toBeGreaterThan(before);
  await eventually(() => b.follow(a)).toBe('diverged');
  await cloneAnew();
});

test('a replica that answers no query needs a clone too, once its WAL shows where it ends', async () => {
  const client = await connect(a.self.port);
  await client.query(`begin; ${'savepoint s; insert into t values (4);'.repeat(70)}`);
  await leaveSegment();
  await a.sql('checkpoint');
  await b.catchUp(a);
  await eventually(async () => (await b.observe()).unappliedBytes).toBe(0);
  await b.sql('checkpoint');
  await b.stop();
  const gap = await leaveSegment();
  await a.sql('insert into t values (5)');
  renameSync(walOf(a, gap), walOf(a, `${gap}.gone`));
  await b.start();
  expect(await b.follow(a)).toBe('ok');
  await expect.poll(() => b.follow(a), { interval: 1000, timeout: 60_000 }).toBe('diverged');
  await expect(connect(b.self.port)).rejects.toThrow(/not yet accepting|starting up/);
  await client.end();
});
