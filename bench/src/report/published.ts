// The published results. A run replaces what it has measured, so `scale` and `shards` may consist of several runs.
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileNameOf, KINDS, loadResult, RESULTS, type Result, type ScaleResult, type ShardsResult, textOf } from './results.js';
import { counts } from './samples.js';

type Parted = ScaleResult | ShardsResult;

const isParted = (result: Result): result is Parted => result.kind === 'scale' || result.kind === 'shards';

/** The unit of replacement. It holds all systems, so that no ratio spans two runs. */
const cellOf = (sample: Parted['samples'][number]): string => ('keys' in sample ? `${sample.part} ${sample.keys}` : sample.part);

/** Returns the results after a further run. A part in which nothing counts replaces nothing. */
export function withRun(results: readonly Result[], run: Result): readonly Result[] {
  const measured = new Set(isParted(run) ? run.samples.filter(counts).map(cellOf) : []);
  const kept = results.flatMap((result): Result[] => {
    if (result.kind !== run.kind) return [result];
    if (!isParted(result) || result.startedAt === run.startedAt) return [];
    const samples = result.samples.filter((sample) => !measured.has(cellOf(sample)));
    return samples.some(counts) ? [{ ...result, samples } as Parted] : [];
  });
  return inPageOrder([...kept, run]);
}

/** The newest run of a kind comes first. */
const inPageOrder = (results: readonly Result[]): readonly Result[] =>
  results.toSorted(
    (left, right) => KINDS.indexOf(left.kind) - KINDS.indexOf(right.kind) || right.startedAt.localeCompare(left.startedAt),
  );

const publishedFiles = (): readonly string[] =>
  readdirSync(RESULTS)
    .filter((name) => name.endsWith('.json'))
    .map((name) => join(RESULTS, name));

export const publishedResults = (): readonly Result[] => inPageOrder(publishedFiles().map(loadResult));

export function publishResult(run: Result): void {
  const fileOf = (result: Result): string => join(RESULTS, isParted(result) ? fileNameOf(result) : `${result.kind}.json`);
  const results = withRun(publishedResults(), run);
  for (const result of results) writeFileSync(fileOf(result), textOf(result));
  for (const file of publishedFiles()) if (!results.some((result) => fileOf(result) === file)) rmSync(file);
}
