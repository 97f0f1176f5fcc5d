import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { backupNow, openStorage, readCatalogue } from '@reknit/backup';
import { type Client, createClient } from '@reknit/client';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import { freePorts } from '../../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { type VerifyOptions, verifyBackup } from '../../../src/backup/index.js';
import { memoryStorage, startEmbeddedMember } from '../../../src/embedded/index.js';

let directory: string;
let peer: string;
let endpoint: string;
let options: VerifyOptions;
let stop = async (): Promise<void> => undefined;

/** Each call replaces the cluster by an empty one with the same id, unless the token differs. */
async function clusterWith(writes: readonly string[], token = 'same'): Promise<Client> {
  await stop();
  const settings = { name: 'n', cluster: { n: peer }, clientAddress: '127.0.0.1:0', secret: 'x'.repeat(32), token };
  const member = await startEmbeddedMember({ ...settings, storage: memoryStorage() });
  ({ endpoint } = member);
  const client = createClient({ endpoints: [endpoint], timeoutMs: 60_000 });
  stop = () => {
    client.close();
    return member.stop('at-once');
  };
  await member.ready;
  for (const write of writes) await client.put(...(write.split('=') as [string, string]));
  return client;
}

const WRITES = ['a=1', 'a=2', 'b=3'];
const marks = async () => (await readCatalogue(options.storage)).branches[0]?.marks.length;

beforeEach(async () => {
  directory = scratchDirectory();
  peer = `127.0.0.1:${(await freePorts(1))[0]}`;
  const storage = await openStorage({ to: join(directory, 'backup') }, ON_NODE.clock);
  const live = await clusterWith(WRITES);
  options = { ...ON_NODE, storage, live, scratchDirectory: join(directory, 'scratch'), reserveBytes: 0 };
  await backupNow({ ...options, client: live });
});
afterEach(async () => {
  await stop();
  const left = readdirSync(options.scratchDirectory);
  expect(left).toEqual([]);
});

it('marks a backup that equals the cluster, which has meanwhile compacted and gone on, and removes what a killed run left', async () => {
  await options.live!.put('c', '4');
  await options.live!.kv.compact(3);
  mkdirSync(join(options.scratchDirectory, `reknit-verify-${spawnSync('true').pid}-abc/member`), { recursive: true });
  expect(await verifyBackup(options)).toMatchObject({ revision: 4, keys: 2, comparison: { kind: 'history' } });
  expect(await marks()).toBe(1);
});

it.each([undefined, 'default'])(
  'marks a backup at whose very revision the cluster has compacted, asked in keyspace %s',
  async (keyspace) => {
    await options.live!.kv.compact(4);
    await using live = createClient({ endpoints: endpoint, keyspace, timeoutMs: 60_000 });
    expect(await verifyBackup({ ...options, live })).toMatchObject({ revision: 4, comparison: { kind: 'history' } });
  },
);

it.each([
  ['another count', ['a=1', 'c=2', 'b=3'], /has 2 keys, and the cluster had 3/],
  ['another old version', ['a=9', 'a=2', 'b=3'], /has the hash/],
])('refuses a backup with %s than the cluster had', async (_what, writes, message) => {
  await expect(verifyBackup({ ...options, live: await clusterWith(writes) })).rejects.toThrow(message);
  expect(await marks()).toBe(0);
});

it('reads every key where hashes cannot be compared', async () => {
  await options.live!.kv.compact(3);
  const many = Array.from({ length: 60 }, (_, at) => `k${at}=v`);
  for (const write of many) await options.live!.put(write.slice(0, -2), 'v');
  await backupNow({ ...options, client: options.live! });
  const uncompacted = await clusterWith([...WRITES, ...many]);
  expect(await verifyBackup({ ...options, live: uncompacted })).toMatchObject({ keys: 62, comparison: { kind: 'keys' } });
  const other = await clusterWith([...WRITES, ...many.with(9, 'k9=other')]);
  await expect(verifyBackup({ ...options, live: other })).rejects.toThrow(/other keys or values/);
});

it('says why it has not compared, and marks nothing then', async () => {
  await options.live!.kv.compact((await options.live!.kv.put({ key: 'c' })).header!.revision);
  expect((await verifyBackup(options)).comparison).toEqual({ kind: 'none', reason: 'the cluster has compacted revision 4' });
  const stranger = await clusterWith(WRITES, 'other');
  expect((await verifyBackup({ ...options, live: stranger })).comparison).toMatchObject({
    reason: expect.stringContaining('another cluster'),
  });
  expect(await verifyBackup({ ...options, live: undefined })).toMatchObject({ verified: false });
  expect(await marks()).toBe(0);
});

it('fails on a damaged earlier file each time, until the loss is accepted', async () => {
  const [earlier] = (await readCatalogue(options.storage)).branches[0]!.snapshots;
  await options.live!.put('c', '4');
  await backupNow({ ...options, client: options.live! });
  truncateSync(join(options.storage.place, earlier!.name), earlier!.bytes - 9);
  for (const _ of ['first', 'again']) await expect(verifyBackup(options)).rejects.toThrow(/is truncated.*--accept-loss/);
  expect(await marks()).toBe(0);
  expect(await verifyBackup({ ...options, acceptsLoss: true })).toMatchObject({ verified: true, lost: [expect.any(String)] });
  expect(await verifyBackup(options)).toMatchObject({ verified: true, lost: [] });
});

it('does not begin unless the reserve stays free', async () => {
  await expect(verifyBackup({ ...options, reserveBytes: 2 ** 52 })).rejects.toMatchObject({ fault: 'scratch-full' });
  expect(await marks()).toBe(0);
});
