// Scores Reknit's pages beside the log's end on held-out outages, with a reknit.yaml and under reknit watch.
import { WAYS } from '../../bench/dist/report/results.js';
import { measureAndKeep } from '../../bench/dist/watch/keep.js';
import { OUTAGES, REHEARSAL } from '../../bench/dist/watch/outages/faults.js';
import { measureOutages, PUBLISHED_OUTAGES as PUBLISHED } from '../../bench/dist/watch/outages/trials.js';
import { choice, flag, requireKnown, UsageError, whole } from '../runner/options.mjs';

const KNOWN = [...OUTAGES, REHEARSAL];

export const options = {
  jobs: whole('the servers that run at once', { fallback: PUBLISHED.jobs }),
  well: whole('the seconds before the fault', { fallback: PUBLISHED.well }),
  wait: whole('the seconds after the fault', { fallback: PUBLISHED.wait }),
  only: choice('run one way, or prove harm and cure without Reknit', [...WAYS, 'peers']),
  docs: flag('publish the result in bench/results and docs/bench.md'),
};

export const usage = {
  words: 'OUTAGE',
  notes: `It needs root. bench/src/watch/README.md has the method. The last of these runs only if it is named:

${KNOWN.map(({ name, what }) => `  ${name.padEnd(20)} ${what}`).join('\n')}`,
  examples: ['--only peers --well 6', 'rehearsal --well 40 --wait 60', 'crashed-table --only declared'],
};

export function run({ docs, ...trial }, names) {
  requireKnown(
    names,
    KNOWN.map(({ name }) => name),
  );
  const isAsPublished = names.length === 0 && !trial.only && trial.well === PUBLISHED.well && trial.wait === PUBLISHED.wait;
  if (docs && !isAsPublished) throw new UsageError('--docs needs all outages in both ways, with the default times.');
  const outages = names.length === 0 ? OUTAGES : KNOWN.filter(({ name }) => names.includes(name));
  return measureAndKeep('outages', () => measureOutages(outages, trial), docs);
}
