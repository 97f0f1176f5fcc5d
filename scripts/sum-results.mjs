// Names the test files that are dearest, skipped tests, failed or are flaky, and prints `N passed, N failed` over all results in a
// folder. A step that failed without a failed test (the compiler, the linter, an installation) counts as one failure, so that the
// line can never look better than the run was.
// Usage: node scripts/sum-results.mjs FOLDER FAILED_STEPS
import { printDearest, readResults, sumOf } from './testing/results.mjs';

const files = readResults(process.argv[2] ?? '');
const failedSteps = Number(process.argv[3]);

printDearest(files);
for (const { path, skippedTests } of files) if (skippedTests > 0) console.log(`skipped: ${skippedTests} in ${path}`);
const skipped = sumOf(files, 'skippedTests');
if (skipped > 0) console.log(`${skipped} skipped`);

// Whoever sees only the end of a long output must still learn what went wrong.
for (const { path, firstFailure } of files)
  if (firstFailure !== undefined) console.log(`first failure in ${path}: ${firstFailure}`);
for (const outcome of ['failed', 'flaky'])
  for (const { path } of files.filter((file) => file.outcome === outcome)) console.log(`${outcome}: ${path}`);

const passed = sumOf(files, 'passedTests');
// A file that fails before its first test fails too.
const failedTests = files.reduce((sum, file) => sum + (file.outcome === 'failed' ? Math.max(1, file.failedTests) : 0), 0);
const failed = Math.max(failedTests, failedSteps);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
