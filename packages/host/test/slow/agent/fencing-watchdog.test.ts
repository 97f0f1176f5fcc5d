// What ends instances in the place of an agent that cannot: real processes, and a real shell that waits.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import { ownerTag } from '@reknit/programs';
import { MARKER_DESCRIPTOR, type Processes, type ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { createFencingWatchdog, type FencingWatchdogOptions } from '../../../src/agent/fencing-watchdog.js';

const runtime = createNodeRuntime({ log: { log: () => undefined } });
const started: ProcessIdentity[] = [];
afterEach(() => {
  vi.unstubAllEnvs();
  for (const process of started.splice(0)) runtime.processes.signal(process, 'SIGKILL');
});

async function processIn(file: string): Promise<ProcessIdentity> {
  const pid = (): number => Number.parseInt(readFileSync(file, 'utf8'), 10);
  await expect.poll(pid).toBeGreaterThan(0);
  started.push(runtime.processes.identify(pid())!);
  return started.at(-1)!;
}

function bench(options: Partial<FencingWatchdogOptions> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-leash-'));
  const markOf = (subject: string): string => `SUBJECT=${subject}@${directory}`;
  const start = (subject: string, by: 'environment' | 'marker' = 'environment'): ProcessIdentity => {
    const env = { SUBJECT: `${subject}@${directory}` };
    const mark = by === 'marker' ? { markerFile: join(directory, ownerTag(markOf(subject))) } : { env };
    const process = runtime.processes.spawn(
      { command: 'sleep', args: ['1000'], ...mark, logFile: join(directory, 'out') },
      () => undefined,
    );
    started.push(process);
    return process;
  };
  const holder = (): Promise<ProcessIdentity> => processIn(join(directory, 'leash.holder'));
  return { directory, start, holder, fencingWatchdog: createFencingWatchdog({ runtime, directory, markOf, ...options }) };
}

const isAlive = (process: ProcessIdentity): boolean => runtime.processes.state(process) !== 'gone';
const soon = (ms: number): number => runtime.clock.now() + ms;

it.each(['environment', 'marker'] as const)(
  'ends what it holds, known by its %s, when no word comes in time, and nothing else',
  async (by) => {
    const { start, fencingWatchdog } = bench();
    const [held, other] = [start('web-1', by), start('web-2', by)];
    fencingWatchdog.hold(['web-1'], soon(1500));
    await expect.poll(() => isAlive(held)).toBe(false);
    expect(isAlive(other)).toBe(true);
    await expect.poll(() => [held, other].map((each) => fencingWatchdog.hasKilled?.(each))).toEqual([true, false]);
  },
);

it('waits on while it is told again, and lets go when it is released', async () => {
  const { start, fencingWatchdog } = bench();
  const held = start('web-1');
  const canary = start('web-2');
  fencingWatchdog.hold(['web-1', 'web-2'], soon(1500));
  fencingWatchdog.hold(['web-2'], soon(1500));
  // By the time that the one is ended, the other would have been too.
  await expect.poll(() => isAlive(canary)).toBe(false);
  expect(isAlive(held)).toBe(true);
  fencingWatchdog.hold(['web-1'], soon(60_000));
  fencingWatchdog.release();
  expect(isAlive(held)).toBe(true);
});

it('spares an instance that is started under a new deadline while it searches for the old ones', async () => {
  const { directory, start, fencingWatchdog, holder } = bench();
  const path = (name: string): string => join(directory, name);
  // The search for marker files runs ls, which is held up here.
  const wait = `: > ${path('searching')}; until [ -e ${path('go')} ]; do sleep 0.02; done`;
  writeFileSync(path('ls'), `#!/bin/sh\nPATH='${process.env.PATH}'\n${wait}\nexec ls -l /proc/[0-9]*/fd/${MARKER_DESCRIPTOR}\n`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  fencingWatchdog.hold(['web-1'], soon(0));
  await expect.poll(() => existsSync(path('searching'))).toBe(true);
  const searching = await holder();
  fencingWatchdog.hold(['web-1'], soon(600_000));
  const held = start('web-1', 'marker');
  writeFileSync(path('go'), '');
  await expect.poll(() => isAlive(searching)).toBe(false);
  expect(isAlive(held)).toBe(true);
  fencingWatchdog.hold(['web-1'], soon(0));
  await expect.poll(() => isAlive(held)).toBe(false);
});

describe.runIf(existsSync('/usr/bin/prlimit')).each(['/bin/bash', '/bin/sh'].filter(existsSync))('in %s', (shell) => {
  it('does not kill at the whole second before its deadline', async () => {
    const { start, fencingWatchdog } = bench({ shell, leaderOf: () => held });
    const held = start('db-1');
    const deadline = Math.ceil(uptime()) + 1.95;
    fencingWatchdog.hold(['db-1'], soon(1000 * (deadline - uptime())));
    await expect.poll(() => isAlive(held), { interval: 5 }).toBe(false);
    expect(uptime()).toBeGreaterThan(deadline - 0.03);
  });

  it('kills a leader and its children without a new process, more memory or a write to the disk', async () => {
    // Root is exempt from the limit on processes.
    const user = process.geteuid?.() === 0 ? { ids: { uid: 65534, gid: 65534 } } : {};
    const spawn: Processes['spawn'] = (options, onExit) => {
      if (user.ids !== undefined) execFileSync('chown', ['-R', `${user.ids.uid}`, directory]);
      return runtime.processes.spawn({ ...options, ...user }, onExit);
    };
    const { directory, fencingWatchdog, holder } = bench({
      shell,
      runtime: { ...runtime, processes: { ...runtime.processes, spawn } },
      leaderOf: (subject) => (subject === 'db-1' ? leader : { ...other, startTime: other.startTime - 1 }),
    });
    const [logFile, leash] = [join(directory, 'out'), join(directory, 'leash')];
    const leader = spawn({ command: 'sh', args: ['-c', 'setsid sleep 1000 & echo $!; wait'], logFile }, () => undefined);
    const other = spawn({ command: 'sleep', args: ['1000'], logFile }, () => undefined);
    const child = await processIn(logFile);
    started.push(leader, other);
    fencingWatchdog.hold(['db-1', 'pid-reused'], soon(600_000));
    const { pid } = await holder();
    await expect.poll(() => readFileSync(`/proc/${pid}/stat`, 'utf8')).toContain(') S ');
    const bytes = 1024 * Number(/VmSize:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
    execFileSync('prlimit', [`--pid=${pid}`, '--nproc=0', '--fsize=0', `--as=${bytes}`], { ...user.ids });
    // It must first wait for some rounds under these limits.
    writeFileSync(leash, readFileSync(leash, 'utf8').replace(/\d+/, `${Math.ceil(uptime()) + 2}`));
    await expect.poll(() => [leader, child, other].map(isAlive)).toEqual([false, false, true]);
  });
});
