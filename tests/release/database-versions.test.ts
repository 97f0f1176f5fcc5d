// The oldest and the newest supported version of each database, which scripts/install-databases.sh installs.
import { chmodSync, chownSync, existsSync, mkdirSync } from 'node:fs';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT } from '../support/postgres-servers.js';
import { COMMAND_PACE, killQuietly, Workbench } from '../support/reknit-command.js';
import { PASSWORD, send } from '../support/sentinel-site.js';

const DB = ['--component', 'db'];
const installed = (name) => `/opt/reknit-${name}/bin`;

async function sql(port, text) {
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', password: PASSWORD }).on('error', () => undefined);
  await client.connect();
  return (await client.query({ text, rowMode: 'array' }).finally(() => client.end())).rows.flat();
}

const POSTGRES = {
  driver: 'postgres',
  version: async (port) => (await sql(port, 'select version()'))[0],
  prepare: (port) => sql(port, 'create table words (word text)'),
  add: (port, word) => sql(port, `insert into words values ('${word}')`),
  words: (port) => sql(port, 'select word from words order by 1'),
  destroy: (port) => sql(port, 'drop table words'),
  pid: async (port) => Number.parseInt((await sql(port, "select pg_read_file('postmaster.pid')"))[0], 10),
};

const REDIS = {
  driver: 'redis',
  version: async (port) => {
    const info = await send(port, 'INFO', 'server');
    const [, name, version] = /(valkey)_version:(\S+)/.exec(info) ?? /(redis)_version:(\S+)/.exec(info);
    return `${name} ${version}`;
  },
  prepare: () => undefined,
  add: (port, word) => send(port, 'HSET', 'words', word, '1'),
  words: async (port) => (await send(port, 'HKEYS', 'words')).sort(),
  destroy: (port) => send(port, 'FLUSHALL'),
  pid: async (port) => Number(/process_id:(\d+)/.exec(await send(port, 'INFO', 'server'))[1]),
};

/** A field that expires needs a newer format of snapshots. */
const WITH_EXPIRY = { ...REDIS, add: (port, word) => send(port, 'HSETEX', 'words', 'EX', '3600', 'FIELDS', '1', word, '1') };

test.each([
  ['PostgreSQL 13', POSTGRES, installed('postgres-13'), '/usr/bin'],
  ['PostgreSQL 18', POSTGRES, installed('postgres-18'), installed('pgbackrest')],
  ['Redis 7.0', REDIS, '/usr/bin'],
  ['Redis 8', WITH_EXPIRY, installed('redis-8')],
  ['Valkey 8.0', REDIS, installed('valkey-8')],
  ['Valkey 9', WITH_EXPIRY, installed('valkey-9')],
])('%s keeps its data through a failover, a switchover, a backup and a restore', async (name, database, bin, tools = bin) => {
  expect(
    [bin, tools].filter((each) => !existsSync(each)),
    'run scripts/install-databases.sh',
  ).toEqual([]);
  const site = new Workbench();
  onTestFinished(async () => {
    await site.command('down');
    await site.close();
  });
  const first = await freePortBlock();
  const [ports, proxy] = [[first + 2, first + 3], first + 6];
  chmodSync(site.directory, 0o755);
  mkdirSync(site.path('var'));
  if (ACCOUNT.ids !== undefined) chownSync(site.path('var'), ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  site.environment = { PATH: `${tools}:${process.env.PATH}` };
  site.write('db.env', ['REDIS', 'POSTGRES', 'REPLICATION'].map((each) => `${each}_PASSWORD=${PASSWORD}\n`).join(''));
  site.write('db.key', 'k'.repeat(32));
  const db = {
    driver: database.driver,
    bin,
    ports,
    instances: ports.length,
    data: `var/\${subject}`,
    envFile: 'db.env',
    user: ACCOUNT.ids && 'postgres',
    replication: { proxy, restartFor: '0s' },
    backup: { to: 'var/backup', keyFile: 'db.key' },
  };
  site.write('reknit.yaml', { cluster: { nodes: 1, clientPort: first }, components: { db } });
  const run = async (...words) => {
    const { code, output, errors } = await site.command(...words);
    expect(code, output + errors).toBe(0);
  };
  const problems = async () =>
    JSON.parse((await site.command('status', '--json')).output).conditions.filter(({ state }) => state !== 'ok');
  const expectWords = async (...words) => {
    for (const port of [proxy, ...ports]) await expect.poll(() => database.words(port), COMMAND_PACE).toEqual(words);
    await expect.poll(problems, { interval: 2000 }).toEqual([]);
  };
  const primary = async () => (await (await fetch(`http://127.0.0.1:${proxy + 1}/primary/db`)).json()).port;

  await site.begin();
  await expect.poll(problems, { interval: 2000 }).toEqual([]);
  expect((await database.version(proxy)).toLowerCase()).toContain(`${name.toLowerCase()}.`);
  await database.prepare(proxy);
  await database.add(proxy, 'a');
  await expectWords('a');

  const old = await primary();
  killQuietly(await database.pid(old));
  await expect.poll(primary).toBe(ports.find((port) => port !== old));
  await expectWords('a');
  await database.add(proxy, 'b');
  await run('switchover', 'db');
  await database.add(proxy, 'c');
  await expectWords('a', 'b', 'c');

  await run('backup', 'now', ...DB);
  await run('backup', 'verify', ...DB);
  const to = new Date().toISOString();
  await database.destroy(proxy);
  await run('restore', ...DB, '--to', to, '--confirm', 'db');
  await database.add(proxy, 'd');
  await expectWords('a', 'b', 'c', 'd');
});
