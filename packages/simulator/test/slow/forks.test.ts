import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { searchSize, seedsFrom } from '../../../../tests/support/search-size.js';
import { Comparison } from '../../../store/store/src/forks/comparison.js';
import { simulateForks } from '../../src/index.js';

const SEEDS = searchSize({ short: 4, long: 60 });

describe.each(['raft', 'paxos', 'zab'] as const)('after disks went back to different moments under %s', (protocol) => {
  test('the cluster heals, members that serve never differ, and the data of a fork are kept', { timeout: 3_600_000 }, () => {
    const seeds = seedsFrom(1, SEEDS);
    const reports = seeds.map((seed) => simulateForks({ seed, protocol }));
    for (const [at, { violations, events }] of reports.entries()) expect(violations, `seed ${seeds[at]}: ${events}`).toEqual([]);
    expect(reports.some(({ keptForks }) => keptForks > 0)).toBe(true);
  });

  test('that check fails for members that do not compare their histories', () => {
    const spies = [
      vi.spyOn(Comparison.prototype, 'beforeSending').mockReturnValue(),
      vi.spyOn(Comparison.prototype, 'hears').mockReturnValue(true),
    ];
    onTestFinished(() => spies.forEach((spy) => void spy.mockRestore()));
    const differs = (seed: number): boolean => {
      try {
        return simulateForks({ seed, protocol }).violations.some((text) => text.includes('serve different keys'));
      } catch (error) {
        // The protocol's own assertions may come first.
        expect(String(error)).toMatch(/InvariantError/);
        return false;
      }
    };
    expect(Array.from({ length: 30 }, (_, at) => at + 1).some(differs)).toBe(true);
  });
});
