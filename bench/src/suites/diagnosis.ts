// This suite runs the benchmarks of root causes, and keeps their totals.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { DiagnosisSample, Score } from '../report/results.js';
import type { Common } from './rounds.js';

/** Two cores carry only one large batch at a time. A busier machine misses causes. */
const BENCHMARKS = [
  ['in one program', '../causes/main.js', '--batch=12'],
  ['along a chain of services on three hosts', '../causes/chains/main.js', '--batch=5', 'developed', 'fleet-wide', 'held-out'],
  ['after a release, an edit or a migration', '../causes/chains/main.js', '--jobs=2', 'changes', 'held-out-changes'],
] as const;

/**
 * A low score is a result like any other, so the exit codes are ignored.
 * @param records renews the recordings, whose replay cannot notice a rule that misreads facts that they lack
 */
export function measureDiagnosis({ rounds, directory }: Common, records: boolean): readonly DiagnosisSample[] {
  const samples: DiagnosisSample[] = [];
  for (let round = 1; round <= rounds; round++)
    for (const [place, program, ...words] of BENCHMARKS) {
      const file = join(directory, `score-${samples.length}.json`);
      spawnSync(
        process.execPath,
        [fileURLToPath(new URL(program, import.meta.url)), ...words, ...(records ? ['--record'] : []), '--json', file],
        {
          stdio: 'inherit',
        },
      );
      if (!existsSync(file)) throw new Error(`not all faults ${place} have run; bench/src/causes/README.md lists what they need`);
      samples.push({ system: 'reknit', round, place, ...(JSON.parse(readFileSync(file, 'utf8')) as Score) });
    }
  return samples;
}
