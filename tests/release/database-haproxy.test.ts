import { expect, onTestFinished, test } from 'vitest';
import { Sites } from '../../scripts/failover-sites.mjs';

test("the manual's HAProxy carries pgbench, and follows a switchover", async () => {
  const sites = await Sites.create();
  onTestFinished(() => sites.close());
  const system = { program: await sites.bundleReknit('with fencing'), mode: 'sync', store: 'etcd', hasProxy: true };
  const site = await sites.open({ database: 'postgres', system });
  const samples = await site.ask('proxy', { rounds: 1, seconds: 1 });
  expect(samples.map(({ haproxy }) => haproxy > 0)).toEqual([true, true, true]);
  await site.close('remove');
});
