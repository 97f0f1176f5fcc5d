import { expect, test } from 'vitest';
import { pollFor } from '../src/index.js';

test.each([
  [0, 'found', []],
  [2, 'found', [1, 2]],
  [3, undefined, [1, 2]],
])('three looks for what appears after %i pauses give %s', async (needed, result, expected) => {
  const pauses: number[] = [];
  const pace = { pause: async (looks: number) => pauses.push(looks), isOver: (looks: number) => looks === 3 };
  expect(await pollFor(() => pauses.length === needed && 'found', pace)).toBe(result);
  expect(pauses).toEqual(expected);
});
