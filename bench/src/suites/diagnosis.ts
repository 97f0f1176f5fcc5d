// This suite runs the benchmarks of root causes, and keeps their totals.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { DiagnosisSample, Score } from '../report/results.js';
import type { Common } from './rounds.js';

const RUNNER = fileURLToPath(new URL('../../../scripts/runner.mjs', import.meta.url));

/** Two cores carry only one large batch at a time. A busier machine misses causes. */
const BENCHMARKS = [
  ['in one program', 'causes', '--batch=12'],
  ['along a chain of services on three hosts', 'chains', '--batch=5', 'developed', 'fleet-wide', 'held-out'],
  ['after a release, an edit or a migration', 'chains', '--jobs=2', 'changes', 'held-out-changes'],
] as const;

/**
 * A low score is a result like any other, so the exit codes are ignored.
 * @param records renews the recordings, whose replay cannot notice a rule that misreads facts that they lack
 */
export function measureDiagnosis({ rounds, directory }: Common, records: boolean): readonly DiagnosisSample[] {
  const samples: DiagnosisSample[] = [];
  for (let round = 1; round <= rounds; round++)
    for (const [place, ...words] of BENCHMARKS) {
      const file = join(directory, `score-${samples.length}.json`);
      spawnSync(process.execPath, [RUNNER, 'bench', ...words, ...(records ? ['--record'] : []), '--json', file], {
        stdio: 'inherit',
      });
      if (!existsSync(file)) throw new Error(`not all faults ${place} have run; bench/src/causes/README.md lists what they need`);
      samples.push({ system: 'reknit', round, place, ...(JSON.parse(readFileSync(file, 'utf8')) as Score) });
    }
  return samples;
}
