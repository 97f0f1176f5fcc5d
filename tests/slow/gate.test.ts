// Runs .ci/run with stand-ins for npm, the suites and the installers. They record their calls, and fail where a test says so.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { createVitest } from 'vitest/node';
import { tierOf } from '../../scripts/testing/tiers.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** `call NAME` records a step and fails if $FAILING names it. `suite NAME` also writes the result of one test. */
const STEPS = `
call() { echo "$1" >> calls; [ "$1" != "$FAILING" ]; }
suite() {
  call "$1" && outcome='"passed", "passedTests": 1, "failedTests": 0' || outcome='"failed", "passedTests": 0, "failedTests": 1'
  mkdir -p tmp/test-results
  echo "{ \\"files\\": [{ \\"path\\": \\"$1\\", \\"outcome\\": $outcome }] }" > "tmp/test-results/$1.json"
  [ "$1" != "$FAILING" ]
}`;

/** `npm` runs the real scripts of package.json. */
const STAND_INS = {
  npm: `
    script() { sh -c "$('${process.execPath}' -p "require('./package.json').scripts['$1']") $2"; }
    if [ "$1" = cit ]; then call "cit, ignore-scripts=$npm_config_ignore_scripts" && script test; else script "$2" "$4"; fi`,
  node: `
    case $1 in
      scripts/run-tests.mjs) name=$2; shift 2; echo "$*" > "$name.words"; suite "$name" ;;
      scripts/gate-files.mjs) cd '${ROOT}' && exec '${process.execPath}' "$@" ;;
      scripts/sum-results.mjs) exec '${process.execPath}' "$@" ;;
    esac`,
  tsc: 'call build',
  biome: 'call lint',
  knip: 'call knip',
  micromamba: '',
  postgres: '',
  reknit: '',
  dpkg: 'exit 1',
  'apt-get': 'call "apt-get $1"',
  rclone: 'echo --auth-key',
};

interface Run {
  readonly status: number | null;
  readonly lastLine: string | undefined;
  readonly output: string;
  readonly calls: readonly string[];
  /** The arguments of a suite. */
  wordsOf(suite: string): string[];
}

function runGate(failing: string = '', command: string = 'bash .ci/run'): Run {
  const home = mkdtempSync(join(tmpdir(), 'reknit-gate-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  for (const path of ['.ci/run', 'package.json', 'scripts/sum-results.mjs', 'scripts/testing/results.mjs'])
    cpSync(join(ROOT, path), join(home, path));
  mkdirSync(join(home, 'tests/owners'), { recursive: true });
  writeFileSync(join(home, 'tests/owners/install.sh'), '');
  mkdirSync(join(home, 'bin'));
  for (const [name, text] of Object.entries(STAND_INS))
    writeFileSync(join(home, 'bin', name), `#!/bin/sh${STEPS}\n${text}\n`, { mode: 0o755 });
  const env = { PATH: `${home}/bin:${process.env.PATH}`, FAILING: failing, POSTGRES_17_BIN: `${home}/bin` };
  const { status, stdout } = spawnSync('sh', ['-c', command], { cwd: home, env, encoding: 'utf8' });
  const lines = (text: string): string[] => text.trimEnd().split('\n');
  const read = (name: string): string => (existsSync(join(home, name)) ? readFileSync(join(home, name), 'utf8') : '');
  const wordsOf = (suite: string): string[] => read(`${suite}.words`).trim().split(' ');
  return { status, output: stdout, lastLine: lines(stdout).at(-1), calls: lines(read('calls')).filter(Boolean), wordsOf };
}

const testSteps = ({ calls }: Run): string[] => calls.filter((call) => !/^(cit|apt-get|build|lint|knip)/.test(call)).sort();

/** The files that vitest finds for the suites of a run. */
async function filesOf(run: Run): Promise<string[]> {
  const files: string[] = [];
  for (const suite of testSteps(run)) {
    const [mode, ...project] = suite.split(':');
    const filters = run.wordsOf(suite).filter((word) => word.endsWith('.test.ts'));
    const vitest = await createVitest({ root: ROOT, mode, project, watch: false });
    try {
      files.push(...(await vitest.globTestSpecifications(filters)).map(({ moduleId }) => relative(ROOT, moduleId)));
    } finally {
      await vitest.close();
    }
  }
  return files.sort();
}

const filesOfTiers = (...tiers: string[]): string[] =>
  execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.test.ts'], { cwd: ROOT, encoding: 'utf8' })
    .trimEnd()
    .split('\n')
    .filter((path) => tiers.includes(tierOf(path)))
    .sort();

test('the gate calls npm cit without install scripts, and runs the linters and the other tests', () => {
  const run = runGate();
  expect(run).toMatchObject({ status: 0, lastLine: '3 passed, 0 failed' });
  expect(run.calls).toEqual(expect.arrayContaining(['cit, ignore-scripts=true', 'lint', 'knip', 'apt-get install']));
});

test('the gate runs the quick tier and what --list prints, and counts the files that were not drawn', async () => {
  const list = runGate('', 'bash .ci/run --list');
  expect(list).toMatchObject({ status: 0, calls: [] });
  const run = runGate();
  const files = await filesOf(run);
  expect(files).toEqual([...filesOfTiers('quick'), ...list.output.match(/\S+\.test\.ts$/gm)!].sort());
  const leftOut = filesOfTiers('quick', 'gate').length - files.length;
  expect(leftOut).toBeGreaterThan(0);
  expect(run.output).toContain(`; ${leftOut} files were not drawn\n`);
});

test('with --all the gate runs each of its files once', async () => {
  const run = runGate('', 'bash .ci/run --all');
  expect(await filesOf(run)).toEqual(filesOfTiers('quick', 'gate'));
  expect(run.output).toContain('; 0 files were not drawn\n');
});

test('the gate refuses an unknown argument, and runs nothing', () => {
  expect(runGate('', 'bash .ci/run --al')).toMatchObject({ status: 2, calls: [] });
});

test('the sample of the mutants and their rest are all of them', () => {
  const mutants = (...words: string[]): string[] =>
    execFileSync(process.execPath, ['scripts/mutation-tests.mjs', '--list', ...words], { cwd: ROOT, encoding: 'utf8' })
      .trimEnd()
      .split('\n\n');
  expect([...mutants('--sample'), ...mutants('--rest')].sort()).toEqual(mutants().sort());
});

test.each(['lint', 'knip', 'quick', 'apt-get install', 'gate:pure:virtual', 'gate:mocked:isolated:real:alone'])(
  'a failure of %s fails the gate and skips no test',
  (step) => {
    const run = runGate(step);
    expect(run).toMatchObject({ status: 1, lastLine: expect.stringMatching(/^[1-9]\d* passed, 1 failed$/) });
    expect(testSteps(run)).toEqual(testSteps(runGate()));
  },
);

test('a program that is missing after the installation fails the gate', () => {
  const run = runGate('', 'POSTGRES_17_BIN=$PWD/none/bin bash .ci/run');
  expect(run).toMatchObject({ status: 1, lastLine: expect.stringMatching(/^[1-9]\d* passed, 1 failed$/) });
});

test('the gate runs no test if the build fails', () => {
  expect(runGate('build')).toMatchObject({ status: 1, lastLine: '0 passed, 1 failed' });
});
