import { expect, it } from 'vitest';
import { read, refusal } from './support.js';

it('a member declares a placement only if it differs from the default', async () => {
  const placement = async (...flags: string[]): Promise<unknown> => (await read(flags)).placement;
  expect(await placement('--weight=1')).toBeUndefined();
  expect(await placement('--weight=3')).toEqual({ weight: 3 });
  expect(await placement('--failure-domain=eu-1a')).toEqual({ weight: 1, domain: 'eu-1a' });
});

it('a keyspace may have several URLs, and advertises them unless it is given others', async () => {
  const { listeners, advertiseKeyspaceUrls } = await read([
    '--listen-keyspace=orders=http://127.0.0.1:1,constructor=http://127.0.0.1:2/,orders=unix:///run/o.sock',
    '--advertise-keyspace=constructor=http://a:2',
  ]);
  const orders = ['http://127.0.0.1:1', 'unix:///run/o.sock'];
  expect(Object.entries(listeners.keyspaceUrls)).toEqual([
    ['orders', orders],
    ['constructor', ['http://127.0.0.1:2']],
  ]);
  expect(Object.values(advertiseKeyspaceUrls)).toEqual([orders, ['http://a:2']]);
});

it.each([
  ['--listen-keyspace=http://127.0.0.1:1', 'each item is NAME=URL'],
  ['--listen-keyspace=_system=http://127.0.0.1:1', 'the name of a sharded keyspace'],
  ['--listen-keyspace=default=http://127.0.0.1:1', 'the name of a sharded keyspace'],
  ['--listen-keyspace=orders=http://127.0.0.1', 'the URL needs a port'],
  ['--listen-keyspace=orders=http://0.0.0.0:1', 'listens beyond loopback without TLS'],
  ['--advertise-keyspace=orders=http://a:1', 'add it to --listen-keyspace'],
  ['--weight=0', '100'],
  ['--failure-domain=Zone A', 'lower-case letters'],
  ['--copy-rate-bytes=64', '1048576'],
  ['--rebuild-replicas-after=0s', 'use 1s or more'],
])('%s is refused', async (flag, text) => {
  expect(await refusal([flag])).toContain(text);
});
