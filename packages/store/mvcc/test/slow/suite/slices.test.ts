// No step of a job may take time in proportion to the data, whether it finds keys or only skips them.
import { type Job, type KeySpace, memoryPagesHome, type RequestOp, WatchHub } from '@reknit/mvcc';
import { describe, expect, test } from 'vitest';
import { backEnds, closing } from '../../suite/back-ends.js';
import {
  ALL,
  compareOf,
  deleteOf,
  finish,
  flush,
  flushAt,
  get,
  granted,
  hashOf,
  keysOf,
  leaseOf,
  opDelete,
  openSpace,
  opPut,
  opRange,
  positionAt,
  put,
  rangeOf,
} from '../../support/requests.js';

const KEYS = 10_000;
/** No step may handle more than a thousand keys. */
const STEPS_MIN = KEYS / 1000;

const txnOf = (success: RequestOp[], compare = []) => ({ compare, success, failure: [] });
const allPuts = (fields = {}) => Array.from({ length: KEYS }, (_, at) => opPut(`k${10_000 + at}`, 'v', fields));
const everyKeyExists = compareOf('k', { rangeEnd: Uint8Array.of(0x6c), result: 1, version: 0 });

function inSteps<T>(job: Job<T>, between: () => void = () => undefined): T {
  for (let steps = 1; ; steps++) {
    const result = job.step();
    if (result === undefined) between();
    else {
      expect(steps).toBeGreaterThanOrEqual(STEPS_MIN);
      return result;
    }
  }
}

