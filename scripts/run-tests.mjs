// Runs one mode of vitest.config.ts.
// Usage: node scripts/run-tests.mjs MODE[:GROUP...] [ARGUMENTS OF VITEST]
//   TESTS_RESULTS  a file to which the results are added. Each failed test file then runs once more, alone, and is flaky if it passes.
//   TESTS_STOP_AT  the Unix time at which the remaining files are left out. That fails the run only if one of them is in the core.
import { resolve } from 'node:path';
import { refuse } from './testing/command-line.mjs';
import { CORE } from './testing/core.mjs';
import { appendResults, NOT_RUN, printDearest } from './testing/results.mjs';
import { runSuite } from './testing/suite.mjs';

/** More failures at once have a common cause: they would fail again, each after its own time limit. */
const REPEATED_FILES_MAX = 10;

const [suite = refuse('Name a mode of vitest.config.ts, such as quick.'), ...words] = process.argv.slice(2);
const { TESTS_RESULTS: resultsFile, TESTS_STOP_AT: stopAt } = process.env;
const stopAtMs = stopAt === undefined ? undefined : Number(stopAt) * 1000;
// A test that runs this script itself must not inherit them.
delete process.env.TESTS_RESULTS;
delete process.env.TESTS_STOP_AT;

function record(...files) {
  if (resultsFile !== undefined) appendResults(resultsFile, files);
}

async function repeat(file) {
  console.log(`== once more, alone: ${file.path}`);
  const { files, hasFailed } = await runSuite(suite, { words, only: [resolve(file.path)], stopAtMs });
  const again = files.find(({ path }) => path === file.path);
  return again?.outcome === 'passed' && !hasFailed ? { ...again, firstFailure: file.firstFailure, outcome: 'flaky' } : file;
}

const { files, hasFailed } = await runSuite(suite, { words, onFile: record, stopAtMs });
record(...files);
if (resultsFile === undefined && files.length > 1) printDearest(files);

const failed = new Set(files.filter(({ outcome, path }) => outcome === 'failed' || (outcome === NOT_RUN && CORE.includes(path))));
if (resultsFile !== undefined && failed.size <= REPEATED_FILES_MAX)
  for (const file of failed.values().filter(({ outcome }) => outcome === 'failed')) {
    const result = await repeat(file);
    record(result);
    if (result.outcome === 'flaky') failed.delete(file);
  }
// What a test left open must not keep the suite from ending.
process.exit(hasFailed || failed.size > 0 ? 1 : 0);
