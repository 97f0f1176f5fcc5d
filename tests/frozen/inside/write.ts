// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Lets a release use each feature that it has, and prints what it then holds. The exit of this program is the crash.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Client } from '@reknit/client';
import { isInStateFiles } from '../sets.ts';
import { type Content, groupsOf, readGroups, readNewestKeys, readRecords } from './content.ts';
import { Deployment, eventually, PASSWORD, PORTS } from './deployment.ts';

interface Status {
  readonly backup?: { lostSeconds?: number };
}

const [name, creator, writer] = process.argv.slice(2) as [string, string, string];
const deployment = new Deployment(name, creator);
const { has, hosts, set } = deployment;
deployment.hasDashboard = set.level >= 5;
const isFleet = set.shape === 'fleet';
const YEAR_SECONDS = 365 * 24 * 3600;

const WEB = `import http from 'node:http';
process.on('SIGTERM', () => process.exit(0));
http.createServer((_, response) => response.end(process.env.GREETING)).listen(Number(process.env.PORT), '127.0.0.1');
`;

function declare(greeting: string): void {
  const program = (ports: number, more: object): object => ({
    driver: 'process',
    command: ['node', 'web.mjs'],
    ports,
    detect: [{ http: 'http://127.0.0.1:${port}/', every: '500ms', timeout: '5s' }],
    verify: [{ soak: '500ms' }],
    ...(isFleet && { hosts: ['a'] }),
    ...more,
  });
  const cache = {
    driver: 'redis',
    ...(isFleet ? { hosts: ['a', 'b'] } : { instances: 2 }),
    ports: isFleet ? PORTS.cache : [PORTS.cache, PORTS.cache + 1],
    data: 'redis/${subject}',
    user: 'root',
    envFile: 'cache.env',
    settings: { appendfsync: 'always' },
    ...(has.cacheBackup && { backup: { to: 'cache-vault', keyFile: 'key' } }),
  };
  const addresses = Object.fromEntries(hosts.map((host, at) => [host, `127.0.0.${at + 1}:${PORTS.agent}`]));
  const file = {
    ...(isFleet && { fleet: { name: 'shop', hosts: addresses, secret: 'secret' } }),
    cluster: { nodes: 3, clientPort: PORTS.store, ...(has.keyspaces && { keyspaces: { orders: { shards: 2, replicas: 3 } } }) },
    ...(has.backup && { backup: { to: 'vault', keyFile: 'key' } }),
    components: {
      web: program(PORTS.web, { env: { GREETING: greeting } }),
      passive: program(PORTS.idle, { recover: { mode: 'passive' } }),
      spent: program(PORTS.idle + 1, { recover: { ladder: ['page'] } }),
      ...(has.cache && { cache }),
    },
  };
  writeFileSync('reknit.yaml', `${JSON.stringify(file, undefined, 2)}\n`);
}

/** Every kind of write. A lease lasts longer than any test, because its time runs only while the store does. */
async function writeKeys(client: Client, phase: string): Promise<void> {
  await client.put('shop/name', `written ${phase}`);
  await client.put('private/name', '');
  await client.kv.put({ key: Uint8Array.of(0, 255, 10), value: Uint8Array.of(255, 0, 128) });
  await client.put(`long/${'k'.repeat(600)}`, phase.repeat(5000));
  for (const at of [1, 2, 3]) await client.put(`${phase}/${at}`, `value ${at}`);
  await client.kv.txn({
    compare: [],
    success: [{ put: { key: `${phase}/4`, value: 'both' } }, { deleteRange: { key: `${phase}/1` } }],
  });
  await client.kv.deleteRange({ key: `${phase}/2`, rangeEnd: `${phase}/4` });
  await client.put(`${phase}/2`, 'created again');
  for (const fate of ['kept', 'revoked']) {
    const { ID } = await client.leases.grant({ ttl: YEAR_SECONDS });
    await client.kv.put({ key: `leased/${phase}/${fate}`, value: fate, lease: ID });
    if (fate === 'revoked') await client.leases.revoke(ID);
  }
}

/** A shard takes only the keys that belong to it, so these go through the keyspace. */
async function writeOrders(phase: string): Promise<void> {
  const client = deployment.client();
  const orders = client.keyspace('orders');
  for (let at = 0; at < 8; at++) await orders.put(`order/${at}`, `written ${phase}`);
  await orders.delete(`order/${phase.length}`);
  const shard = deployment.client('orders/0');
  const [{ key }] = (await shard.kv.range({ key: '', prefix: true })).kvs;
  await shard.kv.put({ key, value: 'leased', lease: (await shard.leases.grant({ ttl: YEAR_SECONDS })).ID });
}

async function writeStore(phase: string): Promise<void> {
  const client = deployment.client();
  await writeKeys(client, phase);
  if (has.keyspaces) await writeOrders(phase);
}

async function write(phase: string): Promise<void> {
  await writeStore(phase);
  if (has.cache) await eventually(async () => deployment.redis(await deployment.primary(), 'rpush', 'notes', phase));
}