describe.each(backEnds())('work is sliced, on $name', ({ newHome }) => {
  async function filled(then: (space: KeySpace) => unknown = () => undefined, home = newHome()): Promise<KeySpace> {
    const space = openSpace(home);
    put(space, 'z', 'last');
    granted(space.txn(txnOf(allPuts())));
    then(space);
    await flushAt(space, 1);
    return space;
  }

  test('among deleted keys', async () => {
    const space = closing(await filled((space) => space.deleteRange(deleteOf('k', 'l'))));
    expect(keysOf(granted(inSteps(space.rangeJob(rangeOf({ ...ALL, limit: 1 })))))).toEqual(['z']);
    expect(granted(inSteps(space.deletionJob(deleteOf('k', 'l')))).deleted).toBe(0);
    expect(granted(inSteps(space.txnJob(txnOf([], [everyKeyExists])))).succeeded).toBe(false);
  });

  test('among deleted keys that follow so many others that blocks are counted', async () => {
    const space = closing(await filled((space) => space.deleteRange(deleteOf('k10200', 'l'))));
    expect(granted(inSteps(space.rangeJob(rangeOf({ key: 'k', rangeEnd: 'l', countOnly: true })))).count).toBe(200);
  });

  test('among keys that are newer than the read', async () => {
    const space = closing(await filled());
    expect(keysOf(granted(inSteps(space.rangeJob(rangeOf({ ...ALL, revision: 2 })))))).toEqual(['z']);
  });

  test('in a transaction, of which readers see nothing before its end', async () => {
    const space = closing(await filled());
    const operations = [opPut('a', 'new'), opRange({ ...ALL, countOnly: true }), opDelete('k', 'l', true), opRange(ALL)];
    const unchanged = (): void => {
      expect([space.midEntry, space.revision, get(space, 'a'), get(space, 'k10000')]).toEqual([true, 3, undefined, 'v']);
    };
    const { responses, rest } = granted(inSteps(space.txnJob(txnOf(operations, [everyKeyExists])), unchanged));
    await finish(rest!);
    expect(responses.slice(1).map(({ result }) => result.count ?? result.prevKvs.length)).toEqual([KEYS + 2, KEYS, 2]);
    expect([space.midEntry, space.revision, space.statistics().keys]).toEqual([false, 4, 2]);
  });

  test.each([
    ['are the same', () => opDelete('k', 'l')],
    ['grow', (at: number) => opDelete('k', `k${20_000 - 10 * (127 - at)}`)],
  ])('in 128 deletions whose ranges %s, which together take no longer than one', async (_, deletion) => {
    const stepsOf = async (operations: RequestOp[]): Promise<number> => {
      const space = await filled();
      let steps = 0;
      granted(inSteps(space.txnJob(txnOf(operations)), () => steps++));
      expect(space.statistics().keys).toBe(1);
      space.close();
      return steps;
    };
    const once = await stepsOf([opDelete('k', 'l')]);
    expect(await stepsOf(Array.from({ length: 128 }, (_, at) => deletion(at)))).toBeLessThan(1.1 * once);
  });

  test('in a transaction during which a flush ends', async () => {
    const space = closing(await filled());
    put(space, 'k5', 'in the frozen layer');
    space.end(positionAt(2));
    const flushed = flush(space);
    const job = space.txnJob(txnOf([opDelete('k', 'l')]));
    expect(job.step()).toBeUndefined();
    await flushed;
    expect(granted(inSteps(job)).responses[0]!.result.deleted).toBe(KEYS + 1);
  });

  test('in a transaction that only reads, and sees nothing of later entries', async () => {
    const space = closing(await filled());
    const job = space.txnJob(txnOf([opRange({ key: 'k19999' })], [everyKeyExists]));
    const { succeeded, responses } = granted(inSteps(job, () => space.deleteRange(deleteOf('k', 'l'))));
    expect([succeeded, responses[0]!.result.count, space.midEntry]).toEqual([true, 1, false]);
  });

  test('in watches of a large revision, which still arrives whole and before the next', async () => {
    const space = closing(await filled());
    const hub = new WatchHub(space, () => undefined);
    const seen = { live: [], unrelated: [], replaying: [], joining: [], progress: [] };
    const stream = hub.openStream({ progress: (revision) => seen.progress.push(revision) });
    const watch = (batches: number[][], key: string, startRevision: number): void => {
      const request = { ...deleteOf(key, '\0'), startRevision, filters: {}, previous: 'with-previous' };
      stream.watch(request, { events: ({ events }) => batches.push([events[0]!.kv.modRevision, events.length]) > 0 });
    };
    watch(seen.live, 'k', 0);
    watch(seen.unrelated, 'z', 0);
    watch(seen.replaying, 'k', 3);
    space.deleteRange(deleteOf('k', 'l'));
    hub.publish();
    put(space, 'z', 'next');
    watch(seen.joining, 'k', 4);
    stream.requestProgress();
    expect([seen.live, seen.progress, hub.midRevision]).toEqual([[], [], true]);
    await flush(space);
    inSteps({ step: () => (hub.catchUp() === 'done' ? true : undefined) });
    const [created, deleted, next] = [
      [3, KEYS],
      [4, KEYS],
      [5, 1],
    ];
    const whole = { live: [deleted, next], unrelated: [next], replaying: [created, deleted, next], joining: [deleted, next] };
    expect(seen).toEqual({ ...whole, progress: [5] });
    expect(hub.statistics().slowWatchers).toBe(0);
  });

  test('in watches that begin one after the other, of which those that wait share the large revision', async () => {
    const space = closing(await filled());
    const hub = new WatchHub(space, () => undefined);
    const batches = [];
    for (let watchers = 0; watchers < 5; watchers++) {
      const request = { ...deleteOf('k', 'l'), startRevision: 3, filters: {}, previous: 'without-previous' };
      hub.openStream({}).watch(request, { events: (batch) => batches.push(batch) > 0 });
      hub.catchUp();
    }
    while (hub.catchUp() === 'more');
    expect([batches.length, new Set(batches).size]).toEqual([5, 2]);
  });

  test('in a watch of a large revision, which neither holds up later watches nor is lost to a snapshot', async () => {
    const space = closing(await filled());
    const hub = new WatchHub(space, () => undefined);
    const seen: string[] = [];
    const watch = (name: string, startRevision: number): void => {
      const request = { ...deleteOf('k', '\0'), startRevision, filters: {}, previous: 'without-previous' };
      hub.openStream({}).watch(request, { events: ({ events }) => seen.push(`${name} ${events.length}`) > 0 });
    };
    watch('live', 0);
    space.deleteRange(deleteOf('k', 'l'));
    hub.publish();
    put(space, 'z', 'as if from a snapshot');
    hub.onReplaced();
    watch('later', 5);
    while (hub.catchUp() === 'more');
    expect(seen).toEqual(['later 1', `live ${KEYS}`, 'live 1']);
  });

  test('in a large revision, which holds nothing up once its last watcher has gone', async () => {
    const space = closing(await filled());
    const hub = new WatchHub(space, () => undefined);
    const request = { ...deleteOf('k', 'l'), startRevision: 0, filters: {}, previous: 'without-previous' };
    const watcher = hub.openStream({}).watch(request, { events: () => true });
    space.deleteRange(deleteOf('k', 'l'));
    hub.publish();
    watcher.cancel();
    expect([hub.midRevision, hub.catchUp(), hub.midRevision, hub.revision]).toEqual([true, 'done', false, space.revision]);
  });

  test.each([
    ['as it is written', 0],
    ['from history', 4],
  ])('in many overlapping watches of one revision, %s', async (_, startRevision) => {
    const space = await filled();
    const hub = new WatchHub(space, () => undefined);
    const change = (): void => {
      space.deleteRange(deleteOf('k', 'l'));
      put(space, 'k19999', 'again');
      hub.publish();
    };
    if (startRevision > 0) change();
    let [inTurn, inTurnMax] = [0, 0];
    const seen = Array.from({ length: 200 }, (_, at) => {
      const counts = { 4: 0, 5: 0 };
      const request = { ...deleteOf(`k${10_000 + at}`, 'l'), startRevision, filters: {}, previous: 'without-previous' };
      const take = ({ events }) => {
        for (const { kv } of events) counts[kv.modRevision]++;
        inTurn += events.length;
        inTurnMax = Math.max(inTurnMax, inTurn);
        return true;
      };
      hub.openStream({}).watch(request, { events: take });
      return counts;
    });
    if (startRevision === 0) change();
    do inTurn = 0;
    while (hub.catchUp() === 'more');
    expect(seen).toEqual(seen.map((_, at) => ({ 4: KEYS - at, 5: 1 })));
    expect(inTurnMax).toBeLessThan(30 * KEYS);
    expect(hub.statistics().slowWatchers).toBe(0);
    space.close();
  });

  test('in a large value for many overlapping watches, which is not encoded for each before their stream is full', () => {
    const space = closing(openSpace(newHome()));
    const hub = new WatchHub(space, () => undefined);
    const stream = hub.openStream({});
    let encodings = 0;
    const sink = { encodeAhead: () => Uint8Array.of(++encodings), events: () => false };
    const terms = { startRevision: 0, filters: {}, previous: 'without-previous' };
    for (let at = 0; at < 100; at++) stream.watch({ ...deleteOf(`a${at}`, 'l'), ...terms }, sink);
    put(space, 'k', 'v'.repeat(1024 * 1024));
    while (hub.catchUp() === 'more');
    expect([encodings, stream.parked]).toEqual([0, 99]);
  });

  test('in the return of many watchers whose stream has room again', () => {
    const space = closing(openSpace(newHome()));
    const hub = new WatchHub(space, () => undefined);
    const stream = hub.openStream({});
    const request = { ...deleteOf('k', 'l'), startRevision: 0, filters: {}, previous: 'without-previous' };
    const served = [];
    for (let at = 0; at < 3000; at++) stream.watch(request, { events: () => served.push(at) > 0 });
    stream.block();
    put(space, 'k', 'v');
    hub.publish();
    stream.resume();
    expect(stream.parked).toBeGreaterThanOrEqual(2000);
    while (hub.catchUp() === 'more');
    expect([served.length, new Set(served).size, stream.upToDate]).toEqual([3000, 3000, true]);
  });

  test.each([0, 8, 14])('in the encoding of a large revision for its watcher, beside %i that overlap', (others) => {
    const space = closing(openSpace(newHome()));
    space.txn(txnOf(Array.from({ length: 4000 }, (_, at) => opPut(`k${at}`, 'v'.repeat(2000)))));
    const hub = new WatchHub(space, () => undefined);
    const [encoded, batches] = [[], []];
    const request = { ...deleteOf('k', 'l'), startRevision: 0, filters: {}, previous: 'with-previous' };
    const encodeAhead = (events) => Uint8Array.of(encoded.push(events));
    hub.openStream({}).watch(request, { encodeAhead, events: (batch) => batches.push(batch) > 0 });
    for (let at = 0; at < others; at++)
      hub.openStream({}).watch({ ...request, ...deleteOf(`a${at}`, 'l') }, { events: () => true });
    space.deleteRange(deleteOf('k', 'l'));
    while (hub.catchUp() === 'more');
    const [{ events, parts }] = batches;
    expect(parts).toEqual(encoded.map((_, at) => Uint8Array.of(at + 1)));
    expect(encoded.flat()).toEqual(events);
    expect(Math.max(...encoded.map(({ length }) => length))).toBeLessThan(600);
  });

  test('in a transaction that copies large values', async () => {
    const space = closing(openSpace(newHome()));
    const keys = Array.from({ length: 12 }, (_, at) => `large${at}`);
    for (const key of keys) put(space, key, 'x'.repeat(1024 * 1024));
    granted(inSteps(space.txnJob(txnOf(keys.map((key) => opPut(key, '', { ignoreValue: true }))))));
  });

  test.each([
    ['versions that a compaction has yet to remove', (space: KeySpace) => space.txn(txnOf(allPuts())) && space.compact(4)],
    [
      'rows of revoked leases',
      async (space: KeySpace) => {
        space.grantLease(leaseOf(7n, 60));
        space.txn(txnOf(allPuts({ lease: 7n })));
        await flush(space);
        space.revokeLease(7n);
      },
    ],
  ])('in a snapshot that skips %s', async (_, change) => {
    const space = await filled();
    await change(space);
    await flushAt(space, 2);
    const source = space.snapshot();
    const target = openSpace(memoryPagesHome());
    const sink = target.beginInstall(source.position);
    let pieces = 0;
    for (let piece = source.next(2 ** 30); piece !== undefined; piece = source.next(2 ** 30), pieces++) sink.add(piece);
    source.close();
    expect(pieces).toBeGreaterThanOrEqual(5);
    expect(await new Promise((resolve) => sink.finish(resolve))).toBeUndefined();
    expect(await hashOf(target)).toBe(await hashOf(space));
    space.close();
  });
});

