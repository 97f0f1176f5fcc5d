// Scores reknit watch beside Monit on the faults of a realistic server.
import { compareCosts } from '../../bench/dist/watch/cost.js';
import { FAULTS } from '../../bench/dist/watch/faults.js';
import { measureAndKeep } from '../../bench/dist/watch/keep.js';
import { liveOrdinarily } from '../../bench/dist/watch/ordinary.js';
import { measureMonitors, PUBLISHED } from '../../bench/dist/watch/trials.js';
import { choice, flag, number, requireKnown, text, UsageError, whole } from '../runner/options.mjs';

export const options = {
  jobs: whole('the servers that run at once', { fallback: PUBLISHED.jobs }),
  well: whole('the seconds before the fault', { fallback: PUBLISHED.well }),
  wait: whole('the seconds after the fault', { fallback: PUBLISHED.wait }),
  only: choice('leave out the other monitors, and end each trial as soon as possible', ['reknit', 'peers']),
  docs: flag('publish the result in bench/results and docs/bench.md'),
  ordinary: number('live this many ordinary minutes instead, from 6, and fail if Reknit pages'),
  cost: flag("measure the watch's CPU and memory beside 50 idle services instead"),
  baseline: text('DIR', 'another built checkout, which --cost measures at the same time'),
};

export const usage = {
  words: 'FAULT',
  notes: `It needs root. bench/src/watch/README.md has the method. The faults are:

${FAULTS.map(({ name, what }) => `  ${name.padEnd(20)} ${what}`).join('\n')}`,
  examples: ['full-disk hung-job --only reknit --well 60', '--ordinary 60', '--cost --baseline ../reknit-0.7.0'],
};

function runFaults(names, { docs, ...trial }) {
  const isAsPublished = names.length === 0 && !trial.only && trial.well === PUBLISHED.well && trial.wait === PUBLISHED.wait;
  if (docs && !isAsPublished) throw new UsageError('--docs needs all faults and all monitors, with the default times.');
  const faults = FAULTS.filter(({ name }) => names.length === 0 || names.includes(name));
  return measureAndKeep('monitors', () => measureMonitors(faults, trial), docs);
}

export async function run({ ordinary, cost, baseline, ...values }, names) {
  requireKnown(
    names,
    FAULTS.map(({ name }) => name),
  );
  if (baseline !== undefined && !cost) throw new UsageError('--baseline needs --cost.');
  if (cost) return console.log(await compareCosts(baseline));
  return ordinary === undefined ? runFaults(names, values) : liveOrdinarily(ordinary, values.only);
}
