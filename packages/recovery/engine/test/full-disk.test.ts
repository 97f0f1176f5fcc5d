// The engine on a disk that takes no more writes. packages/host tries the same on a real one.
import { DiskError, type Runtime } from '@reknit/runtime';
import { expect, it } from 'vitest';
import { Journal } from '../../model/src/state/journal/journal.js';
import { fleet, hostsOf } from './support/fleet.js';
import { MemoryDisk } from './support/memory-disk.js';

it('the journal keeps entries in memory while nothing can be written, and writes them once there is room', () => {
  const disk = new MemoryDisk();
  const errors: string[] = [];
  const runtime = { disk, log: { log: (_: string, text: string) => errors.push(text) } } as unknown as Runtime;
  const journal = Journal.open(runtime, '/agent');
  const decide = (text: string): void => journal.commit({ kind: 'decision', decision: { at: 0, text } });
  decide('before');
  disk.onWrite = () => {
    throw new DiskError('no-space', '/agent', 'no space left on device');
  };
  decide('full');
  decide('still full');
  expect(errors).toEqual([expect.stringContaining('the disk is full')]);
  disk.onWrite = undefined;
  decide('after');
  const texts = Journal.peek(runtime, '/agent')?.decisions.map(({ text }) => text);
  expect([...new Set(texts)]).toEqual(['before', 'full', 'still full', 'after']);
});

it('a singleton outlasts a short failure of the fencing watchdog, stops during a long one, and starts again after it', async () => {
  const { world } = await fleet();
  const pidOf = (): number | undefined => [...world.processes.values()].find(({ subject }) => subject === 'n1')?.identity.pid;
  const before = pidOf();
  world.failingWatchdogs.add('a');
  await world.clock.advance(4000);
  world.failingWatchdogs.clear();
  await world.clock.advance(20_000);
  expect(pidOf()).toBe(before);

  world.failingWatchdogs.add('a');
  await world.clock.until(() => pidOf() === undefined);
  for (let second = 0; second < 60; second++) {
    await world.clock.advance(1000);
    expect(hostsOf(world, 'n1')).not.toContain('a');
  }
  world.failingWatchdogs.clear();
  await world.clock.until(() => hostsOf(world, 'n1').length === 1);
});
