import { expect, test } from 'vitest';
import { withoutCycles } from '../src/watch/seen-calls.js';

const kept = (calls: object, required: object = {}) =>
  Object.fromEntries(withoutCycles(new Map(Object.entries(calls)), new Map(Object.entries(required))));

const CALLS = { nginx: ['web'], web: ['api', 'db'], api: ['worker'], worker: ['web', 'db'] };

test('the calls of a cycle are left out, and those into and out of it stay', () =>
  expect(kept(CALLS)).toEqual({ nginx: ['web'], web: ['db'], api: [], worker: ['db'] }));

test('a call of a cycle stays if the owner declares it', () =>
  expect(kept(CALLS, { web: ['api'] })).toMatchObject({ web: ['api', 'db'], api: [], worker: ['db'] }));

test('units that require each other are left out too', () =>
  expect(kept({ a: ['b'], b: ['a'] }, { a: ['b'], b: ['a'] })).toEqual({ a: [], b: [] }));
