// The real watchdog beside a stand-in for the agent. This process sends the heartbeats, or withholds them.
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clock, Processes, ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterAll, describe, it } from 'vitest';
import { entryOf, listPids, readProcFile } from '../../../../drivers/linux/src/processes/proc-table.js';
import { startWatchdog, takeGroupStop } from '../../../src/agent/watchdog.js';

const runtime = createNodeRuntime({ log: { log: () => undefined } });
const withoutTimers: Clock = { ...runtime.clock, after: () => ({ cancel: () => undefined }) };
const cleanUps: (() => unknown)[] = [];
afterAll(() => {
  for (const cleanUp of cleanUps.reverse()) cleanUp();
});

const isAlive = (process: ProcessIdentity): boolean => runtime.processes.state(process) !== 'gone';

function watched({ seconds = '1', replaced = '0', clock = withoutTimers, program = 'exec sleep 1000', user = {} } = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), "reknit watchdog's $-"));
  cleanUps.push(() => rmSync(dataDir, { recursive: true, force: true }));
  mkdirSync(join(dataDir, 'agent'));
  for (const directory of [dataDir, join(dataDir, 'agent')]) chmodSync(directory, 0o777);
  const started: ProcessIdentity[] = [];
  const spawn: Processes['spawn'] = (options, onExit) => {
    const process = runtime.processes.spawn({ ...options, ...user }, onExit);
    started.push(process);
    cleanUps.push(() => runtime.processes.signal(process, 'SIGKILL'));
    return process;
  };
  const logFile = join(dataDir, 'agent', 'agent.log');
  const agent = spawn({ command: '/bin/sh', args: ['-c', program], logFile }, () => undefined);
  cleanUps.push(
    startWatchdog({
      runtime: { ...runtime, clock, processes: { ...runtime.processes, self: agent, spawn } },
      dataDir,
      command: ['/bin/sh', '-c', 'echo "successor $REKNIT_WATCHDOG_REPLACED"'],
      environment: { REKNIT_WATCHDOG: seconds, REKNIT_WATCHDOG_REPLACED: replaced },
    }),
  );
  return { dataDir, agent, watchdog: started[1]!, log: () => readFileSync(logFile, 'utf8') };
}

describe.concurrent('the watchdog', () => {
  it('leaves an agent alone that sends heartbeats, or that was suspended together with it', async ({ expect }) => {
    const [beating, suspended, silent] = [
      watched({ seconds: '3', clock: runtime.clock }),
      watched({ seconds: '3' }),
      watched({ seconds: '3' }),
    ];
    const both = [suspended.watchdog, suspended.agent];
    for (const process of both) runtime.processes.signal(process, 'SIGSTOP');
    await expect.poll(silent.log).toContain('successor');
    for (const process of both) runtime.processes.signal(process, 'SIGCONT');
    // A watchdog with a shorter limit shows that rounds have passed.
    const { agent } = watched();
    await expect.poll(() => isAlive(agent)).toBe(false);
    expect([isAlive(beating.agent), isAlive(suspended.agent)]).toEqual([true, true]);
  });

  it('replaces an agent that computes without end', async ({ expect }) => {
    const { agent, log } = watched({ program: 'while :; do :; done' });
    await expect.poll(log).toContain('successor 1');
    expect(isAlive(agent)).toBe(false);
  });

  it.runIf(existsSync('/usr/bin/prlimit'))('replaces an agent after a time in which it could not fork', async ({ expect }) => {
    // Root is exempt from the limit on processes.
    const user = process.geteuid?.() === 0 ? { ids: { uid: 65534, gid: 65534 } } : {};
    const { agent, watchdog, log } = watched({ seconds: '3', user });
    const limit = (...args: string[]) => `${execFileSync('prlimit', [`--pid=${watchdog.pid}`, ...args], { ...user.ids })}`.trim();
    const usual = limit('--nproc', '--output=SOFT', '--noheadings');
    limit('--nproc=0:');
    await expect.poll(() => readFileSync(`/proc/${watchdog.pid}/cmdline`, 'utf8')).toContain('read -t');
    expect(isAlive(agent)).toBe(true);
    limit(`--nproc=${usual}:`);
    await expect.poll(log).toMatch(/^.*is replaced.*\nsuccessor 1/);
  });

  it('takes long rounds while heartbeats come, and replaces the agent when they end', async ({ expect }) => {
    const { watchdog, log } = watched({ seconds: '10' });
    const sleepAfterHeartbeat = (): string => {
      runtime.processes.signal(watchdog, 'SIGCONT');
      const session = listPids().filter((pid) => entryOf(pid)?.session === watchdog.pid);
      return session.map((pid) => readProcFile(pid, 'cmdline').replaceAll('\0', ' ')).join();
    };
    await expect.poll(sleepAfterHeartbeat).toContain('sleep 5');
    await expect.poll(log).toMatch(/^.*no sign of life for 10 s.*\nsuccessor 1/);
  });

  it('waits twice as long after a replacement', async ({ expect }) => {
    await expect.poll(watched({ replaced: '1' }).log).toMatch(/no sign of life for 2 s.*\nsuccessor 2/);
  });

  it('ends with an agent that dies, and starts no other', async ({ expect }) => {
    const { agent, watchdog, log, dataDir } = watched({ seconds: '1000' });
    runtime.processes.signal(agent, 'SIGKILL');
    await expect.poll(() => isAlive(watchdog)).toBe(false);
    expect([log(), takeGroupStop(dataDir)]).toEqual(['', false]);
  });

  it('is off unless it is asked for', ({ expect }) => {
    expect(watched({ seconds: '' }).watchdog).toBeUndefined();
  });

  it('can be turned off, and refuses a setting that it does not understand', ({ expect }) => {
    expect(watched({ seconds: 'off' }).watchdog).toBeUndefined();
    expect(() => watched({ seconds: '10s' })).toThrow(/whole number of seconds, or to off/);
  });
});
