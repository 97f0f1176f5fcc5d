// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
// Hooks, `run` rungs and reloads, as real processes.
import { mkdirSync } from 'node:fs';
import type { Incident } from '@reknit/model';
import { beforeEach, describe, expect, it } from 'vitest';
import { keptSecretsIn } from '../../src/process/kept-secrets.js';
import { DriverBench, ORDER, SUBJECT, shell } from '../support/driver-bench.js';

const UNTIL_GO = 'until [ -e go ]; do sleep 0.02; done';

let bench: DriverBench;
beforeEach(() => {
  bench = new DriverBench();
});

describe('a hook', () => {
  it('runs with the directory, environment and templates of its instance, and has the incident on its input', async () => {
    bench.write('.env', 'A=file\nB=file');
    const hook = shell('echo "$A $B $PORT ${subject} $REKNIT_PID $REKNIT_INSTANCE." >> seen; cat /dev/stdin >> seen');
    const driver = bench.driver({
      ports: [1],
      env: { B: 'env' },
      envFiles: [bench.path('.env')],
      hooks: { 'on-incident': hook },
    });
    expect(driver.policy(SUBJECT).hooks).toEqual(['on-incident']);
    await driver.hook(SUBJECT, 'on-incident', undefined);
    const { pid } = bench.start(driver).process;
    expect(await driver.hook(SUBJECT, 'on-incident', { id: 'i' } as Incident)).toMatchObject({ ok: true });
    expect(bench.read('seen')).toBe(`file env 1 web-1  .\nnull\nfile env 1 web-1 ${pid} .\n{"id":"i"}\n`);
  });

  it('that fails is told with its last words, without secrets', async () => {
    bench.write('.env', 'A=from-the-file');
    bench.write('check', 'echo early; echo "bad $A" >&2; echo "and $B"; exit 3');
    const hooks = {
      check: { command: ['sh', 'check', 'from-the-env'], timeoutMs: 600_000 },
      'after-stop': { command: ['no-such'], timeoutMs: 1 },
    };
    const driver = bench.driver({ env: { B: 'from-the-env' }, envFiles: [bench.path('.env')], hooks });
    const detail = 'sh check ($B): exit code 3: bad ($A) | and ($B)';
    expect(await driver.hook(SUBJECT, 'check', undefined)).toEqual({ ok: false, detail });
    expect(await driver.hook(SUBJECT, 'after-stop', undefined)).toEqual({
      ok: false,
      detail: expect.stringContaining('not found'),
    });
  });

  it.each([
    ['at its time limit', 'wait', 2000, /killed at its time limit of 2s/],
    ['when it exits', 'exit 0', 600_000, /exit code 0/],
  ])('takes what it has started with it %s', async (_, last, timeoutMs, detail) => {
    const driver = bench.driver({ hooks: { check: shell(`trap "" TERM; sleep 600 & echo $! > child; ${last}`, timeoutMs) } });
    expect((await driver.hook(SUBJECT, 'check', undefined)).detail).toMatch(detail);
    expect(bench.read('child')).toMatch(/\d/);
    expect(bench.isAlive(Number(bench.read('child')))).toBe(false);
  });

  it('leaves a bounded log however much it writes, and need not read its input', async () => {
    const untilTrimmed = 'while [ $(wc -c < agent/web-1.check.log) -gt 1048576 ]; do sleep 0.02; done';
    const check = shell(`yes noise | head -n 5000000; ${untilTrimmed}; echo; echo Error: the cause; echo bye`);
    const { detail } = await bench.driver({ hooks: { check } }).hook(SUBJECT, 'check', { id: 'i'.repeat(1_000_000) } as Incident);
    expect(detail).toMatch(/exit code 0: Error: the cause$/);
  });

  it('may write the env file before the first start', async () => {
    const hooks = { 'before-start': shell('echo A=made > .env') };
    const driver = bench.driver({ command: shell('echo $A').command, envFiles: [bench.path('.env')], hooks });
    await driver.hook(SUBJECT, 'before-start', undefined);
    await bench.start(driver).ended;
    expect(driver.lastWords(SUBJECT)).toBe('made');
  });

  it('checks the declaration that is about to start, and cleans up after the one that ran', async () => {
    const version = (name: string) => ({ env: { V: name }, hooks: { check: shell('echo $V'), 'after-stop': shell('echo $V') } });
    const driver = bench.driver(version('old'));
    bench.start(driver);
    driver.declare([bench.component(version('new'))]);
    expect((await driver.hook(SUBJECT, 'check', undefined)).detail).toMatch(/new$/);
    expect((await driver.hook(SUBJECT, 'after-stop', undefined)).detail).toMatch(/old$/);
  });
});

