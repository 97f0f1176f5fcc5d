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

test.each([
  ['is kept if the agent has only a later watermark', 1822],
  ['is set aside if the agent had an earlier watermark', 1037],
])('a volume that appears over a new copy %s', async (_, seed) => {
  const { violations, log } = await runMishaps(seed);
  expect(log.join('\n')).toMatch(/appear late.*its data are a new copy.*the volume of . appears/s);
  expect(violations).toEqual([]);
});
