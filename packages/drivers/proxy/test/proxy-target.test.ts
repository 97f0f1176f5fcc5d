import { expect, test } from 'vitest';
import { nextTarget } from '../src/target.js';

const claim = (route: string, epoch: number, askedAt: number, now: number) => ({
  route,
  answer: { epoch, address: route, port: 1 },
  askedAt,
  now,
});

test('a lower epoch wins only if it was asked for after the choice, and the chosen primary is no longer confirmed', () => {
  const confirmed = nextTarget(undefined, claim('b', 8, 0, 10));
  expect(nextTarget(confirmed, claim('a', 7, 20, 30))).toBe(confirmed);
  const silent = nextTarget(confirmed, { route: 'b', answer: 'unknown', askedAt: 10, now: 15 });
  expect(nextTarget(silent, claim('a', 7, 5, 30))).toBe(silent);
  expect(nextTarget(silent, claim('a', 1, 20, 30))?.route).toBe('a');
});
