// The backup of sharded keyspaces, from a real member into a folder, and back through `reknit restore` and `reknit keyspace restore`.

import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, createClient } from '@reknit/client';
import * as api from '@reknit/etcd-api';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { keysOfCluster } from '../../../../tests/support/backup-load.js';
import { enableUsers } from '../../../../tests/support/clients.js';
import { requireShape } from '../../../../tests/support/json-shapes.js';
import { ON_NODE } from '../../../../tests/support/on-node.js';
import { capture } from '../../../../tests/support/output.js';
import { freePorts } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { verifyKeyspaces } from '../../../host/src/backup/index.js';
import { directoryStorage, memoryStorage, startEmbeddedMember } from '../../../host/src/embedded/index.js';
import {
  backupNow,
  backupShardsNow,
  type ClusterBackupStatus,
  openStorage,
  readCatalogue,
  runClusterBackup,
} from '../../../store/backup/src/index.js';
import { volatileMemory } from '../../../store/backup/src/place.js';
import { CliError } from '../../src/cli-error.js';
import { startCluster } from '../../src/embed/start-cluster.js';
import { runProgram } from '../../src/program.js';

const PATIENTLY = { timeout: 120_000, interval: 50 };
const SECRET = 'x'.repeat(32);
const KEYS = Array.from({ length: 12 }, (_, at) => `key/${String(at).padStart(2, '0')}`);

let directory: string;
let place: string;
beforeEach(() => {
  directory = scratchDirectory();
  place = join(directory, 'backup');
});
afterEach(() => vi.restoreAllMocks());

async function startMember(storage = memoryStorage()) {
  const cluster = { n: `127.0.0.1:${(await freePorts(1))[0]}` };
  const member = await startEmbeddedMember({
    name: 'n',
    cluster,
    clientAddress: '127.0.0.1:0',
    secret: SECRET,
    storage,
  });
  const connect = (keyspace?: string): Client =>
    createClient({ endpoints: [member.endpoint], timeoutMs: 60_000, keyspace, secret: Buffer.from(SECRET) });
  const client = connect();
  const stop = async (): Promise<void> => {
    client.close();
    await member.stop('at-once');
  };
  onTestFinished(stop);
  await member.ready;
  await expect.poll(async () => (await client.configuration.show()).level, PATIENTLY).toBeGreaterThanOrEqual(5);
  return { client, connect, stop, endpoint: member.endpoint, memory: volatileMemory() };
}
type Member = Awaited<ReturnType<typeof startMember>>;

async function startBackup({ client, connect, memory }: Member, keepMs = 3_600_000) {
  const [storage, ending] = [await openStorage({ to: place }, ON_NODE.clock), new AbortController()];
  const work = { storage, connectShard: connect, scratchDirectory: join(directory, 'scratch'), reserveBytes: 0 };
  const seen: ClusterBackupStatus[] = [];
  const settings = { everyMs: 3_600_000, keepMs, flushMs: 100, memory, signal: ending.signal };
  const ended = runClusterBackup({ ...ON_NODE, ...work, ...settings, client, onStatus: (status) => seen.push(status) });
  const stop = (): Promise<void> => {
    ending.abort();
    return ended;
  };
  onTestFinished(stop);
  return {
    seen,
    stop,
    /** Waits until the status promises all that was written so far, and returns that time. */
    caughtUp: async (): Promise<number> => {
      const now = Date.now() + 1;
      await expect.poll(() => seen.at(-1)?.storedUntil ?? 0, PATIENTLY).toBeGreaterThan(now);
      return now;
    },
    verify: async () => verifyKeyspaces({ ...ON_NODE, ...work, live: client }, (await readCatalogue(storage)).branches[0].name),
  };
}

async function memberWithOrders(): Promise<Member> {
  const member = await startMember();
  await member.client.keyspaces.create('orders', { shards: 3, replicas: 1 });
  for (const key of KEYS) await member.client.keyspace('orders').put(key, 'first');
  return member;
}

async function backedUpOrders() {
  const member = await memberWithOrders();
  const backup = await startBackup(member);
  await backup.caughtUp();
  return { member, backup };
}

async function reknit(...words: readonly string[]): Promise<{ readonly code: number; readonly text: string }> {
  let text = '';
  capture('stdout', (chunk) => (text += chunk));
  try {
    return { code: await runProgram([...words]), text };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { code: error.exitCode, text: error.message };
  }
}

