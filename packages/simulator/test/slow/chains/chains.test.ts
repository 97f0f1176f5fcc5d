import { expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { runChain } from '../../../src/chains/run-chain.js';

test.each(seedsFrom(1, searchSize({ short: 24, long: 400 })))(
  'seed %i restarts only what is at fault in its chain',
  async (seed) => {
    const result = await runChain(seed);
    expect(result.violations, JSON.stringify(result)).toEqual([]);
  },
);
