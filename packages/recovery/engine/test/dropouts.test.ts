// Which losses of contact an agent holds against its peers `a` and `b`.
import { expect, test } from 'vitest';
import { DropoutCounter } from '../src/watch/dropouts.js';

/** Each phase names the peers that are heard, and lasts for that many seconds. */
function countsAfter(...phases: [string, number][]) {
  const counter = new DropoutCounter();
  let now = 0;
  for (const [heard, seconds] of [['ab', 5], ...phases])
    for (let second = 0; second < seconds; second++) {
      now += 1000;
      const peers = ['a', 'b'].map((name) => ({ name, ageMs: heard.includes(name) ? 0 : 6000, report: { subjects: [] } }));
      counter.look(peers, now);
    }
  return Object.fromEntries((counter.report('self', now) ?? []).map(({ host, count }) => [host, count]));
}

test('each loss of one peer counts once, however long it lasts', () => {
  expect(countsAfter(['b', 30], ['ab', 5], ['b', 2], ['ab', 5])).toEqual({ a: 2 });
});

test('an agent that is cut off holds that against itself, and keeps what it has counted before', () => {
  expect(countsAfter(['b', 3], ['ab', 5], ['b', 1], ['', 30], ['a', 1], ['ab', 5])).toEqual({ a: 1, self: 1 });
});

test('a peer that drops out is still counted while the only other one is dead', () => {
  expect(countsAfter(['a', 20], ['', 5], ['a', 10], ['', 5], ['a', 10])).toEqual({ a: 2, b: 1 });
});
