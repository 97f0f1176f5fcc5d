// The results of test files: where they are kept, and the table of the dearest ones.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export const RESULTS = 'tmp/test-results';
const ROWS = 20;

/** @param suites without it, the results of all suites are read */
export function readResults(folder, suites) {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.json')) : [];
  return names
    .filter((name) => suites?.includes(basename(name, '.json')) ?? true)
    .flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).files);
}

export const sumOf = (files, field) => files.reduce((total, file) => total + (file[field] ?? 0), 0);

/** A file costs a worker for its wall time or the processors for its CPU time. Simulations wait only for a processor. */
const costOf = ({ seconds = 0, cpuSeconds = 0, group }) =>
  group === 'pure' || group === 'virtual' ? cpuSeconds : Math.max(seconds, cpuSeconds);

export function printDearest(files) {
  const cell = (seconds) => (seconds?.toFixed(1) ?? '-').padStart(8);
  const dearest = files.toSorted((left, right) => costOf(right) - costOf(left)).slice(0, ROWS);
  console.log('\n  wall s   CPU s  dearest files');
  for (const { seconds, cpuSeconds, path } of dearest) console.log(`${cell(seconds)}${cell(cpuSeconds)}  ${path}`);
  console.log(`${cell(sumOf(files, 'seconds'))}${cell(sumOf(files, 'cpuSeconds'))}  all ${files.length} files\n`);
}

/** Names the files that skipped tests, failed or are flaky. Whoever sees only the end of a long output still learns what went wrong. */
export function printTrouble(files) {
  for (const { path, skippedTests } of files) if (skippedTests > 0) console.log(`skipped: ${skippedTests} in ${path}`);
  const skipped = sumOf(files, 'skippedTests');
  if (skipped > 0) console.log(`${skipped} skipped`);
  for (const { path, firstFailure } of files)
    if (firstFailure !== undefined) console.log(`first failure in ${path}: ${firstFailure}`);
  for (const outcome of ['failed', 'flaky'])
    for (const { path } of files.filter((file) => file.outcome === outcome)) console.log(`${outcome}: ${path}`);
}

/** A file that fails before its first test counts as one. */
export const failedTestsOf = (files) =>
  files.reduce((sum, file) => sum + (file.outcome === 'failed' ? Math.max(1, file.failedTests) : 0), 0);
