// Writes tests/durations.json, which orders the queue of test files, from the results of the last run with CI set.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { costOf, RESULTS, readResults } from './testing/results.mjs';

const FILE = 'tests/durations.json';
/** The order of shorter files does not matter. */
const SECONDS_MIN = 10;

const measured = readResults(RESULTS).filter(({ outcome }) => outcome === 'passed');
if (measured.length === 0) throw new Error(`${RESULTS} has no results; run .ci/run first`);
const seconds = JSON.parse(readFileSync(FILE, 'utf8'));
for (const file of measured) seconds[file.path] = Math.round(costOf(file));
const kept = Object.entries(seconds).filter(([path, cost]) => cost >= SECONDS_MIN && existsSync(path));
writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(kept.sort()), undefined, 2)}\n`);
