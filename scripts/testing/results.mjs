// The results of test files: where they are kept, and the table of the dearest ones.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const RESULTS = 'tmp/test-results';
const ROWS = 20;

export function readResults(folder) {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.json')) : [];
  return names.flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')).files);
}

export const sumOf = (files, field) => files.reduce((total, file) => total + (file[field] ?? 0), 0);

/** A file costs a worker for its wall time or the processors for its CPU time. Simulations wait only for a processor. */
export const costOf = ({ seconds = 0, cpuSeconds = 0, group }) =>
  group === 'pure' || group === 'virtual' ? cpuSeconds : Math.max(seconds, cpuSeconds);

export function printDearest(files) {
  const cell = (seconds) => (seconds?.toFixed(1) ?? '-').padStart(8);
  const dearest = files.toSorted((left, right) => costOf(right) - costOf(left)).slice(0, ROWS);
  console.log('\n  wall s   CPU s  dearest files');
  for (const { seconds, cpuSeconds, path } of dearest) console.log(`${cell(seconds)}${cell(cpuSeconds)}  ${path}`);
  console.log(`${cell(sumOf(files, 'seconds'))}${cell(sumOf(files, 'cpuSeconds'))}  all ${files.length} files\n`);
}
