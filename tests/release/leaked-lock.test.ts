// A client that holds a lock dies and leaves a long lease; another one waits. Seen through the etcd API only, and taken by an approval.
import { utf8Decode } from '@reknit/base';
import { type Client, createClient } from '@reknit/client';
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();

const TTL_S = 120;
/** Half of the lease without a renewal, and a look every fifteen seconds. */
const SEEN_WITHIN_MS = 300_000;

/** As etcd's clients do it: a key that is named after its lease. */
async function compete(client: Client): Promise<{ readonly lease: bigint; readonly key: string }> {
  const { ID: lease } = await client.leases.grant({ ttl: TTL_S });
  const key = `jobs/nightly/${lease.toString(16)}`;
  await client.kv.put({ key, value: '', lease });
  return { lease, key };
}

test('a lock whose holder has died under a long lease goes to who waits for it, once a human has said so', async () => {
  await bench.up();
  const { members } = bench.json<{ readonly members: readonly { readonly endpoint: string }[] }>('status');
  const client = createClient({ endpoints: members.map(({ endpoint }) => endpoint.replace('http://', '')) });
  const holder = await compete(client);
  const waiter = await compete(client);
  const began = Date.now();
  const incident = (): Incident | undefined => bench.incidents().find(({ phase }) => phase.kind === 'awaiting-approval');
  // The holder lives for as long as it takes to be seen renewing; whoever waits renews all the time.
  const found = async (): Promise<Incident | undefined> => {
    await client.leases.keepAliveOnce(waiter.lease);
    if (Date.now() - began < 35_000) await client.leases.keepAliveOnce(holder.lease);
    return incident();
  };
  await expect.poll(found, { timeout: SEEN_WITHIN_MS, interval: 3000 }).toMatchObject({
    diagnosis: { verdict: 'leaked-lock' },
    plan: { blastRadius: `jobs/nightly goes from lease ${holder.lease.toString(16)} to the next of 1` },
  });
  const { id, phase } = incident()!;
  expect(bench.run('approve', id, '--plan', (phase as { fingerprint: string }).fingerprint).output).toMatch(/repaired, verified/);
  const { kvs } = await client.kv.range({ key: 'jobs/', prefix: true });
  expect(kvs.map(({ key }) => utf8Decode(key))).toEqual([waiter.key]);
  client.close();
});
