// Daemons and workers that leave an instance's process group, as real processes, with a cgroup and without one.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { ProcessComponent } from '@reknit/kinds';
import type { ProcessEnd } from '@reknit/model';
import type { ComponentDriver } from '@reknit/programs';
import type { Processes, ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { freePorts } from '../../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { cgroupOf } from '../../../linux/src/processes/cgroups.js';
import { isLiving, readText } from '../../../linux/src/processes/proc-table.js';
import { defaultComponent, processDriver } from '../support/driver-bench.js';

const runtime = createNodeRuntime({ log: { log: () => undefined } });
/** Of an agent that dies before it hears of any exit. */
const deaf: Processes = { ...runtime.processes, spawn: (options) => runtime.processes.spawn(options, () => undefined) };

/** It has no parent, session or environment in common with the instance. */
const DAEMON = '(env -i setsid /bin/sh daemon.sh >/dev/null 2>&1 &)';
const LONG_MS = 120_000;

let scratch: string;
const started: ProcessIdentity[] = [];
const drivers: ComponentDriver[] = [];

beforeEach(() => {
  scratch = scratchDirectory();
  writeDaemon('echo $$ > pid; exec sleep 1000');
});
afterEach(() => {
  for (const driver of drivers.splice(0)) driver.end();
  for (const each of started.splice(0)) runtime.processes.signal(each, 'SIGKILL');
  vi.unstubAllEnvs();
});

const writeDaemon = (script: string): void => writeFileSync(`${scratch}/daemon.sh`, script);

function driverOf(
  script: string,
  {
    processes = runtime.processes,
    directory = 'agent',
    ...changed
  }: Partial<ProcessComponent & { processes: Processes; directory: string }> = {},
): ComponentDriver {
  const component: ProcessComponent = { ...defaultComponent(scratch), command: ['/bin/sh', '-c', script], ...changed };
  const driver = processDriver({ ...runtime, processes }, component, `${scratch}/${directory}`);
  drivers.push(driver);
  return driver;
}

function start(driver: ComponentDriver): { leader: ProcessIdentity; ended: Promise<ProcessEnd> } {
  const ended = new Promise<ProcessEnd>((resolve) => started.push(driver.start('web-1', 'token', resolve)));
  return { leader: started.at(-1)!, ended };
}

async function daemonStarted(): Promise<ProcessIdentity> {
  await expect.poll(() => readText(`${scratch}/pid`)).toMatch(/\n/);
  started.push(runtime.processes.identify(Number(readText(`${scratch}/pid`)))!);
  return started.at(-1)!;
}

describe.each([
  ['with a cgroup where one can be created', 'on'],
  ['without a cgroup', 'off'],
])('%s', (_, cgroups) => {
  beforeEach(() => void vi.stubEnv('REKNIT_CGROUPS', cgroups));

  it('a daemon is gone before the crash of its instance is reported', async () => {
    const home = cgroupOf(process.pid);
    const { leader, ended } = start(driverOf(`${DAEMON}; exec sleep 1000`));
    const daemon = await daemonStarted();
    const cgroup = cgroupOf(daemon.pid);
    process.kill(leader.pid, 'SIGKILL');
    await ended;
    expect(isLiving(daemon)).toBe(false);
    expect(cgroupOf(process.pid)).toBe(home);
    expect(cgroup !== home && existsSync(cgroup!)).toBe(false);
  });

  it('a daemon gets the stop signal and time to finish', async () => {
    writeDaemon('trap "sleep 0.1; echo > finished; exit" TERM; echo $$ > pid; sleep 1000 & wait');
    const driver = driverOf(`${DAEMON}; exec sleep 1000`);
    const { leader } = start(driver);
    const daemon = await daemonStarted();
    expect(await driver.stop('web-1', leader, LONG_MS)).toBe('terminated');
    expect([isLiving(daemon), existsSync(`${scratch}/finished`)]).toEqual([false, true]);
  });

  it('a daemon that ignores the stop signal is killed after the grace', async () => {
    writeDaemon('trap "" TERM; echo $$ > pid; exec sleep 1000');
    const driver = driverOf(`${DAEMON}; exec sleep 1000`);
    const { leader } = start(driver);
    const daemon = await daemonStarted();
    expect(await driver.stop('web-1', leader, 100)).toBe('killed');
    expect(isLiving(daemon)).toBe(false);
  });

  it.each([DAEMON, '(setsid sh daemon.sh &)'])('the next agent ends %s of a dead life and does not adopt it', async (command) => {
    const { leader } = start(driverOf(`${command}; exec sleep 1000`, { processes: deaf }));
    const daemon = await daemonStarted();
    process.kill(leader.pid, 'SIGKILL');
    await expect.poll(() => isLiving(leader)).toBe(false);
    const successor = driverOf('true');
    expect(successor.findLaunched('web-1', 'token')).toBeUndefined();
    expect(await successor.identify('web-1', 500)).toBeUndefined();
    expect(isLiving(daemon)).toBe(false);
  });

  it('a program without its environment is adopted, but not from a copy of the directory', async () => {
    const { leader } = start(driverOf('exec env -i /bin/sh daemon.sh'));
    await daemonStarted();
    cpSync(`${scratch}/agent`, `${scratch}/copy`, { recursive: true });
    expect(await driverOf('true').identify('web-1', 500)).toMatchObject({ process: leader, bootId: 'token' });
    expect(await driverOf('true', { directory: 'copy' }).identify('web-1', 500)).toBeUndefined();
  });

  it('a command that an operator runs with a copy of its environment is left alone', async () => {
    const { leader, ended } = start(driverOf('exec sleep 1000'));
    const command = `REKNIT_LAUNCH=token REKNIT_INSTANCE=web-1@${scratch}/agent sh daemon.sh & wait`;
    spawn('/bin/sh', ['-c', command], { cwd: scratch, detached: true, stdio: 'ignore' });
    const stranger = await daemonStarted();
    process.kill(leader.pid, 'SIGKILL');
    await ended;
    expect(isLiving(stranger)).toBe(true);
  });

  it('a program that turns itself into a daemon is told to stay in the foreground', async () => {
    const driver = driverOf(DAEMON);
    await start(driver).ended;
    expect(driver.lastWords('web-1')).toMatch(/stay in the foreground/);
  });
});

it('a worker that carries no mark at all is remembered from the time when it had its parent', async () => {
  vi.stubEnv('REKNIT_CGROUPS', 'off');
  const processes: Processes = {
    ...runtime.processes,
    spawn: ({ markerFile: _, ...options }, onExit) => runtime.processes.spawn(options, onExit),
  };
  const { leader, ended } = start(driverOf('env -i setsid /bin/sh daemon.sh & wait', { processes }));
  const worker = await daemonStarted();
  await expect.poll(() => readText(`${scratch}/agent/web-1.processes.json`)).toContain(`"pid":${worker.pid},`);
  process.kill(leader.pid, 'SIGKILL');
  await ended;
  expect(isLiving(worker)).toBe(false);
});

it('an answer from a socket that is older than the present life does not make it ready', async () => {
  const ports = await freePorts(1);
  const server = createServer((socket) => socket.destroy());
  const listen = (): Promise<unknown> => once(server.listen(ports[0], '127.0.0.1'), 'listening');
  await listen();
  const probe = { kind: 'tcp', name: 'port', address: `127.0.0.1:${ports[0]}` } as const;
  const driver = driverOf('exec sleep 1000', {
    ports,
    detect: [{ kind: 'probe', probe, everyMs: 50, timeoutMs: LONG_MS, failures: 2 }],
  });
  const { leader } = start(driver);
  expect(await driver.identify('web-1', 500)).toBeUndefined();
  await once(server.close(), 'close');
  await listen();
  expect(await driver.identify('web-1', 500)).toMatchObject({ process: leader });
  server.close();
});
