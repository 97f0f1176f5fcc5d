// The table of costs that grow with the data, each with Reknit's ratio to etcd.
import { scaleFigures } from './figures.js';
import type { ScaleResult } from './results.js';
import { median } from './statistics.js';
import { fixed, table } from './table.js';

export function renderScale(result: ScaleResult): string {
  const figures = scaleFigures(result);
  const medianOf = (row: string, system: string): number => {
    const values = figures.filter((figure) => figure.row === row && figure.system === system).map(({ value }) => value);
    return values.length === 0 ? Number.NaN : median(values);
  };
  const systems = result.systems.map(({ name }) => name);
  const rows = [...new Set(figures.map(({ row }) => row))].map((row) => {
    const values = [...systems.map((system) => medianOf(row, system)), medianOf(row, 'reknit') / medianOf(row, 'etcd')];
    return [row, ...values.map((value) => (Number.isFinite(value) ? fixed(value, 2) : ''))];
  });
  const faults = result.samples.flatMap(({ system, round, part, fault }) =>
    fault === undefined ? [] : [`- ${system}, round ${round}, ${part}: ${fault}`],
  );
  const notCounted = faults.length > 0 ? [`Not counted:\n\n${faults.join('\n')}`] : [];
  return [table(['less is better', ...systems, 'ratio'], rows), ...notCounted].join('\n\n');
}
