// The options that the benchmarks `causes` and `chains` share.
import { flag, text, whole } from './options.mjs';

export const scoringOptions = ({ batch }) => ({
  verbose: flag('print every cause with its evidence'),
  blind: flag('print only whether each fault had an effect, so that new faults can be debugged before they are scored'),
  json: text('FILE', 'write the totals there'),
  keep: flag("keep each batch's directory, with its logs"),
  record: flag('write the facts behind right answers to bench/results, from where the tests replay them'),
  batch: whole('faults under one agent', { fallback: batch }),
  jobs: whole('batches at once', { fallback: 1 }),
  inside: text('DIR'),
});
