// Runs a plan on real processes.
import { rmSync, writeFileSync } from 'node:fs';
import { judge } from '../judge.js';
import { runPlan } from '../run.js';
import type { History, Plan } from '../world.js';
import { RealWorld } from './real-world.js';
import { TruthSite } from './site.js';

export interface RealOptions {
  /** The `reknit.mjs` of the version to check. */
  readonly launcher: string;
  /** If it is given, the directory of a run that fails is kept, with its logs and history.json, and is passed to it. */
  readonly onKept?: (directory: string) => void;
}

export async function runReal(plan: Plan, { launcher, onKept }: RealOptions): Promise<History> {
  const site = await TruthSite.create(plan);
  const world = new RealWorld(site, plan, launcher);
  let hasPassed = false;
  try {
    await world.start();
    const history = await runPlan(world, plan);
    writeFileSync(site.path('history.json'), JSON.stringify(history));
    hasPassed = judge(history).length === 0;
    return history;
  } finally {
    await world.close();
    if (hasPassed || onKept === undefined) rmSync(site.directory, { recursive: true, force: true });
    else onKept(site.directory);
  }
}
