// A few rounds of `npm run soak -- failover`, on sites that run side by side.
import { afterAll, beforeAll, test } from 'vitest';
import { Sites } from '../../scripts/failover-sites.mjs';
import type { Report } from '../failover/round.js';

let sites: Sites;
let programs: Record<'fenced' | 'unfenced', string>;
beforeAll(async () => {
  sites = await Sites.create();
  programs = { fenced: await sites.bundleReknit('with fencing'), unfenced: await sites.bundleReknit('without fencing') };
});
afterAll(() => sites.close());

/** It keeps the logs of a site with a round that is not as expected. */
async function runRounds(database: string, system: object, faults: readonly string[], check: (report: Report) => void) {
  const site = await sites.open({ database, diskMegabytes: 1024, system: { hasProxy: true, ...system } });
  try {
    for (const fault of faults) check(await site.ask('round', { fault, seed: fault }));
  } catch (error) {
    await site.close('keep');
    throw new Error(`the logs are in ${site.directory}`, { cause: error });
  }
  await site.close('remove');
}

test.concurrent('synchronous PostgreSQL keeps one writer and every commit through a kill and a frozen host', async ({
  expect,
}) => {
  const system = { program: programs.fenced, mode: 'sync', store: 'members' };
  await runRounds('postgres', system, ['kill-database', 'freeze-host'], ({ objections, figures }) => {
    expect(objections).toEqual([]);
    expect(figures.promotions).toBeGreaterThan(0);
  });
});

test.concurrent('Redis on etcd keeps one writer through a cut and a stopped store', async ({ expect }) => {
  const system = { program: programs.fenced, mode: 'async', store: 'etcd' };
  await runRounds('redis', system, ['cut', 'stop-store'], ({ objections }) => expect(objections).toEqual([]));
});

test.concurrent('without fencing the checker finds two writers', async ({ expect }) => {
  const system = { program: programs.unfenced, mode: 'async', store: 'etcd' };
  await runRounds('redis', system, ['cut'], ({ objections }) =>
    expect(objections).toContainEqual(expect.stringContaining('acknowledged a write beside the primary')),
  );
});
