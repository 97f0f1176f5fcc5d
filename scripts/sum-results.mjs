// Names the test files that failed or are flaky and prints `N passed, N failed` over all results in a folder. A step that failed
// without a failed test (the compiler, the linter, an installation) counts as one failure, so that the line can never look better
// than the run was.
// Usage: node scripts/sum-results.mjs FOLDER FAILED_STEPS
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const [folder, failedSteps] = [process.argv[2] ?? '', Number(process.argv[3])];
const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.json')) : [];
const files = names.flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).files);
const sum = (count) => files.map(count).reduce((total, value) => total + value, 0);

// Whoever sees only the end of a long output must still learn what went wrong.
for (const { path, firstFailure } of files)
  if (firstFailure !== undefined) console.log(`first failure in ${path}: ${firstFailure}`);
for (const outcome of ['failed', 'flaky'])
  for (const { path } of files.filter((file) => file.outcome === outcome)) console.log(`${outcome}: ${path}`);

const passed = sum((file) => file.passedTests);
// A file that fails before its first test fails too.
const failedTests = sum((file) => (file.outcome === 'failed' ? Math.max(1, file.failedTests) : 0));
const failed = Math.max(failedTests, failedSteps);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
