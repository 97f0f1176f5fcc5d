import { memoryPagesHome } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ALL, granted, keysOf, opDelete, openSpace, opPut, positionAt, put, rangeOf } from './support/requests.js';

/** Some of them follow each other directly, also across the length from which keys are stored under a number. */
const KEYS = ['\0', 'a', 'a\0', 'a\0\0', 'b', 'c', 'l'.repeat(900), `${'l'.repeat(900)}\0`, 'l'.repeat(1000), 'z', '\xff\xff'];
const key = fc.constantFrom(...KEYS);
const operations = fc.array(fc.tuple(key, fc.oneof(key, key, fc.constantFrom('put', 'put', ''))), { maxLength: 12 });

test('each deletion of a transaction finds what the operations before it have left', async () => {
  await fc.assert(
    fc.property(operations, fc.boolean(), (steps, isFlushed) => {
      const space = openSpace(memoryPagesHome({ schedule: (run) => run() }));
      for (const each of KEYS) put(space, each, 'v');
      space.end(positionAt(1));
      if (isFlushed) space.flush(() => undefined);
      const live = new Set(KEYS);
      const expected = steps.map(([from, to]) => {
        if (to === 'put') return void live.add(from);
        const isHit = (each: string): boolean => (to === '' ? each === from : each >= from && (to === '\0' || each < to));
        return KEYS.filter((each) => isHit(each) && live.delete(each));
      });
      const success = steps.map(([from, to]) => (to === 'put' ? opPut(from, 'w') : opDelete(from, to, true)));
      const { responses } = granted(space.txn({ compare: [], success, failure: [] }));
      expect(responses.map(({ kind, result }) => (kind === 'delete' ? keysOf({ kvs: result.prevKvs }) : undefined))).toEqual(
        expected,
      );
      expect(keysOf(granted(space.range(rangeOf(ALL))))).toEqual([...live].sort());
    }),
  );
});
