// Runs the searches at their full size with new seeds, and the tiers `long` and `systemd`.
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { affectedTests, testsThatUse } from './testing/affected.mjs';
import { changedSince, readTree } from './testing/checkout.mjs';
import { filterByWords, readCommandLine, refuse } from './testing/command-line.mjs';
import { nearestTests } from './testing/nearest.mjs';
import { printSummary, readResults, requireTests } from './testing/results.mjs';
import { runFiles } from './testing/run-files.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { isLong } from './testing/tiers.mjs';

const RESULTS = 'tmp/long.jsonl';

const USAGE = `npm run test:long -- [WORD...] [--since COMMIT] [--seed N] [--list]

Runs the randomised tests at their full size with new seeds, and then tests/long and tests/systemd. All of them take about three and a half hours.

  WORD...         run only the files whose paths contain one of these
  --since COMMIT  run only the files whose subject has changed since that commit
  --seed N        repeat the seeds that a run has printed
  --list          print the files, and run nothing`;

const { values, positionals } = readCommandLine(USAGE, {
  since: { type: 'string' },
  seed: { type: 'string' },
  list: { type: 'boolean' },
});
const { seed = `${randomInt(1e6, 1e9)}` } = values;
if (!/^\d{1,9}$/.test(seed)) refuse(`--seed takes a whole number of at most nine digits, not "${seed}".`);

const tree = readTree();
const ofTests = tree.files.filter((path) => /(^|\/)tests?\/.*\.ts$/.test(path));
const drawing = ofTests.filter((path) => /^import .* from '(fast-check|\S*\/search-size\.js)'/m.test(tree.read(path)));
const searches = testsThatUse({ ...tree, files: ofTests, paths: drawing }).filter((path) => !isLong(path));
const long = findTestFiles().filter(isLong);

/** A search imports its subject. A long test starts the whole product, so its name must say what it is about. */
function withChangedSubject(commit) {
  const change = { changed: changedSince(commit), ...tree };
  return [...affectedTests(change).filter((path) => searches.includes(path)), ...nearestTests({ tests: long, ...change })];
}

const due = values.since === undefined ? undefined : withChangedSubject(values.since);
const tests = filterByWords([...searches, ...long], positionals).filter((path) => due?.includes(path) ?? true);

if (values.list) for (const path of tests) console.log(path);
else if (tests.length === 0) console.log('No subject of these tests has changed.');
else {
  rmSync(RESULTS, { force: true });
  console.log(`Running ${tests.length} test files with --seed ${seed}.`);
  process.env.TESTS_SEED = seed;
  const status = await runFiles(tests, RESULTS, 'search');
  console.log(`To repeat a file, run  npm run test:long -- --seed ${seed} FILE`);
  process.exitCode = printSummary(readResults(RESULTS).map(requireTests), status);
}
