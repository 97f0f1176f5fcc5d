import { describe, test } from 'vitest';
import { disturbRollout } from '../support/disturbed-rollout.js';
import { searchSize, seedsFrom } from '../support/search-size.js';

const SEEDS = seedsFrom(1, searchSize({ short: 60, long: 600 }));

describe.each([1, 3])('on %i hosts', (count) => {
  test.each(SEEDS)('a rollout keeps its promises when an agent, a host, a link or the store fails (seed %i)', (seed) =>
    disturbRollout(seed, count),
  );
});
