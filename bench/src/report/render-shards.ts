// The table of sharded keyspaces, with one column for each of Reknit's protocols.
import { shardsFigures } from './figures.js';
import type { ShardsResult } from './results.js';
import { median } from './statistics.js';
import { fixed, table } from './table.js';

export function renderShards(result: ShardsResult): string {
  const figures = shardsFigures(result);
  const systems = [...new Set(figures.map(({ system }) => system))];
  const medianOf = (row: string, system: string): string => {
    const values = figures.filter((figure) => figure.row === row && figure.system === system).map(({ value }) => value);
    return values.length === 0 ? '' : fixed(median(values), 1);
  };
  const rows = [...new Set(figures.map(({ row }) => row))];
  const cells = rows.map((row) => [row, ...systems.map((system) => medianOf(row, system))]);
  const faults = result.samples.flatMap(({ system, round, fault }) =>
    fault === undefined ? [] : [`- ${system}, round ${round}, ${fault}`],
  );
  return [table(['shards', ...systems], cells), ...(faults.length > 0 ? [`Not counted:\n\n${faults.join('\n')}`] : [])].join(
    '\n\n',
  );
}
