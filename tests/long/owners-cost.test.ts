// What the watch costs beside many idle services. It prints the figures of docs/limits.md.
import { expect, it, onTestFinished } from 'vitest';
import { type Cost, measureCost, renderCosts, startIdleServices } from '../../bench/src/watch/cost.js';
import { isCurrent } from '../../packages/cli/src/packed.js';
import { Machine } from '../owners/machine.js';
import { conditionsOf } from '../owners/watched.js';

const BUNDLES = new URL('../../packages/cli/dist/packed/', import.meta.url);

// `pssMb` counts all processes of the watch. docs/limits.md compares the figures with the goals; these limits only stop growth.
it.each([
  { units: 25, containers: 25, limits: { timesReference: 18, pssMb: 90, onceCpuSeconds: 5 } },
  { units: 450, containers: 50, limits: { timesReference: 100, pssMb: 200, onceCpuSeconds: 15 } },
])(
  'the watch stays within its limits beside $units units and $containers containers',
  { timeout: 1_200_000 },
  async ({ units, containers, limits }) => {
    // Without its bundles the agent loads each module, which an installed one never does. That takes a quarter more memory.
    expect(isCurrent(BUNDLES), 'the bundles are stale; run npm run build').toBe(true);
    const machine = await Machine.boot({ services: ['docker'], images: ['app'] });
    onTestFinished(() => machine.stop());
    await startIdleServices(machine, { units, containers });
    const cost = await measureCost(machine);
    process.stdout.write(`${renderCosts({ [`${units + containers} services`]: cost })}\n`);
    expect(Object.values(await conditionsOf(machine))).toEqual(Array(units + containers).fill('ok'));
    for (const [name, limit] of Object.entries(limits)) expect.soft(cost[name as keyof Cost], name).toBeLessThanOrEqual(limit);
  },
);
