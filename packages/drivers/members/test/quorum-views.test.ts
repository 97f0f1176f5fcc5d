import { expect, it } from 'vitest';
import { QuorumViews } from '../src/node/quorum-views.js';

const told = (reached: number) => ({ all: 3, reached });

it('a majority is missing for as long as the member has said so without a break', () => {
  const views = new QuorumViews();
  views.note('n1', told(3), 0);
  for (let at = 1000; at <= 9000; at += 1000) views.note('n1', told(1), at);
  expect(views.of('n1', 9500)).toEqual({ voters: 3, reachable: 1, forMs: 8500 });
  views.note('n1', told(2), 10_000);
  expect(views.of('n1', 10_500)).toEqual({ voters: 3, reachable: 2, forMs: 0 });
  views.note('n1', told(1), 11_000);
  expect(views.of('n1', 11_000)).toMatchObject({ forMs: 0 });
});

it('what was not heard of for a while has not lasted, and who says nothing now is not quoted', () => {
  const views = new QuorumViews();
  views.note('n1', told(1), 0);
  expect(views.of('n1', 20_000)).toBeUndefined();
  views.note('n1', told(1), 20_000);
  expect(views.of('n1', 20_100)).toMatchObject({ forMs: 100 });
});

it('a member that has not begun, or does not say it, has no view', () => {
  const views = new QuorumViews();
  views.note('n1', told(1), 0);
  views.note('n1', undefined, 100);
  expect(views.of('n1', 200)).toBeUndefined();
});
