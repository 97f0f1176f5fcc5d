// The results of test files: how they are kept during a run, and how they are summed up.
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

const ROWS = 20;

/** The outcome of a file that was chosen, but has not ended. The others are `passed`, `flaky` and `failed`. */
export const NOT_RUN = 'not run';

/** Each result is one line, so several processes can write to one file, and a run that is stopped keeps what it has. */
export function appendResults(file, results) {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, results.map((result) => `${JSON.stringify(result)}\n`).join(''));
}

/** Returns the latest result of each test file. */
export function readResults(file) {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  const latest = new Map(lines.map((line) => JSON.parse(line)).map((result) => [result.path, result]));
  return [...latest.keys()].sort().map((path) => latest.get(path));
}

/** A test skips itself without its program, so a file in which none has passed has shown nothing. */
export const requireTests = (result) =>
  result.outcome === 'passed' && result.passedTests === 0
    ? { ...result, outcome: 'failed', firstFailure: 'no test ran; CONTRIBUTING.md lists what it needs' }
    : result;

const sumOf = (files, field) => files.reduce((total, file) => total + (file[field] ?? 0), 0);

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

/** Names the files that skipped tests, did not run, are flaky or failed. Whoever sees only the end of a long output still learns what went wrong. */
function printTrouble(files) {
  for (const { path, skippedTests } of files) if (skippedTests > 0) console.log(`skipped: ${skippedTests} in ${path}`);
  const skipped = sumOf(files, 'skippedTests');
  if (skipped > 0) console.log(`${skipped} skipped`);
  for (const { path, firstFailure } of files)
    if (firstFailure !== undefined) console.log(`first failure in ${path}: ${firstFailure}`);
  for (const outcome of [NOT_RUN, 'flaky', 'failed'])
    for (const { path } of files.filter((file) => file.outcome === outcome)) console.log(`${outcome}: ${path}`);
}

/** A file that fails before its first test counts as one. */
const failedTestsOf = (files) =>
  files.reduce((sum, file) => sum + (file.outcome === 'failed' ? Math.max(1, file.failedTests) : 0), 0);

/**
 * Ends with `N passed, N failed`. A step that failed without a failed test (the compiler, the linter, an installation) counts as
 * one failure, so that the line never looks better than the run was.
 * @returns the exit code
 */
export function printSummary(files, failedSteps) {
  printDearest(files.filter(({ outcome }) => outcome !== NOT_RUN));
  printTrouble(files);
  const passed = sumOf(files, 'passedTests');
  const failed = Math.max(failedTestsOf(files), failedSteps);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 && passed > 0 ? 0 : 1;
}
