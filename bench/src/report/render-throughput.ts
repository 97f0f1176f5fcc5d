// The table of puts or reads: medians over the rounds that count, and Reknit's share of each peer.

import { compareRates, type Measured, protocolsPart } from './protocols.js';
import { caseOf, type Sample, type ThroughputResult } from './results.js';
import { counts, latencyCells, medianBy, notCounted, ratioText } from './samples.js';
import { fixed, table, whole } from './table.js';

const HEAD = ['', 'requests/s', 'p50 ms', 'p99 ms', 'p99.9 ms', 'CPU µs/request', 'generator µs', 'memory MB', 'ratio', 'rounds'];

export function renderThroughput(result: ThroughputResult): string {
  const cases = [...new Set(result.samples.map(caseOf))];
  const rows = cases.flatMap((name) =>
    result.systems
      .filter(({ name: system }) => samplesOf(result, name, system).length > 0)
      .map(({ name: system }) => row(result, name, system)),
  );
  const protocols = protocolsPart(cases.map((name) => compareRates(name, ratesOf(result, name))));
  return [table(HEAD, rows), ...protocols, ...notCounted(result.samples, caseOf)].join('\n\n');
}

const samplesOf = (result: ThroughputResult, name: string, system: string): readonly Sample[] =>
  result.samples.filter((sample) => sample.system === system && caseOf(sample) === name);

const ratesOf = (result: ThroughputResult, name: string): readonly Measured[] =>
  result.systems.map(({ name: system }) => {
    const good = samplesOf(result, name, system).filter(counts);
    return { system, values: new Map(good.map(({ round, perSecond }) => [round, perSecond])) };
  });

function row(result: ThroughputResult, name: string, system: string): readonly string[] {
  const all = samplesOf(result, name, system);
  const good = all.filter(counts);
  const label = `${name}: ${system}`;
  if (good.length === 0) return [label, '–', '–', '–', '–', '–', '–', '–', '–', `0/${all.length}`];
  const ours = samplesOf(result, name, 'reknit').filter(counts);
  return [
    label,
    whole(medianBy(good, 'perSecond')),
    ...latencyCells(good, 'p50', 'p99', 'p999'),
    fixed(medianBy(good, 'cpuPerRequest'), 1),
    fixed(medianBy(good, 'generatorCpuPerRequest'), 1),
    whole(medianBy(good, 'residentMegabytes')),
    system !== 'reknit' ? ratioText(ours, good, ({ perSecond }) => perSecond) || '–' : '',
    `${good.length}/${all.length}`,
  ];
}
