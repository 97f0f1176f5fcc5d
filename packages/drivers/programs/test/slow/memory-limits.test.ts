// `limits.memory` without a cgroup, on real processes. The drivers' timers run fifty times as fast.
import type { Runtime } from '@reknit/runtime';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { anonymousBytesAbove } from '../../src/process/anonymous-memory.js';
import { MemoryLimits } from '../../src/process/memory-limits.js';
import { DriverBench, SUBJECT, shell } from '../support/driver-bench.js';

beforeEach(() => void vi.stubEnv('REKNIT_CGROUPS', 'off'));
afterEach(() => void vi.unstubAllEnvs());

/** A shell that holds 10 MB, and shares them with nine subshells. */
const { command } = shell(`kept=$(head -c 10000000 /dev/zero | tr '\\0' x)
  for _ in 1 2 3 4 5 6 7 8 9; do (sleep 600; true) & pids="$pids $!"; done; echo $$ $pids > pids; wait`);
const hurried = ({ runtime }: DriverBench): Runtime => ({
  ...runtime,
  clock: { ...runtime.clock, after: (delay, callback) => runtime.clock.after(delay / 50, callback) },
});

it('counts the pages that forked processes share once', async () => {
  const bench = new DriverBench();
  bench.start(bench.driver({ command }));
  await expect.poll(() => bench.read('pids')).not.toBe('');
  const pids = bench.read('pids').split(' ').map(Number);
  expect(await anonymousBytesAbove(9e6, pids)).toBeGreaterThan(10e6);
  expect(await anonymousBytesAbove(80e6, pids)).toBeUndefined();
});

it('only reports a program that was above its limit at the upgrade, until the limit changes', async () => {
  const bench = new DriverBench();
  const declared = (memoryBytes: number) => ({ command, limits: { memoryBytes } });
  const old = bench.start(bench.doomedDriver(declared(5e6))).process;
  await expect.poll(() => bench.read('pids')).not.toBe('');
  const driver = bench.driver(declared(5e6), hurried(bench));
  driver.watch(SUBJECT, old, () => undefined)();
  for (const next of [5e6, 6e6]) {
    await expect.poll(() => driver.whyImpaired(SUBJECT)).toMatch(/before the upgrade/);
    expect(driver.signals(SUBJECT)).toEqual([]);
    await driver.fence(SUBJECT, driver.leaderOf(SUBJECT)!, 60_000);
    driver.declare([bench.component(declared(next))]);
    bench.start(driver);
  }
  await expect.poll(() => driver.signals(SUBJECT)).toMatchObject([{ breached: true }]);

  driver.end();
  const successor = bench.driver(declared(6e6), hurried(bench));
  successor.watch(SUBJECT, driver.leaderOf(SUBJECT)!, () => undefined)();
  await expect.poll(() => successor.signals(SUBJECT)).toMatchObject([{ breached: true }]);
});

it('holds a new process to the new limit, although the poll began under the old one', async () => {
  const { directory, runtime } = new DriverBench();
  const limitedTo = (memoryBytes: number) => ({
    instance: { subject: SUBJECT, limits: { memoryBytes } },
    component: { policy: {} },
  });
  const bySubject = new Map([[SUBJECT, limitedTo(5e6)]]);
  let running = { pid: 1 };
  const polls: (() => void)[] = [];
  const limits = new MemoryLimits({
    runtime: { ...runtime, clock: { ...runtime.clock, after: (_, poll) => polls.push(poll) } },
    directory,
    bySubject,
    trees: { hasMemoryLimit: () => false, trackedPids: () => [process.pid] },
    processOf: () => running,
  });
  const beginPolls = async (count: number) => {
    for (let at = 0; at < count; at++) (await vi.waitUntil(() => polls.shift(), 120_000))();
  };
  limits.noteProcess(bySubject.get(SUBJECT));
  await beginPolls(4);
  expect(limits.describeSpared(SUBJECT)).toMatch(/before the upgrade/);
  bySubject.set(SUBJECT, limitedTo(6e6));
  running = { pid: 2 };
  await beginPolls(3);
  expect(limits.signals(SUBJECT)).toMatchObject([{ breached: true }]);
});
