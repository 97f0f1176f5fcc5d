import { simulateSelfHealing } from '@reknit/simulator';
import { describe, expect, it } from 'vitest';
import { searchSize, seedsFrom } from '../support/search-size.js';

const SEEDS = searchSize({ short: 12, long: 200 });

describe.each(['raft', 'paxos', 'zab'] as const)('self-healing members that run %s', (protocol) => {
  it('form one cluster, keep every acknowledged write, and become whole after each fault', { timeout: 3_600_000 }, () => {
    const seeds = seedsFrom(1, SEEDS);
    const reports = seeds.map((seed) => simulateSelfHealing({ seed, protocol }));
    for (const [at, { violations, events }] of reports.entries()) expect(violations, `seed ${seeds[at]}: ${events}`).toEqual([]);
    expect(new Set(reports.flatMap(({ events }) => events)).size).toBe(6);
    expect(reports.reduce((sum, { rejoins }) => sum + rejoins, 0)).toBeGreaterThan(2 * SEEDS);
    expect(Math.min(...reports.map(({ acknowledged }) => acknowledged))).toBeGreaterThan(0);
  });
});
