// The tables of costs that grow with the data: the sizes side by side, and how the cost of one operation grows between the largest two.
import type { ScalePart, ScaleResult } from './results.js';
import { counts, notCounted } from './samples.js';
import { median } from './statistics.js';
import { figure, ratio, table, whole } from './table.js';

/** The rows of these parts are costs of one operation or one key. */
const OPERATIONS: readonly ScalePart[] = ['load', 'operations', 'pages', 'restart', 'stream'];

export function renderScale({ samples, systems }: ScaleResult): string {
  const counted = samples.filter(counts);
  const names = systems.map(({ name }) => name);
  const sizes = [...new Set(samples.map(({ keys }) => keys))].sort((left, right) => left - right);
  const rowsOf = (some: typeof samples): readonly string[] => [...new Set(some.flatMap(({ figures }) => Object.keys(figures)))];
  const medianOf = (row: string, system: string, keys: number): number | undefined => {
    const values = counted.flatMap((each) => (each.system === system && each.keys === keys ? (each.figures[row] ?? []) : []));
    return values.length === 0 ? undefined : median(values);
  };
  const hasRatio = names.includes('reknit') && names.includes('etcd');
  const cellsOf = (row: string, keys: number): readonly string[] => [
    ...names.map((name) => figure(medianOf(row, name, keys))),
    ...(hasRatio ? [ratio(medianOf(row, 'reknit', keys), medianOf(row, 'etcd', keys))] : []),
  ];
  const head = sizes.flatMap((keys) => [
    ...names.map((name, at) => (at === 0 ? `${whole(keys)} keys: ${name}` : name)),
    ...(hasRatio ? ['ratio'] : []),
  ]);
  const rows = rowsOf(counted).map((row) => [row, ...sizes.flatMap((keys) => cellsOf(row, keys))]);
  const parts = [table(['less is better', ...head], rows)];

  const [small, large] = sizes.slice(-2);
  const growing = rowsOf(counted.filter(({ part, keys }) => keys === large && OPERATIONS.includes(part)));
  if (small !== undefined && large !== undefined && growing.length > 0) {
    const growth = growing.map((row) => [
      row,
      ...names.map((name) => ratio(medianOf(row, name, large), medianOf(row, name, small))),
    ]);
    parts.push(
      `The next table divides the cost at ${whole(large)} keys by that at ${whole(small)}.`,
      table(['growth', ...names], growth),
    );
  }
  return [...parts, ...notCounted(samples, ({ keys, part }) => `${whole(keys)} keys, ${part}`)].join('\n\n');
}
