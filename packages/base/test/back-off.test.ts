import { expect, test } from 'vitest';
import { backOffMs, nextBackOffMs } from '../src/index.js';

const LIMITS = { first: 100, max: 500 };

test('the pause doubles up to its limit, and stays there after any number of failures', () => {
  expect([0, 1, 2, 3, 32, 5000].map((failures) => backOffMs(LIMITS, failures))).toEqual([100, 200, 400, 500, 500, 500]);
  expect([100, 200, 400, 500].map((lastMs) => nextBackOffMs(LIMITS, lastMs))).toEqual([200, 400, 500, 500]);
});
