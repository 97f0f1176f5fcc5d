// Three hosts in namespaces of their own, as tests/failover/restores.ts describes. It needs root.
import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { Sites } from '../../scripts/failover-sites.mjs';

test('after two failovers and an outage of the archive, ten moments are restored exactly, and the old history never returns', async () => {
  const seed = randomUUID();
  const sites = await Sites.create();
  onTestFinished(() => sites.close());
  const program = await sites.bundleReknit('with fencing');
  const system = { program, mode: 'sync', store: 'members', hasProxy: false, hasBackup: true };
  const site = await sites.open({ database: 'postgres', diskMegabytes: 4096, system });
  onTestFinished(({ task }) => site.close(task.result?.state === 'fail' ? 'keep' : 'remove'));
  const { objections, rows } = await site.ask('restores', { seed, count: 10 });
  expect(objections, `seed ${seed}; the logs are in ${site.directory}`).toEqual([]);
  expect(rows).toHaveLength(10);
  expect(rows[9]).toBeGreaterThan(rows[0]);
}, 900_000);
