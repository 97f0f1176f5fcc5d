// Divides the files of the gate into those that a commit runs and those that it leaves out.
import { BUDGET, CORE } from './budget.mjs';
import { draw } from './draw.mjs';
import { proofsOf } from './proofs.mjs';
import { tierOf } from './tiers.mjs';
import { weightOfAll } from './weights.mjs';

/** @returns `chosen` has the reason for each file beside the quick tier, by its path */
export function planGate({ tests, weights, commitNumber, changed, budget = BUDGET }) {
  const quick = tests.filter((path) => tierOf(path) === 'quick');
  const candidates = tests.filter((path) => tierOf(path) === 'gate' && !CORE.includes(path));
  const room = budget - weightOfAll([...quick, ...CORE], weights);
  const drawn = draw({ candidates, weights, room, commitNumber, proofs: proofsOf(changed), changed });
  const chosen = new Map([...CORE.map((path) => [path, 'core']), ...drawn]);
  return { quick, chosen, leftOut: candidates.filter((path) => !drawn.has(path)) };
}
