// What is shared between watchers must come out as if it were encoded for each.
import { concatBytes } from '@reknit/base';
import { createWatchResponse, decodeWatchResponse, encodeWatchResponse } from '@reknit/etcd-api';
import { WatchBatch, type WatchEvent } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeBatch, encodeEvents, encodeFragments, markOf } from '../../src/api/watch/answers.js';

const keyValue = fc.record({
  key: fc.uint8Array({ minLength: 1, maxLength: 8 }),
  createRevision: fc.nat(),
  modRevision: fc.nat(),
  version: fc.nat(),
  value: fc.uint8Array({ maxLength: 200 }),
  lease: fc.bigInt({ min: 0n, max: (1n << 63n) - 1n }),
});
const event: fc.Arbitrary<WatchEvent> = fc.record({
  type: fc.constantFrom(0 as const, 1 as const),
  kv: keyValue,
  prevKv: fc.option(keyValue, { nil: undefined }),
});
const header = { clusterId: 1n << 63n, memberId: 7n, revision: 300, raftTerm: 2 };

it('a shared answer has the bytes of an answer of its own, field by field in order, for every watcher', async () => {
  await fc.assert(
    fc.property(
      fc.array(event, { minLength: 1, maxLength: 5 }),
      fc.array(fc.bigInt({ min: -1n, max: 1n << 40n }), { minLength: 1 }),
      (events, ids) => {
        const batch = new WatchBatch(events, 300, 0);
        for (const watchId of [0n, 3n, ...ids, ...ids]) {
          const own = encodeWatchResponse(createWatchResponse({ header, watchId, events }));
          expect(encodeBatch(batch, () => header, markOf(watchId))).toEqual(own);
        }
      },
    ),
  );
});

it('events that were encoded ahead give fragments that are full but not too large', async () => {
  const whole = (fields) => encodeWatchResponse(createWatchResponse({ header, watchId: 3n, ...fields }));
  const parts = fc.array(fc.array(event, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(parts, fc.integer({ min: 1, max: 3000 }), (ahead, bytesMax) => {
      const events = ahead.flat();
      const batch = new WatchBatch(events, 300, 0, ahead.map(encodeEvents));
      const fragments = encodeFragments(batch, header, 3n, bytesMax).map(({ start, events }) => concatBytes([start, ...events]));
      const answers = fragments.map((bytes) => decodeWatchResponse(bytes));
      expect(whole({ events: answers.flatMap((answer) => answer.events) })).toEqual(whole({ events }));
      answers.forEach((answer, at) => {
        const next = answers[at + 1]?.events[0];
        expect(fragments[at]).toEqual(whole({ events: answer.events, fragment: next !== undefined }));
        if (answer.events.length !== 1) expect(fragments[at]!.length).toBeLessThan(bytesMax);
        if (next !== undefined)
          expect(whole({ events: [...answer.events, next], fragment: true }).length).toBeGreaterThanOrEqual(bytesMax);
      });
    }),
  );
});

it('the watchers of a batch share its fragments, unless their ids leave different room', () => {
  const kv = { key: Uint8Array.of(1), createRevision: 1, modRevision: 1, version: 1, value: new Uint8Array(100), lease: 0n };
  const events = Array.from({ length: 6 }, () => ({ type: 0 as const, kv, prevKv: undefined }));
  const batch = new WatchBatch(events, 300, 0);
  const fitsTwo =
    encodeWatchResponse(createWatchResponse({ header, watchId: 1n, fragment: true, events: events.slice(4) })).length + 1;
  const [first, second, wide] = [1n, 2n, 1n << 40n].map((id) => encodeFragments(batch, header, id, fitsTwo));
  expect([first!.length, wide!.length]).toEqual([3, 6]);
  for (const [at, { start, events }] of second!.entries()) {
    expect(events).toBe(first![at]!.events);
    expect(decodeWatchResponse(start).watchId).toBe(2n);
  }
});
