// Measures test files beside the reference, and writes their weights to tests/weights.json.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildIfStale } from '../packages/cli/bin/build-if-stale.mjs';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { RESULTS, readResults } from './testing/results.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { tierOf } from './testing/tiers.mjs';
import { REFERENCE, readWeights, weigh, writeWeights } from './testing/weights.mjs';

const USAGE = `npm run test:weights -- [FILE... | --last-run]

Runs the test files that have no weight, or those that are named, and records their weights. Run nothing else meanwhile.
It also removes the weights of files that are gone.

  --last-run  run nothing, and record the files that passed in the last run of .ci/run`;

function measure(paths) {
  buildIfStale(process.cwd());
  const tiers = new Set(paths.map(tierOf));
  for (const tier of tiers) {
    rmSync(join(RESULTS, `${tier}.json`), { force: true });
    const words = ['scripts/run-tests.mjs', tier, ...paths.filter((path) => tierOf(path) === tier)];
    spawnSync(process.execPath, words, { stdio: 'inherit', env: { ...process.env, CI: 'true' } });
  }
  return readResults(RESULTS, [...tiers]);
}

const { values, positionals } = readCommandLine(USAGE, { 'last-run': { type: 'boolean' } });
const tests = findTestFiles();
const weights = Object.fromEntries(Object.entries(readWeights()).filter(([path]) => existsSync(path)));
const unknown = positionals.find((path) => !tests.includes(path));
if (unknown !== undefined) refuse(`${unknown} is not a test file. Give its path from the root of the checkout.`);

const wanted = values['last-run'] ? [] : positionals.length > 0 ? positionals : tests.filter((path) => !(path in weights));
const results = values['last-run'] ? readResults(RESULTS) : wanted.length > 0 ? measure([REFERENCE, ...wanted]) : undefined;
const passed = results?.filter(({ path, outcome }) => outcome === 'passed' && tests.includes(path));
if (passed?.every(({ path }) => path !== REFERENCE)) refuse(`The run has no pass of the reference, ${REFERENCE}.`);
const measured = passed === undefined ? {} : weigh(passed);
writeWeights({ ...weights, ...measured });

for (const path of wanted) console.log(`${path}: ${measured[path] ?? 'not weighed, because it did not pass'}`);
console.log(`${Object.keys(measured).length} weights were recorded.`);
process.exitCode = wanted.every((path) => path in measured) ? 0 : 1;