let restores = 0;
async function restore(
  ...flags: readonly string[]
): Promise<{ readonly code: number; readonly text: string; readonly data: string }> {
  const data = join(directory, `restored-${++restores}`);
  return { ...(await reknit('restore', '--from', place, '--data-dir', data, ...flags)), data };
}

const onPlace = (...words: readonly string[]): ReturnType<typeof reknit> => reknit('backup', ...words, '--storage', place);

async function restored(...flags: readonly string[]): Promise<Member> {
  const { code, text, data } = await restore(...flags);
  expect(code, text).toBe(0);
  return await startMember(directoryStorage(data));
}

async function valuesIn({ client }: Member, keyspace: string): Promise<readonly string[]> {
  const values: string[] = [];
  for await (const { value } of client.keyspace(keyspace).scan({ key: '', prefix: true }))
    values.push(Buffer.from(value).toString());
  return values;
}

const foldersOf = (pattern: RegExp): readonly string[] => readdirSync(place).filter((name) => pattern.test(name));

test('the shards take their snapshots in turn, because a member serves only a few at a time', async () => {
  const member = await memberWithOrders();
  const counts: number[] = [];
  let open = 0;
  const connect = (keyspace?: string): Client => {
    const client = member.connect(keyspace);
    async function* snapshot(options) {
      counts.push(++open);
      yield* client.snapshot(options);
      open--;
    }
    return { ...client, snapshot };
  };
  await (await startBackup({ ...member, connect })).caughtUp();
  expect(counts).toEqual([1, 1, 1]);
});

test('a cluster without keyspaces stores no file and no status field for them', async () => {
  const backup = await startBackup(await startMember());
  await backup.caughtUp();
  expect(foldersOf(/^(shard|keyspaces)-/)).toEqual([]);
  expect(backup.seen.at(-1)).not.toHaveProperty('keyspaces');
});

test('a restore returns every keyspace as the status has promised, or as it was at a time, with higher revisions', async () => {
  const { member, backup } = await backedUpOrders();
  const earlier = await backup.caughtUp();
  await member.client.keyspaces.create('later', { shards: 2, replicas: 1 });
  await member.client.keyspace('later').put('only', 'one');
  for (const key of KEYS) await member.client.keyspace('orders').put(key, 'second');
  await backup.caughtUp();
  expect(backup.seen.at(-1)).toMatchObject({ keyspaces: ['orders', 'later'], problems: [] });
  expect(await backup.verify()).toEqual([
    { name: 'orders', keys: KEYS.length, lost: [] },
    { name: 'later', keys: 1, lost: [] },
  ]);
  await backup.stop();

  const newest = await restored();
  expect(await valuesIn(newest, 'orders')).toEqual(KEYS.map(() => 'second'));
  expect(await valuesIn(newest, 'later')).toEqual(['one']);
  const written = await newest.client.keyspace('orders').kv.put({ key: KEYS[0], value: 'third' });
  expect(written.header.revision).toBeGreaterThan(1e9);
  await newest.client.keyspaces.create('fresh', { shards: 2, replicas: 1 });
  expect(await valuesIn(newest, 'fresh')).toEqual([]);

  const past = await restored('--to', new Date(earlier).toISOString());
  expect((await past.client.keyspaces.list()).map(({ name }) => name)).toEqual(['orders']);
  expect(await valuesIn(past, 'orders')).toEqual(KEYS.map(() => 'first'));
  expect(await restore('--revision', '1')).toMatchObject({ code: 2, text: expect.stringContaining('--keyspaces-at 20') });
});

test('a shard whose files are lost is stored anew, and until then a restore is refused unless its keyspace is left out', async () => {
  const { backup } = await backedUpOrders();
  const loseShard = (): void => {
    for (const name of foldersOf(/^shard-\w+-\d+-1-/)) rmSync(join(place, name), { recursive: true });
  };
  const before = backup.seen.length;
  loseShard();
  const isDoubted = ({ storedUntil, keyspaces }: ClusterBackupStatus): boolean =>
    storedUntil === undefined && keyspaces.length === 0;
  await expect.poll(() => backup.seen.slice(before).some(isDoubted), PATIENTLY).toBe(true);
  await backup.caughtUp();
  await backup.stop();
  expect(await valuesIn(await restored(), 'orders')).toHaveLength(KEYS.length);

  loseShard();
  await expect(backup.verify()).rejects.toThrow('a restore would lack orders');
  expect(await onPlace('list')).toMatchObject({ code: 1, text: expect.stringContaining('would lack orders/1;') });
  expect((await restore()).text).toMatch(/^Shard orders\/1 cannot be restored.*--without-keyspace orders/s);
  expect(await restore('--without-keyspace', 'ordres')).toMatchObject({
    code: 2,
    text: expect.stringContaining('it has orders'),
  });
  expect(await (await restored('--without-keyspace', 'orders')).client.keyspaces.list()).toEqual([]);
});

