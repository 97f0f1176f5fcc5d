// Builds, and runs the tests of the quick tier and the gate that a change can affect.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { buildIfStale } from '../packages/cli/bin/build-if-stale.mjs';
import { affectedTests } from './testing/affected.mjs';
import { readCommandLine, refuse } from './testing/command-line.mjs';
import { tierOf } from './testing/tiers.mjs';

const USAGE = `npm run test:affected -- [FILE...] [--since COMMIT] [--quick] [--list] [--workers N]

  FILE...         the changed files (default: those that differ from --since, and new ones)
  --since COMMIT  compare with the point where this branch left that commit (default: HEAD)
  --quick         run only tests of the quick tier
  --list          print the test files, and run nothing
  --workers N     number of test files at once

Examples
  npm run test:affected
  npm run test:affected -- --since main --quick`;

function git(command, ...words) {
  const { status, stdout, stderr } = spawnSync('git', [command, '-z', ...words], { encoding: 'utf8' });
  return status === 0 ? stdout.split('\0').slice(0, -1) : refuse(stderr?.split('\n')[0] ?? 'git is not installed');
}

function findTests({ since = 'HEAD', quick }, named) {
  const added = git('ls-files', '--others', '--exclude-standard');
  const changed =
    named.length > 0
      ? git('ls-files', '--cached', '--others', '--exclude-standard', '--error-unmatch', '--', ...named)
      : [...git('diff', '--name-only', '--no-renames', '--merge-base', since), ...added];
  const files = [...git('ls-files'), ...added].filter((file) => existsSync(file));
  const tiers = quick ? ['quick'] : ['quick', 'gate'];
  const read = (file) => readFileSync(file, 'utf8');
  return affectedTests({ changed, files, read }).filter((test) => tiers.includes(tierOf(test)));
}

function run(tests, workers) {
  console.log(`The change can affect ${tests.length} test files.`);
  if (tests.length === 0) return 0;
  buildIfStale(process.cwd());
  const words = ['scripts/run-tests.mjs', 'affected', ...(workers === undefined ? [] : [`--maxWorkers=${workers}`]), ...tests];
  return spawnSync(process.execPath, words, { stdio: 'inherit' }).status ?? 1;
}

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const { values, positionals } = readCommandLine(USAGE, { since: string, workers: string, quick: boolean, list: boolean });
if (values.list) console.log(findTests(values, positionals).join('\n'));
else process.exitCode = run(findTests(values, positionals), values.workers);
