// examples/postgres under `reknit up`, with real servers.
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DATA, inExample, openSite, PASSWORD, PATIENCE } from '../support/postgres-example.js';
import { isRoot } from '../support/postgres-servers.js';
import { expectFailure, killQuietly } from '../support/reknit-command.js';

const ALL = [7481, 7482, 7483];

test('the two files of the example differ only in the user', () => {
  const lines = (name: string): readonly string[] => inExample(name).split('\n').slice(1);
  expect(lines('as-root.yaml').filter((line) => line !== '    user: postgres')).toEqual(lines('reknit.yaml'));
});

test('a commit survives the kill of the primary, and clients find the next one by a list of hosts and by the proxy', async () => {
  const { command, declare, sql, condition, up } = await openSite({ hasBackup: true });
  declare();
  const running = await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  await sql(ALL, "create table notes as select 'hello' as note");
  killQuietly(Number.parseInt(await sql(ALL, "select pg_read_file('postmaster.pid')"), 10));
  await running.said(/a write through the proxy is acknowledged[\s\S]*resolved +db /, running.output.length);
  expect([await sql(ALL, 'table notes'), await sql([7490], 'table notes')]).toEqual(['hello', 'hello']);
  await expect.poll(() => sql(ALL, "select count(*) from pg_stat_replication where state = 'streaming'"), PATIENCE).toBe('2');
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  const before = await sql(ALL, 'show port');
  expect(await command('switchover', 'db', ...DATA)).toMatchObject({ code: 0 });
  expect(await sql(ALL, 'show port')).not.toBe(before);
  expect((await command('logs', ...DATA)).output + running.output).not.toMatch(/example-(replication-)?password/);
});

test('a stopped replica whose data are moved away is cloned when it is started, and not before', async () => {
  const { data, command, declare, sql, condition, up } = await openSite();
  declare();
  const running = await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  expect(await command('stop', 'db-3', ...DATA)).toMatchObject({ code: 0 });
  fs.renameSync(join(data, 'db-3'), join(data, 'aside'));
  // The agent looks at the directory many times during a switchover.
  expect(await command('switchover', 'db', ...DATA)).toMatchObject({ code: 0 });
  await sql(ALL, "create table notes as select 'hello' as note");
  expect(fs.readdirSync(data).filter((name) => /^db-3(\.reknit-new)?$/.test(name))).toEqual([]);
  const from = running.output.length;
  expect(await command('start', 'db-3', ...DATA)).toMatchObject({ code: 0 });
  await running.said(/db-3 +its data are a new copy/, from);
  await expect.poll(() => sql([7483], 'table notes', 'any'), PATIENCE).toBe('hello');
});

// Without a synchronous replica, only the directory that the primary leaves shows that the switchover loses nothing.
test('a change of data moves every instance into its new directory, also without a synchronous replica', async () => {
  const { site, data, command, declare, sql, condition, up } = await openSite();
  declare('replication: {', 'verify: [{ soak: 1s }]\n    replication: { mode: async,');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  await sql(ALL, "create table notes as select 'hello' as note");
  site.write('reknit.yaml', site.read('reknit.yaml').replace('{subject}', '{subject}-moved'));
  const { code, output } = await command('apply', '-f', 'reknit.yaml');
  expect(code, output).toBe(0);
  expect(await sql(ALL, 'table notes')).toBe('hello');
  expect(fs.readdirSync(data).filter((name) => name.endsWith('-moved'))).toHaveLength(3);
  expect(site.read('.reknit/postgres/agent/agent.log')).toMatch(/db-[23] has the final position of the last primary/);
});

test('apply reloads what needs no restart, goes back from a bad rule, and lowers max_connections', async () => {
  const { command, declare, sql, condition, up } = await openSite();
  const change = (settings: string, hba: string = ''): void =>
    declare('32MB }', `32MB, ${settings} }\n    hba: [${hba}]\n    verify: [{ soak: 1s }]`);
  const apply = (settings: string, hba?: string) => {
    change(settings, hba);
    return command('apply', '-f', 'reknit.yaml');
  };
  const onEach = (text: string) => Promise.all(ALL.map((port) => sql([port], text, 'any')));
  change('work_mem: 5MB');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  await sql(ALL, 'create unlogged table carts as select 1');
  const [started, primary] = [await onEach('select pg_postmaster_start_time()'), await sql(ALL, 'show port')];
  expect(await apply('work_mem: 6MB')).toMatchObject({ code: 0, output: expect.stringContaining('reloaded and verified') });
  const refused = await apply('work_mem: 7MB', 'host all all all rejekt');
  expect([refused.code, refused.output + refused.errors]).toEqual([1, expect.stringContaining('method "rejekt"')]);
  expect(await onEach('show work_mem')).toEqual(['6MB', '6MB', '6MB']);
  expect(await onEach('select error from pg_hba_file_rules where error is not null')).toEqual(['', '', '']);
  expect(await onEach('select pg_postmaster_start_time()')).toEqual(started);
  await expect.poll(condition, PATIENCE).toHaveProperty('unreplicated');
  const lowered = await apply('max_connections: 20');
  expect([lowered.code, lowered.output + lowered.errors]).toEqual([
    0,
    expect.stringMatching(/restarts without a switchover, to keep.*carts/),
  ]);
  expect([await onEach('show max_connections'), await sql(ALL, 'show port')]).toEqual([['20', '20', '20'], primary]);
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
});