test('a restore without its manifest, or with a damaged one, is refused', async () => {
  const { member, backup } = await backedUpOrders();
  const earlier = await backup.caughtUp();
  await backup.stop();
  const manifest = join(place, foldersOf(/^keyspaces-/)[0]);
  writeFileSync(manifest, '{"version":1,"keyspaces":[]}\n');
  expect(await restore()).toMatchObject({ code: 1, text: expect.stringContaining('is damaged') });
  rmSync(manifest);
  const missing = { code: 1, text: expect.stringContaining('the list of its keyspaces is missing') };
  expect(await restore()).toMatchObject(missing);
  for (const words of [['list'], ['prune', '--keep', '1s']]) expect(await onPlace(...words)).toMatchObject(missing);
  await (await startBackup(member)).caughtUp();
  expect(await restore('--to', new Date(earlier).toISOString())).toMatchObject(missing);
  expect(await restore()).toMatchObject({ code: 0, text: expect.stringContaining('keyspace orders: 12 keys in 3 shards') });
});

test('a restored cluster backs its keyspaces up into the same place, and is restored from there', async () => {
  const { backup: first } = await backedUpOrders();
  await first.stop();
  const copy = await restored();
  for (const key of KEYS) await copy.client.keyspace('orders').put(key, 'copy');
  const second = await startBackup(copy);
  await second.caughtUp();
  await second.stop();
  const [, later = 'none'] = /--branch (\S+) .*the later cluster/.exec((await restore()).text) ?? [];
  expect(await valuesIn(await restored('--branch', later), 'orders')).toEqual(KEYS.map(() => 'copy'));
});

test('with users on, shards are stored and verified, and a change of users takes no snapshot of them', async () => {
  const member = await memberWithOrders();
  const auth = (method: string, request: Uint8Array) =>
    member.client.call({ path: `/etcdserverpb.Auth/${method}`, effect: 'write' }, request);
  await enableUsers(member.client, 'secret');
  const backup = await startBackup(member);
  await backup.caughtUp();
  const snapshotsIn = (folders: RegExp): number =>
    foldersOf(folders).flatMap((folder) => readdirSync(join(place, folder)).filter((name) => /^snapshot.*rkb$/.test(name)))
      .length;
  await auth('RoleAdd', api.encodeAuthRoleAddRequest({ name: 'reader' }));
  await expect.poll(() => snapshotsIn(/^\d/), PATIENTLY).toBe(2);
  expect(await backup.verify()).toEqual([{ name: 'orders', keys: KEYS.length, lost: [] }]);
  expect(snapshotsIn(/^shard-/)).toBe(3);
});

test('the files of a deleted keyspace are removed after the retention, and those of the others stay', async () => {
  const member = await memberWithOrders();
  const { id } = await member.client.keyspaces.create('gone', { shards: 1, replicas: 1 });
  const backup = await startBackup(member, 1000);
  await backup.caughtUp();
  const ofGone = new RegExp(`^shard-\\w+-${id}-`);
  expect(foldersOf(ofGone)).not.toEqual([]);
  await member.client.keyspaces.delete('gone');
  await expect.poll(() => foldersOf(ofGone), PATIENTLY).toEqual([]);
  expect(foldersOf(/^keyspaces-/)).toHaveLength(2);
  await backup.caughtUp();
  expect(await backup.verify()).toMatchObject([{ name: 'orders', keys: KEYS.length }]);
});