test('a transaction counts the keys behind a page by blocks, also before and after its own writes', async () => {
  const space = openSpace(memoryPagesHome());
  space.txn(txnOf(allPuts()));
  const page = opRange({ ...ALL, limit: 1 });
  const { rest } = granted(space.txn(txnOf([page])));
  let steps = 1;
  while (rest!.step() === undefined) steps++;
  expect(steps).toBeLessThan(STEPS_MIN);
  const mixed = granted(
    space.txn(txnOf([page, opPut('a', ''), page, opDelete('k1', 'k2'), page, opRange({ ...ALL, limit: 1, revision: 2 })])),
  );
  await finish(mixed.rest!);
  const counts = mixed.responses.flatMap(({ result }) => result.count ?? []);
  expect(counts).toEqual([KEYS, KEYS + 1, 1, KEYS]);
});

test('a transaction reads no more values at once than its first slice needs', async () => {
  const home = memoryPagesHome();
  const pages = home.openCurrent();
  const openView = pages.view.bind(pages);
  let reads = 0;
  pages.view = () => {
    const view = openView();
    const read = view.get.bind(view);
    return Object.assign(view, { get: (...at) => ++reads && read(...at) });
  };
  const space = openSpace(Object.assign(Object.create(home), { openCurrent: () => pages }));
  put(space, 'large', 'x'.repeat(1024 * 1024));
  await flushAt(space, 1);
  reads = 0;
  const { rest } = granted(space.txn(txnOf(Array(50).fill(opRange({ key: 'large' })))));
  expect(reads).toBe(1);
  await finish(rest!);
  expect(reads).toBe(50);
});
