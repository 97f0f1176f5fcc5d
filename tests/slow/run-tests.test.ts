import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

const scriptOf = (name: string): string => fileURLToPath(new URL(`../../scripts/${name}.mjs`, import.meta.url));

const RESULTS = 'tmp/results.jsonl';

/** With `--globals` they import nothing, and so need no node_modules. Each flaky one fails until its mark is there. */
const PASSING = `test('passes', () => {}); test('passes too', () => {});`;
const FAILING = `test('passes', () => {}); test('fails', () => { throw new Error('always'); });`;
const failingOnce = (failure: string): string => `
  import { existsSync, writeFileSync } from 'node:fs';
  test('passes when it is repeated', async () => {
    const mark = import.meta.filename + '.mark';
    if (existsSync(mark)) return;
    writeFileSync(mark, '');
    ${failure}
  });`;

interface Ended {
  readonly status: number | null;
  readonly lines: readonly string[];
}

describe('a suite whose results are kept', () => {
  let project: string;

  const run = (script: string, words: readonly string[], env: NodeJS.ProcessEnv = {}): Ended => {
    const { status, stdout } = spawnSync(process.execPath, [scriptOf(script), ...words], {
      cwd: project,
      env: { ...process.env, ...env },
      encoding: 'utf8',
    });
    return { status, lines: stdout.trimEnd().split('\n') };
  };
  const suite = (filter: string, env: NodeJS.ProcessEnv = { TESTS_RESULTS: RESULTS }): Ended => {
    rmSync(join(project, RESULTS), { force: true });
    return run('run-tests', ['small', '--globals', '--maxWorkers=1', filter], env);
  };
  const sum = (failedSteps: number): Ended => {
    const { status, lines } = run('sum-results', [RESULTS, String(failedSteps)]);
    // The table of the dearest files ends with an empty line.
    return { status, lines: lines.slice(lines.lastIndexOf('') + 1) };
  };

  beforeAll(() => {
    project = mkdtempSync(join(tmpdir(), 'reknit-suite-'));
    const files = {
      passing: PASSING,
      failing: FAILING,
      skips: `test('passes', () => {}); test.runIf(false)('needs a program', () => {});`,
      endless: `test('never ends', () => new Promise(() => {}), 600_000);`,
      broken: `throw new Error('before any test');`,
      'flaky-test': failingOnce(`throw new Error('once');`),
      'flaky-process': failingOnce(`process.kill(process.pid, 'SIGKILL'); await new Promise(() => {});`),
      'flaky-rejection': failingOnce(`void Promise.reject(new Error('nobody waits for it'));`),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, `${name}.test.mjs`), text);
  });

  afterAll(() => rmSync(project, { recursive: true, force: true }));

  it('passes when each file that failed passes alone', () => {
    const { status, lines } = suite('flaky');
    expect(lines).toContain('== once more, alone: flaky-test.test.mjs');
    expect(status).toBe(0);
    expect(sum(0)).toEqual({
      status: 0,
      lines: [
        'first failure in flaky-rejection.test.mjs: an unhandled error: nobody waits for it',
        'first failure in flaky-test.test.mjs: passes when it is repeated: once',
        'flaky: flaky-process.test.mjs',
        'flaky: flaky-rejection.test.mjs',
        'flaky: flaky-test.test.mjs',
        '3 passed, 0 failed',
      ],
    });
  });

  it('fails when a file fails twice, or has no test that could run', () => {
    expect(suite('ing.test').status).toBe(1);
    expect(sum(1)).toEqual({
      status: 1,
      lines: ['first failure in failing.test.mjs: fails: always', 'failed: failing.test.mjs', '3 passed, 1 failed'],
    });
    expect(suite('broken').status).toBe(1);
    expect(sum(1)).toEqual({
      status: 1,
      lines: [
        'first failure in broken.test.mjs: outside its tests: before any test',
        'failed: broken.test.mjs',
        '0 passed, 1 failed',
      ],
    });
  });

  it('fails when it has no test, or a step beside the tests failed', () => {
    expect(suite('nothing-of-this-name').status).toBe(1);
    expect(suite('passing').status).toBe(0);
    expect(sum(2)).toEqual({ status: 1, lines: ['2 passed, 2 failed'] });
  });

  it('prints each file as it ends, and counts skipped tests', () => {
    expect(suite('skips').lines.join('\n')).toMatch(/\[1\/1\] passed skips/);
    expect(sum(0)).toEqual({ status: 0, lines: ['skipped: 1 in skips.test.mjs', '1 skipped', '1 passed, 0 failed'] });
  });

  it('stops at its time limit, and lists the files that have not run', () => {
    const limited = { TESTS_RESULTS: RESULTS, TESTS_STOP_AT: `${Date.now() / 1000 + 3}` };
    expect(suite('endless', limited).status).toBe(0);
    expect(sum(0)).toEqual({ status: 1, lines: ['not run: endless.test.mjs', '0 passed, 0 failed'] });
  });

  it('repeats nothing elsewhere, and names a failure at once', () => {
    const { status, lines } = suite('failing', {});
    expect(status).toBe(1);
    expect(lines.filter((line) => line.startsWith('=='))).toEqual([]);
    expect(lines).toContain('✗ failing.test.mjs fails at "fails":');
  });
});
