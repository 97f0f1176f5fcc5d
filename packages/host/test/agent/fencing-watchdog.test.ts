// What ends instances in the place of an agent that cannot: real processes, and a real shell that waits.
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ownerTag } from '@reknit/drivers';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, expect, it, vi } from 'vitest';
import { createFencingWatchdog } from '../../src/agent/fencing-watchdog.js';

const runtime = createNodeRuntime({ log: { log: () => undefined } });
const started: ProcessIdentity[] = [];
afterEach(() => {
  vi.unstubAllEnvs();
  for (const process of started.splice(0)) runtime.processes.signal(process, 'SIGKILL');
});

function bench() {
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
  return { directory, start, fencingWatchdog: createFencingWatchdog({ runtime, directory, markOf }) };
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
  const { directory, start, fencingWatchdog } = bench();
  const path = (name: string): string => join(directory, name);
  // The search begins with sed, which is held up here. Each round begins with sleep 1.
  const prelude = {
    sed: `: > ${path('searching')}; until [ -e ${path('go')} ]; do sleep 0.02; done`,
    sleep: `[ "$1" != 1 ] || echo round >> ${path('rounds')}`,
  };
  for (const [name, line] of Object.entries(prelude))
    writeFileSync(path(name), `#!/bin/sh\nPATH='${process.env.PATH}'\n${line}\nexec ${name} "$@"\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  fencingWatchdog.hold(['web-1'], soon(0));
  await expect.poll(() => existsSync(path('searching'))).toBe(true);
  fencingWatchdog.hold(['web-1'], soon(600_000));
  const held = start('web-1');
  writeFileSync(path('go'), '');
  await expect.poll(() => readFileSync(path('rounds'), 'utf8')).toMatch(/(round\n){3}/);
  expect(isAlive(held)).toBe(true);
  fencingWatchdog.hold(['web-1'], soon(0));
  await expect.poll(() => isAlive(held)).toBe(false);
});
