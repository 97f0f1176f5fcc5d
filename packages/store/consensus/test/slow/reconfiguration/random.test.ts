// CONSENSUS_SEEDS and CONSENSUS_FIRST_SEED widen the search.
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../../tests/support/search-size.js';
import type { ProtocolName } from '../../../src/index.js';
import { epochRandomRun } from '../../support/epoch-random-run.js';
import { overSeeds, totalsOf } from '../../support/random-suite.js';

const SEEDS = Number(process.env.CONSENSUS_SEEDS ?? searchSize({ short: 30, long: 60 }));
const STEPS = 6_000;
const PROTOCOLS = (process.env.CONSENSUS_PROTOCOLS ?? 'raft,paxos,zab').split(',') as ProtocolName[];

describe('a group that changes its voters and its protocol under loss, reordering, partitions and crashes', () => {
  it('keeps one history, reads nothing stale, and goes on when it is healed', { timeout: 3_600_000 }, () => {
    const reports = overSeeds(SEEDS, (seed) => epochRandomRun(PROTOCOLS, seed, STEPS));
    // A quiet run is no evidence: the faults must have been fired, and the work done in spite of them.
    const totals = totalsOf(reports);
    if (SEEDS < 30) return;
    expect(totals.crashes).toBeGreaterThan(SEEDS);
    expect(totals.rotten).toBeGreaterThan(0);
    expect(totals.stages).toBeGreaterThan(2 * SEEDS);
    expect(totals.decided).toBeGreaterThan(20 * SEEDS);
    expect(totals.reads).toBeGreaterThan(5 * SEEDS);
    expect(totals.installs).toBeGreaterThan(0);
    expect(totals.left).toBeGreaterThan(0);
    expect(new Set(reports.flatMap(({ changes }) => changes)).size).toBe(PROTOCOLS.length ** 2);
  });

  it('a seed replays to the same end', () => {
    expect(epochRandomRun(PROTOCOLS, 7, STEPS)).toEqual(epochRandomRun(PROTOCOLS, 7, STEPS));
  });
});
