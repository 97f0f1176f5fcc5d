// Two rounds of the truth checker on real processes. tests/long/truth.test.ts has longer runs.

import { expect, test } from 'vitest';
import { LAUNCHER } from '../support/reknit-command.js';
import { expectVerdict } from '../truth/expect.js';
import { planOf } from '../truth/plan.js';
import { runReal } from '../truth/real/index.js';
import { fleetOn } from '../truth/world.js';

test.for([
  {
    workload: 'redis',
    hosts: ['a'],
    store: 'members',
    round: { state: 'full', operation: 'switchover', fault: 'none', component: 'db' },
  },
  { ...fleetOn('external'), round: { state: 'sound', operation: 'pause', fault: 'lost-store', component: 'orders' } },
] as const)('a round of $workload is reported truly and does no harm', async ({ round, ...deployment }) => {
  const plan = planOf(deployment, [round], 1);
  const { pages } = expectVerdict(await runReal(plan, { launcher: LAUNCHER }));
  expect(pages).not.toEqual([]);
});
