// Backups with a real S3 server, and of a real etcd.

import { execFileSync } from 'node:child_process';
import { createSecretKey, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer, request as forward, type IncomingMessage } from 'node:http';
import { type BackupStatus, materialize, openStorage, prune, readCatalogue, runBackup } from '@reknit/backup';
import { openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { chunksOf, collect } from '../../packages/store/backup/src/storage/storage.js';
import { keysOfCluster, keysOfSnapshot, Load } from '../support/backup-load.js';
import { clientAt } from '../support/clients.js';
import { listenOnLoopback } from '../support/listen.js';
import { ETCD, planMember, restoreEtcd, useEtcd } from '../support/members.js';
import { ON_NODE } from '../support/on-node.js';
import { useBench } from '../support/reknit-command.js';
import { S3_CREDENTIALS, S3_ENV_FILE, type S3Server, startS3 } from '../support/s3-server.js';

const bench = useBench();
const load = new Load();
let s3: S3Server;
const etcd = await useEtcd();
const client = clientAt(etcd.endpoint);

beforeAll(async () => {
  s3 = await startS3(bench.path('s3'));
  await load.run(client, 20);
});
afterAll(() => s3?.kill());

const open = (to: string, credentials = S3_CREDENTIALS) => openStorage({ to, endpoint: s3.endpoint }, ON_NODE.clock, credentials);

test('objects of any size come back, and a listing keeps to its prefix and spans several pages', async () => {
  const storage = await open('s3://backups/sizes & more');
  await (await open('s3://backups/sizes & more-2')).write('b/other', chunksOf(Buffer.from('other')));
  const sizes = [1, 8 * 2 ** 20, 17 * 2 ** 20 + 5];
  for (const size of sizes) {
    const bytes = randomBytes(size);
    expect(await storage.write(`b/${size}`, chunksOf(bytes.subarray(0, 1000), bytes.subarray(1000)))).toBe(size);
    expect((await collect(storage.read(`b/${size}`))).equals(bytes)).toBe(true);
  }
  expect((await storage.list()).toSorted((a, b) => a.bytes - b.bytes)).toEqual(
    sizes.map((bytes) => ({ name: `b/${bytes}`, bytes })),
  );
  for (const _ of ['exists', 'is gone']) await storage.remove('b/1');
  await expect(collect(storage.read('b/1'))).rejects.toMatchObject({ fault: 'missing' });
  await s3.kill();
  for (let count = 0; count < 1100; count++) writeFileSync(bench.path(`s3/backups/sizes & more/b/small-${count}`), 'x');
  await s3.start();
  expect(await storage.list()).toHaveLength(1102);
});

test('an upload that breaks off leaves no object', async () => {
  const storage = await open('s3://backups/broken');
  async function* broken(): AsyncIterable<Uint8Array> {
    yield Buffer.alloc(9 * 2 ** 20);
    throw new Error('the source broke');
  }
  await expect(storage.write('b/f', broken())).rejects.toThrow('the source broke');
  expect(await storage.list()).toEqual([]);
});

/** A proxy before the S3 server that spoils the first request of each method and path, and returns the server's refusals. */
async function startBadProxy(): Promise<{ readonly endpoint: string; readonly refusals: readonly string[] }> {
  const seen = new Set<string>();
  const refusals: string[] = [];
  const proxy = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const isFirst = seen.size < seen.add(`${method} ${url}`).size;
    const sent = await collect(request);
    if (isFirst && method === 'PUT') sent[0]! ^= 1;
    const [answer] = (await once(forward(s3.endpoint + url, { method, headers }).end(sent), 'response')) as [IncomingMessage];
    const body = await collect(answer);
    if (answer.statusCode! >= 400) refusals.push(/<Code>(\w+)/.exec(String(body))?.[1] ?? '');
    if (isFirst && method === 'POST') return void response.destroy();
    response.writeHead(answer.statusCode!, answer.headers);
    if (isFirst && method === 'GET') response.write(body.subarray(0, body.length / 2), () => response.socket?.end());
    else response.end(body);
  });
  const port = await listenOnLoopback(proxy);
  return { endpoint: `http://127.0.0.1:${port}`, refusals };
}

