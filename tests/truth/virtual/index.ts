import type { Plan } from '../plan.js';
import { runPlan } from '../run.js';
import { type History, HOSTS } from '../world.js';
import { type LogListener, VirtualWorld } from './virtual-world.js';

/** Starts a fleet in virtual time, and carries out the plan in it. */
export async function runVirtual(plan: Plan, onLog?: LogListener): Promise<History> {
  const world = new VirtualWorld(plan, onLog);
  try {
    return await world.time.during(world.apply({ kind: 'start-hosts', hosts: HOSTS }).then(() => runPlan(world, plan)));
  } finally {
    await world.time.during(world.close());
  }
}
