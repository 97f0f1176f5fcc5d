import type { NodeId } from '@reknit/consensus';
import type { Lease } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { AgeSurvey } from '../../src/group/leases/age-survey.js';

const [A, B, C] = ['a', 'b', 'c'] as [NodeId, NodeId, NodeId];

function surveyOf(count: number) {
  const asked: { voter: NodeId; page: number; count: number }[] = [];
  const ages = new Map<bigint, number>();
  const leases = Array.from({ length: count }, (_, at) => ({ id: BigInt(at) }) as Lease);
  const survey = new AgeSurvey(leases, {
    voters: [A, B, C],
    ask: (voter, page, { length }) => asked.push({ voter, page, count: length }),
    found: ({ id }, age) => ages.set(id, age),
  });
  return { survey, asked, ages };
}

test('a late answer outvotes a voter that has just started', () => {
  const { survey, ages } = surveyOf(1);
  survey.tick(0);
  survey.onAnswer(A, 0, [10]);
  survey.onAnswer(B, 0, [9000]);
  survey.tick(100);
  expect([survey.isDone, ages.get(0n)]).toEqual([true, 10]);
  survey.onAnswer(C, 0, [8000]);
  expect(ages.get(0n)).toBe(8000);
});

test('all pages are surveyed, although one voter is gone and the first questions are lost', () => {
  const { survey, asked, ages } = surveyOf(10_000);
  for (let now = 0; now < 2000; now += 10) {
    survey.tick(now);
    for (const { voter, page, count } of asked.splice(0))
      if (now > 0 && voter !== C) survey.onAnswer(voter, page, new Array(count).fill(7));
  }
  expect([survey.isDone, ages.size, new Set(ages.values())]).toEqual([true, 10_000, new Set([7])]);
});