test('flipped bits are refused by the server, and lost answers and broken downloads change nothing', async () => {
  const { endpoint, refusals } = await startBadProxy();
  const to = "s3://backups/it's (ü)*";
  const storage = await openStorage({ to, endpoint }, ON_NODE.clock, { ...S3_CREDENTIALS, AWS_SESSION_TOKEN: 'a/token+=' });
  for (const bytes of [randomBytes(1000), randomBytes(9 * 2 ** 20)]) {
    await storage.write(`b/${bytes.length}`, chunksOf(bytes));
    expect((await collect(storage.read(`b/${bytes.length}`))).equals(bytes)).toBe(true);
  }
  expect(await storage.list()).toHaveLength(2);
  expect(refusals).toEqual(['BadDigest', 'BadDigest', 'BadDigest', 'NoSuchUpload']);
});

test('wrong credentials and a wrong bucket are named', async () => {
  for (const name of Object.keys(S3_CREDENTIALS))
    await expect((await open('s3://backups', { ...S3_CREDENTIALS, [name]: 'wrong' })).list()).rejects.toMatchObject({
      fault: 'storage-denied',
    });
  await expect((await open('s3://absent')).list()).rejects.toThrow(/bucket .* does not exist/);
});

test('the encrypted backup of an etcd outlasts the death of the S3 server, and etcd restores any revision of it', async () => {
  const repository = { storage: await open('s3://backups/etcd'), key: createSecretKey(randomBytes(32)) };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  let status: BackupStatus = {};
  const schedule = { everyMs: 3_600_000, keepMs: 3_600_000, flushMs: 50 };
  const onStatus = (next: BackupStatus): void => void (status = next);
  const running = runBackup({
    ...ON_NODE,
    ...repository,
    ...schedule,
    client,
    scratchDirectory: bench.directory,
    signal: stop.signal,
    onStatus,
  });
  await expect.poll(() => status.storedRevision).toBe(load.revision);
  await s3.kill();
  const revision = await load.run(client, 40);
  await expect.poll(() => status.problem?.fault).toBe('storage-away');
  await s3.start();
  await load.run(client, 40);
  await expect.poll(() => status).toMatchObject({ storedRevision: load.revision, problem: undefined });
  stop.abort();
  await running;
  await prune({ storage: repository.storage, keepMs: 1, now: Date.now() + 1000 });
  expect((await readCatalogue(repository.storage)).branches).toHaveLength(1);

  const file = bench.path('moment.db');
  await materialize({ ...repository, file, revision });
  const back = await planMember(ETCD);
  restoreEtcd(back, file);
  const restored = clientAt((await back.start()).endpoint);
  const keys = await keysOfCluster(restored);
  expect(keys).toEqual(load.at(revision));
  expect((await restored.leases.timeToLive(keys['leased/28']![4])).grantedTTL).toBe(3628);
});

test('the command stores in S3, and tail and gunzip turn its file into a snapshot for etcd', () => {
  writeFileSync(bench.path('s3.env'), S3_ENV_FILE);
  const place = ['--storage', 's3://backups/plain', '--s3-endpoint', s3.endpoint, '--env-file', 's3.env'];
  const { file } = bench.json<{ file: string }>('backup', 'now', ...place, '--endpoints', etcd.endpoint);
  const script = `tail -n +2 s3/backups/plain/${file} | gunzip > plain.db && etcdctl snapshot restore plain.db --data-dir plain`;
  execFileSync('sh', ['-c', script], { cwd: bench.directory, stdio: 'pipe' });
  expect(existsSync(bench.path('plain/member/snap/db'))).toBe(true);
  const snapshot = openSnapshotFile(bench.path('plain.db'));
  expect(keysOfSnapshot(snapshot)).toEqual(load.at(load.revision));
  snapshot.close();
});
