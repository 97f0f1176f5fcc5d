// The page about a missing primary ends only when a primary serves.
import { test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { drawPlan } from '../truth/plan.js';
import { runVirtual } from '../truth/virtual/index.js';

test('the promotion of an instance that hangs does not end the page', async () => {
  expectVerdict(await runVirtual(drawPlan(920_109, 300_000)));
});
