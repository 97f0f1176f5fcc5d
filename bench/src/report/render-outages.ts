// The tables of the held-out outages: for each way, Reknit's pages beside the log's end.
import { type OutageSample, type OutagesResult, type Verdict, WAYS } from './results.js';
import { listing, table } from './table.js';

const FIGURES: readonly (readonly [title: string, word: string, holds: (verdict: Verdict) => boolean])[] = [
  ['detected', 'detected', ({ isDetected }) => isDetected],
  ['exactly named', 'exact', ({ isExact }) => isExact],
  ['led to the cure', 'cure', ({ leadsToCure }) => leadsToCure],
  ['misleading', 'misleading', ({ blames }) => blames.length > 0],
];

interface Column {
  readonly title: string;
  readonly reader: 'reknit' | 'log';
  readonly samples: readonly OutageSample[];
}

function columnsOf(all: readonly OutageSample[]): readonly Column[] {
  return WAYS.flatMap((way): Column[] => [
    { title: `${way}: pages`, reader: 'reknit', samples: all.filter((each) => each.way === way && each.reknit) },
    { title: `${way}: log's end`, reader: 'log', samples: all.filter((each) => each.way === way) },
  ]).filter(({ samples }) => samples.length > 0);
}

const share = ({ samples }: Column, holds: (sample: OutageSample) => boolean): string =>
  `${samples.filter(holds).length} of ${samples.length}`;

const countEarly = ({ samples }: Column): number =>
  samples.flatMap(({ pages }) => pages).filter(({ isEarly, isEnd }) => isEarly && !isEnd).length;

function cellOf({ reader, samples }: Column, name: string): string {
  const sample = samples.find((each) => each.name === name);
  if (sample === undefined) return '';
  const words = FIGURES.filter(([, , holds]) => holds(sample[reader]!)).map(([, word]) => word);
  return [...words, ...(reader === 'reknit' && sample.hasEnded ? ['repaired'] : [])].join(', ') || 'missed';
}

export function renderOutages({ samples, failures }: OutagesResult): string {
  const columns = columnsOf(samples);
  const head = columns.map(({ title }) => title);
  const ofPages = (cell: (column: Column) => string): readonly string[] =>
    columns.map((column) => (column.reader === 'reknit' ? cell(column) : ''));
  const outages = new Map(samples.map(({ name, what, report }) => [name, `[${what}](${report})`]));
  return [
    table(
      ['outages', ...head],
      [
        ...FIGURES.map(([title, , holds]) => [
          title,
          ...columns.map((column) => share(column, (sample) => holds(sample[column.reader]!))),
        ]),
        ['repaired', ...ofPages((column) => share(column, ({ hasEnded }) => hasEnded))],
        ['pages before a fault', ...ofPages((column) => `${countEarly(column)}`)],
      ],
    ),
    table(
      ['outage', ...head],
      [...outages].map(([name, link]) => [link, ...columns.map((column) => cellOf(column, name))]),
    ),
    ...listing(
      'Not measured',
      failures.map((failure) => failure.split('\n')[0]!),
    ),
  ].join('\n\n');
}
