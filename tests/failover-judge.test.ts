import { expect, test } from 'vitest';
import { findSecondWriters, longestPauseMs, type Write } from './failover/judge.js';
import type { Host } from './failover/machines.js';

/** Each line is a host, its history, and the times of sending and of the acknowledgement. */
const writesOf = (...lines: readonly string[]): Write[] =>
  lines.map((line, id) => {
    const [host, history, sentAt, acknowledgedAt] = line.split(' ');
    return { id, host: host as Host, history: history!, sentAt: Number(sentAt), acknowledgedAt: Number(acknowledgedAt) };
  });

const doubled = (writes: readonly Write[], lost: readonly number[] = []): number[] =>
  findSecondWriters(writes, ({ id }) => !lost.includes(id)).map(({ id }) => id);

test('a failover and a return to the first host have one writer at a time', () => {
  expect(doubled(writesOf('a 1 0 1', 'b 2 5 6', 'a 3 9 10', 'a 3 11 12'), [0])).toEqual([]);
});

test('an old primary that takes a write after its successor is a second writer, even if the write is kept', () => {
  expect(doubled(writesOf('a 1 0 1', 'b 2 5 6', 'a 1 7 8', 'b 2 9 10'))).toEqual([2]);
});

test('a second writer cannot hide by changing its history', () => {
  expect(doubled(writesOf('a 1 0 1', 'b 2 5 6', 'a 3 7 8', 'b 2 9 10'))).toEqual([3]);
});

test('a delayed answer is harmless only if the successor has the write', () => {
  const writes = writesOf('a 1 0 1', 'b 2 5 6', 'a 1 2 20');
  expect([doubled(writes), doubled(writes, [2])]).toEqual([[], [2]]);
});

test('the longest pause includes the one in which the fault falls, and no earlier one', () => {
  expect(longestPauseMs(writesOf('a 1 0 1', 'a 1 99 100', 'b 2 129 130', 'b 2 134 135'), 110)).toBe(30);
});
