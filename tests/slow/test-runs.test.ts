// Runs the scripts of the gate and of the release run, with the real vitest.config.ts, in a repository of a few tiny tests.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../support/scratch.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const testThat = (body: string): string => `
  import { existsSync, writeFileSync } from 'node:fs';
  import { test } from 'vitest';
  test('works', async () => { ${body} });`;
const PASSES = testThat('');
const FAILS = testThat(`throw new Error('always');`);
const FAILS_ONCE = testThat(`if (!existsSync('tmp/mark')) { writeFileSync('tmp/mark', ''); throw new Error('once'); }`);
const NEVER_ENDS = testThat('await new Promise(() => {});');

const [CORE, SIMULATION] = ['tests/e2e/core.test.ts', 'packages/store/wal/test/slow/seeds.test.ts'];

class Repository {
  readonly #home = scratchDirectory();

  constructor(tests: Readonly<Record<string, string>>) {
    for (const path of ['scripts', 'tests/support', 'vitest.config.ts', 'packages/cli/bin/package-folders.mjs'])
      cpSync(join(ROOT, path), join(this.#home, path), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(this.#home, 'node_modules'));
    this.#git('init');
    this.commit({
      '.gitignore': 'tmp\nnode_modules\n',
      'package.json': '{ "type": "module" }',
      'bench/README.md': '',
      'packages/store/wal/package.json': '{}',
      'packages/store/store/package.json': '{}',
      'packages/cli/bin/build-if-stale.mjs': 'export function buildIfStale() {}',
      'scripts/testing/core.mjs': `export const CORE = ['${CORE}'];`,
      [CORE]: PASSES,
      ...tests,
    });
  }

  commit(files: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.#home, path)), { recursive: true });
      writeFileSync(join(this.#home, path), text);
    }
    this.#git('add', '--all');
    this.#git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '--message=Change');
  }

  /** `ending` has the lines after the table of the dearest files. */
  run(command: string, env: NodeJS.ProcessEnv = {}): { status: number | null; output: string; ending: string[] } {
    const options = { cwd: this.#home, env: { ...process.env, ...env }, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, `scripts/${command}`.split(' '), options);
    const lines = stdout.trimEnd().split('\n');
    return { status, output: stdout + stderr, ending: lines.slice(lines.lastIndexOf('') + 1) };
  }

  #git(...words: string[]): void {
    execFileSync('git', words, { cwd: this.#home, stdio: 'ignore' });
  }
}

test('the gate runs each kind of file once, and reports a failed and a flaky one', () => {
  const repository = new Repository({
    [SIMULATION]: FAILS_ONCE,
    'tests/e2e/alone/wrong.test.ts': FAILS,
    'tests/release/other.test.ts': FAILS,
  });
  const { status, output, ending } = repository.run('test-gate.mjs');
  expect({ status, ending }, output).toEqual({
    status: 1,
    ending: [
      `first failure in ${SIMULATION}: works: once`,
      'first failure in tests/e2e/alone/wrong.test.ts: works: always',
      `flaky: ${SIMULATION}`,
      'failed: tests/e2e/alone/wrong.test.ts',
      '2 passed, 1 failed',
    ],
  });
});

test('the gate fails if its time is up before the core has run, and starts no further file', () => {
  const repository = new Repository({ [CORE]: NEVER_ENDS, 'tests/e2e/alone/late.test.ts': NEVER_ENDS });
  const { status, output, ending } = repository.run('test-gate.mjs', { TESTS_STOP_AT: '0' });
  expect({ status, ending }, output).toEqual({
    status: 1,
    ending: ['not run: tests/e2e/alone/late.test.ts', `not run: ${CORE}`, '0 passed, 1 failed'],
  });
});

test('after a mend the release run repeats the failed files, the quick tier, the core and the tests near the change', () => {
  const [quick, needy] = ['packages/store/store/test/quick.test.ts', 'tests/release/needy.test.ts'];
  const repository = new Repository({
    [quick]: PASSES,
    [SIMULATION]: PASSES,
    [needy]: PASSES.replace('test(', `test.runIf(existsSync('program'))(`),
    'tests/release/far.test.ts': PASSES,
    'tests/long/endless.test.ts': NEVER_ENDS,
  });
  const first = repository.run('test-release.mjs');
  expect(first.ending.slice(-2), first.output).toEqual([`failed: ${needy}`, '4 passed, 1 failed']);
  const [since] = /--since \w+/.exec(first.output)!;

  repository.commit({ program: '', 'packages/store/wal/src/log.ts': '' });
  expect(repository.run(`test-release.mjs ${since} --list`).ending).toEqual([quick, SIMULATION, CORE, needy]);
  expect(repository.run(`test-release.mjs ${since}`)).toMatchObject({ status: 0, ending: ['5 passed, 0 failed'] });
});
