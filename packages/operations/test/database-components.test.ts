// What reknit.yaml may say about a Redis component, and the components that each host gets from it.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { instantiate } from '@reknit/launch';
import { changedFields, KINDS } from '@reknit/programs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../tests/support/ports.js';
import type { ReplicatedKind } from '../../drivers/databases/src/replicated-kind.js';
import { findPlace } from '../src/backup/operations.js';
import { requireFreeForComponents } from '../src/cluster/checks/ports.js';
import { componentsOn, hostIn } from '../src/cluster/layout/fleet-host.js';
import { portUsesIn } from '../src/machines/port-uses.js';
import { restoreFromBackup } from '../src/restore/from-backup.js';

const DB = { driver: 'redis', instances: 3, data: `var/\${subject}`, replication: { proxy: 6400 } };
const HOSTS = { a: '127.0.0.1:7946', b: '127.0.0.2:7946', c: '127.0.0.3:7946' };

const read = (file: object) => parseReknitFile(JSON.stringify(file), '/srv');

function fileOf(file: object): ReknitFile {
  const result = read(file);
  if (!result.ok) throw new Error(result.problems.map(({ path, text }) => `${path} ${text}`).join('\n'));
  return result.file;
}

const fleetOf = (db: object = {}, hosts: object = HOSTS): ReknitFile =>
  fileOf({
    fleet: { hosts, secret: 'secret', store: ['http://127.0.0.1:2379'] },
    components: { db: { ...DB, instances: undefined, hosts: ['a', 'b'], ...db } },
  });

const on = (host: string, file: ReknitFile) => componentsOn(hostIn(file.fleet!, undefined, host), file);

describe('reknit.yaml', () => {
  test.each([
    ...['replicaof', 'slaveof', 'replica-read-only', 'daemonize', 'port', 'dir', 'rename-command', 'include', 'requirepass'].map(
      (name) => [{ settings: { [name]: 'x' } }, `settings.${name} is invalid: it cannot be set`] as const,
    ),
    [{ settings: { ReplicaOf: 'no one' } }, 'in lower case'],
    [{ settings: { 'maxmemory 1\nreplicaof': 'no one' } }, 'expected the name of a directive'],
    [{ settings: { user: ['app on #00', 'default on nopass'] } }, 'a user other than default'],
    [{ settings: { maxmemory: { of: 1 } } }, 'settings.maxmemory is invalid'],
    [{ settings: ['maxmemory'] }, 'expected a map'],
    [{ backup: 'var/db-2/backup' }, 'expected a path outside /srv/var/db-2'],
    [{ cwd: 'a', backup: { to: '/mnt', keyFile: 'a/var/db-3/key' } }, 'expected a path outside /srv/a/var/db-3'],
    [{ data: undefined }, 'data is missing'],
    [{ data: 'var' }, 'data is the same for all instances'],
    [{ command: 'redis-server' }, 'command cannot be set'],
    [{ replication: { mode: 'sync' } }, 'async for this driver'],
    [{ replication: { neverPromote: ['db-4'] } }, 'names "db-4": expected one of db-1, db-2, db-3'],
    [{ replication: { neverPromote: ['db-1', 'db-2', 'db-3'] } }, 'names every instance'],
    [{ replication: { neverPromote: 'db-2', adopt: 'db-2' } }, 'makes the first primary'],
    [{ driver: 'postgres', replication: { sentinel: 26_379 } }, 'sentinel applies to  driver: redis'],
    [{ replication: { proxy: 6400, sentinel: 6400 } }, 'is the port of the proxy'],
    [{ replication: { proxy: 6400, sentinel: 6401 } }, 'has port 6401 for its route'],
    [{ replication: { sentinel: 6381 } }, 'has port 6381, which an instance has already'],
  ])('refuses %j', (fields, text) => {
    expect(() => fileOf({ cluster: {}, components: { db: { ...DB, ...fields } } })).toThrow(text);
  });

  test.each([
    ['db-proxy', 8000, 'is the name of the proxy'],
    ['web', 6400, 'has port 6400, which db has already'],
    ['web', 6401, 'has port 6401, which db has already'],
  ])('refuses a component %s on port %d beside the proxy', (name, ports, text) => {
    expect(() => fileOf({ cluster: {}, components: { db: DB, [name]: { driver: 'process', command: 'x', ports } } })).toThrow(
      text,
    );
  });

  test('refuses places that overlap, however they are spelled', () => {
    const other = { driver: 'redis', ports: 7000, data: 'other', backup: 's3://b/db' };
    const beside = (backup: string) => () => fileOf({ cluster: {}, components: { other, db: { ...DB, backup } } });
    for (const to of ['s3://b/db', 's3://b//db/', 's3://b', 's3://b/db/archive'])
      expect(beside(to)).toThrow('overlaps the destination of other');
    for (const to of ['s3://b/db2', 'var/db-1-backup']) expect(beside(to)).not.toThrow();
  });

  test('refuses a proxy on hosts that share an address', () => {
    expect(() => fleetOf({}, { ...HOSTS, c: '127.0.0.2:7947' })).toThrow('hosts that share an address');
  });
});

