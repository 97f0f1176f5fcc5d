// Runs the test files of the tiers `quick`, `gate` and `release`, or those that a mend calls for.
import { existsSync, rmSync } from 'node:fs';
import { changedSince, headCommit, readTree } from './testing/checkout.mjs';
import { filterByWords, readCommandLine, refuse } from './testing/command-line.mjs';
import { CORE } from './testing/core.mjs';
import { nearestTests } from './testing/nearest.mjs';
import { partOf } from './testing/parts.mjs';
import { NOT_RUN, printSummary, readResults, requireTests } from './testing/results.mjs';
import { runFiles } from './testing/run-files.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { isLong, tierOf } from './testing/tiers.mjs';

const RESULTS = 'tmp/release.jsonl';
const PARTS = 4;

const USAGE = `npm run test:release -- [--part N | --since COMMIT] [WORD...] [--list]

Runs the tiers quick, gate and release, which takes over three hours on two processors.
The results stay in ${RESULTS}, and the count at the end covers all that are there.
Only a run without arguments begins that file anew.

  --part N        run one of ${PARTS} parts
  --since COMMIT  after a mend: run the files that have failed or not ended, the quick tier, the core, and the slow tests
                  near the changes since that commit
  WORD...         run only the files whose paths contain one of these
  --list          print the files, and run nothing`;

const { values, positionals } = readCommandLine(USAGE, {
  part: { type: 'string' },
  since: { type: 'string' },
  list: { type: 'boolean' },
});
if (values.part !== undefined && values.since !== undefined) refuse('--part cannot be combined with --since.');

const all = findTestFiles().filter((path) => !isLong(path));

const results = () =>
  readResults(RESULTS)
    .filter(({ path }) => existsSync(path))
    .map(requireTests);
const openFiles = () => results().filter(({ outcome }) => outcome === 'failed' || outcome === NOT_RUN);

function afterMend(commit) {
  const near = nearestTests({ tests: all, changed: changedSince(commit), ...readTree() });
  const due = new Set([...openFiles().map(({ path }) => path), ...CORE, ...near]);
  return all.filter((path) => due.has(path) || tierOf(path) === 'quick');
}

async function choose() {
  if (values.part !== undefined) return await partOf(all, { index: values.part, count: PARTS });
  return values.since === undefined ? all : afterMend(values.since);
}

const named = filterByWords(all, positionals);
const tests = (await choose()).filter((path) => named.includes(path));

if (values.list) for (const path of tests) console.log(path);
else {
  if (process.argv.length === 2) rmSync(RESULTS, { force: true });
  const commit = headCommit();
  console.log(`Running ${tests.length} of the ${all.length} test files on ${commit}.`);
  const status = await runFiles(tests, RESULTS, 'release');
  const open = openFiles().length;
  console.log(`${results().length - open} of the ${all.length} files have passed.`);
  if (open > 0) console.log(`After a mend, or to go on, run  npm run test:release -- --since ${commit}`);
  process.exitCode = printSummary(results(), Math.max(status, Math.sign(open)));
}
