// The table of sharded keyspaces, with one column for each system.
import { figureTable, namedFigures } from './figures.js';
import type { ShardsResult } from './results.js';
import { notCounted } from './samples.js';
import { whole } from './table.js';

export function renderShards(result: ShardsResult): string {
  const { keys, samples } = result;
  return [
    figureTable(keys === undefined ? 'case' : `${whole(keys)} keys`, namedFigures(result)),
    ...new Set(samples.flatMap(({ leftOut }) => leftOut ?? [])),
    ...notCounted(samples, ({ part }) => part),
  ].join('\n\n');
}
