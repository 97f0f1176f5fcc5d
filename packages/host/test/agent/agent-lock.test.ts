// Two agents of one data directory, one after the other, in virtual time: who holds the lock and who answers is the test's.

import { deferred } from '@reknit/base';
import { createNodeRuntime } from '@reknit/runtime/node';
import { createWorld } from '@reknit/runtime/simulated';
import { beforeEach, expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { startAlone, takeLock } from '../../src/agent/agent-lock.js';

const world = createWorld({ seed: 'agent lock' });
const { clock } = world.machine('a').boot();
let other: 'serves' | 'ends' | 'gone';
let tries: number;
beforeEach(() => {
  tries = 0;
});

const take = (): Promise<string> =>
  takeLock('/nowhere', {
    clock,
    disk: { makeDirectory: () => undefined, lock: () => ++tries > 0 && other === 'gone' },
    network: {
      connect: (remoteAddress, handlers) => {
        const isServed = other === 'serves';
        void Promise.resolve().then(() => (isServed ? handlers.onOpen?.() : handlers.onClose('refused')));
        return {
          remoteAddress,
          bufferedBytes: 0,
          frameBytesMax: 0,
          send: () => undefined,
          flush: () => undefined,
          close: () => undefined,
        };
      },
    },
  }).then(
    () => 'taken',
    ({ code }) => code,
  );

async function advance(ms: number): Promise<void> {
  for (const end = world.now + ms; world.now < end;) {
    world.run(world.now + 10);
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  }
}

test('an agent that starts while the last one ends waits for its end', async () => {
  other = 'ends';
  const taken = take();
  await advance(1000);
  expect(tries).toBeGreaterThan(1);
  other = 'gone';
  await advance(100);
  expect(await taken).toBe('taken');
});

test('beside an agent that serves there is no second one, and that is known at once', async () => {
  other = 'serves';
  expect(await take()).toBe('already-running');
  expect(tries).toBe(1);
});

test('for one that never ends nobody waits for ever', async () => {
  other = 'ends';
  const taken = take();
  await advance(11_000);
  expect(await taken).toBe('already-running');
});

test('a second agent of one process starts only once the first has ended', async () => {
  const [dataDir, runtime] = [scratchDirectory(), createNodeRuntime({ log: { log: () => undefined } })];
  const { promise: ended, resolve: end } = deferred();
  const events: string[] = [];
  await expect(startAlone(dataDir, runtime, () => Promise.reject(new Error('a failed start')))).rejects.toThrow('failed start');
  await startAlone(dataDir, runtime, async () => ({ ended }));
  setImmediate(() => {
    events.push('the first ends');
    end();
  });
  await startAlone(dataDir, runtime, async () => {
    events.push('the second starts');
    return { ended };
  });
  expect(events).toEqual(['the first ends', 'the second starts']);
});
