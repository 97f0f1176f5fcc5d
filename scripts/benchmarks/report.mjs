// Prints or publishes earlier results of the suites.
import { report } from '../../bench/dist/measure.js';
import { flag } from '../runner/options.mjs';

export const options = {
  docs: flag('publish the FILEs in bench/results, and write docs/bench.md and the figures of the README'),
};

export const usage = { words: 'FILE', notes: 'Without a FILE it prints the newest run of each suite in bench/results/runs.' };

export const run = (values, files) => report(files, values);
