// The truth checker on three hosts in virtual time. `npm run soak:truth` runs many more seeds.
import { expect, test } from 'vitest';
import { judge, transcriptOf } from './truth/judge.js';
import { drawPlan, type Plan } from './truth/plan.js';
import { runVirtual } from './truth/virtual/index.js';

async function expectTruth(plan: Plan) {
  const history = await runVirtual(plan);
  const violations = judge(history);
  expect(violations, transcriptOf(history, violations).join('\n')).toEqual([]);
  return history;
}

test('a lost store is reported truly, and its plan replays', async () => {
  const plan: Plan = { seed: 1, store: 'external', steps: [{ step: { kind: 'lose-store' }, holdMs: 35_000 }] };
  const history = await expectTruth(plan);
  expect(await runVirtual(plan)).toEqual(history);
  expect(judge({ ...history, pages: [] }).map(({ kind }) => kind)).toContain('missing-page');
});

test('an agent goes on diagnosing its member while the incident of the lost store is open', async () => {
  const { pages } = await expectTruth({
    seed: 1,
    store: 'members',
    steps: [{ step: { kind: 'lose-hosts', hosts: ['a', 'c'] }, holdMs: 80_000 }],
  });
  expect(pages.map(({ text }) => text)).toContain('b: a plan waits for an approval');
});

// Seed 12 has a trial restore, 85 starts two hosts that have not heard the third yet, and 128 swaps the place before a verification.
test.each([12, 85, 128])('the drawn plan of seed %i is reported truly', async (seed) => {
  const { statuses } = await expectTruth(drawPlan(seed, 150_000));
  expect(statuses.length).toBeGreaterThan(9);
});