/** Deleted keys leave free pages in the state's file, once they are compacted. Returns the first revision that is left. */
async function leaveFreePages(): Promise<number> {
  const client = deployment.client();
  const { header } = await client.kv.deleteRange({ key: 'ballast/', prefix: true });
  await client.kv.compact({ revision: header!.revision, physical: true });
  return header!.revision + 1;
}

async function addBallast(): Promise<void> {
  const client = deployment.client();
  for (let at = 0; at < 20; at++) await client.put(`ballast/${at}`, 'ballast '.repeat(4000));
}

async function addUsers(): Promise<void> {
  for (const words of [
    `user add root:${PASSWORD}`,
    'user grant-role root root',
    `user add app:${PASSWORD}`,
    'role add shop',
    'role grant-permission shop --prefix readwrite shop/',
    'user grant-role app shop',
    'auth enable',
  ])
    await deployment.etcdctl(words);
  deployment.needsLogin = true;
}

async function changeUsers(): Promise<void> {
  for (const words of ['role add audit', 'role grant-permission audit read private/log', 'user add auditor --no-password'])
    await deployment.etcdctl(words);
  await deployment.etcdctl('user grant-role auditor audit');
}

/** Kills a program, and waits until the agent reports this outcome. */
async function causeIncident(subject: string, outcome: RegExp): Promise<void> {
  const { terminal } = deployment;
  const pid = await terminal.said(new RegExp(`${subject} +serves as pid (\\d+)`));
  const from = terminal.output.length;
  process.kill(Number(pid), 'SIGKILL');
  await terminal.said(outcome, from);
}

async function awaitBackups(): Promise<Content['backup']> {
  const groups = await readNewestKeys(deployment);
  // The backup dates a revision by when it has seen it, which is later than the write.
  const at = Date.now() + 5000;
  if (has.cacheBackup) await eventually(() => deployment.reknit('backup', 'now', '--component', 'cache'), 2000);
  await eventually(async () => {
    const statuses = await Promise.all(hosts.map((host) => deployment.json<Status>(host, 'status')));
    const lostSeconds = Math.min(...statuses.map(({ backup }) => backup?.lostSeconds ?? Infinity));
    assert.ok(Date.now() - 1000 * lostSeconds > at, 'the backup lags');
  }, 4000);
  return { at: new Date(at).toISOString(), groups };
}

/** A member flushes its state every few seconds, so this is repeated until no flush has come between. */
async function writeOnlyToLog(firstRevision: number): Promise<Content['groups']> {
  const positions = ['_system', ...groupsOf(deployment)].map((group) => [
    group,
    { firstRevision: group === 'default' ? firstRevision : 1 },
  ]);
  await writeStore('last');
  for (const attempt of 'abcdefghijklmnopqrstuvwxyz') {
    await deployment.client().put('shop/name', `written last-${attempt}`);
    if (has.keyspaces) await deployment.client().keyspace('orders').put('order/0', `written last-${attempt}`);
    const groups = await readGroups(deployment, Object.fromEntries(positions));
    if (!isInStateFiles('.', `written last-${attempt}`)) return groups;
  }
  throw new Error('the members have flushed each attempt');
}

await deployment.report(async (): Promise<Content> => {
  writeFileSync('web.mjs', WEB);
  for (const [file, text] of Object.entries({
    secret: 's'.repeat(32),
    key: 'c'.repeat(64),
    'cache.env': `REDIS_PASSWORD=${PASSWORD}\n`,
  }))
    writeFileSync(file, text, { mode: 0o600 });
  declare('first');

  // A clean stop writes the state's file. The ballast must be in it before it is deleted.
  await deployment.up();
  await addBallast();
  await write('compacted');
  await deployment.down();
  await deployment.up();
  const firstRevision = await leaveFreePages();
  await write('flushed');
  if (has.users) await addUsers();
  await causeIncident('web-1', /resolved +web-1/);
  declare('second');
  if (has.apply) for (const host of hosts) await deployment.on(host, 'apply', '-f', 'reknit.yaml');
  if (has.cache) await eventually(() => deployment.reknit('switchover', 'cache'), 2000);
  await deployment.down();

  deployment.launcher = writer;
  deployment.hasDashboard ||= writer !== creator;
  await deployment.up();
  await causeIncident('passive-1', /reknit approve passive-1/);
  await causeIncident('spent-1', /escalated +spent-1/);
  await deployment.reknit('mode', 'passive', 'spent-1');
  if (has.users) await changeUsers();
  await write('backed-up');
  const backup = has.backup ? await awaitBackups() : undefined;
  const records = await readRecords(deployment);
  const { reknit } = await (await fetch(`http://127.0.0.1:${PORTS.store}/version`)).json();
  assert.equal(reknit.level, set.level);
  return { ...records, ...(backup && { backup }), groups: await writeOnlyToLog(firstRevision) };
});
