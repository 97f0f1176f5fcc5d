// Hosts whose wall clocks differ by half a minute: nothing that one writes is held against the clock of another.
import { expect, it } from 'vitest';
import { bearKilledAgents } from '../../../engine/test/support/killed-rejections.js';
import { skills } from '../../../engine/test/support/skills.js';
import { World } from '../../../engine/test/support/world.js';

bearKilledAgents();

for (const off of [0, 30_000])
  it(`an instance of a lost host runs on the other one, whose clock is ${off / 1000} s ahead of the controller's`, async () => {
    const world = new World({
      isFleet: true,
      recordsElsewhere: true,
      clockOff: { b: off },
      settings: { verification: { soakMs: 300, timeoutMs: 10_000, retryMs: 50 }, probeEveryMs: 1000 },
      // n1 may run on c and b; the controller is a.
      skills: skills({
        actions: [],
        checks: ['identity', 'soak'],
        policy: (subject) => ({ group: 'web', voters: undefined, hosts: subject === 'n1' ? ['c', 'b'] : ['a', 'b'] }),
      }),
    });
    world.startAgent('a');
    await world.clock.advance(3000);
    world.startAgent('b');
    const c = world.startAgent('c');
    await world.clock.until(() => world.living('n1')?.host === 'c');
    await world.clock.advance(3000);
    world.loseHost(c);
    await world.clock.advance(10 * 60_000);
    expect(world.living('n1')?.host).toBe('b');
  });