test('list, extract and prune cover the shards', async () => {
  const member = await memberWithOrders();
  const { client, connect, memory } = member;
  const { id } = await client.keyspaces.create('gone', { shards: 1, replicas: 1 });
  const backup = await startBackup(member);
  await backup.caughtUp();
  const earlier = await backup.caughtUp();
  await backup.stop();
  await client.keyspaces.delete('gone');
  for (const key of KEYS) await client.keyspace('orders').put(key, 'second');
  const storage = await openStorage({ to: place }, ON_NODE.clock);
  const work = { ...ON_NODE, storage, client, memory, scratchDirectory: directory, reserveBytes: 0 };
  await backupShardsNow({ ...work, connectShard: connect });
  const json = async (...words: readonly string[]) => {
    const answer = JSON.parse((await onPlace(...words, '--json')).text);
    requireShape('backup', answer);
    return answer;
  };
  expect(await json('list')).toMatchObject({
    ok: true,
    keyspaces: [{ name: 'orders', shards: 3, snapshots: 6, incomplete: [] }],
  });
  expect((await onPlace('list')).text).toMatch(/keyspace orders: 3 shards, last written .*; 6 snapshots/);

  const file = join(directory, 'extracted.db');
  expect(await onPlace('extract', file)).toMatchObject({ code: 2, text: expect.stringContaining('default, and not orders') });
  await json('extract', file, '--only-default');
  const { revision } = (await client.keyspaces.describe('orders')).shards[1];
  expect(await json('extract', `${file}.1`, '--keyspace', 'orders/1')).toMatchObject({ revision });
  expect(revision).toBeGreaterThan(1);
  await json('extract', `${file}.2`, '--keyspace', 'gone', '--to', new Date(earlier).toISOString());
  for (const [name, cure] of [
    ['orders', 'orders/0 to orders/2'],
    ['orders/3', 'orders/0 to orders/2'],
    ['gone', 'it has orders'],
  ])
    expect(await onPlace('extract', file, '--keyspace', name)).toMatchObject({ code: 2, text: expect.stringContaining(cure) });

  expect((await json('prune', '--keep', '1h')).removed).toEqual([]);
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 7_200_000);
  const { removed } = await json('prune', '--keep', '1h', '--dry-run');
  expect(removed.filter((name: string) => !existsSync(join(place, name)))).toEqual([]);
  expect(removed).toContainEqual(expect.stringMatching(`^shard-\\w+-${id}-`));
  expect((await json('prune', '--keep', '1h')).removed).toEqual(removed);
  vi.restoreAllMocks();
  expect(await json('list')).toMatchObject({ ok: true, keyspaces: [{ snapshots: 3 }] });
  expect(await valuesIn(await restored(), 'orders')).toEqual(KEYS.map(() => 'second'));
});

const restoreInto = ({ endpoint }: Member, ...words: readonly string[]): ReturnType<typeof reknit> =>
  reknit('keyspace', 'restore', ...words, '--storage', place, '--endpoints', endpoint, '--scratch', directory);

/** Returns each shard's keys with their values, revisions and leases. */
const contentOf = ({ connect }: Member, name: string): Promise<unknown> =>
  Promise.all(
    [0, 1, 2].map(async (index) => {
      await using shard = connect(`${name}/${index}`);
      return await keysOfCluster(shard);
    }),
  );

