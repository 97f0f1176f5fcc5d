// Chooses and runs the slow tests of .ci/run.
import { rmSync } from 'node:fs';
import { changedByLast, changedSince, countCommits, readTree } from './testing/checkout.mjs';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { CORE } from './testing/core.mjs';
import { limitTests, nearestTests } from './testing/nearest.mjs';
import { partOf } from './testing/parts.mjs';
import { printSummary, readResults } from './testing/results.mjs';
import { runFiles } from './testing/run-files.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { tierOf } from './testing/tiers.mjs';

/** A part takes about twelve minutes on two processors. */
const PARTS = 8;
/** A fresh clone does not know which commits were pushed together, so this many count as new. */
const RECENT_COMMITS = 60;
/** These take about fifteen minutes, even if every package has changed. */
const CHANGED_MAX = { inPackages: 50, spanning: 20 };

const USAGE = `npm run test:gate -- [core] [changed] [part] [--part N | --all] [--list]

Runs the slow tests of the gate, or only the named sets of them. A file belongs to the first set that has it.

  core      the files of scripts/testing/core.mjs
  part      one of the ${PARTS} parts of the other files; the parts take turns from commit to commit
  changed   the ${CHANGED_MAX.inPackages + CHANGED_MAX.spanning} files nearest to the uncommitted changes and the last ${RECENT_COMMITS} commits

  --part N  take this part
  --all     take all parts
  --list    print the files, and run nothing`;

const { values, positionals } = readCommandLine(USAGE, {
  part: { type: 'string' },
  all: { type: 'boolean' },
  list: { type: 'boolean' },
});
if (values.all && values.part !== undefined) refuse('--all cannot be combined with --part.');
const unknown = positionals.find((name) => !['core', 'part', 'changed'].includes(name));
if (unknown !== undefined) refuse(`There is no set "${unknown}". Name core, part or changed.`);

const others = findTestFiles().filter((path) => tierOf(path) === 'gate' && !CORE.includes(path));
const index = values.part ?? (countCommits() % PARTS) + 1;
const part = values.all ? others : await partOf(others, { index, count: PARTS });
const near = nearestTests({
  tests: others.filter((path) => !part.includes(path)),
  changed: [...changedSince('HEAD'), ...changedByLast(RECENT_COMMITS)],
  ...readTree(),
});
const changed = limitTests(near, CHANGED_MAX);
const sets = Object.entries({ core: CORE, part, changed }).filter(
  ([name]) => positionals.length === 0 || positionals.includes(name),
);
const tests = sets.flatMap(([, paths]) => paths);

if (values.list) for (const [name, paths] of sets) for (const path of paths) console.log(`${name.padEnd(8)}${path}`);
console.log(
  `${tests.length} files are chosen. The core has ${CORE.length}, ${values.all ? 'all parts have' : `part ${index} of ${PARTS} has`} ${part.length}, ` +
    `and the changes add ${changed.length} of the ${near.length} that are near them.`,
);
if (!values.list) {
  // .ci/run names its own file, and sums up after its other steps.
  const { TESTS_RESULTS: shared } = process.env;
  const resultsFile = shared ?? 'tmp/gate.jsonl';
  if (shared === undefined) rmSync(resultsFile, { force: true });
  const status = await runFiles(tests, resultsFile);
  process.exitCode = shared === undefined ? printSummary(readResults(resultsFile), status) : status;
}
