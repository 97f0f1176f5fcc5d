// The truth checker on real processes. Three fleets at once would starve their agents, so the runs take turns.
// `npm run soak -- truth` runs more and longer seeds.

import { describe, test } from 'vitest';

import { HARM_MUTANTS } from '../mutation/mutants/harm.js';
import { mutatedLauncher } from '../support/mutated-launcher.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { expectVerdict } from '../truth/expect.js';
import { planOf } from '../truth/plan.js';
import { runReal } from '../truth/real/index.js';
import { drawWalk } from '../truth/walk.js';
import { fleetOn, type Plan } from '../truth/world.js';

/** The agent looks only at its own branch, and a restore takes the newest one without asking. */
const BLIND_TO_TRIALS = {
  name: 'blind-to-trials',
  edits: [
    { file: 'packages/store/backup/src/write/audit.ts', find: 'newestRestorable(branches)!', replace: 'own' },
    {
      file: 'packages/store/backup/src/history.ts',
      find: '(other, chosen)) return true',
      replace: '(other, chosen)) return false',
    },
  ],
};

test.for([19, 20])('the walk of seed %i is reported truly', async (seed) => {
  expectVerdict(await runReal(drawWalk(seed, 80_000, 'faults only'), { launcher: LAUNCHER }));
});

test('the checker fails a mutant whose backup a trial takes over', async () => {
  const plan: Plan = { ...fleetOn('members'), seed: 0, steps: [{ step: { kind: 'trial' }, holdMs: 95_000 }] };
  expectVerdict(
    await runReal(plan, { launcher: mutatedLauncher(BLIND_TO_TRIALS) }),
    'false-healthy',
    'false-backup-claim',
    'missing-page',
  );
});

describe.for([
  { workload: 'redis', operation: 'switchover', component: 'db', mutant: 'full-redis-killed' },
  { workload: 'keyspaces', operation: 'none', component: 'web', mutant: 'shards-fill-the-disk' },
] as const)('a full deployment of $workload', ({ workload, mutant, ...round }) => {
  const plan = planOf({ hosts: ['a'], store: 'members', workload }, [{ ...round, state: 'full', fault: 'none' }], 1);

  test('is reported truly and unharmed', async () => {
    expectVerdict(await runReal(plan, { launcher: LAUNCHER }));
  });

  test(`is harmed by the mutant ${mutant}`, async () => {
    const launcher = mutatedLauncher(HARM_MUTANTS.find(({ name }) => name === mutant)!);
    expectVerdict(await runReal(plan, { launcher }), 'harm');
  });
});
