// Clones over a saturated link. The primary gives its replicas 3 s instead of 10, so that the tests are short.
import { beforeAll, expect, test } from 'vitest';
import { eventually, useServers } from '../support/postgres-servers.js';
import { beginSlowClone, found, WAL_SENDER } from '../support/slow-clone.js';

const [a, b] = (await useServers()).instances;

beforeAll(async () => {
  a.reopen({ settings: { ...a.settings.settings, wal_sender_timeout: '3s' } });
  await found(a);
}, 120_000);

const timeouts = (): number => a.log.split('replication timeout').length - 1;

test('a clone keeps answering over a saturated link, and outlasts a stall that would end a replica', async () => {
  const { link, outcome } = await beginSlowClone(b, a);
  const replies = new Set<unknown>();
  const countReplies = async (): Promise<number> => {
    for (const time of await a.sql(`select reply_time::text from ${WAL_SENDER} and reply_time is not null`)) replies.add(time);
    return replies.size;
  };
  // By itself, pg_basebackup would take 30 s for these.
  await expect.poll(countReplies, { interval: 500, timeout: 20_000 }).toBeGreaterThanOrEqual(4);
  link.bitsPerSecond = 0;
  const isSilent = () => a.sql(`select from ${WAL_SENDER} and reply_time < now() - interval '5 s'`);
  await expect.poll(isSilent, { interval: 500, timeout: 20_000 }).toHaveLength(1);
  link.bitsPerSecond = Number.POSITIVE_INFINITY;
  expect([await outcome, timeouts()]).toEqual(['done', 0]);
  await b.catchUp(a);
  await b.stop();
}, 120_000);

test('a stop of the primary does not wait for a clone whose host is gone', async () => {
  const { link } = await beginSlowClone(b, a);
  link.bitsPerSecond = 0;
  await a.stopObserved();
  await eventually(() => a.log).toContain('database system is shut down');
  expect(timeouts()).toBe(0);
}, 120_000);
