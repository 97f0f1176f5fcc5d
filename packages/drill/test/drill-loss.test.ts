import { ABSENT, History, type OperationKind } from '@reknit/simulator';
import { expect, it } from 'vitest';
import { lossOf, type RestoredKey } from '../src/drill/all-disks-lost/loss.js';

/** Each operation takes 10 ms. Those without a revision get no answer. */
function historyOf(...steps: readonly (readonly [kind: OperationKind, key: string, revision?: number])[]) {
  const history = new History();
  for (const [at, [kind, key, revision]] of steps.entries()) {
    const value = kind === 'put' ? `v${at}` : undefined;
    const id = history.begin(at, { kind, key, value, expected: 0, consistency: 'linearizable' }, at * 100);
    if (revision !== undefined) history.finish(id, { kind: 'ok', wrote: kind !== 'get', revision, seen: ABSENT }, at * 100 + 10);
  }
  return history.operations;
}

const OPERATIONS = historyOf(
  ['put', 'a', 2],
  ['put', 'b', 3],
  ['put', 'a', 4],
  ['delete', 'b', 5],
  ['put', 'c'],
  ['put', 'a', 7],
  ['get', 'a', 7],
  ['delete', 'a'],
  ['put', 'b', 8],
);
const A = { value: 'v2', modRevision: 4 };
const loss = (keys: Record<string, RestoredKey>) =>
  lossOf(OPERATIONS, { revision: 6, keys: new Map(Object.entries(keys)) }, 1000);

it('counts the writes after the restored revision, and the time since the first of them', () => {
  expect(loss({ a: A })).toEqual({ acknowledged: 6, lostWrites: 2, lostMs: 490, highestRevision: 8, wrongKeys: [] });
});

it('accepts a write whose answer never came', () => {
  expect(loss({ a: A, c: { value: 'v4', modRevision: 6 } }).wrongKeys).toEqual([]);
});

it.each([
  ['an older value', { a: { value: 'v0', modRevision: 2 } }, 'a'],
  ['a later value', { a: { value: 'v5', modRevision: 7 } }, 'a'],
  ['another revision', { a: { ...A, modRevision: 5 } }, 'a'],
  ['a missing key', {}, 'a'],
  ['a deleted key', { a: A, b: { value: 'v1', modRevision: 3 } }, 'b'],
])('finds %s', (_what, keys, key) => expect(loss(keys).wrongKeys).toEqual([key]));
