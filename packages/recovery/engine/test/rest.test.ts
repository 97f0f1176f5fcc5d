import { expect, test } from 'vitest';
import { Rest } from '../src/watch/rest.js';

const [living, exited] = [{ kind: 'living' }, { kind: 'waiting' }];

test('a rest lasts for a few seconds while no mark is replaced', () => {
  const rest = new Rest();
  expect(rest.lasts(0, () => [])).toBe(false);
  rest.begin(1000, [living, undefined]);
  expect([4000, 10_000, 13_000].map((now) => rest.lasts(now, () => [living, undefined]))).toEqual([true, true, false]);
});

test.each([
  ['a state is replaced', [exited]],
  ['a service is added', [living, living]],
  ['a service is removed', []],
  ['something is in doubt', undefined],
])('a rest ends at once when %s', (_, marks) => {
  const rest = new Rest();
  rest.begin(0, [living]);
  expect(rest.lasts(1, () => marks)).toBe(false);
});

test('a review that finds trouble ends the earlier rest', () => {
  const rest = new Rest();
  rest.begin(0, [living]);
  rest.begin(1, undefined);
  expect(rest.lasts(2, () => [living])).toBe(false);
});
