// Two of three real processes are gone for good: the third is ordered to go on alone, serves what it had, and lets the others not come back.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { utf8Encode } from '@reknit/base';
import type { Member } from '@reknit/drill/kit';
import { type HoldingsReport, proveRecoveryOrder } from '@reknit/store';
import { expect, test } from 'vitest';
import { clientAt } from '../support/clients.js';
import { exitReasonOf, startMembers } from '../support/members.js';

/** Of the default token. */
const SECRET = utf8Encode('reknit cluster secret of etcd-cluster');

const urlOf = ({ clientPort }: Member): string => `http://127.0.0.1:${clientPort}/reknit/unsafe-recovery`;

const reportOf = async (node: Member): Promise<HoldingsReport> => (await fetch(urlOf(node))).json() as Promise<HoldingsReport>;

async function order(node: Member): Promise<Response> {
  const { fingerprint, members, id } = await reportOf(node);
  const abandon = members.filter((each) => each.id !== id).map((each) => each.id);
  const said = { fingerprint, abandon, expiresAt: Date.now() + 60_000 };
  return fetch(urlOf(node), { method: 'POST', body: JSON.stringify({ ...said, proof: proveRecoveryOrder(SECRET, said) }) });
}

test('the survivor of three processes goes on alone with all that it held; those that were given up are refused when they return', async () => {
  const cluster = await startMembers(3);
  const [survivor, ...others] = cluster.members as [Member, Member, Member];
  const client = clientAt(survivor.endpoint);
  for (let at = 0; at < 20; at++) await client.kv.put({ key: `k${at}`, value: 'kept' });
  expect((await order(survivor)).status).toBe(409);
  for (const node of others) await node.kill();
  await expect.poll(async () => (await reportOf(survivor)).hasQuorum).toBe(false);

  expect((await order(survivor)).status).toBe(202);
  await expect.poll(() => exitReasonOf(survivor)).toMatch(/ordered to continue alone/);
  await survivor.start();
  const again = clientAt(survivor.endpoint);
  for (let at = 0; at < 20; at++) expect(await again.get(`k${at}`)).toBe('kept');
  await again.kv.put({ key: 'k0', value: 'new' });
  const report = await reportOf(survivor);
  expect(report.members).toHaveLength(1);
  expect(report.keyspaces.find(({ keyspace }) => keyspace === 'default')!.revision).toBeGreaterThan(1_000_000_000);

  for (const node of others) {
    await expect(node.start()).rejects.toThrow(/was removed from its cluster/);
    expect(existsSync(join(node.dataDirectory, 'wal'))).toBe(true);
  }
  expect(await again.get('k0')).toBe('new');
});
