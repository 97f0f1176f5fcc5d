import { expect, test } from 'vitest';
import { useServers } from '../support/postgres-servers.js';
import { beginSlowClone, found } from '../support/slow-clone.js';

const [a, b] = (await useServers()).instances;

test('a primary ends both senders and the slot of a clone that has been silent for a minute', async () => {
  await found(a);
  const { link } = await beginSlowClone(b, a);
  link.bitsPerSecond = 0;
  const leftovers = () =>
    a.sql(`select state from pg_stat_replication where application_name = 'pg_basebackup'
      union all select slot_name from pg_replication_slots where temporary`);
  expect(await leftovers()).toHaveLength(3);
  await expect.poll(leftovers, { interval: 2000, timeout: 150_000 }).toEqual([]);
});
