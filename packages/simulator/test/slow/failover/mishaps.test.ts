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
