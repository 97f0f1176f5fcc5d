// Reknit's client against a real etcd: its locks beside those of etcdctl, and its watches on a shared stream.
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Client, CompactedError, createClient } from '../../packages/client/src/index.js';
import { startEtcd } from '../support/etcd-server.js';
import type { StoreUnderTest } from '../support/store-under-test.js';

let etcd: StoreUnderTest;
let client: Client;
beforeAll(async () => {
  etcd = await startEtcd();
  client = createClient({ endpoints: etcd.endpoints });
});
afterAll(async () => {
  client.close();
  await etcd.stop();
});

test('a lock waits for the one that etcdctl holds', async () => {
  const etcdctl = spawn('etcdctl', ['--endpoints', etcd.endpoints.join(), 'lock', 'job'], {
    env: { PATH: process.env.PATH, ETCDCTL_API: '3' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void etcdctl.kill('SIGKILL'));
  await once(etcdctl.stdout, 'data');
  const streams = new EventEmitter();
  const opened = once(streams, 'watch').then(() => 'waits');
  await using waiter = createClient({
    endpoints: etcd.endpoints,
    metadata: ({ path }) => {
      if (path.endsWith('/Watch')) streams.emit('watch');
      return {};
    },
  });
  const locked = waiter.lock('job').then(() => 'holds');
  expect(await Promise.race([opened, locked])).toBe('waits');
  etcdctl.kill('SIGINT');
  expect(await locked).toBe('holds');
});

test('watches on one stream get their own events, beside some that are closed, compacted or slow', async () => {
  await client.put('old', '1');
  await client.kv.compact(await client.put('old', '2'));
  const compacted = client.watch({ key: 'old', startRevision: 1 });
  const slow = client.watch({ key: 'large' });
  const watches = Array.from({ length: 20 }, (_, at) => client.watch({ key: `key/${at}` }));
  await Promise.all(watches.map(({ ready }) => ready));
  await expect(compacted.next()).rejects.toBeInstanceOf(CompactedError);
  watches[0].close();
  const large: number[] = [];
  for (let at = 1; at < watches.length; at++) {
    large.push(await client.put('large', 'x'.repeat(300_000)));
    const revision = await client.put(`key/${at}`, 'v');
    expect((await watches[at].next()).value?.revision).toBe(revision);
  }
  for (const revision of large) expect((await slow.next()).value?.revision).toBe(revision);
});
