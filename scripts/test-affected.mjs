// Builds, and runs the quick tests that a change can affect, and the slower ones that prove the changed folders.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { buildIfStale } from '../packages/cli/bin/build-if-stale.mjs';
import { affectedTests, nearestTests } from './testing/affected.mjs';
import { WEIGHT_PER_MINUTE } from './testing/budget.mjs';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { tierOf } from './testing/tiers.mjs';
import { readWeights, weightOfAll } from './testing/weights.mjs';

const USAGE = `npm run test:affected -- [FILE...] [--since COMMIT] [--quick | --wide] [--list] [--workers N]

Runs the quick tests that a change can affect, the changed test files, and the files that scripts/testing/proofs.mjs
names for the changed folders.

  FILE...         the changed files (default: those that differ from --since, and new ones)
  --since COMMIT  compare with the point where this branch left that commit (default: HEAD)
  --quick         run only tests of the quick tier
  --wide          run every file of the gate that the change can affect
  --list          print the test files, and run nothing
  --workers N     number of test files at once

Examples
  npm run test:affected
  npm run test:affected -- --since main --quick`;

function git(command, ...words) {
  const { status, stdout, stderr } = spawnSync('git', [command, '-z', ...words], { encoding: 'utf8' });
  return status === 0 ? stdout.split('\0').slice(0, -1) : refuse(stderr?.split('\n')[0] ?? 'git is not installed');
}

function findTests({ since = 'HEAD', quick, wide }, named) {
  if (quick && wide) refuse('--quick cannot be combined with --wide.');
  const added = git('ls-files', '--others', '--exclude-standard');
  const changed =
    named.length > 0
      ? git('ls-files', '--cached', '--others', '--exclude-standard', '--error-unmatch', '--', ...named)
      : [...git('diff', '--name-only', '--no-renames', '--merge-base', since), ...added];
  const files = [...git('ls-files'), ...added].filter((file) => existsSync(file));
  const tiers = quick ? ['quick'] : ['quick', 'gate'];
  const read = (file) => readFileSync(file, 'utf8');
  return (wide ? affectedTests : nearestTests)({ changed, files, read }).filter((test) => tiers.includes(tierOf(test)));
}

function run(tests, workers) {
  if (tests.length === 0) {
    console.log('No test file is chosen.');
    return 0;
  }
  const minutes = Math.ceil(weightOfAll(tests, readWeights()) / WEIGHT_PER_MINUTE);
  console.log(`Running ${tests.length} test files, which take about ${minutes} min on two idle processors.`);
  buildIfStale(process.cwd());
  const words = ['scripts/run-tests.mjs', 'affected', ...(workers === undefined ? [] : [`--maxWorkers=${workers}`]), ...tests];
  return spawnSync(process.execPath, words, { stdio: 'inherit' }).status ?? 1;
}

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const options = { since: string, workers: string, quick: boolean, wide: boolean, list: boolean };
const { values, positionals } = readCommandLine(USAGE, options);
if (values.list) console.log(findTests(values, positionals).join('\n'));
else process.exitCode = run(findTests(values, positionals), values.workers);
