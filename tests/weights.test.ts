// Keeps the cost of the gate fixed. scripts/testing/budget.mjs has the caps.
import { describe, expect, test } from 'vitest';
import { BUDGET, CORE, CORE_MAX, QUICK_FILE_MAX, QUICK_MAX } from '../scripts/testing/budget.mjs';
import { draw, SECTIONS } from '../scripts/testing/draw.mjs';
import { planGate } from '../scripts/testing/gate-plan.mjs';
import { PROOFS } from '../scripts/testing/proofs.mjs';
import { findTestFiles } from '../scripts/testing/test-files.mjs';
import { tierOf } from '../scripts/testing/tiers.mjs';
import { REFERENCE, REFERENCE_WEIGHT, readWeights, weigh, weightOfAll } from '../scripts/testing/weights.mjs';

const weights: Record<string, number> = readWeights();
const tests = Object.keys(weights);
const inTier = (tier: string): string[] => tests.filter((path) => tierOf(path) === tier);

describe('the weights', () => {
  test('every test file has one, and nothing else has (else: npm run test:weights)', () => {
    expect(tests).toEqual(findTestFiles());
    expect(tests.filter((path) => !(Number.isInteger(weights[path]) && weights[path] > 0))).toEqual([]);
    expect(weights[REFERENCE]).toBe(REFERENCE_WEIGHT);
  });

  test('the quick tier is within its cap, and so is each of its files (else: move files to a folder slow)', () => {
    expect(inTier('quick').filter((path) => weights[path] > QUICK_FILE_MAX && !path.startsWith('tests/smoke/'))).toEqual([]);
    expect(weightOfAll(inTier('quick'), weights)).toBeLessThanOrEqual(QUICK_MAX);
  });

  test('the core consists of files of the gate, and is within its cap', () => {
    expect(inTier('gate')).toEqual(expect.arrayContaining(CORE));
    expect(weightOfAll(CORE, weights)).toBeLessThanOrEqual(CORE_MAX);
  });

  test('a machine that is three times as slow measures the same weights', () => {
    const measure = (factor: number) =>
      weigh(
        [
          { path: REFERENCE, group: 'pure', seconds: 90, cpuSeconds: 10 },
          { path: 'tests/e2e/waits.test.ts', group: 'real', seconds: 30, cpuSeconds: 1 },
          { path: 'tests/e2e/computes.test.ts', group: 'real', seconds: 30, cpuSeconds: 50 },
          { path: 'tests/e2e/alone/waits.test.ts', group: 'alone', seconds: 30, cpuSeconds: 1 },
        ].map((file) => ({ ...file, seconds: file.seconds * factor, cpuSeconds: file.cpuSeconds * factor })),
      );
    expect(Object.values(measure(1))).toEqual([100, 200, 500, 600]);
    expect(measure(3)).toEqual(measure(1));
  });
});

describe('the draw', () => {
  const heaviestFirst = inTier('gate').toSorted((left, right) => weights[right] - weights[left]);
  const everyFolder = [...PROOFS.keys()].map((folder) => `${folder}/file.ts`);

  test.each([
    ['no test', []],
    ['every test', heaviestFirst],
    ['every folder and every test', [...heaviestFirst, ...everyFolder]],
  ])('any 20 commits in a row that change %s run every file of the gate, and each keeps to the budget', (_, changed) => {
    const plans = Array.from({ length: 20 }, (_, at) => planGate({ tests, weights, commitNumber: 1007 + at, changed }));
    for (const { quick, chosen, leftOut } of plans) {
      expect(weightOfAll([...quick, ...chosen.keys()], weights)).toBeLessThanOrEqual(BUDGET);
      expect([...chosen.keys()]).toEqual(expect.arrayContaining(CORE));
      expect([...chosen.keys(), ...leftOut].sort()).toEqual(inTier('gate'));
    }
    expect([...new Set(plans.flatMap(({ chosen }) => [...chosen.keys()]))].sort()).toEqual(inTier('gate'));
  });

  test('the folder of the newest change gets its proofs in any commit, however much has changed before', () => {
    const changed = ['packages/recovery/src/databases/replication/eligibility.ts', ...heaviestFirst, ...everyFolder];
    for (let commitNumber = 0; commitNumber < SECTIONS; commitNumber++) {
      const { chosen } = planGate({ tests, weights, commitNumber, changed });
      expect(chosen.get('packages/simulator/test/slow/failover/failover.test.ts')).toBe('proof');
    }
  });

  test('proofs come first, then recently changed files with the newest before the others, and the rest fills the budget', () => {
    const candidates = Array.from({ length: 10 * SECTIONS }, (_, at) => `${at}.test.ts`);
    const even = Object.fromEntries(candidates.map((path) => [path, 1]));
    const drawn = (room: number, changed: string[], proofs: string[] = []) =>
      draw({ candidates, weights: even, room, commitNumber: 3, proofs, changed });
    const due = drawn(0, []);
    const unchanged = drawn(50, []);
    const [newest, older] = candidates.filter((path) => !unchanged.has(path));
    const changed = [newest, 'README.md', older, newest];
    expect(drawn(due.size + 1, changed)).toEqual(new Map([...due, [newest, 'changed']]));
    expect(drawn(due.size + 1, changed, [older])).toEqual(new Map([...due, [older, 'proof']]));
    expect(drawn(50, changed).get(older)).toBe('changed');
    expect(drawn(50, changed).size).toBe(50);
  });
});
