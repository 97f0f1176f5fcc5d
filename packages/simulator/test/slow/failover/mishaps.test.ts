import { expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { runMishaps } from '../../../src/failover/run-mishaps.js';

const BATCH = 50;

test.each(seedsFrom(0, searchSize({ short: 1, long: 40 }), BATCH))(
  'failing disks cost no acknowledged write that lay on another one, unless its loss was allowed (from seed %i)',
  async (first) => {
    let advised = 0;
    for (let seed = first; seed < first + BATCH; seed++) {
      const { violations, log, advice } = await runMishaps(seed);
      expect.soft(violations, `seed ${seed}:\n${log.slice(-40).join('\n')}`).toEqual([]);
      advised += advice.length;
    }
    expect(advised).toBeGreaterThan(0);
  },
);

test('a copy that a reverted primary has not seen is set aside, also if it turns up under a new agent', async () => {
  const { violations, log } = await runMishaps(57_625_122);
  expect(violations).toEqual([]);
  expect(log.join('\n')).toMatch(/on a the data are cloned.* a pages: its former copy is set aside/s);
});
