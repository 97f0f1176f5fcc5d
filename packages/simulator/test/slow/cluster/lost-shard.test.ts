import { simulateLostShard } from '@reknit/simulator';
import { describe, expect, it } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';

const SEEDS = seedsFrom(1, searchSize({ short: 1, long: 50 }));

describe.each(['raft', 'paxos', 'zab'] as const)('a lost shard that runs %s', (protocol) => {
  it.each(['survivor', 'fill', 'empty'] as const)('keeps what its recovery promises, from the source "%s"', (from) => {
    for (const seed of SEEDS) expect(simulateLostShard({ seed, protocol, from }), `seed ${seed}`).toEqual([]);
  });
});
