// Runs .ci/run with stand-ins for npm, the suites and the installers. They record their calls, and fail where a test says so.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { createVitest } from 'vitest/node';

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
      scripts/run-tests.mjs) suite "$2" ;;
      scripts/mutation-tests.mjs) suite "mutation\${2#-}" ;;
      scripts/sum-results.mjs) exec '${process.execPath}' "$@" ;;
    esac`,
  tsc: 'call build',
  biome: 'call lint',
  knip: '',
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
  readonly calls: readonly string[];
}

function runGate(failing: string = '', command: string = 'bash .ci/run'): Run {
  const home = mkdtempSync(join(tmpdir(), 'reknit-gate-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  for (const path of ['.ci/run', 'package.json', 'scripts/sum-results.mjs', 'scripts/testing/results.mjs'])
    cpSync(join(ROOT, path), join(home, path));
  mkdirSync(join(home, 'bin'));
  for (const [name, text] of Object.entries(STAND_INS))
    writeFileSync(join(home, 'bin', name), `#!/bin/sh${STEPS}\n${text}\n`, { mode: 0o755 });
  const env = { PATH: `${home}/bin:${process.env.PATH}`, FAILING: failing, POSTGRES_17_BIN: `${home}/bin` };
  const { status, stdout } = spawnSync('sh', ['-c', command], { cwd: home, env, encoding: 'utf8' });
  const lines = (text: string): string[] => text.trimEnd().split('\n');
  return { status, lastLine: lines(stdout).at(-1), calls: lines(readFileSync(join(home, 'calls'), 'utf8')) };
}

const testSteps = ({ calls }: Run): string[] => calls.filter((call) => !/^(cit|apt-get|build|lint)/.test(call)).sort();

async function filesOf(suite: string): Promise<string[]> {
  const [mode, ...project] = suite.split(':');
  const vitest = await createVitest('test', { root: ROOT, mode, project, watch: false });
  try {
    return (await vitest.globTestSpecifications()).map(({ moduleId }) => relative(ROOT, moduleId));
  } finally {
    await vitest.close();
  }
}

test('the gate calls npm cit without install scripts, and with test:release it runs every test file and mutant exactly once', async () => {
  const run = runGate();
  const steps = [...testSteps(run), ...testSteps(runGate('', 'npm run test:release'))];
  expect(run).toMatchObject({ status: 0, lastLine: `${testSteps(run).length} passed, 0 failed` });
  expect(run.calls).toEqual(expect.arrayContaining(['cit, ignore-scripts=true', 'lint', 'apt-get install']));

  const files: string[] = [];
  for (const suite of steps.filter((step) => !step.startsWith('mutation'))) files.push(...(await filesOf(suite)));
  const listing = ['ls-files', '--cached', '--others', '--exclude-standard', '*.test.ts', ':!tests/systemd'];
  expect(files.sort()).toEqual(execFileSync('git', listing, { cwd: ROOT, encoding: 'utf8' }).trimEnd().split('\n').sort());

  const mutants = (...words: string[]): string[] =>
    execFileSync(process.execPath, ['scripts/mutation-tests.mjs', '--list', ...words], { cwd: ROOT, encoding: 'utf8' })
      .trimEnd()
      .split('\n\n');
  const flags = steps.filter((step) => step.startsWith('mutation')).map((step) => step.replace('mutation', '-'));
  expect(flags.flatMap((flag) => mutants(flag)).sort()).toEqual(mutants().sort());
});

test.each(['lint', 'quick', 'apt-get install', 'gate:pure:virtual', 'gate:mocked:isolated:real:alone'])(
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
