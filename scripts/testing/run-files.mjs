// Builds, and runs chosen test files of any tier.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { buildIfStale } from '../../packages/cli/bin/build-if-stale.mjs';
import { appendResults, NOT_RUN } from './results.mjs';
import { tierOf } from './tiers.mjs';

const RUN_TESTS = fileURLToPath(new URL('../run-tests.mjs', import.meta.url));

async function run(suite, tests, { words = [], env } = {}) {
  if (tests.length === 0) return true;
  const child = spawn(process.execPath, [RUN_TESTS, suite, '--passWithNoTests', ...words, ...tests], {
    stdio: 'inherit',
    env: { ...process.env, ...env },
  });
  process.once('exit', () => child.kill());
  const [status] = await once(child, 'exit');
  return status === 0;
}

/**
 * @param resultsFile the results are added to it
 * @param mode of vitest.config.ts, for the tiers gate and release; `search` also runs the quick tier
 * @returns the exit code
 */
export async function runFiles(tests, resultsFile, mode = 'built') {
  appendResults(
    resultsFile,
    tests.map((path) => ({ path, outcome: NOT_RUN })),
  );
  process.env.TESTS_RESULTS = resultsFile;
  // Without a handler this signal would skip the listeners of `exit`, and leave the tests running.
  process.once('SIGTERM', () => process.exit(143));
  buildIfStale(process.cwd());
  const { quick = [], gate = [], release = [], long = [], systemd = [] } = Object.groupBy(tests, tierOf);
  const [first, slow] = mode === 'search' ? [[], [...quick, ...gate, ...release]] : [quick, [...gate, ...release]];
  // Simulations cannot fail by being slow. With the lowest priority they use the time in which the tests with real processes wait.
  const simulating = { words: [`--maxWorkers=${availableParallelism()}`], env: { TESTS_NICE: '19' } };
  const passed = [
    await run('quick', first),
    ...(await Promise.all([run(`${mode}:pure:virtual`, slow, simulating), run(`${mode}:mocked:isolated:unit:real:alone`, slow)])),
    await run('built', long),
    await run('systemd', systemd),
  ];
  return passed.every(Boolean) ? 0 : 1;
}
