import { expect, test } from 'vitest';
import { compareReplicas } from '../src/demo/replica-changes.js';

const placed = (text: string) => text.split(' ').map((members, index) => ({ index, epoch: 1, members: [...members] }));

test.each([
  ['ab bc ca', 'ab ba ba', 'c', 'leaves', 2, []],
  ['ab bc ca', 'ad ba ba', 'c', 'leaves', 3, [/shard 0 went from a, b to a, d/]],
  ['ab bc ca', 'ab b ba', 'c', 'leaves', 1, [/shard 1 went/]],
  ['ab bc ca', 'ab ba ca', 'c', 'leaves', 1, [/c leaves, and holds 1/]],
  ['ab bc ca', 'db bc ca', 'd', 'joins', 1, []],
  ['ab bc ca', 'db ba ca', 'd', 'joins', 2, [/shard 1 went/]],
  ['ab bc ca', 'ab bc ca', 'd', 'joins', 0, [/d joins, and holds 0/]],
  ['ab bc ca', 'db dc da', 'd', 'joins', 3, [/d joins, and holds 3/]],
] as const)('from %s to %s when %s %s', (before, after, member, role, moved, objections) => {
  expect(compareReplicas(placed(before), placed(after), member, role)).toMatchObject({
    moved,
    objections: objections.map((pattern) => expect.stringMatching(pattern)),
  });
});

test('a replica that moved away and back is found by the epoch of its shard', () => {
  const after = placed('db bc ca').map((shard) => ({ ...shard, epoch: [2, 3, 1][shard.index]! }));
  expect(compareReplicas(placed('ab bc ca'), after, 'd', 'joins').objections).toEqual(['shard 1 took 2 moves instead of 0']);
});
