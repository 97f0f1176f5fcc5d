// Users, env files and limits, against the kernel. What needs root or a cgroup controller is tested where there is one; elsewhere
// the refusal or the warning is.
import { chmodSync, existsSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { userInfo } from 'node:os';
import type { ProcessComponent } from '@reknit/kinds';
import { limitWarnings } from '@reknit/launch';
import { describeExit, type ProcessEnd } from '@reknit/model';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { resolveAccount } from '../../linux/src/processes/accounts.js';
import { enableController, hadOomKill, writeLimit } from '../../linux/src/processes/cgroup-limits.js';
import { cgroupOf } from '../../linux/src/processes/cgroups.js';
import { keptSecretsIn } from '../src/process/kept-secrets.js';
import { DriverBench, SUBJECT, shell } from './support/driver-bench.js';

const IS_ROOT = process.geteuid?.() === 0;

describe('what keeps an instance from starting is known in advance', () => {
  it.each<[string, (bench: DriverBench) => Partial<ProcessComponent>, RegExp | undefined]>([
    ['nothing', () => ({}), undefined],
    ['a missing directory', (bench) => ({ cwd: bench.path('away') }), /working directory .* is not there/],
    ['a missing env file', (bench) => ({ envFiles: [bench.path('away')] }), /envFile .* is not there/],
    ['a missing user', () => ({ user: 'no-such-user' }), /no user "no-such-user"/],
    ['a missing program', () => ({ command: ['./away'] }), /there is no program/],
    ['a PATH from an env file', (bench) => ({ envFiles: [bench.path('path')] }), /no program "sleep" in PATH/],
    ['a file that is not executable', () => ({ command: ['./path'] }), /is not executable/],
    ['a missing interpreter', () => ({ command: ['./script'] }), /interpreter "\/bin\/sh\\r" of .* is not there/],
    ['a program that a hook may build', () => ({ command: ['./away'], hooks: { 'before-start': shell('true') } }), undefined],
    [
      'a program that its user may not execute',
      () => ({ command: ['./script'], user: 'nobody' }),
      IS_ROOT ? /uid \d+ may not execute/ : /only root may switch/,
    ],
  ])('%s', (_name, declare, expected) => {
    const bench = new DriverBench();
    bench.write('path', 'PATH=/nowhere');
    bench.write('script', '#!/bin/sh\r\n');
    chmodSync(bench.path('script'), 0o700);
    const driver = bench.driver(declare(bench));
    expect(driver.whyNotStartable(SUBJECT)).toEqual(expected && expect.stringMatching(expected));
    if (expected !== undefined) expect(() => bench.start(driver)).toThrow();
  });
});

it.each([
  ['a missing directory', (bench) => ({ cwd: bench.path('away') }), 'missing-file', /away/],
  ['a missing env file', (bench) => ({ envFiles: [bench.path('away')] }), 'missing-file', /away/],
  ['a missing program', () => ({ command: ['./away'] }), 'missing-program', /program \/\S+away is/],
  ['a mistyped program', () => ({ command: ['nodee'] }), 'missing-program', /program nodee is/],
  ['a missing interpreter', () => ({ command: ['./script'] }), 'missing-program', /interpreter \/bin\/sh\\r is/],
  ['a file that is not executable', () => ({ command: ['./plain'] }), 'permission-denied', /plain/],
])('%s is the root cause of a start that made no process', async (_name, declare, name, summary) => {
  const bench = new DriverBench();
  bench.write('plain', '');
  bench.write('script', '#!/bin/sh\r\n');
  chmodSync(bench.path('script'), 0o700);
  const driver = bench.driver(declare(bench));
  const { rootCause } = await driver.examine(SUBJECT, { startError: 'it failed', onset: Date.now() });
  expect(rootCause).toMatchObject({ name, summary: expect.stringMatching(summary), confidence: 'confirmed' });
  expect(rootCause.evidence[0].text).toBe(driver.whyNotStartable(SUBJECT));
});

describe('an env file', () => {
  it('is read at each start, and its values are never shown', async () => {
    const bench = new DriverBench();
    const declared = { command: shell('echo "$A $B" | tee seen').command, envFiles: [bench.path('a'), bench.path('b')] };
    const driver = bench.driver(declared);
    expect(() => bench.start(driver)).toThrow(`envFile ${bench.path('a')} is not there`);
    expect(await driver.roomFor(SUBJECT)).toContain('is not there');
    bench.write('b', 'B=b');
    for (const value of ['first-value', 'second-value']) {
      bench.write('a', `A=${value}\nB=a`);
      await bench.start(driver).ended;
      expect(bench.read('seen')).toBe(`${value} b\n`);
      expect(driver.lastWords(SUBJECT)).toBe('($A) b');
    }
    expect(bench.driver(declared).lastLines(SUBJECT).at(-1)).toBe('($A) b');
  });

  it('that has changed calls for a restart, and the next agent still hides the old value', async () => {
    const bench = new DriverBench();
    const declared = { command: shell('echo "$A"; exec sleep 600').command, envFiles: [bench.path('a')] };
    bench.write('a', 'A=first-value');
    const { process } = bench.start(bench.driver(declared));
    await expect.poll(() => readFileSync(`/proc/${process.pid}/comm`, 'utf8')).toBe('sleep\n');
    const next = bench.driver(declared);
    const outdated = (): unknown => next.drift([bench.component(declared)])[0]?.outdatedEnvFiles;
    expect(outdated()).toEqual([]);
    bench.write('a', 'A=second-value');
    onTestFinished(next.watch(SUBJECT, process, () => {}));
    next.noteReloaded(SUBJECT);
    expect(outdated()).toEqual([bench.path('a')]);
    expect(next.lastWords(SUBJECT)).toBe('($A)');
  });
});

it('a replaced value stays hidden from the next agent, and one that no log shows stays off the disk', async () => {
  const bench = new DriverBench();
  const declared = { command: shell('echo "$A $B"').command, envFiles: [bench.path('a')] };
  bench.write('a', 'A=first-value\nC=unlogged-value');
  await bench.start(bench.driver({ ...declared, env: { B: 'declared-value' } })).ended;
  bench.write('a', 'A=second-value');
  expect(bench.driver(declared).lastLines(SUBJECT)).toEqual(['($A) ($B)']);
  expect(Object.fromEntries(keptSecretsIn(bench.path('agent')))).toEqual({ A: 'first-value', B: 'declared-value' });
});

describe('user and group', () => {
  it('that do not exist are named', () => {
    expect(() => resolveAccount({ user: 'no-such-user' })).toThrow('there is no user "no-such-user" on this machine');
    expect(() => resolveAccount({ group: 'no-such-group' })).toThrow('there is no group "no-such-group"');
    expect(() => resolveAccount({ user: '2000000001' })).toThrow('add  group:');
  });

  it("may be the agent's own", () => {
    const { uid, username, homedir } = userInfo();
    expect(resolveAccount({ user: `${uid}` }).env).toEqual({ USER: username, LOGNAME: username, HOME: homedir });
  });

  it('hold for the program, its hooks and its probes, or are refused if the agent is not root', async () => {
    const bench = new DriverBench();
    const script = 'echo "$(id -u) $(id -G) $USER" >> /dev/stdout';
    const probe = {
      kind: 'command',
      name: 'id',
      command: 'sh',
      args: ['-c', 'test "$(id -u) $USER" = "2000001 2000001"'],
      env: {},
    } as const;
    const declared = {
      user: '2000001',
      group: '2000002',
      command: shell(`${script}; exec sleep 600`).command,
      hooks: { check: shell(`cat /dev/stdin; ${script}`) },
      detect: [{ kind: 'probe', probe, everyMs: 1000, timeoutMs: 600_000, failures: 1 }] as const,
    };
    const driver = bench.driver(declared);
    if (!IS_ROOT) return expect(() => bench.start(driver)).toThrow(/only root may switch to user 2000001.*start it as root/);
    chmodSync(bench.directory, 0o755);
    const groups = process.getgroups!();
    process.setgroups!([0, 4]);
    onTestFinished(() => process.setgroups!(groups));
    const started = bench.start(driver);
    await expect.poll(() => driver.lastWords(SUBJECT)).toBe('2000001 2000002 2000001');
    expect((await driver.hook(SUBJECT, 'check', undefined)).detail).toMatch(/0: null \| 2000001 2000002 2000001$/);
    expect(await bench.driver(declared).identify(SUBJECT, 1000)).toMatchObject({ process: started.process });
  });

  it('are not given a file that the log is a link to', async () => {
    const bench = new DriverBench();
    const { uid, gid } = IS_ROOT ? { uid: 2000001, gid: 2000001 } : userInfo();
    bench.write('target');
    symlinkSync('target', bench.path('log'));
    const log = { file: bench.path('log'), bytesMax: 1024, keep: 0 };
    await bench.start(bench.driver({ user: `${uid}`, group: `${gid}`, command: ['true'], log })).ended;
    expect(statSync(bench.path('target')).uid).toBe(process.geteuid?.());
  });
});

describe('limits', () => {
  const MEMORY = { memoryBytes: 32 * 2 ** 20 };
  /** `tail` keeps a line in memory until it ends. */
  const HOG = 'head -c 300000000 /dev/zero | tail -n 1 > /dev/null';

  it('on open files hold for the program, and are lowered to what the agent has', async () => {
    const bench = new DriverBench();
    const { command } = shell('echo $(ulimit -Sn) $(ulimit -Hn) $$');
    const driver = bench.driver({ command, limits: { files: 77 } });
    const { process, ended } = bench.start(driver);
    await ended;
    expect(driver.lastWords(SUBJECT)).toBe(`77 77 ${process.pid}`);
    expect((await bench.start(bench.driver({ command, limits: { files: 2 ** 31 } })).ended).exit).toEqual({ code: 0 });
    expect(bench.warnings).toEqual([expect.stringContaining("limits.files is lowered to the agent's own limit")]);
  });

  it('that cannot be enforced are warned of, and the program runs', async () => {
    vi.stubEnv('REKNIT_CGROUPS', 'off');
    onTestFinished(() => void vi.unstubAllEnvs());
    const bench = new DriverBench();
    const { ended } = bench.start(bench.driver({ command: ['true'], limits: { ...MEMORY, cpu: 1 } }));
    expect((await ended).exit).toEqual({ code: 0 });
    expect(bench.warnings).toEqual(
      ['memory', 'cpu'].map((name) => expect.stringContaining(`web-1: limits.${name} is not enforced`)),
    );
  });

  it('on memory end in an OOM kill that is named, also to the next agent, or in a warning', async () => {
    const bench = new DriverBench();
    const declared = { command: shell(`until [ -e go ]; do sleep 0.02; done; ${HOG}`).command, limits: MEMORY };
    const adopted = bench.start(bench.doomedDriver(declared)).process;
    if (limitWarnings(MEMORY).length > 0) return expect(bench.warnings).toEqual([expect.stringContaining('is not enforced')]);
    const cgroup = cgroupOf(adopted.pid, 'memory') ?? cgroupOf(adopted.pid)!;
    const driver = bench.driver(declared);
    const ended = new Promise<ProcessEnd>((resolve) => driver.watch(SUBJECT, adopted, resolve));
    bench.write('go');
    expect((await ended).exit).toEqual({ oomKilled: true });
    expect(existsSync(cgroup)).toBe(false);
    // The limit is written a moment after the start, so the program must not take its memory before that.
    rmSync(bench.path('go'));
    const own = bench.start(driver);
    bench.write('go');
    expect(describeExit((await own.ended).exit)).toBe('killed by the kernel: out of memory');
    const killed = bench.start(bench.driver({ limits: MEMORY }));
    process.kill(killed.process.pid, 'SIGKILL');
    expect((await killed.ended).exit).toEqual({ signal: 'SIGKILL' });
    expect(bench.warnings).toEqual([]);
  });

  it('on the processor throttle the program, or end in a warning', async () => {
    const bench = new DriverBench();
    const limits = { cpu: 0.02 };
    const { pid } = bench.start(bench.driver({ command: shell('while :; do :; done').command, limits })).process;
    if (limitWarnings(limits).length > 0) return expect(bench.warnings).toEqual([expect.stringContaining('is not enforced')]);
    const cgroup = cgroupOf(pid, 'cpu') ?? cgroupOf(pid)!;
    await expect.poll(() => readFileSync(`${cgroup}/cpu.stat`, 'utf8')).toMatch(/nr_throttled [1-9]/);
    expect([cgroupOf(process.pid, 'cpu'), cgroupOf(process.pid)]).not.toContain(cgroup);
  });

  it('are written as version 2 spells them, here into a plain directory', () => {
    const bench = new DriverBench();
    const files = ['memory.max', 'memory.oom.group', 'cpu.max', 'cgroup.subtree_control'];
    for (const file of [...files, 'cgroup.type']) bench.write(file);
    bench.write('cgroup.procs', '42\n');
    enableController(bench.directory, 'memory');
    for (const controller of ['memory', 'cpu'] as const) writeLimit(bench.directory, 2, controller, { ...MEMORY, cpu: 1.5 });
    expect(files.map((file) => bench.read(file))).toEqual(['33554432', '1', '150000 100000', '+memory']);
    expect(bench.read('reknit-agent/cgroup.procs')).toBe('42');
    bench.write('memory.events', 'oom 1\noom_kill 0\n');
    expect(hadOomKill(bench.directory)).toBe(false);
    bench.write('memory.events', 'oom 1\noom_kill 2\n');
    expect(hadOomKill(bench.directory)).toBe(true);
  });
});
