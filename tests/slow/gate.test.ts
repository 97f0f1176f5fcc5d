// Runs .ci/run with stand-ins for npm, the suites and the installers. They record their calls, and fail where a test says so.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { CORE } from '../../scripts/testing/core.mjs';
import { findTestFiles } from '../../scripts/testing/test-files.mjs';
import { tierOf } from '../../scripts/testing/tiers.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** `call NAME` records a step and fails if $FAILING names it. `suite NAME` also writes the result of one test. */
const STEPS = `
call() { echo "$1" >> calls; [ "$1" != "$FAILING" ]; }
suite() {
  call "$1" && outcome='"passed", "passedTests": 1, "failedTests": 0' || outcome='"failed", "passedTests": 0, "failedTests": 1'
  echo "{ \\"path\\": \\"$1\\", \\"outcome\\": $outcome }" >> "$TESTS_RESULTS"
  [ "$1" != "$FAILING" ]
}`;

/** `npm` runs the real scripts of package.json. */
const STAND_INS = {
  npm: `
    script() { sh -c "$('${process.execPath}' -p "require('./package.json').scripts['$1']") $2"; }
    if [ "$1" = cit ]; then call "cit, ignore-scripts=$npm_config_ignore_scripts" && script test; else script "$2" "$4"; fi`,
  node: `
    case $1 in
      scripts/build.mjs) call build ;;
      scripts/run-tests.mjs) suite "$2" ;;
      scripts/test-gate.mjs) shift; suite "$(echo slow "$@")" ;;
      scripts/sum-results.mjs) exec '${process.execPath}' "$@" ;;
    esac`,
  npx: 'call types',
  biome: 'call lint',
  knip: 'call knip',
  micromamba: '',
  ntfy: '',
  postgres: '',
  reknit: '',
  dpkg: 'exit 1',
  'apt-get': 'call "apt-get $1"',
  rclone: 'echo --auth-key',
};

interface Run {
  readonly status: number | null;
  readonly lastLine: string | undefined;
  readonly calls: readonly string[];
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
  return { status, lastLine: lines(stdout).at(-1), calls: lines(read('calls')).filter(Boolean) };
}

/** The files that a script lists for this checkout. */
const listed = (script: string, ...words: string[]): string[] =>
  execFileSync(process.execPath, [`scripts/${script}.mjs`, '--list', ...words], { cwd: ROOT, encoding: 'utf8' }).match(
    /\S+\.test\.ts$/gm,
  ) ?? [];

test('the gate calls npm cit without install scripts, and runs the linters, the type check and the chosen slow tests', () => {
  const run = runGate('', 'bash .ci/run --part 3');
  expect(run).toMatchObject({ status: 0, lastLine: '2 passed, 0 failed' });
  expect(run.calls).toEqual(
    expect.arrayContaining(['cit, ignore-scripts=true', 'lint', 'knip', 'types', 'apt-get install', 'slow --part 3']),
  );
});

test('the core and the parts of the gate hold each of its files once', () => {
  const parts = Array.from({ length: 8 }, (_, at) => listed('test-gate', 'part', '--part', `${at + 1}`));
  expect([...CORE, ...parts.flat()].sort()).toEqual(findTestFiles().filter((path) => tierOf(path) === 'gate'));
});

test('the parts of the release run and the long tests hold each test file once', () => {
  const parts = ['1', '2', '3', '4'].flatMap((part) => listed('test-release', '--part', part));
  expect([...parts, ...listed('test-long', 'tests/long/', 'tests/systemd/')].sort()).toEqual(findTestFiles());
});

test('the long run has the tests that draw their cases, also through a helper, and no other short test', () => {
  const files = listed('test-long');
  expect(files).toEqual(
    expect.arrayContaining(['packages/simulator/test/slow/cluster/swarm.raft.test.ts', 'bench/test/calls.test.ts']),
  );
  expect(files).not.toContain('tests/docs/links.test.ts');
});

test.each([['--al'], ['--part', '0'], ['--part', '9'], ['cor']])('the gate refuses %s', (...words) => {
  expect(spawnSync(process.execPath, ['scripts/test-gate.mjs', '--list', ...words], { cwd: ROOT }).status).toBe(2);
});

test('the sample of the mutants and their rest are all of them', () => {
  const mutants = (...words: string[]): string[] =>
    execFileSync(process.execPath, ['scripts/mutation-tests.mjs', '--list', ...words], { cwd: ROOT, encoding: 'utf8' })
      .trimEnd()
      .split('\n\n');
  expect([...mutants('--sample'), ...mutants('--rest')].sort()).toEqual(mutants().sort());
});

test.each(['lint', 'knip', 'types', 'quick', 'apt-get install', 'slow'])(
  'a failure of %s fails the gate and skips no test',
  (step) => {
    const run = runGate(step);
    expect(run).toMatchObject({ status: 1, lastLine: expect.stringMatching(/^[1-9]\d* passed, 1 failed$/) });
    expect(run.calls).toEqual(expect.arrayContaining(['quick', 'slow']));
  },
);

test('a program that is missing after the installation fails the gate', () => {
  const run = runGate('', 'POSTGRES_17_BIN=$PWD/none/bin bash .ci/run');
  expect(run).toMatchObject({ status: 1, lastLine: expect.stringMatching(/^[1-9]\d* passed, 1 failed$/) });
});

test('the gate runs no test if the build fails', () => {
  expect(runGate('build')).toMatchObject({ status: 1, lastLine: '0 passed, 1 failed' });
});
