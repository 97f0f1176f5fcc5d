// Prints the end of .ci/run. It needs no dependency, because their installation may have failed.
// Usage: node scripts/sum-results.mjs FILE FAILED_STEPS
import { printSummary, readResults } from './testing/results.mjs';

const [file, failedSteps] = process.argv.slice(2);
process.exitCode = printSummary(readResults(file), Number(failedSteps));
