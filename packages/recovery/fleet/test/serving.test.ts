import { expect, test } from 'vitest';
import { coverOf } from '../src/serving.js';

const host = (subject, activity, ageMs = 0) => ({
  name: subject,
  ageMs,
  isLocal: subject === 'db-2',
  report: { subjects: [{ subject, activity }] },
});

test.each([
  ['waits if the host of one sibling is lost and the other is down', host('db-1', 'serving', 30_000), 'down', ['db-1', 'db-3']],
  ['stops if another instance serves', host('db-1', 'serving', 30_000), 'serving', []],
  ['stops if its siblings fail on hosts that report', host('db-1', 'down'), 'down', []],
])('on the way back, a replica %s', async (_, first, third, awaited) => {
  const hosts = [first, host('db-2', 'serving'), host('db-3', third)];
  expect(
    await coverOf({ subject: 'db-2', others: [], isReplica: true, isRestoring: true }, hosts, async () => undefined),
  ).toMatchObject({
    awaited,
  });
});

test('a change waits for the siblings of the last replica, also on hosts that report', async () => {
  const hosts = [host('db-1', 'down'), host('db-2', 'serving'), host('db-3', 'down')];
  const { awaited } = await coverOf({ subject: 'db-2', others: [], isReplica: true }, hosts, async () => undefined);
  expect(awaited).toEqual(['db-1', 'db-3']);
});
