// The truth checker on three hosts in virtual time. `npm run soak:truth` runs many more seeds.
import { describe, expect, it } from 'vitest';
import type { Plan } from './truth/plan.js';
import { runVirtual } from './truth/virtual/index.js';

const LOST_STORE: Plan = { seed: 1, store: 'external', steps: [{ step: { kind: 'lose-store' }, holdMs: 35_000 }] };

describe('the virtual world', () => {
  it('replays a plan', async () => {
    const history = await runVirtual(LOST_STORE);
    expect(history.samples.filter(({ stored }) => !stored).length).toBeGreaterThan(10);
    expect(history.restores.at(-1)?.restored).toMatchObject({ ok: true, foreign: false });
    expect(await runVirtual(LOST_STORE)).toEqual(history);
  });
});
