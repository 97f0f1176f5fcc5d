import { expect, test } from 'vitest';
import { KeptLog } from '../src/group/kept-log.js';

/** A snapshot at 100 has arrived while the log has grown to 10,000. Returns what is kept in each second after that. */
function keptEachSecond(writtenPerSecond: number, replayedPerSecond: number): number[] {
  const kept = new KeptLog();
  kept.keep('a', 100, 0);
  return Array.from({ length: 120 }, (_, second) => {
    const applied = 10_000 + second * writtenPerSecond;
    kept.tick(second * 1000, applied, () => Math.min(applied, 100 + second * replayedPerSecond));
    return kept.from;
  });
}

test('the log is kept for a receiver until it has caught up, but only what it lacks', () => {
  const kept = keptEachSecond(100, 200);
  expect(kept[90]).toBe(18_100);
  expect(kept.at(-1)).toBe(Number.POSITIVE_INFINITY);
});

test.each([0, 50])('the log is not kept long for a receiver that replays %i of 100 entries a second', (replayed) => {
  const kept = keptEachSecond(100, replayed);
  expect(kept[9]).toBeLessThan(200);
  expect(kept[12]).toBe(Number.POSITIVE_INFINITY);
});
