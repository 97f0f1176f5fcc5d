// The truth checker on real processes. Three fleets at once would starve their agents, so the runs take turns.
// `npm run soak -- truth` runs more and longer seeds.

import { describe, test } from 'vitest';
import { LAUNCHER } from '../../support/reknit-command.js';
import { releasedLauncher } from '../../support/released-version.js';
import { RELEASES } from '../../support/releases.js';
import { expectVerdict } from '../../truth/expect.js';
import { planOf } from '../../truth/plan.js';
import { runReal } from '../../truth/real/index.js';
import { drawWalk } from '../../truth/walk.js';
import { fleetOn, type Plan } from '../../truth/world.js';

const [FIRST, SECOND] = [releasedLauncher(RELEASES['0.1.0']), releasedLauncher(RELEASES['0.2.0'])];

test.for([19, 20])('the walk of seed %i is reported truly', async (seed) => {
  expectVerdict(await runReal(drawWalk(seed, 80_000, 'faults only'), { launcher: LAUNCHER }));
});

test.runIf(FIRST !== undefined)('the checker fails a version whose backup a trial takes over', async () => {
  const plan: Plan = { ...fleetOn('members'), seed: 0, steps: [{ step: { kind: 'trial' }, holdMs: 95_000 }] };
  expectVerdict(await runReal(plan, { launcher: FIRST! }), 'false-healthy', 'false-backup-claim', 'missing-page');
});

describe.for([
  { workload: 'redis', operation: 'switchover', component: 'db' },
  { workload: 'keyspaces', operation: 'none', component: 'web' },
] as const)('a full deployment of $workload', ({ workload, ...round }) => {
  const plan = planOf({ hosts: ['a'], store: 'members', workload }, [{ ...round, state: 'full', fault: 'none' }], 1);

  test('is reported truly and unharmed', async () => {
    expectVerdict(await runReal(plan, { launcher: LAUNCHER }));
  });

  test.runIf(SECOND !== undefined)('is harmed by 0.2.0', async () => {
    expectVerdict(await runReal(plan, { launcher: SECOND! }), 'harm');
  });
});
