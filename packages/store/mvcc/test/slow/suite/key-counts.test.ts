// A job counts by blocks, and `range` counts by a plain scan. They must always agree.
import { type KeySpace, memoryPagesHome, type RangeRequest } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { backEnds } from '../../suite/back-ends.js';
import {
  ALL,
  compactPhysically,
  deleteOf,
  finish,
  flushAt,
  granted,
  leaseOf,
  openSpace,
  opPut,
  put,
  rangeOf,
  text,
} from '../../support/requests.js';

const KEYS = 12_000;

/** Every key has a neighbour that follows it immediately, and a few are too long for the index. */
function keyAt(at: number): string {
  const name = `k${String(at >> 1).padStart(6, '0')}${(at >> 1) % 97 === 0 ? 'x'.repeat(950) : ''}`;
  return at % 2 === 0 ? name : `${name}\0`;
}

function putMany(space: KeySpace, from: number, count: number, { stride = 1, lease = 0n } = {}): void {
  const success = Array.from({ length: count }, (_, at) => opPut(keyAt(from + at * stride), '', { lease }));
  granted(space.txn({ compare: [], success, failure: [] }));
}

function stepsOf(space: KeySpace, request: RangeRequest): { steps: number; count: number; last: string } {
  const job = space.rangeJob(request);
  for (let steps = 1; ; steps++) {
    const outcome = job.step();
    if (outcome === undefined) continue;
    const { count, kvs } = granted(outcome);
    return { steps, count, last: kvs.length === 0 ? '' : text(kvs.at(-1)!.key) };
  }
}

const place = fc.nat(KEYS);
const question = fc.record({
  kind: fc.constant('ask'),
  from: place,
  to: fc.option(place),
  back: fc.nat(6),
  limit: fc.constantFrom(0, 1, 128, 300),
  countOnly: fc.boolean(),
  minModRevision: fc.constantFrom(0, 0, 0, 3),
  sortTarget: fc.constantFrom(0, 0, 0, 3),
  /** The job makes this many steps at once, and the rest after the next change. */
  early: fc.constantFrom(1, 3, 6, 1000, 1000),
});
const change = fc.record({
  kind: fc.constantFrom('put', 'put', 'delete', 'revoke', 'flush', 'compact', 'restart'),
  from: place,
  count: fc.integer({ min: 1, max: 1500 }),
  stride: fc.integer({ min: 1, max: 3 }),
});
type Change = typeof change extends fc.Arbitrary<infer T> ? T : never;

async function apply(space: KeySpace, { kind, from, count, stride }: Change): Promise<void> {
  if (kind === 'put') return putMany(space, from, count, { stride });
  if (kind === 'revoke') {
    granted(space.grantLease(leaseOf(7n, 10)));
    putMany(space, from, count, { stride, lease: 7n });
    return void granted(await finish(space.revocationJob(7n)));
  }
  if (kind === 'delete') {
    const deletion = space.deletionJob(deleteOf(keyAt(from), keyAt(from + count)));
    const all = rangeOf({ ...ALL, countOnly: true });
    const before = granted(space.range(all)).count;
    while (deletion.step() === undefined) {
      space.countAhead('quiet');
      expect(stepsOf(space, all).count).toBe(before);
    }
    return;
  }
  if (kind === 'compact') space.compact(space.revision - 1);
  await flushAt(space, space.applied.index + 1);
  await compactPhysically(space);
}

