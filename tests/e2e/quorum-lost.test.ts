// Two of three nodes lose their data for good. The engine waits, says what going on without them would cost, does nothing before a
// human approves it, and brings the others back afterwards.
import { rmSync } from 'node:fs';
import { createClient } from '@reknit/client';
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { killQuietly, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();

/** The reflexes' time, ten seconds without a majority, and the minute that its ladder gives it to come back. */
const OFFERED_WITHIN_MS = 300_000;

test('a store that has lost two of three nodes with their data serves again after an approval, and is whole again', async () => {
  await bench.up();
  const { members } = bench.status();
  // Of the one that is left: the others learn before they serve.
  const client = createClient({ endpoints: [members[0]!.endpoint.replace('http://', '')] });
  await client.keyspaces.create('orders', { shards: 2, timeoutMs: 60_000 });
  const keyspaces = [client, client.keyspace('orders')];
  for (const keyspace of keyspaces) for (let at = 0; at < 20; at++) await keyspace.put(`k${at}`, 'kept');
  const incidents = (): readonly Incident[] => bench.incidents();
  const ofLoss = (): Incident | undefined => incidents().find(({ subject }) => subject === 'n1');
  for (const { name, process } of members.slice(1)) {
    rmSync(bench.path('c', name), { recursive: true });
    killQuietly(process.pid);
  }

  await expect.poll(() => ofLoss()?.phase.kind, { timeout: OFFERED_WITHIN_MS, interval: 1000 }).toBe('awaiting-approval');
  const { id, plan, phase } = ofLoss()!;
  expect(plan?.blastRadius).toMatch(/^n1 continues as the only voter; n2, n3 are removed permanently/);
  expect(plan?.expectedLoss).toMatch(
    /default: kept up to entry \d+ .*what only n2, n3 held after it is lost; orders: 2 of 2 shards continue from n1.*; n2: nobody listens/,
  );
  const approved = bench.json<{ readonly incident: Incident }>(
    'approve',
    id,
    '--plan',
    (phase as { fingerprint: string }).fingerprint,
  );
  requireShape('restart', approved);
  expect(approved.incident).toMatchObject({
    phase: { kind: 'resolved' },
    diagnosis: { verdict: 'quorum-lost' },
    approval: { by: expect.any(String) },
  });

  for (const keyspace of keyspaces) {
    for (let at = 0; at < 20; at++) expect(await keyspace.get(`k${at}`)).toBe('kept');
    await keyspace.put('k0', 'new');
  }
  client.close();
  await expect
    .poll(
      () =>
        incidents()
          // The shards may be whole again before an agent has seen that they were not.
          .filter(({ subject, phase: { kind } }) => subject !== 'shards' || kind !== 'resolved')
          .map(({ subject, phase: { kind } }) => `${subject} ${kind}`)
          .sort(),
      { interval: 500 },
    )
    .toEqual(['n1 resolved', 'n2 resolved', 'n3 resolved', 'store resolved']);
  await expect.poll(() => bench.status().health, { interval: 500 }).toBe('healthy');
  expect(bench.json<{ readonly verdict: string }>('check').verdict).toBe('equal');
});
