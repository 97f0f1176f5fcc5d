// Some rows only help somebody who works on Reknit. The terminal shows them, and docs/bench.md leaves them out.
import type { Result } from './results.js';

const DETAILS: readonly RegExp[] = [
  /^first count/,
  // Each of these has a row with the time that it took.
  /^(start of a member|RangeStream|catch up).*: CPU/,
  // These follow from other rows.
  /% of that (at 3|without)$/,
  /the busiest$/,
];

export function withoutDetails(result: Result): Result {
  if (result.kind !== 'scale' && result.kind !== 'shards') return result;
  const samples = result.samples.map((sample) => ({
    ...sample,
    figures: Object.fromEntries(Object.entries(sample.figures).filter(([row]) => !DETAILS.some((detail) => detail.test(row)))),
  }));
  return { ...result, samples } as Result;
}
