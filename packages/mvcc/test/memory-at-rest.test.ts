import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test, vi } from 'vitest';
import { memoryPagesHome, openKeySpace } from '../src/index.js';
import { Overlay } from '../src/overlay.js';

test('a flushed layer is freed without a further write', async () => {
  const space = openKeySpace(memoryPagesHome({ schedule: queueMicrotask }), { branch: 'b' });
  space.put({ key: Uint8Array.of(1), value: Uint8Array.of(2), lease: 0n });
  space.end({ branch: 'b', epoch: 1, index: 1, round: 1 });
  const freeze = vi.spyOn(Overlay.prototype, 'freeze');
  await new Promise((resolve) => space.flush(resolve));
  const layer = new WeakRef(freeze.mock.results[0]!.value);
  freeze.mockRestore();
  await nextTurn();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(layer.deref()).toBeUndefined();
  expect(space.revision).toBe(2);
});