test('one keyspace is restored beside itself, over itself once that is confirmed, and after its deletion', async () => {
  const { member, backup } = await backedUpOrders();
  const { client } = member;
  const orders = client.keyspace('orders');
  await using shard = member.connect(`orders/${await orders.shardOf(KEYS[0])}`);
  const { ID } = await shard.leases.grant({ ttl: 7777 });
  await shard.kv.put({ key: KEYS[0], value: 'leased', lease: ID });
  await orders.kv.deleteRange({ key: KEYS[1] });
  await backup.caughtUp();
  const [before, to] = [await contentOf(member, 'orders'), new Date(await backup.caughtUp()).toISOString()];
  for (const key of KEYS) await orders.put(key, 'wrong');
  await client.put('of-default', 'later');
  await backup.caughtUp();

  const copy = JSON.parse((await restoreInto(member, 'orders', '--to', to, '--as', 'copy', '--json')).text);
  requireShape('keyspace', copy);
  expect(copy).toMatchObject({ name: 'copy', source: 'orders', keys: 11, replaces: false });
  expect(await contentOf(member, 'copy')).toEqual(before);

  for (const [words, code, text] of [
    [['orders', '--to', to], 2, 'exists with 12 keys, and would be replaced by 11 keys'],
    [['orders', '--to', to, '--confirm', 'orders', '--dry-run'], 0, 'nothing was changed'],
    [['orders', '--as', 'copy', '--confirm', 'orders'], 2, 'names orders, not copy'],
    [['orders', '--to', '1h', '--confirm', 'orders'], 2, 'holds nothing from'],
    [['orders', '--replicas', '3', '--confirm', 'orders'], 1, '3 replicas'],
    [['ordres'], 2, 'it has orders'],
    [['default'], 2, 'reknit restore'],
  ] as const)
    expect(await restoreInto(member, ...words)).toEqual({ code, text: expect.stringContaining(text) });
  expect(await valuesIn(member, 'orders')).toEqual(KEYS.map(() => 'wrong'));

  const issued = (await orders.kv.put({ key: KEYS[0], value: 'wrong' })).header.revision;
  expect(await restoreInto(member, 'orders', '--to', to, '--confirm', 'orders')).toMatchObject({ code: 0 });
  expect(await contentOf(member, 'orders')).toEqual(before);
  expect((await shard.leases.timeToLive(ID)).grantedTTL).toBe(7777);
  expect((await orders.kv.put({ key: KEYS[0], value: 'next' })).header.revision).toBeGreaterThan(issued);
  expect(await client.get('of-default')).toBe('later');
  await backup.caughtUp();
  expect(await backup.verify()).toEqual(['copy', 'orders'].map((name) => ({ name, keys: 11, lost: [] })));

  const last = await contentOf(member, 'orders');
  await client.keyspaces.delete('orders');
  await backup.caughtUp();
  expect(await restoreInto(member, 'orders')).toMatchObject({ code: 0 });
  expect(await contentOf(member, 'orders')).toEqual(last);
});

async function storeNow({ client, connect, memory }: Member, more: object = {}): Promise<void> {
  const storage = await openStorage({ to: place }, ON_NODE.clock);
  const work = { ...ON_NODE, storage, client, memory, scratchDirectory: directory, reserveBytes: 0 };
  await backupNow({ ...work, ...more });
  await backupShardsNow({ ...work, connectShard: connect, ...more });
}

test('snapshots on request name every shard that is away, store the others, and begin no branch for unchanged data', async () => {
  const member = await memberWithOrders();
  await storeNow(member);
  const folders = readdirSync(place);
  const endpoints = [`http://127.0.0.1:${(await freePorts(1))[0]}`];
  const connectShard = (shard: string) =>
    shard.endsWith('/2') ? member.connect(shard) : createClient({ endpoints, timeoutMs: 100 });
  const onProgress = vi.fn();
  await expect(storeNow(member, { connectShard, onProgress })).rejects.toThrow(
    /of orders\/0, orders\/1 .*Everything else is stored/,
  );
  expect(onProgress).toHaveBeenLastCalledWith(expect.stringMatching(/^shard orders\/2: storing revision/));
  expect((await onPlace('list')).text).toContain('; 4 snapshots');
  expect(readdirSync(place)).toEqual(folders);
});

test('after an empty cluster has succeeded a backup, the list and a restore point to the earlier keyspace', async () => {
  await storeNow(await memberWithOrders());
  const [branch] = foldersOf(/^1-/);
  const empty = await startMember();
  await empty.client.keyspaces.create('orders', { shards: 1, replicas: 1 });
  await storeNow(empty, { newBranch: true });
  expect((await onPlace('list')).text).toMatch(/^branch 2-.*keyspace orders: 1 shard.*branch 1-.*its keyspaces: orders/s);
  requireShape('backup', JSON.parse((await onPlace('list', '--json')).text));
  for (const flags of [[], ['--dry-run']])
    expect((await restoreInto(empty, 'orders', ...flags)).text).toContain(`--branch ${branch}`);
  expect((await restoreInto(empty, 'orders', '--confirm', 'orders', '--branch', branch)).text).not.toContain('warning');
  expect(await valuesIn(empty, 'orders')).toHaveLength(KEYS.length);
});

