// Names the test files that are dearest, skipped tests, failed or are flaky, and prints `N passed, N failed` over all results in a
// folder. A step that failed without a failed test (the compiler, the linter, an installation) counts as one failure, so that the
// line can never look better than the run was.
// Usage: node scripts/sum-results.mjs FOLDER FAILED_STEPS [LINE]
import { failedTestsOf, printDearest, printTrouble, readResults, sumOf } from './testing/results.mjs';

const [folder = '', failedSteps, line] = process.argv.slice(2);
const files = readResults(folder);

printDearest(files);
if (line) console.log(line);
printTrouble(files);

const passed = sumOf(files, 'passedTests');
const failed = Math.max(failedTestsOf(files), Number(failedSteps));
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
