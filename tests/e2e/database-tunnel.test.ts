// PostgreSQL and Redis in a fleet with `tls`. Two agents on this machine stand for two hosts.
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { FEATURES } from '@reknit/base';
import { createClient } from '@reknit/client';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT, connect, isRoot, scratch } from '../support/postgres-servers.js';
import { COMMAND_PACE, killQuietly, useBenchForEach } from '../support/reknit-command.js';
import { atEnd } from '../support/scratch.js';

type Host = 'a' | 'b';

const HOSTS: readonly Host[] = ['a', 'b'];
const ADDRESSES = { a: '127.0.0.1', b: '127.0.0.2' } as const;
const PASSWORD = 'password-of-a-test';
const PATIENCE = { timeout: 120_000, interval: 200 };
const SLOWLY = { ...PATIENCE, ...COMMAND_PACE };
/** An entrance lies in the upper half of the loopback. */
const ENTRANCE = expect.stringMatching(/^127\.(12[89]|1[3-9]\d|2\d\d)\./);

const site = useBenchForEach(new Fleet());
const first = await freePortBlock();
const PORTS = { store: first, agent: first + 3, tunnel: first + 4, db: first + 5, cache: first + 6 };

async function declare() {
  const data = fs.mkdtempSync(join(scratch(), 'reknit-pg-'));
  atEnd(() => fs.rmSync(data, { recursive: true, force: true, maxRetries: 5 }));
  atEnd(() => Promise.all(HOSTS.map((host) => site.on(host, 'down'))));
  fs.chmodSync(site.directory, 0o755);
  if (ACCOUNT.ids !== undefined) fs.chownSync(data, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  const authority = await testAuthority(site.directory);
  const renew = () => authority.issue('host', { hosts: Object.values(ADDRESSES) });
  const { certFile: cert, keyFile: key } = await renew();
  site.write('db.env', ['POSTGRES', 'REPLICATION', 'REDIS'].map((name) => `${name}_PASSWORD=${PASSWORD}\n`).join(''));
  const common = {
    data: `${data}/\${subject}`,
    envFile: 'db.env',
    verify: [{ soak: '1s' }],
    ...(isRoot && { user: 'postgres' }),
  };
  const store = { endpoints: [`http://127.0.0.1:${PORTS.store}`], prefix: 'shop/' };
  site.write('reknit.yaml', {
    tls: { ca: authority.caFile, cert, key },
    fleet: { ...site.section(HOSTS, PORTS.agent), store, tunnelPort: PORTS.tunnel, remoteCommands: true },
    components: {
      db: { driver: 'postgres', ports: PORTS.db, settings: { shared_buffers: '16MB' }, ...common },
      cache: { driver: 'redis', ports: PORTS.cache, ...common },
    },
  });
  await site.startStore(PORTS.store);
  return { data, renew };
}

async function sql(host: Host, text: string): Promise<unknown> {
  const client = await connect(PORTS.db, PASSWORD, ADDRESSES[host]);
  const { rows } = [await client.query(text).finally(() => client.end())].flat().at(-1)!;
  return Object.values(rows[0] ?? {})[0];
}

async function redis(host: Host, name: string, ...args: readonly string[]): Promise<string> {
  const client = new Redis({ host: ADDRESSES[host], port: PORTS.cache, password: PASSWORD, protocol: 2, retryStrategy: null });
  client.on('error', () => undefined);
  return String(await client.call(name, [...args]).finally(() => client.disconnect()));
}

const infoOf = async (host: Host, field: string) => new RegExp(`^${field}:(.*)\r`, 'm').exec(await redis(host, 'INFO'))?.[1];
const receiverOf = (host: Host, column: string) =>
  sql(host, `select ${column} from pg_stat_wal_receiver where status = 'streaming'`);
const pidsOf = async (host: Host) => [
  await sql(host, "select pg_read_file('postmaster.pid', 0, 12)"),
  await infoOf(host, 'process_id'),
];
const tunnelsOf = (host: Host): readonly number[] => site.processes(`/${host}/agent/tunnel/`);

/** Returns the addresses from which the replicas on this host stream. */
const sourcesOf = async (host: Host) => [
  await receiverOf(host, 'sender_host'),
  (await infoOf(host, 'master_link_status')) === 'up' ? await infoOf(host, 'master_host') : undefined,
];

async function conditions(): Promise<readonly object[]> {
  const { conditions: all } = JSON.parse((await site.on('a', 'status', '--json')).output);
  return ['db', 'cache'].map((name) => {
    const { state, reason, notes = [] } = all.find(({ id }) => id === `component/${name}`) ?? {};
    return { state: state === 'ok' ? state : reason, notes };
  });
}

const expectOk = (...notes: readonly unknown[]) =>
  expect.poll(conditions, SLOWLY).toEqual([0, 1].map(() => ({ state: 'ok', notes })));

async function expectReplicated(from: Host, to: Host, word: string): Promise<void> {
  await sql(from, `create table ${word} as select '${word}'`);
  await redis(from, 'SET', word, word);
  await expect.poll(async () => [await sql(to, `table ${word}`), await redis(to, 'GET', word)], PATIENCE).toEqual([word, word]);
}

test('new databases replicate only through the tunnel, across the end of an agent or a tunnel, a renewal and a failover', async () => {
  const { data, renew } = await declare();
  const blocker = createServer((socket) => socket.destroy()).listen(PORTS.tunnel, ADDRESSES.a);
  atEnd(() => blocker.close());
  await once(blocker, 'listening');
  await site.startHosts(HOSTS);
  await expect
    .poll(async () => (await site.on('a', 'status')).output, SLOWLY)
    .toContain(`no tunnel to 127.0.0.1:${PORTS.tunnel}`);
  expect([fs.existsSync(join(data, 'db-2')), await infoOf('a', 'sync_full')]).toEqual([false, '0']);
  blocker.close();
  await expectOk();
  expect(await sourcesOf('b')).toEqual([ENTRANCE, ENTRANCE]);

  const streams = async () => [await receiverOf('b', 'pid'), await infoOf('a', 'sync_partial_ok'), HOSTS.map(tunnelsOf)];
  const before = await streams();
  const agents = HOSTS.map((host) => site.agent(host));
  await site.stopAgent('b');
  killQuietly(agents[0]!);
  await expectReplicated('a', 'b', 'unwatched');
  await site.startHost('b');
  await expect.poll(() => HOSTS.filter((host) => agents.includes(site.agent(host))), PATIENCE).toEqual([]);
  await expectOk();
  expect(await streams()).toEqual(before);

  killQuietly(tunnelsOf('a')[0]!);
  await expectReplicated('a', 'b', 'restarted');
  await expectOk();

  await renew();
  killQuietly(Number.parseInt(String(await sql('a', "select pg_read_file('postmaster.pid')")), 10));
  killQuietly(Number(await infoOf('a', 'process_id')));
  await expect.poll(() => sourcesOf('a'), PATIENCE).toEqual([ENTRANCE, ENTRANCE]);
  await expectReplicated('b', 'a', 'promoted');
  for (const host of HOSTS) expect(await site.on(host, 'down')).toMatchObject({ code: 0 });
  await expect.poll(() => HOSTS.flatMap(tunnelsOf)).toEqual([]);
}, 400_000);

test('existing databases change over after upgrade finish, once the tunnel works, and without a restart', async () => {
  await declare();
  await using store = createClient({ endpoints: [`127.0.0.1:${PORTS.store}`] });
  await store.kv.put({ key: 'shop/reknit/level', value: `${FEATURES['database-tunnels'] - 1}` });
  await site.startHosts(HOSTS);
  await expectOk(expect.stringMatching(/not encrypted until {2}reknit upgrade finish/));
  expect([await sourcesOf('b'), HOSTS.flatMap(tunnelsOf)]).toEqual([[ADDRESSES.a, ADDRESSES.a], []]);
  const processes = async () => [await pidsOf('a'), await pidsOf('b'), await infoOf('a', 'sync_full')];
  const before = await processes();

  const blocker = createServer((socket) => socket.destroy()).listen(PORTS.tunnel, ADDRESSES.a);
  atEnd(() => blocker.close());
  expect(await site.on('a', 'upgrade', 'finish')).toMatchObject({ code: 0 });
  await expect
    .poll(async () => (await site.on('a', 'status')).output, SLOWLY)
    .toContain(`db-2 on b: replication is not encrypted yet: no tunnel to 127.0.0.1:${PORTS.tunnel}`);
  await expectReplicated('a', 'b', 'blocked');
  expect(await sourcesOf('b')).toEqual([ADDRESSES.a, ADDRESSES.a]);

  blocker.close();
  await expect.poll(() => sourcesOf('b'), PATIENCE).toEqual([ENTRANCE, ENTRANCE]);
  await expectReplicated('a', 'b', 'changed');
  await expectOk();
  expect(await processes()).toEqual(before);
}, 400_000);