test('the restore of a keyspace can be repeated after an interruption, and changes nothing if a shard is damaged', async () => {
  const { member, backup } = await backedUpOrders();
  const { keyspaces } = member.client;
  const before = await contentOf(member, 'orders');
  await keyspaces.create('orders', { shards: 3, replicas: 1, filling: true, replaces: (await keyspaces.describe('orders')).id });
  await expect.poll(() => foldersOf(/^keyspaces-.*json$/), PATIENTLY).toHaveLength(2);
  const again = await restoreInto(member, 'orders', '--confirm', 'orders');
  expect(again).toEqual({ code: 0, text: expect.stringContaining('the one before it is restored') });
  await backup.caughtUp();
  await backup.stop();

  for (const folder of foldersOf(/^shard-\w+-\d+-2-/))
    for (const name of readdirSync(join(place, folder))) writeFileSync(join(place, folder, name), 'damaged');
  const refused = await restoreInto(member, 'orders', '--confirm', 'orders');
  expect(refused).toEqual({ code: 1, text: expect.stringContaining('Shard orders/2 cannot be restored') });
  expect(await contentOf(member, 'orders')).toEqual(before);
});

test('a shard that was recovered empty is backed up again, and its older backup stays until it is removed by name', async () => {
  await using cluster = await startCluster({ nodes: 3, keyspaces: { orders: { shards: 1, replicas: 1 } } });
  const [{ id, members }] = (await cluster.client().keyspaces.describe('orders')).shards;
  const { endpoint } = cluster.nodes.find(({ name }) => name !== members[0]);
  const connect = (keyspace?: string): Client => cluster.client({ endpoints: [endpoint], keyspace, timeoutMs: 60_000 });
  const member = { client: connect(), connect, endpoint, memory: volatileMemory(), stop: () => cluster.stop() };
  const { keyspaces } = member.client;
  const backup = await startBackup(member, 1);
  await backup.caughtUp();
  await member.client.keyspace('orders').put('old', 'old');
  await backup.caughtUp();
  await cluster.nodes.find(({ name }) => name === members[0]).kill();
  await expect.poll(async () => (await keyspaces.survey('orders'))[0].state, PATIENTLY).toBe('lost');
  const lostAt = new Date().toISOString();
  await keyspaces.recover('orders', { shards: [{ id, from: 'empty' }], off: members });
  await member.client.keyspace('orders').put('new', 'new');
  await backup.caughtUp();
  expect(await backup.verify()).toEqual([{ name: 'orders', keys: 1, lost: [] }]);
  await backup.stop();
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 7_200_000);
  expect(await onPlace('prune', '--keep', '1s')).toMatchObject({ code: 0 });
  vi.restoreAllMocks();

  expect(await restoreInto(member, 'orders', '--as', 'old', '--to', lostAt)).toMatchObject({ code: 0 });
  const listing = JSON.parse((await onPlace('list', '--json')).text);
  requireShape('backup', listing);
  const [{ branch }] = listing.keyspaces[0].otherHistories;
  expect(await onPlace('prune', '--remove-branch', branch)).toMatchObject({ code: 0 });
  expect(foldersOf(/^shard-/)).toHaveLength(1);
  expect(await restoreInto(member, 'orders', '--as', 'new')).toMatchObject({ code: 0 });
  for (const name of ['old', 'new']) expect(await valuesIn(member, name)).toEqual([name]);
});

test('a backup by hand holds the keyspaces of each night, also in a folder that was emptied', async () => {
  const { client, endpoint } = await memberWithOrders();
  const byHand = async (command: string): Promise<void> =>
    expect(await onPlace(command, '--endpoints', endpoint)).toEqual({ code: 0, text: expect.any(String) });
  await byHand('now');
  rmSync(place, { recursive: true });
  await byHand('now');
  await client.keyspace('orders').put(KEYS[0], 'second');
  for (const command of ['now', 'list', 'verify']) await byHand(command);
  expect(await valuesIn(await restored(), 'orders')).toEqual(KEYS.map((_, at) => (at === 0 ? 'second' : 'first')));
  await client.keyspaces.delete('orders');
  await byHand('now');
  expect(await (await restored()).client.keyspaces.list()).toEqual([]);
});

test('a backup by hand joins the history of a continuous one that it does not know of', async () => {
  const { member, backup } = await backedUpOrders();
  expect(await onPlace('now', '--endpoints', member.endpoint)).toMatchObject({ code: 0 });
  for (const key of KEYS) await member.client.keyspace('orders').put(key, 'second');
  await backup.caughtUp();
  expect(await valuesIn(await restored(), 'orders')).toEqual(KEYS.map(() => 'second'));
});
