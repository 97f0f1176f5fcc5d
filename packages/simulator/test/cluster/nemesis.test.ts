import { expect, test } from 'vitest';
import { drawPlan } from '../../src/cluster/plan.js';
import { Nemesis } from '../../src/faults/nemesis.js';
import { Cluster } from './cluster.js';

test('a member that exits after the last fault has ended is started again', () => {
  const { world, members } = new Cluster(1);
  const ignore = (): undefined => undefined;
  const events = { onFault: ignore, recruit: ignore, onChanged: ignore, onCancelled: ignore };
  const plan = drawPlan(world.prng('plan'), [], []);
  new Nemesis({ world, members, prng: world.prng('nemesis'), plan, without: new Set(), ...events }).stop();
  members[0]!.kill();
  expect(members[0]!.up).toBe(false);
  world.run(world.now + 2000);
  expect(members[0]!.up).toBe(true);
});
