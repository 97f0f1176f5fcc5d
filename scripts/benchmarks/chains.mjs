// Scores the tracing of failures through chains of services on three hosts.
import { scoreChains } from '../../bench/dist/causes/chains/score-chains.js';
import { loadSets } from '../../bench/dist/causes/chains/sets.js';
import { flag, requireKnown, text } from '../runner/options.mjs';
import { scoringOptions } from '../runner/scoring-options.mjs';

const sets = await loadSets();

export const options = {
  ...scoringOptions({ batch: 4 }),
  restricted: flag('turn fleet.remoteCommands off'),
  older: text('DIR', 'a built checkout of the last release, from which host c runs'),
};

export const usage = {
  words: 'SET | SCENARIO',
  notes: `The sets are ${[...sets.keys()].join(', ')}. bench/src/causes/README.md lists what they need.`,
  examples: ['developed firewall'],
};

export function run(values, names) {
  requireKnown(
    names,
    [...sets].flatMap(([set, scenarios]) => [set, ...scenarios.map(({ name }) => name)]),
  );
  return scoreChains(names, values);
}
