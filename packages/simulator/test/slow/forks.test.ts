import { describe, expect, test } from 'vitest';
import { searchSize, seedsFrom } from '../../../../tests/support/search-size.js';
import { simulateForks } from '../../src/index.js';

const SEEDS = searchSize({ short: 4, long: 60 });

describe.each(['raft', 'paxos', 'zab'] as const)('after disks went back to different moments under %s', (protocol) => {
  test('members that serve never differ, and the data of a fork are kept', { timeout: 3_600_000 }, () => {
    const seeds = seedsFrom(1, SEEDS);
    const reports = seeds.map((seed) => simulateForks({ seed, protocol }));
    for (const [at, { violations, events }] of reports.entries()) expect(violations, `seed ${seeds[at]}: ${events}`).toEqual([]);
    const healed = reports.filter(({ waitsFor }) => waitsFor === undefined);
    expect(healed.length).toBeGreaterThanOrEqual(0.75 * SEEDS);
    expect(healed.some(({ keptForks }) => keptForks > 0)).toBe(true);
  });

  test('that check fails for members that do not compare their histories', () => {
    const differs = (seed: number): boolean => {
      try {
        return simulateForks({ seed, protocol, level: 8 }).violations.some((text) => text.includes('serve different keys'));
      } catch (error) {
        // The protocol's own assertions may come first.
        expect(String(error)).toMatch(/InvariantError/);
        return false;
      }
    };
    expect(Array.from({ length: 30 }, (_, at) => at + 1).some(differs)).toBe(true);
  });
});

test('a new leader ignores the late vote of a member that has decided more', () => {
  expect(simulateForks({ seed: 386, protocol: 'zab', events: 1 }).violations).toEqual([]);
});

test('a candidate does not count the promise of a member that has decided more', () => {
  expect(simulateForks({ seed: 193_487_736, protocol: 'zab' }).violations).toEqual([]);
});