test('a backup or a restore without --component names the database that has a backup', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const options = { file: join(directory, 'reknit.yaml'), onProgress: () => undefined };
  writeFileSync(options.file, JSON.stringify({ cluster: {}, components: { db: { ...DB, backup: 'backup' } } }));
  await expect(findPlace(options)).rejects.toThrow('add  --component db');
  await expect(restoreFromBackup(options, options.onProgress, new AbortController().signal)).rejects.toThrow(
    'add  --component db',
  );
});

test('an instance that other machines can reach is not started without a password', async () => {
  const self = { name: 'a', subject: 'db-1', address: '0.0.0.0', port: (await freePorts(1))[0]! };
  const driver = (KINDS.redis as ReplicatedKind<object>).replication.open({
    component: 'db',
    mode: 'async',
    self,
    peers: [self],
    settings: { data: '/nonexistent/db', settings: {} },
    launch: () => ({ cwd: '/', env: {} }),
  });
  const call = { signal: new AbortController().signal, onProgress: () => undefined };
  await expect(driver.prepareStart(call)).rejects.toThrow('so it needs a password; put REDIS_PASSWORD into');
});

test('a sentinel runs on every host, has a route without a proxy, and leaves a proxy as it is', () => {
  const file = fleetOf({ replication: { sentinel: 26_379 } });
  expect(portUsesIn(file).filter(({ port }) => port === 26_379 || port === 26_380)).toMatchObject([
    { component: 'db-sentinel', hosts: ['a', 'b', 'c'] },
    { component: 'db', hosts: ['a', 'b'] },
  ]);
  const both = fleetOf({ replication: { proxy: 6400, sentinel: 26_379 } });
  expect(on('c', both)).toEqual([...on('c', fleetOf()), expect.objectContaining({ name: 'db-sentinel' })]);
});

test('with tls, the ports include a tunnel on each host of a replicated database', () => {
  const plain = fleetOf();
  const tls = { ca: '/ca.pem', cert: '/cert.pem', key: '/key.pem' };
  const tunnelsIn = (file: ReknitFile) => portUsesIn(file).filter(({ purpose }) => purpose === 'tunnel');
  expect([tunnelsIn(plain), tunnelsIn({ ...fleetOf({ hosts: ['a'] }), tls })]).toEqual([[], []]);
  expect(tunnelsIn({ ...plain, tls })).toEqual([{ port: 8046, purpose: 'tunnel', hosts: ['a', 'b'], fromHosts: true }]);
  expect(tunnelsIn({ ...plain, tls, fleet: { ...plain.fleet!, tunnelPort: 9000 } })).toMatchObject([{ port: 9000 }]);
});

describe('the proxy', () => {
  test('is a component like one that reknit.yaml declares, and its declaration names no installation', () => {
    const [, proxy] = componentsOn(undefined, fileOf({ cluster: {}, components: { db: DB } }));
    const { command, cwd, env } = proxy!;
    const declared = { driver: 'process', command, cwd, env, ports: 6400, verify: [{ tcp: '127.0.0.1:6400' }] };
    expect(proxy).toEqual(fileOf({ components: { 'db-proxy': declared } }).components[0]);
    expect(command.join()).not.toContain('/');
    expect(instantiate(proxy!, { instance: 1, port: 6400 }).command).toBe(process.execPath);
  });

  test('runs on every host, also on one without an instance', () => {
    const file = fleetOf();
    const subjectsOn = (host: string) => on(host, file).map((each) => instantiate(each, { instance: 1, port: 1 }).subject);
    expect(['a', 'b', 'c'].map(subjectsOn)).toEqual([['db-1', 'db-proxy-1'], ['db-2', 'db-proxy-2'], ['db-proxy-3']]);
    expect(portUsesIn(file).filter(({ port }) => port === 6400 || port === 6401)).toMatchObject([
      { component: 'db-proxy', hosts: ['a', 'b', 'c'] },
      { component: 'db', hosts: ['a', 'b'] },
    ]);
  });

  test('needs its port only at the address of its own host', async () => {
    const [ports = 0, proxy = 0] = await freePorts(3);
    const file = fleetOf({ ports, replication: { proxy } });
    const holder = createServer().listen(proxy, '127.0.0.1');
    onTestFinished(() => void holder.close());
    await once(holder, 'listening');
    await requireFreeForComponents(on('b', file), () => false);
    await expect(requireFreeForComponents(on('a', file), () => false)).rejects.toThrow('db-proxy needs it');
  });
});

test.each([
  ['postgres', 'SHOP_PASSWORD', 'new', 'refresh'],
  ['postgres', 'SHOP_PASSWORD', '', 'restart'],
  ['postgres', 'TZ', 'new', 'restart'],
  ['redis', 'REDIS_PASSWORD', 'new', 'restart'],
])('for %s, a change of %s in env to "%s" costs a %s', (driver, name, value, cost) => {
  const db = { driver, data: 'var', ...(driver === 'postgres' && { databases: ['shop'] }) };
  const [before, after] = ['old', value].map((each) => fileOf({ components: { db: { ...db, env: { [name]: each } } } }));
  expect(changedFields(before!.components[0]!, after!.components[0]!)).toEqual([{ name: `env.${name}`, cost }]);
});
