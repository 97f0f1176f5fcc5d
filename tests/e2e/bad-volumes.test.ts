// One round of `npm run soak -- copies` for each kind.
import { afterAll, beforeAll, test } from 'vitest';
import { Sites } from '../../scripts/failover-sites.mjs';
import type { Kind, Plan } from '../copies/draw.js';
import type { CopiesReport } from '../copies/round.js';

let sites: Sites;
let program: string;
beforeAll(async () => {
  sites = await Sites.create('copies');
  program = await sites.bundleReknit('with fencing');
});
afterAll(() => sites.close());

const REVERTED_PRIMARY: Plan = { mishap: 'snapshot', parts: ['database'], victims: [0], outage: 'all' };

test.for<[Kind, string, Plan]>([
  ['postgres', "the primary's volume goes back to a snapshot", REVERTED_PRIMARY],
  ['redis', "the primary's volume goes back to a snapshot", REVERTED_PRIMARY],
  ['store', 'two members are renewed in turn', { mishap: 'renew', parts: ['member'], victims: [0, 1], outage: 'victims' }],
])('%s heals and serves every write after %s', async ([kind, , plan], { expect }) => {
  const site = await sites.open({ program, kind, leaseMs: 10_000 });
  const { objections }: CopiesReport = await site.ask('round', plan);
  await site.close(objections.length === 0 ? 'remove' : 'keep');
  expect(objections, `the logs are in ${site.directory}`).toEqual([]);
});
