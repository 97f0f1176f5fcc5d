// Seeded faults, the same for every protocol. CONSENSUS_SEEDS and CONSENSUS_FIRST_SEED widen the search:
// `CONSENSUS_SEEDS=20000 npx vitest run packages/store/consensus/test/raft/random`.
import { describe, expect, it } from 'vitest';
import { SEED_OFFSET } from '../../../../../tests/support/search-size.js';
import type { Protocol } from '../../src/index.js';
import { randomRun } from './random-run.js';
import { walk } from './walk.js';

const FIRST_SEED = Number(process.env.CONSENSUS_FIRST_SEED ?? SEED_OFFSET + 1);
const STEPS = 4_000;
/** Fewer may do without a snapshot. */
const SEEDS_COUNTED_MIN = 30;
/** A walk takes a fraction of what a run takes. */
const WALKS_PER_RUN = 4;

export function overSeeds<Report>(count: number, run: (seed: number) => Report): Report[] {
  return Array.from({ length: count }, (_, at) => FIRST_SEED + at).map((seed) => {
    try {
      return run(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: replay with CONSENSUS_FIRST_SEED=${seed} CONSENSUS_SEEDS=1`, { cause: error });
    }
  });
}

/** Adds up each count of the reports. A widened search prints the sums. */
export function totalsOf(reports: readonly object[]): Record<string, number> {
  const totals: Record<string, number> = {};
  for (const [name, count] of reports.flatMap(Object.entries))
    if (typeof count === 'number') totals[name] = (totals[name] ?? 0) + count;
  if (process.env.CONSENSUS_SEEDS !== undefined) console.log(totals);
  return totals;
}

export function describeRandomRuns<Message>(protocol: Protocol<Message>, seedCount: number): void {
  const seeds = Number(process.env.CONSENSUS_SEEDS ?? seedCount);
  describe('under loss, repetition, reordering, partitions and crashes', () => {
    it('nothing decided changes, reads are never stale, and a healed group goes on', { timeout: 3_600_000 }, () => {
      const reports = overSeeds(seeds, (seed) => randomRun(protocol, seed, STEPS));
      // A quiet run is no evidence: the faults must have been fired, and the work done in spite of them.
      const totals = totalsOf(reports);
      if (seeds < SEEDS_COUNTED_MIN) return;
      expect(totals.crashes).toBeGreaterThan(seeds);
      expect(totals.leaders).toBeGreaterThan(3 * seeds);
      expect(totals.decided).toBeGreaterThan(20 * seeds);
      expect(totals.reads).toBeGreaterThan(5 * seeds);
      expect(totals.installs).toBeGreaterThan(0);
    });

    it('in short lives, too, nothing decided changes and reads are never stale', { timeout: 3_600_000 }, () => {
      overSeeds(WALKS_PER_RUN * seeds, (seed) => walk(protocol, seed));
    });

    it('a seed replays to the same end', () => {
      expect(randomRun(protocol, 7, STEPS)).toEqual(randomRun(protocol, 7, STEPS));
    });
  });
}