test('planned changes keep unlogged rows, slots and the settings of the primary, until their loss is confirmed', async () => {
  const { command, declare, sql, condition, up } = await openSite();
  declare('instances: 3', 'instances: 2\n    verify: [{ soak: 1s }]\n    rollout: { pause: 1s }');
  await up();
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  const primary = await sql(ALL, 'show cluster_name');
  const succeed = async (...words: readonly string[]): Promise<void> => {
    const { code, output, errors } = await command(...words, ...DATA);
    expect(code, output + errors).toBe(0);
  };
  await sql(ALL, "select pg_create_physical_replication_slot('barman')");
  await sql(ALL, "alter system set work_mem = '9MB'");
  await sql(ALL, 'select pg_reload_conf()');
  await succeed('restart', 'db');
  expect(await sql(ALL, "select current_setting('work_mem') from pg_replication_slots where slot_name = 'barman'")).toBe('9MB');
  await sql(ALL, 'create unlogged table carts as select 7');
  expectFailure(await command('stop', primary, ...DATA), 1, /would lose .*barman.*carts.*work_mem.*--confirm db/);
  await succeed('restart', 'db');
  await succeed('stop', 'db');
  await succeed('start', 'db');
  await expect.poll(condition, PATIENCE).toMatchObject({ state: 'ok' });
  expectFailure(await command('switchover', 'db', ...DATA), 1, /would lose .*carts.*--confirm db/);
  expect([await sql(ALL, 'table carts'), await sql(ALL, 'show cluster_name')]).toEqual(['7', primary]);
  await succeed('switchover', 'db', '--confirm', 'db');
  expect(await sql(ALL, 'table carts')).toBe('');
});

test('a server with its configuration outside the data is adopted, once nothing speaks against it', async () => {
  const { site, data, port, declare, tool, sql, condition, up } = await openSite();
  const [old, etc] = [join(data, 'db-2'), site.path('etc')];
  await tool('initdb', '-D', old, '--username=postgres', '--no-sync');
  for (const name of ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf']) fs.rmSync(join(old, name));
  fs.mkdirSync(join(etc, 'conf.d'), { recursive: true });
  const files = {
    'postgresql.conf': `data_directory = '${old}'\nhba_file = '${etc}/pg_hba.conf'\nport = ${port(7485)}\nunix_socket_directories = ''\ninclude_dir 'conf.d'\n`,
    'conf.d/tuning.conf': 'max_connections = 23\nwal_level = minimal\nmax_wal_senders = 0\n',
    'pg_hba.conf': 'host all all 127.0.0.1/32 trust\n',
    'start.conf': 'auto\n',
  };
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(etc, name), text);
  await tool('pg_ctl', 'start', '-D', old, '-l', join(data, 'old.log'), '-o', `-c config_file=${etc}/postgresql.conf`);
  onTestFinished(() =>
    tool('pg_ctl', 'stop', '-D', old, '-m', 'immediate').then(
      () => undefined,
      () => undefined,
    ),
  );
  await sql([7485], `alter role postgres password '${PASSWORD}'; create table notes as select 'old' as note`);
  fs.mkdirSync(join(data, 'db-3'));
  fs.writeFileSync(join(data, 'db-3/notes.txt'), '');
  site.write('example.env', inExample('example.env').replace(PASSWORD, 'wrong-secret'));
  declare('proxy: 7490', 'proxy: 7490, adopt: db-2');
  const running = await up();
  const says = (pattern: RegExp) => expect.poll(async () => JSON.stringify(await condition()), PATIENCE).toMatch(pattern);

  await says(/db-3[^"]*is no PostgreSQL data directory/);
  expect(fs.readdirSync(join(data, 'db-3'))).toEqual(['notes.txt']);
  fs.rmSync(join(data, 'db-3/notes.txt'));
  await says(/db-2[^"]*server/);
  expect(await sql([7485], 'table notes')).toBe('old');
  await tool('pg_ctl', 'stop', '-D', old);
  await running.said(/write {2}manual {2}into .*start\.conf/);
  fs.writeFileSync(join(etc, 'start.conf'), 'manual\n');
  await running.said(/POSTGRES_PASSWORD is not the password of the user postgres/);
  expect(fs.existsSync(join(old, 'postgresql.conf'))).toBe(false);
  site.write('example.env', inExample('example.env'));
  await running.said(/db-2 +is the primary/);

  const copy = () => sql([7481], "select note, current_setting('max_connections') from notes", 'any');
  await expect.poll(copy, PATIENCE).toBe('old|23');
  expect(running.output).not.toContain('wrong-secret');
});

test.each([
  ['settings: { shared_buffers: 32MB }', 'bin: nowhere', /PostgreSQL 13 or later is not in \S+nowhere/],
  ['envFile: example.env', '', /POSTGRES_PASSWORD is not set/],
  ['shared_buffers: 32MB', 'fsync: off', /reknit\.yaml:\d+:\d+ .*settings\.fsync .*failover depends on it/],
  ...(isRoot ? [['user: postgres', '', /cannot run as root: add {2}user: postgres/] as const] : []),
])('"%s" changed to "%s" is named before anything starts', async (from, to, message) => {
  const { data, command, declare } = await openSite();
  declare(from, to);
  const { output, errors } = await command('config', 'check');
  expect(output + errors).toMatch(message);
  expect(fs.readdirSync(data)).toEqual([]);
});
