// A job reads a queue from the cache, and `range` by a plain scan. They must always agree.
import { type KeySpace, memoryPagesHome, type RangeRequest } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { deleteOf, finish, granted, openSpace, opPut, put, rangeOf } from './support/requests.js';

const queue = (more: Partial<RangeRequest> = {}): RangeRequest => ({
  ...rangeOf({ key: 'q/', rangeEnd: 'q0', sortTarget: 2, sortOrder: 2, limit: 1 }),
  ...more,
});

function putAll(space: KeySpace, keys: readonly string[]): void {
  granted(space.txn({ compare: [], success: keys.map((key) => opPut(key, `${space.revision}`)), failure: [] }));
}

async function usedQueue(holders: number): Promise<KeySpace> {
  const space = openSpace(memoryPagesHome());
  for (let at = 0; at < holders; at++) {
    put(space, `q/old-${at}`, '');
    space.deleteRange(deleteOf(`q/old-${at}`));
  }
  await finish(space.rangeJob(queue()));
  return space;
}

test('a queue is read in one step, however many holders it has had', async () => {
  const space = await usedQueue(2000);
  put(space, 'q/new', '');
  expect(space.rangeJob(queue()).step()).toEqual(space.range(queue()));
});

test('a queue is scanned again once the log no longer has its changes', async () => {
  const space = await usedQueue(20);
  put(space, 'q/new', '');
  putAll(
    space,
    Array.from({ length: 10_000 }, (_, at) => `other/${at}`),
  );
  expect(granted(await finish(space.rangeJob(queue()))).count).toBe(1);
});

test('a queue agrees with a scan, at earlier revisions and with keys that were created together', async () => {
  const key = fc.constantFrom('q', 'q/', 'q/a', 'q/b', 'q/c', 'q/d', 'q/e', 'q0');
  const step = fc.record({
    puts: fc.uniqueArray(key, { maxLength: 3 }),
    deleted: key,
    back: fc.constantFrom(0, 0, 1, 5),
    request: fc.record({
      limit: fc.constantFrom(1, 2, 9),
      sortOrder: fc.constantFrom(0, 1, 2),
      maxCreateRevision: fc.constantFrom(0, 0, 50, 60),
      minCreateRevision: fc.constantFrom(0, 0, 48),
      minModRevision: fc.constantFrom(0, 0, 0, 50),
    }),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20 }), async (steps) => {
      const space = await usedQueue(20);
      for (const { puts, deleted, back, request } of steps) {
        putAll(space, puts);
        const asked = queue({ revision: space.revision - back, ...request });
        const job = space.rangeJob(asked);
        space.deleteRange(deleteOf(deleted));
        expect(await finish(job)).toEqual(space.range(asked));
      }
    }),
    { numRuns: 40 },
  );
});
