// Counts the peers, callers or processes of one look.
import type { Counts } from '@reknit/diagnosis/causes';

/** A crawler calls, and a web server is called by, any number of hosts. The busiest are kept. */
const COUNTED_MAX = 16;

export function countsOf(names: readonly string[]): Counts {
  const counts = [...Map.groupBy(names, String)].map(([name, { length }]) => [name, length] as const);
  return Object.fromEntries(counts.sort((a, b) => b[1] - a[1]).slice(0, COUNTED_MAX));
}
