// Runs the tests of a change.
import { rmSync } from 'node:fs';
import { affectedTests } from './testing/affected.mjs';
import { changedSince, listFiles, readTree } from './testing/checkout.mjs';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { limitTests, nearestTests } from './testing/nearest.mjs';
import { printSummary, readResults } from './testing/results.mjs';
import { runFiles } from './testing/run-files.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { tierOf } from './testing/tiers.mjs';

const RESULTS = 'tmp/affected.jsonl';
/** These take about three minutes on two processors. */
const NEAREST_MAX = { inPackages: 10, spanning: 4 };

const USAGE = `npm run test:affected -- [FILE...] [--since COMMIT] [--quick | --wide] [--list]

Runs the quick tests that a change can affect, the changed tests of the gate, and the ${NEAREST_MAX.inPackages + NEAREST_MAX.spanning} slow tests nearest to the change.

  FILE...         the changed files or folders (default: the files that differ from --since, and new ones)
  --since COMMIT  compare with the point where this branch left that commit (default: HEAD)
  --quick         run no slow test
  --wide          run all slow tests that are near the change
  --list          print the test files, and run nothing`;

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const { values, positionals } = readCommandLine(USAGE, { since: string, quick: boolean, wide: boolean, list: boolean });
if (values.quick && values.wide) refuse('--quick cannot be combined with --wide.');

const changed = positionals.length > 0 ? listFiles(positionals) : changedSince(values.since ?? 'HEAD');
const change = { changed, ...readTree() };
const near = values.quick ? [] : nearestTests({ tests: findTestFiles().filter((path) => tierOf(path) === 'gate'), ...change });
const { true: edited = [], false: others = [] } = Object.groupBy(near, (path) => changed.includes(path));
const tests = [
  ...affectedTests(change).filter((path) => tierOf(path) === 'quick'),
  ...edited,
  ...(values.wide ? others : limitTests(others, NEAREST_MAX)),
];

if (values.list) for (const path of tests) console.log(path);
else if (tests.length === 0) console.log('Nothing has changed that a test covers.');
else {
  rmSync(RESULTS, { force: true });
  const status = await runFiles(tests, RESULTS);
  process.exitCode = printSummary(readResults(RESULTS), status);
}
