import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CorruptRecordError, memoryPagesHome, openKeySpace, WatchHub } from '../src/index.js';
import { Overlay } from '../src/overlay.js';
import { RangeJob } from '../src/range-task.js';
import { ALL, openSpace, rangeOf } from './support/requests.js';

async function collectGarbage(): Promise<void> {
  await nextTurn();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
}

test('a flushed layer is freed without a further write', async () => {
  const space = openSpace(memoryPagesHome({ schedule: queueMicrotask }));
  space.put({ key: Uint8Array.of(1), value: Uint8Array.of(2), lease: 0n });
  space.end({ branch: 'b', epoch: 1, index: 1, round: 1 });
  const freeze = vi.spyOn(Overlay.prototype, 'freeze');
  await new Promise((resolve) => space.flush(resolve));
  const layer = new WeakRef(freeze.mock.results[0]!.value);
  freeze.mockRestore();
  await collectGarbage();
  expect(layer.deref()).toBeUndefined();
  expect(space.revision).toBe(2);
});

const FOR_A_KEY = { key: Uint8Array.of(1), rangeEnd: new Uint8Array(0), previous: 'without-previous', filters: {} } as const;

test('a cancelled watcher for a future revision leaves nothing behind', async () => {
  const hub = new WatchHub(openSpace(memoryPagesHome()), () => undefined);
  const watcher = hub.openStream({}).watch({ ...FOR_A_KEY, startRevision: 1000 }, {})!;
  const cohort = new WeakRef(watcher.cohort!);
  watcher.cancel();
  await collectGarbage();
  expect(cohort.deref()).toBeUndefined();
  expect(hub.statistics().watchers).toBe(0);
});

test('a transaction that meets damage gives back its view', () => {
  const home = memoryPagesHome();
  const pages = home.openCurrent();
  const view = pages.view();
  const close = vi.spyOn(view, 'close');
  const space = openKeySpace(
    Object.assign(Object.create(home), { openCurrent: () => Object.assign(pages, { view: () => view }) }),
    { branch: 'b' },
  );
  const step = vi.spyOn(RangeJob.prototype, 'step');
  onTestFinished(() => step.mockRestore());
  step.mockImplementationOnce(() => {
    throw new CorruptRecordError('records', Uint8Array.of(1));
  });
  const read = { requestRange: rangeOf(ALL) };
  expect(() => space.txn({ compare: [], success: [read], failure: [] })).toThrow(CorruptRecordError);
  space.close();
  expect(close).toHaveBeenCalledOnce();
});

test('a finished install is freed', async () => {
  const [source, target] = [0, 1].map(() => openSpace(memoryPagesHome({ schedule: queueMicrotask })));
  source.end({ branch: 'b', epoch: 1, index: 1, round: 1 });
  await new Promise((resolve) => source.flush(resolve));
  const install = async (): Promise<WeakRef<object>> => {
    const sink = target.beginInstall(source.flushed);
    sink.add(source.snapshot().next(2 ** 20)!);
    expect(await new Promise((resolve) => sink.finish(resolve))).toBeUndefined();
    return new WeakRef(sink);
  };
  const sink = await install();
  await collectGarbage();
  expect([sink.deref(), target.applied.index]).toEqual([undefined, 1]);
});
