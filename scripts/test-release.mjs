// Runs every test file of every tier at its full size, with new seeds. It goes on where an earlier run of the same state ended.
import { resolve } from 'node:path';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { LEDGER, Ledger, SAVED } from './testing/ledger.mjs';
import { failedTestsOf, printTrouble, sumOf } from './testing/results.mjs';
import { runSuite } from './testing/suite.mjs';
import { tierOf } from './testing/tiers.mjs';

const USAGE = `npm run test:release -- [PART...] [--list] [--fresh] [--save]

Runs the test files that have not passed for this state of the product. Stop it at any time, and run it again to go on.
A changed test runs again by itself, and a changed product runs everything again. The record is ${LEDGER}.

  PART...  for now, run only the files whose paths contain one of these
  --list   print the files that would run, and run nothing
  --fresh  forget the record, and draw new seeds
  --save   write the results so far to ${SAVED}, and run nothing; a checkout without a record goes on from there

Exit code: 0 every file of every tier has passed, 1 a file has failed, 2 wrong usage, 3 none has failed, but some have not run.`;

const TIERS = ['quick', 'gate', 'release', 'systemd'];

const { values, positionals } = readCommandLine(USAGE, {
  list: { type: 'boolean' },
  fresh: { type: 'boolean' },
  save: { type: 'boolean' },
});
const ledger = new Ledger({ isFresh: values.fresh === true });
const unmatched = positionals.find((part) => !ledger.tests.some((test) => test.includes(part)));
if (unmatched !== undefined) refuse(`No test file has "${unmatched}" in its path.`);

const hasPassed = (test) => ['passed', 'flaky'].includes(ledger.resultOf(test)?.outcome);
const isWanted = (test) => positionals.length === 0 || positionals.some((part) => test.includes(part));
const due = ledger.tests.filter((test) => isWanted(test) && !hasPassed(test));

function record(file) {
  // A test skips itself without its program. A file of such tests has shown nothing.
  const isEmpty = file.outcome === 'passed' && file.passedTests === 0;
  const result = isEmpty
    ? { ...file, outcome: 'failed', firstFailure: 'no test ran; CONTRIBUTING.md lists what it needs' }
    : file;
  if (!ledger.record(result)) console.log(`not recorded, because it or the product was edited meanwhile: ${file.path}`);
}

async function runTier(tier, tests) {
  console.log(`== ${tier}: ${tests.length} files`);
  const recorded = new Map();
  const onFile = (file) => {
    if (recorded.get(file.path) !== file.outcome) record(file);
    recorded.set(file.path, file.outcome);
  };
  const { files, looseErrors } = await runSuite(tier, { only: tests.map((test) => resolve(test)), onFile });
  // Such an error may belong to any of the files, so none of them counts as passed.
  const doubted = { outcome: 'failed', firstFailure: 'an error outside the tests occurred in its run' };
  for (const file of files) onFile(looseErrors > 0 && file.outcome === 'passed' ? { ...file, ...doubted } : file);
}

/** @returns the exit code */
function summarise() {
  const results = ledger.tests.flatMap((test) => ledger.resultOf(test) ?? []);
  const [failed, open] = [failedTestsOf(results), ledger.tests.length - results.length];
  printTrouble(results);
  console.log(
    `${results.length} of ${ledger.tests.length} files have run on product ${ledger.product}, with TESTS_SEED=${ledger.seed}`,
  );
  console.log(`${sumOf(results, 'passedTests')} passed, ${failed} failed${open > 0 ? `, ${open} files not run` : ''}`);
  if (failed === 0 && open === 0) ledger.finish();
  return failed > 0 ? 1 : open > 0 ? 3 : 0;
}

if (values.list) for (const test of due) console.log(test);
else if (values.save) console.log(`Saved the results of ${ledger.save()} of ${ledger.tests.length} files in ${SAVED}.`);
else {
  ledger.begin();
  Object.assign(process.env, { REKNIT_TESTS: 'long', TESTS_SEED: `${ledger.seed}` });
  console.log(`${due.length} of ${ledger.tests.length} files will run, with TESTS_SEED=${ledger.seed}.`);
  for (const tier of TIERS) {
    const tests = due.filter((test) => tierOf(test) === tier);
    if (tests.length > 0) await runTier(tier, tests);
  }
  // What a test left open must not keep the run from ending.
  process.exit(summarise());
}
