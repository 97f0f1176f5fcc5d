// Sharded keyspaces as they run in production: three hosts, TLS, users, and an encrypted backup in S3. The tests build on each other.
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { type Client, createClient } from '@reknit/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { enableUsers } from '../support/clients.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { S3_ENV_FILE, type S3Server, startS3 } from '../support/s3-server.js';

const PATIENTLY = { timeout: 120_000, interval: 1000 };
const HOSTS = ['a', 'b', 'c'];
const KEYS = Array.from({ length: 8 }, (_, at) => `key/${at}`);

const bench = new Fleet();
let s3: S3Server;
let port: number;

/** The certificate's name is no user, so a client without a password has no role. */
function connect(user?: string): Client {
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => bench.path(`certs/clients/client/${name}.pem`));
  const endpoints = HOSTS.map((_, at) => `https://127.0.0.${at + 1}:${port}`);
  const auth = user === undefined ? undefined : { user, password: 'secret' };
  return createClient({ endpoints, tls: { ca, cert, key }, auth, timeoutMs: 60_000 });
}

/** `lone` has one replica, so two of the three members relay each call. */
async function expectValues(client: Client, value: string): Promise<void> {
  for (const name of ['orders', 'lone'])
    expect(await Promise.all(KEYS.map((key) => client.keyspace(name).get(key)))).toEqual(KEYS.map(() => value));
}

async function write(client: Client, value: string): Promise<void> {
  for (const name of ['orders', 'lone']) for (const key of KEYS) await client.keyspace(name).put(key, value);
}

beforeAll(async () => {
  [port, s3] = await Promise.all([freePortBlock(60), startS3(bench.path('s3'))]);
  bench.environment = { TMPDIR: bench.directory, REKNIT_DATA: bench.path('a') };
  const names = HOSTS.map((_, at) => `127.0.0.${at + 1}`).join();
  expect(bench.run('certs', 'init', '--hosts', names)).toMatchObject({ code: 0 });
  writeFileSync(bench.path('key'), randomBytes(32).toString('hex'), { mode: 0o600 });
  writeFileSync(bench.path('s3.env'), S3_ENV_FILE, { mode: 0o600 });
  const file = {
    tls: 'certs/member',
    fleet: bench.section(HOSTS, port + 40),
    cluster: {
      nodes: 'per-host',
      clientPort: port,
      keyspaces: { orders: { shards: 2 }, lone: { shards: 1, replicas: 1 } },
      placement: Object.fromEntries(HOSTS.map((host, at) => [host, { failureDomain: `zone-${host}`, weight: at + 1 }])),
    },
    backup: { to: 's3://backups/shop', endpoint: s3.endpoint, envFile: 's3.env', keyFile: 'key' },
  };
  bench.write('reknit.yaml', file);
  await bench.startHosts(HOSTS);
});
afterAll(async () => {
  await bench.close();
  await s3.kill();
});

test('roles decide who may use a keyspace, and the commands still reach it', async () => {
  await using anybody = connect();
  await write(anybody, 'first');
  await enableUsers(anybody, 'secret', { name: 'reader', role: 'keyspace:lone:read' });
  await using reader = connect('reader');
  expect(await reader.keyspace('lone').list()).toHaveLength(KEYS.length);
  await expect(reader.keyspace('lone').put('key/0', 'no')).rejects.toThrow(/permission denied/);
  await expect(reader.keyspace('orders').get('key/0')).rejects.toThrow(/permission denied/);
  await expect(reader.keyspaces.delete('lone')).rejects.toThrow(/permission denied/);
  await expect(anybody.keyspace('lone').get('key/0')).rejects.toThrow(/permission denied/);
  expect(bench.run('keyspace', 'describe', 'orders')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/c +zone-c +3 +2 /),
  });
});

test('a protocol switch ends when every shard has switched, and their replicas stay equal', async () => {
  expect(bench.run('protocol', 'switch', 'zab')).toMatchObject({ code: 0 });
  await using root = connect('root');
  const shards = await Promise.all(['orders', 'lone'].map(async (name) => (await root.keyspaces.describe(name)).shards));
  expect(shards.flat().map(({ protocol }) => protocol)).toEqual(['zab', 'zab', 'zab']);
  await expectValues(root, 'first');
  await write(root, 'second');
  // On a busy machine a replica may miss its three seconds. The first complete comparison counts.
  let checked: { verdict: string };
  await expect.poll(() => (checked = bench.json('check')).verdict, PATIENTLY).not.toBe('incomplete');
  expect(checked).toMatchObject({ verdict: 'equal', comparisons: { length: 5 } });
});

test('after the loss of all hosts, each is restored from S3 by the command that the first one prints', async () => {
  const writtenAt = Date.now();
  const isStored = (): boolean => {
    const askedAt = Date.now();
    const { backup } = bench.json<{ backup?: { lostSeconds: number | null } }>('status');
    return askedAt - (backup?.lostSeconds ?? Infinity) * 1000 > writtenAt;
  };
  await expect.poll(isStored, PATIENTLY).toBe(true);
  expect(bench.json('backup', 'list')).toMatchObject({ ok: true, keyspaces: [{ name: 'orders' }, { name: 'lone' }] });
  await Promise.all(HOSTS.map((host) => bench.upOf(host).kill('SIGINT')));
  for (const host of HOSTS) rmSync(bench.path(host), { recursive: true });

  const restore = ['restore', '-f', 'reknit.yaml', '--host', 'a', '--data', 'a'];
  const { backup } = bench.json<{ backup: { othersCommand: string } }>(...restore);
  for (const host of ['b', 'c']) {
    const words = backup.othersCommand.replace('HOST', host).replace('--data a', `--data ${host}`).split(' ').slice(1);
    expect(bench.run(...words)).toMatchObject({ code: 0 });
  }
  await bench.startHosts(HOSTS);
  await using root = connect('root');
  await expectValues(root, 'second');
  await using reader = connect('reader');
  await expect(reader.keyspace('orders').get('key/0')).rejects.toThrow(/permission denied/);
  expect((await root.keyspaces.describe('orders')).members.map(({ domain }) => domain)).toEqual(['zone-a', 'zone-b', 'zone-c']);
  expect(bench.json('check')).toMatchObject({ verdict: 'equal' });
});