describe('an order to run a command', () => {
  it('acts once however often it comes, to this agent or the next, and gets the same answer', async () => {
    const declared = { runs: [shell('exit 0'), shell('cat >> runs; exit 4')] };
    const order = { ...ORDER, command: 1, input: '{}' };
    const driver = bench.driver(declared);
    expect([...driver.actions(SUBJECT)]).toEqual(['run']);
    const [first, second] = await Promise.all([driver.act(SUBJECT, 'run', order), driver.act(SUBJECT, 'run', order)]);
    expect(first).toEqual({ kind: 'failed', detail: expect.stringMatching(/exit code 4$/) });
    expect(second).toEqual(first);
    expect(await bench.driver(declared).act(SUBJECT, 'run', { ...order, expiresAt: 0 })).toEqual(first);
    expect(bench.read('runs')).toBe('{}\n');
    await driver.act(SUBJECT, 'run', { ...order, attempt: 2 });
    expect(bench.read('runs')).toBe('{}\n{}\n');
  });

  it('that a killed agent had begun is waited for, and not run again', async () => {
    const declared = { runs: [shell(`echo begun >> runs; ${UNTIL_GO}; echo ended >> runs`)] };
    void bench.doomedDriver(declared).act(SUBJECT, 'run', ORDER);
    await expect.poll(() => bench.read('runs')).toBe('begun\n');
    const again = bench.driver(declared).act(SUBJECT, 'run', ORDER);
    bench.write('go');
    expect(await again).toEqual({ kind: 'done', detail: expect.stringContaining('its exit code is unknown') });
    expect(bench.read('runs')).toBe('begun\nended\n');
  });

  it('that a killed agent had begun keeps its time limit', async () => {
    const declared = { runs: [shell('echo $$ > pid; exec sleep 600', 500)] };
    void bench.doomedDriver(declared).act(SUBJECT, 'run', ORDER);
    await expect.poll(() => bench.read('pid')).toMatch(/\n/);
    bench.driver(declared);
    await expect.poll(() => bench.isAlive(Number(bench.read('pid')))).toBe(false);
  });

  it('is killed when its agent stops', async () => {
    const driver = bench.driver({ runs: [shell('echo > begun; sleep 600')] });
    const outcome = driver.act(SUBJECT, 'run', ORDER);
    await expect.poll(() => bench.read('begun')).toBe('\n');
    driver.end();
    expect(await outcome).toEqual({ kind: 'failed', detail: expect.stringContaining('ended by SIGKILL') });
  });

  it('is not begun when it has expired, is about another process, or cannot be recorded', async () => {
    const declared = { runs: [shell('echo > ran')] };
    const driver = bench.driver(declared);
    const { process } = bench.start(driver);
    expect((await driver.act(SUBJECT, 'run', { ...ORDER, expiresAt: 0 })).detail).toContain('too old');
    expect((await driver.act(SUBJECT, 'run', { ...ORDER, process: { ...process, startTime: 1 } })).detail).toContain(
      'is for pid',
    );
    mkdirSync(bench.path('agent/web-1.run.command.json'));
    expect((await driver.act(SUBJECT, 'run', ORDER)).detail).toContain('cannot record that');
    expect(bench.read('ran')).toBe('');
  });
});

describe('a reload', () => {
  it.each([
    ['a signal', { signal: 'SIGHUP' as const }],
    ['a command', shell('kill -HUP $REKNIT_PID')],
  ])('by %s reaches the main process, and not its workers', async (_, reload) => {
    const { command } = shell('trap "echo reloaded" HUP; sleep 600 & echo $! > worker; while :; do wait; done');
    const driver = bench.driver({ command, reload });
    expect(await driver.act(SUBJECT, 'reload', ORDER)).toEqual({
      kind: 'failed',
      detail: expect.stringContaining('does not run'),
    });
    const { process } = bench.start(driver);
    await expect.poll(() => bench.read('worker')).toMatch(/\n/);
    expect(await driver.act(SUBJECT, 'reload', { ...ORDER, process })).toMatchObject({ kind: 'done' });
    await expect.poll(() => driver.lastWords(SUBJECT)).toBe('reloaded');
    expect([process.pid, Number(bench.read('worker'))].map((pid) => bench.isAlive(pid))).toEqual([true, true]);
  });
});

it('a value of a running process is kept for a bundle once its env file is edited', async () => {
  const bench = new DriverBench();
  const kept = () => keptSecretsIn(bench.path('agent'));
  bench.write('.env', 'A=first-value');
  bench.start(bench.driver({ envFiles: [bench.path('.env')] }));
  expect(kept()).toEqual([]);
  bench.write('.env', 'A=second-value');
  await expect.poll(kept, { timeout: 60_000 }).toEqual([['A', 'first-value']]);
});
