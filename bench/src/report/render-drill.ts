// The table of drills: the times of each fault, and the counts that must be zero.
import type { DrillResult } from './results.js';
import { median } from './statistics.js';
import { table, whole } from './table.js';

const TIMES = ['mttd', 'mtta', 'mttm', 'mttr'] as const;
const COUNTS = [
  ['rightlyNamed', 'right diagnoses'],
  ['falseActions', 'false actions'],
  ['acknowledged', 'writes'],
  ['lost', 'lost'],
  ['stale', 'stale reads'],
] as const;

export function renderDrill({ samples }: DrillResult): string {
  const rows = [...new Set(samples.map(({ injected }) => injected))].map((fault) => {
    const own = samples.filter(({ injected }) => injected === fault);
    const times = TIMES.map((name) => own.flatMap((sample) => sample.times[name] ?? []));
    return [
      fault,
      ...times.map((values) => (values.length === 0 ? '' : whole(median(values)))),
      ...COUNTS.map(([name]) => whole(own.reduce((sum, sample) => sum + Number(sample[name]), 0))),
    ];
  });
  return table(['fault', ...TIMES.map((name) => `${name.toUpperCase()}, ms`), ...COUNTS.map(([, head]) => head)], rows);
}
