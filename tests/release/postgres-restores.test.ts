// Three hosts in namespaces of their own, as tests/failover/restores.ts describes. It needs root.
import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { Sites } from '../../scripts/failover-sites.mjs';
import { searchSize } from '../support/search-size.js';

const MOMENTS = searchSize({ short: 4, long: 10 });

test('after two failovers and an outage of the archive, random moments are restored exactly, and the old history never returns', async () => {
  const seed = randomUUID();
  const sites = await Sites.create();
  onTestFinished(() => sites.close());
  const program = await sites.bundleReknit('with fencing');
  const system = { program, mode: 'sync', store: 'members', hasProxy: false, hasBackup: true };
  const site = await sites.open({ database: 'postgres', diskMegabytes: 4096, system });
  onTestFinished(({ task }) => site.close(task.result?.state === 'fail' ? 'keep' : 'remove'));
  const { objections, rows } = await site.ask('restores', { seed, count: MOMENTS });
  expect(objections, `seed ${seed}; the logs are in ${site.directory}`).toEqual([]);
  expect(rows).toHaveLength(MOMENTS);
  expect(rows.at(-1)).toBeGreaterThan(rows[0]);
}, 900_000);
