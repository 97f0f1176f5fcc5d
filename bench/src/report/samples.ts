// What the tables share: which samples count, their medians, and how two systems compare.

import type { Percentiles } from '../load/histogram.js';
import type { Checked, Sample, Turn } from './results.js';
import { median, ratioOf } from './statistics.js';
import { fixed, listing, milliseconds } from './table.js';

export const counts = ({ fault }: Checked): boolean => fault === undefined;

/** Lists the samples that do not count, each with the reason. */
export function notCounted<S extends Turn & Checked>(samples: readonly S[], caseOf?: (sample: S) => string): readonly string[] {
  const lineOf = (sample: S): string =>
    `${sample.system}, round ${sample.round}${caseOf ? `, ${caseOf(sample)}` : ''}: ${sample.fault}`;
  return listing('Not counted', samples.filter((sample) => !counts(sample)).map(lineOf));
}

export const medianBy = <Field extends string>(samples: readonly Readonly<Record<Field, number>>[], field: Field): number =>
  median(samples.map((sample) => sample[field]));

export function latencyCells(samples: readonly Pick<Sample, 'latency'>[], ...ranks: readonly (keyof Percentiles)[]): string[] {
  const latencies = samples.map(({ latency }) => latency);
  return ranks.map((rank) => (latencies.length === 0 ? '–' : milliseconds(medianBy(latencies, rank))));
}

/** Our figure as a multiple of theirs, over the rounds that both have. It is empty if there are none. */
export function ratioText<S extends Turn>(ours: readonly S[], theirs: readonly S[], of: (sample: S) => number): string {
  const rivalOf = ({ round }: S): S[] => theirs.filter((other) => other.round === round).slice(0, 1);
  const paired = ours.filter((sample) => rivalOf(sample).length > 0);
  if (paired.length === 0) return '';
  const ratio = ratioOf(paired.map(of), paired.flatMap(rivalOf).map(of));
  return `× ${fixed(ratio.of, 2)} (${fixed(ratio.lowest, 2)}–${fixed(ratio.highest, 2)})`;
}
