// Real members copy a state in a thread of its own, over a TLS connection of its own, and start again after a kill in mid-copy.
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createClient } from '@reknit/client';
import type { Flags, Member } from '@reknit/drill/kit';
import { expect, test } from 'vitest';
import { planMembers } from '../support/members.js';

const VALUES = 64;
const VALUE_BYTES = 128 * 1024;
const LONG_KEY = 'long'.repeat(500);
const WITHIN = { timeout: 60_000, interval: 20 };

const urlOf = ({ peerPort }: Member): string => `https://127.0.0.1:${peerPort}`;

/** Only the copy thread has a lower priority than its process. */
function hasCopyThread({ child }: Member): boolean {
  const niceOf = (task: string): string | undefined => {
    try {
      return readFileSync(`/proc/${child!.pid}/task/${task}/stat`, 'utf8').split(') ')[1]!.split(' ')[16];
    } catch {
      return undefined;
    }
  };
  const own = niceOf(`${child!.pid}`);
  return readdirSync(`/proc/${child!.pid}/task`).some((task) => (niceOf(task) ?? own) !== own);
}

/** Counts the established connections that the member has accepted from its peers. */
function connectionsTo({ peerPort }: Member): number {
  const local = `:${peerPort.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  return rows.map((row) => row.trim().split(/\s+/)).filter((row) => row[1]?.endsWith(local) && row[3] === '01').length;
}

test('a replica is copied off the serving thread and beside the main link, and both end with the copy', async () => {
  const cluster = await planMembers(1);
  const sender = cluster.named('n1');
  const flagsOf = (member: Member): Flags => ({
    'listen-peer-urls': urlOf(member),
    'initial-advertise-peer-urls': urlOf(member),
    'initial-cluster': cluster.members.map((peer) => `${peer.name}=${urlOf(peer)}`).join(','),
    'peer-auto-tls': true,
    // The copy takes four seconds.
    'copy-rate-bytes': (VALUES * VALUE_BYTES) / 4,
  });
  await sender.start(flagsOf(sender));
  await using client = createClient({ endpoints: [sender.endpoint], timeoutMs: 60_000 });
  await client.keyspaces.create('orders', { shards: 1, replicas: 1 });
  const orders = client.keyspace('orders');
  const value = randomBytes(VALUE_BYTES / 2).toString('hex');
  for (let at = 0; at < VALUES; at++) await orders.put(`key ${at}`, value);
  await orders.put(LONG_KEY, 'long');

  const receiver = await cluster.add();
  await client.configuration.change({ kind: 'add', peerUrls: [urlOf(receiver)], learner: false }, { id: receiver.name });
  await receiver.start(flagsOf(receiver));
  // A physical compaction waits for a flush, before which the shard would be copied from the log.
  await using shard = createClient({ endpoints: [sender.endpoint], keyspace: 'orders/0', timeoutMs: 60_000 });
  await shard.kv.compact({ revision: 2, physical: true });
  await client.keyspaces.drain(sender.name);

  const isCopying = (): boolean => hasCopyThread(sender) && hasCopyThread(receiver) && connectionsTo(receiver) === 2;
  await expect.poll(isCopying, WITHIN).toBe(true);
  await receiver.kill();
  await receiver.start(flagsOf(receiver));
  const holders = async () => (await client.keyspaces.describe('orders')).shards[0]!.members;
  await expect.poll(holders, WITHIN).toEqual([receiver.name]);

  for (let at = 0; at < VALUES; at++) expect((await orders.get(`key ${at}`)) === value).toBe(true);
  expect(await orders.get(LONG_KEY)).toBe('long');
  const left = () => [hasCopyThread(sender), hasCopyThread(receiver), connectionsTo(receiver)];
  await expect.poll(left, WITHIN).toEqual([false, false, 1]);
  expect(sender.output + receiver.output).not.toContain('the thread for copies has failed');
});
