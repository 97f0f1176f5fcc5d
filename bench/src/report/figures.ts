// These functions pick the few figures of each result that docs/bench.md shows. Samples that do not count are left out.
import {
  type Checked,
  type ComponentResult,
  caseOf,
  type IdleResult,
  type KillResult,
  type LockResult,
  type ScaleResult,
  type ShardsResult,
  type SnapshotResult,
  type StartResult,
  type ThroughputResult,
  type WatchResult,
} from './results.js';
import { counts } from './samples.js';
import { median } from './statistics.js';
import { figure, ratio, table, whole } from './table.js';

/** One measurement. The page shows the median of those with the same row and system. */
export interface Figure {
  readonly row: string;
  readonly system: string;
  readonly value: number;
}

export function medianOf(figures: readonly Figure[], row: string, system: string): number | undefined {
  const values = figures.filter((each) => each.row === row && each.system === system).map(({ value }) => value);
  return values.length === 0 ? undefined : median(values);
}

const RATIOS = [
  { head: 'ratio', ours: 'reknit', theirs: 'etcd' },
  { head: 'ratio, tuned', ours: 'reknit-tuned', theirs: 'etcd-tuned' },
] as const;

/** @param unit the heading of the first column */
export function figureTable(unit: string, figures: readonly Figure[]): string {
  const systems = [...new Set(figures.map(({ system }) => system))];
  const pairs = RATIOS.filter(({ ours, theirs }) => systems.includes(ours) && systems.includes(theirs));
  const rows = [...new Set(figures.map(({ row }) => row))].map((row) => [
    row,
    ...systems.map((system) => figure(medianOf(figures, row, system))),
    ...pairs.map(({ ours, theirs }) => ratio(medianOf(figures, row, ours), medianOf(figures, row, theirs))),
  ]);
  return table([unit, ...systems, ...pairs.map(({ head }) => head)], rows);
}

const valid = <S extends Checked>(samples: readonly S[]): readonly S[] => samples.filter(counts);

export const rateFigures = ({ samples }: ThroughputResult): readonly Figure[] =>
  valid(samples).map((sample) => ({ row: caseOf(sample), system: sample.system, value: sample.perSecond }));

/** A round in which no write was accepted counts as endless. */
export const outageFigures = ({ rounds, fullLoad = [] }: KillResult): readonly Figure[] => [
  ...rounds.map(({ system, load, outageMs = Number.POSITIVE_INFINITY }) => ({
    row: load === 'idle' ? 'idle' : 'half load',
    system,
    value: outageMs,
  })),
  ...fullLoad.map(({ system, seconds, elections }) => ({
    row: `false elections in ${seconds} s of full load`,
    system,
    value: elections,
  })),
];

export const startFigures = ({ samples }: StartResult): readonly Figure[] =>
  samples.map(({ system, members, readyMs }) => ({ row: `${members} at once`, system, value: readyMs }));

export const componentFigures = ({ samples }: ComponentResult): readonly Figure[] =>
  samples.flatMap(({ system, instances, backMs, ownStartMs }) => [
    { row: 'started by hand', system, value: ownStartMs },
    { row: `one of ${instances} killed`, system, value: backMs },
  ]);

export const IDLE_CPU = 'CPU of a member: % of one core';
export const LIGHT_MEMORY = 'PSS of a lightly loaded member: MB';

export const idleFigures = ({ samples }: IdleResult): readonly Figure[] =>
  samples.flatMap(({ system, members, agent, megabytes }) => [
    { row: IDLE_CPU, system, value: 100 * median(members) },
    ...(agent === undefined ? [] : [{ row: 'CPU of the agent: % of one core', system, value: 100 * agent }]),
    ...(megabytes === undefined ? [] : [{ row: LIGHT_MEMORY, system, value: median(megabytes) }]),
  ]);

export const watchFigures = ({ samples }: WatchResult): readonly Figure[] =>
  valid(samples).map(({ system, watchers, putsPerSecond, perSecond, latency }) =>
    putsPerSecond === undefined
      ? { row: `${whole(watchers)} watchers: events/s`, system, value: perSecond }
      : { row: `${whole(watchers)} watchers, ${putsPerSecond} puts/s: p50 ms`, system, value: latency.p50 / 1000 },
  );

export const lockFigures = ({ samples }: LockResult): readonly Figure[] =>
  valid(samples).map(({ system, waiters, perSecond }) => ({ row: `${waiters} waiters`, system, value: perSecond }));

export const snapshotFigures = ({ samples, megabytes }: SnapshotResult): readonly Figure[] =>
  valid(samples).flatMap(({ system, saveSeconds, restoreSeconds, quiet, duringSnapshot }) => [
    { row: `save ${megabytes} MB, s`, system, value: saveSeconds },
    { row: 'restore, s', system, value: restoreSeconds },
    { row: 'put p99, ms', system, value: quiet.p99 / 1000 },
    { row: 'put p99 during a save, ms', system, value: duringSnapshot.p99 / 1000 },
  ]);

export const namedFigures = ({ samples }: Pick<ShardsResult | ScaleResult, 'samples'>): readonly Figure[] =>
  samples
    .filter(counts)
    .flatMap(({ system, figures }) => Object.entries(figures).map(([row, value]) => ({ row, system, value })));

export const scaleFigures = ({ samples }: ScaleResult, keys: number): readonly Figure[] =>
  namedFigures({ samples: samples.filter((sample) => sample.keys === keys) });