describe.each(backEnds())('counting by blocks, on $name', ({ name, newHome }) => {
  test('a job answers as a scan does, at any revision and whatever happens while it runs', async () => {
    const histories = fc.array(fc.tuple(fc.array(question, { maxLength: 3 }), change), { minLength: 4, maxLength: 10 });
    const property = fc.property(histories, async (history) => {
      const home = newHome();
      let space = openSpace(home);
      putMany(space, 0, KEYS / 2, { stride: 2 });
      for (const [questions, next] of history) {
        const asked = questions.map(({ from, to, back, early, ...fields }) => {
          const revision = Math.max(space.revision - back, space.compactRevision, 1);
          const range = { key: keyAt(Math.min(from, to ?? from)), rangeEnd: to === null ? '\0' : keyAt(Math.max(from, to)) };
          const request = rangeOf({ ...fields, ...range, revision, keysOnly: true });
          const job = space.rangeJob(request);
          let outcome = job.step();
          for (let left = early; left > 0 && outcome === undefined; left--) outcome = job.step();
          return { job, outcome, expected: summary(space.range(request)) };
        });
        for (let left = next.stride; left > 0; left--) space.countAhead('quiet');
        await apply(space, next);
        for (const { job, outcome, expected } of asked) expect(summary(outcome ?? (await finish(job)))).toEqual(expected);
        if (next.kind !== 'restart' || name !== 'memory') continue;
        space.close();
        space = openSpace(home);
      }
      space.close();
    });
    await fc.assert(property, { numRuns: name === 'memory' ? 12 : 2 });
  }, 300_000);
});

function summary(outcome: ReturnType<KeySpace['range']>): unknown {
  const { count, more, kvs } = granted(outcome);
  return { count, more, keys: kvs.map(({ key }) => text(key)).join() };
}

describe('the cost of counting', () => {
  const MANY = 40_000;
  const filled = (): KeySpace => {
    const space = openSpace(memoryPagesHome());
    putMany(space, 0, MANY);
    for (const key of ['a', 'z']) put(space, key, '');
    return space;
  };

  test('a prefix with nearly all keys is not scanned, and any other range only once', () => {
    const space = filled();
    expect(stepsOf(space, rangeOf({ key: 'k', rangeEnd: 'l', countOnly: true })).steps).toBeLessThan(8);
    const half = rangeOf({ key: keyAt(10_000), rangeEnd: keyAt(30_000), countOnly: true });
    expect(stepsOf(space, half).count).toBe(20_000);
    put(space, `${keyAt(20_000)}new`, '');
    const again = stepsOf(space, half);
    expect(again.count).toBe(20_001);
    expect(again.steps).toBeLessThan(8);
  });

  test('after counting ahead, the first page from the middle scans only one block, also at an older revision', () => {
    const space = filled();
    granted(space.deleteRange(deleteOf(keyAt(1000), keyAt(3000))));
    expect(space.countAhead('busy')).toBe(false);
    while (space.countAhead('quiet'));
    const { revision } = space;
    put(space, `${keyAt(30_000)}new`, '');
    const page = stepsOf(space, rangeOf({ key: keyAt(20_000), rangeEnd: 'l', limit: 500, revision }));
    expect(page.count).toBe(20_000);
    expect(page.steps).toBeLessThan(25);

    putMany(space, MANY, MANY);
    while (space.countAhead('busy'));
    const grown = stepsOf(space, rangeOf({ key: keyAt(2000), rangeEnd: keyAt(60_000), countOnly: true }));
    expect(grown.count).toBe(57_001);
    expect(grown.steps).toBeLessThan(45);
  });

  test('every third page at an older revision costs a few times what it holds', () => {
    const space = filled();
    const { revision } = space;
    let steps = 0;
    for (let from = 0; from < MANY; from += 1500) {
      put(space, `${keyAt(from)}new`, '');
      const page = stepsOf(space, rangeOf({ key: keyAt(from), rangeEnd: 'l', limit: 500, revision }));
      expect(page).toMatchObject({ count: MANY - from, last: keyAt(from + 499) });
      steps += page.steps;
    }
    expect(steps).toBeLessThan(MANY / 80);
  });

  test('counts stay right at revisions that the log of changes no longer reaches', () => {
    const space = filled();
    const countAt = (revision: number): number => stepsOf(space, rangeOf({ ...ALL, countOnly: true, revision })).count;
    const first = space.revision;
    expect(countAt(first)).toBe(MANY + 2);
    granted(space.deleteRange(deleteOf(keyAt(10_000), 'l')));
    putMany(space, MANY, 10_000);
    putMany(space, 2 * MANY, 30_000);
    expect([1, 2, 3, 0].map((later) => countAt(first + later))).toEqual([10_002, 20_002, 50_002, MANY + 2]);
  });
});
