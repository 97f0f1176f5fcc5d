// A PostgreSQL that runs as a plain program: what its process titles show, and what a probe with a login finds.
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { findPostgresBinaries } from '@reknit/postgres';
import { expect, onTestFinished, test } from 'vitest';
import { DriverBench, SUBJECT } from '../../packages/drivers/programs/test/support/driver-bench.js';
import { testAuthority } from '../support/certificates.js';
import { freePorts } from '../support/ports.js';
import { ACCOUNT, connect, eventually, isRoot } from '../support/postgres-servers.js';
import { scratchDirectory } from '../support/scratch.js';
import { fileWith, PASSWORD, probeAt, serve } from '../support/unmanaged-servers.js';

async function cluster() {
  const directory = join(scratchDirectory(), 'own');
  mkdirSync(directory);
  chmodSync(join(directory, '..'), 0o755);
  if (ACCOUNT.ids) chownSync(directory, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  const [bin, options] = [findPostgresBinaries(process.env.POSTGRES_BIN), { ...ACCOUNT.ids, cwd: directory }];
  const run = (tool: string, ...args: string[]) => execFileSync(join(bin, tool), args, { ...options, stdio: 'ignore' });
  run('initdb', '-D', 'a', '-U', 'postgres', '-A', 'trust', '--no-sync', '--no-locale', '-E', 'UTF8');
  execFileSync('sed', ['-i', '1i host all reknit all scram-sha-256', 'a/pg_hba.conf'], options);
  const set = (text: string) => appendFileSync(join(directory, 'a/postgresql.conf'), `${text}\n`);
  set(`unix_socket_directories = '${directory}'\nshared_buffers = 8MB\nfsync = off\nmax_connections = 10`);
  const [port, second] = (await freePorts(2)) as [number, number];
  const command = (data: string, at: number) => [join(bin, 'postgres'), '-D', data, '-p', `${at}`];
  return { directory, options, run, set, port, second, command };
}

async function session(port: number, host?: string) {
  await eventually(() => connect(port, '', host).then((client) => client.end().then(() => true))).toBe(true);
  const client = await connect(port, '', host);
  onTestFinished(() => client.end().catch(() => undefined));
  return client;
}

const CREATE_USER = `create user reknit password '${PASSWORD}'`;

test('a probe tells wrong settings, refused writes and broken replication, and fails only without a server', async () => {
  const { directory, options, run, set, port, second, command } = await cluster();
  const authority = await testAuthority(directory);
  const certificate = await authority.issue('db', { hosts: ['db.test'] });
  if (ACCOUNT.ids) chownSync(certificate.keyFile, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  chmodSync(certificate.keyFile, 0o600);
  set(`ssl = on\nssl_cert_file = '${certificate.certFile}'\nssl_key_file = '${certificate.keyFile}'`);
  const server = serve(command('a', port), options, 'SIGQUIT');
  const admin = await session(port);
  const [primary, replica] = [probeAt('postgres', `127.0.0.1:${port}`), probeAt('postgres', `127.0.0.1:${second}`)];
  await admin.query(CREATE_USER);
  expect(await primary.ask()).toMatch(/^good: .* lacks a privilege; run {2}GRANT pg_monitor TO reknit$/);
  await admin.query('grant pg_monitor to reknit');
  expect(await primary.ask({ password: fileWith('wrong-sesame') })).toMatch(/^good: its probe cannot log in as reknit/);
  const position = async () => (await admin.query('select txid_current_snapshot() as next')).rows;
  const before = await position();
  expect([await primary.ask(), await primary.ask({ address: join(directory, `.s.PGSQL.${port}`) })]).toEqual(['good', 'good']);
  expect(await position()).toEqual(before);
  expect(await primary.ask({ tls: { ca: authority.caFile, serverName: 'db.test' } })).toBe('good');
  expect(await primary.ask({ tls: { ca: authority.caFile, serverName: 'other.test' } })).toMatch(
    /^good: .*cannot complete a login/,
  );

  const change = async (setting: string) => {
    await admin.query(`alter system ${setting}`);
    await admin.query('select pg_reload_conf()');
  };
  await change('set default_transaction_read_only = on');
  await primary.eventually().toBe('good: it takes no writes, because default_transaction_read_only is on');
  await change("set synchronous_standby_names = '*'");
  await change('reset default_transaction_read_only');
  await primary.eventually().toMatch(/^good: .*synchronous standby/);
  await change('reset all');

  run('pg_basebackup', '-D', 'b', '-h', '127.0.0.1', '-p', `${port}`, '-U', 'postgres', '-R', '-N', '-c', 'fast');
  await primary.eventually({ replicas: 1 }).toMatch(/^good: 0 of 1 replicas/);
  serve(command('b', second), options, 'SIGQUIT');
  await replica.eventually().toBe('good');
  await primary.eventually({ replicas: 1 }).toBe('good');
  expect(await replica.ask({ role: 'primary' })).toBe('good: it takes no writes, because it is a replica');
  await admin.query('create table orders (id int)');
  const reader = await session(second);
  await eventually(() => reader.query('select from orders').then(() => true)).toBe(true);
  await reader.query('begin; select from orders');
  await admin.query('drop table orders');
  await replica.eventually({ maxLagMs: 1000 }).toMatch(/^good: its replication is \d+ s behind/);
  await reader.query('rollback; select pg_wal_replay_pause()');
  await replica.eventually().toMatch(/^good: .*the replay is paused/);
  await reader.query('select pg_wal_replay_resume()');
  await server.stop();
  await replica.eventually().toMatch(/^good: .*not connected to its primary/);
  expect(await primary.ask()).toBe('refused');
});

test.each([
  ['its titles', 'probably holds', /^see who blocks it/],
  ['a login', 'holds', /pg_stat_activity where pid|pg_terminate_backend/],
])('an examination names the holder of a lock by %s', async (way, holds, nextStep) => {
  const { directory, port, command } = await cluster();
  const probe = probeAt('postgres', `127.0.0.1:${port}`);
  const bench = new DriverBench();
  const detect =
    way === 'a login' ? [{ kind: 'probe', probe: probe.spec(), everyMs: 1000, timeoutMs: 30_000, failures: 3 } as const] : [];
  const driver = bench.driver({ command: command('a', port), cwd: directory, detect, ...(isRoot && { user: 'postgres' }) });
  bench.start(driver);
  // The holder uses the Unix socket, for which the kernel keeps no times.
  const [holder, waiter] = [await session(port, directory), await session(port)];
  await holder.query(`${CREATE_USER} in role pg_monitor; create table products (id int)`);
  expect(await driver.identify(SUBJECT, 30_000)).toBeDefined();
  const [{ pid }] = (await holder.query('select pg_backend_pid() as pid')).rows as [{ pid: number }];
  await holder.query('begin; select from products');
  waiter.query("alter table products add note text default 'private'").catch(() => undefined);
  const examine = () => driver.examine(SUBJECT, { caller: 'waits', onset: 0 });
  await eventually(async () => (await examine())?.rootCause).toMatchObject({
    summary: `queries wait for a lock in ${SUBJECT}, which session ${pid} ${holds}`,
    nextStep: expect.stringMatching(nextStep),
  });
  expect(JSON.stringify(await examine())).not.toMatch(/private|sesame/);
});
