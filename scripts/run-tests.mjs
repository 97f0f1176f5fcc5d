// Runs one tier of vitest.config.ts. With CI set it also writes the results to tmp/test-results, and runs each test file that
// failed once more, alone: a file that passes then is reported as flaky and does not fail the suite.
// Usage: node scripts/run-tests.mjs TIER[:GROUP...] [ARGUMENTS OF VITEST]
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { printDearest, RESULTS } from './testing/results.mjs';
import { runSuite } from './testing/suite.mjs';

/** More failures at once have a common cause: they would fail again, each after its own time limit. */
const REPEATED_FILES_MAX = 10;

async function run(suite, words) {
  const results = await runSuite(suite, { words });
  printDearest(results.files);
  return results;
}

/** @returns the file's results in its second run */
async function repeat(suite, words, { path, firstFailure }) {
  console.log(`== once more, alone: ${path}`);
  const { passed, files } = await runSuite(suite, { words, only: [join(process.cwd(), path)] });
  const again = files.find((file) => file.path === path);
  if (again === undefined) throw new Error(`vitest did not find ${path} again`);
  return { ...again, firstFailure, outcome: passed ? 'flaky' : 'failed' };
}

async function runAndRepeat(suite, words) {
  const first = await run(suite, words);
  const files = first.files.filter(({ outcome }) => outcome === 'passed');
  const failed = first.files.filter(({ outcome }) => outcome === 'failed');
  for (const file of failed) files.push(failed.length > REPEATED_FILES_MAX ? file : await repeat(suite, words, file));
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(join(RESULTS, `${suite}.json`), JSON.stringify({ suite, files }, undefined, 2));
  const explained = failed.length > 0 && first.looseErrors === 0;
  return (first.passed || explained) && files.every(({ outcome }) => outcome !== 'failed');
}

const [suite, ...words] = process.argv.slice(2);
if (suite === undefined) throw new Error('which tier? vitest.config.ts lists them');
const passed = process.env.CI === undefined ? (await run(suite, words)).passed : await runAndRepeat(suite, words);
// What a test left open must not keep the suite from ending.
process.exit(passed ? 0 : 1);
