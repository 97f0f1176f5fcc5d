// Scores the search for root causes on real faults in one program.
import { scoreCauses } from '../../bench/dist/causes/score-causes.js';
import { SETS } from '../../bench/dist/causes/sets.js';
import { number, requireKnown } from '../runner/options.mjs';
import { scoringOptions } from '../runner/scoring-options.mjs';

export const options = {
  ...scoringOptions({ batch: 12 }),
  healthy: number('run six healthy programs for this many minutes instead, and fail if status would print a notice'),
};

export const usage = {
  words: 'SET | FAULT',
  notes: `The sets are ${Object.keys(SETS).join(', ')}. bench/src/causes/README.md lists what they need.`,
  examples: ['decoys go-mutex'],
};

export function run(values, names) {
  requireKnown(
    names,
    Object.entries(SETS).flatMap(([set, faults]) => [set, ...faults.map(({ name }) => name)]),
  );
  return scoreCauses(names, values);
}
