import type { Leases } from '@reknit/mvcc';
import { expect, test } from 'vitest';
import { LeaseAges } from '../../src/group/leases/lease-ages.js';
import { LeaseQuestions } from '../../src/group/leases/lease-questions.js';

const ID = 7n;

test.each<[string, (ages: LeaseAges) => void, number]>([
  ['replaces that of a replayed grant', () => undefined, 9000],
  ['is dropped if a renewal has overtaken it', (ages) => ages.note([ID]), 0],
  ['is dropped if the replica has forgotten again', (ages) => ages.forget(), 0],
])('the age that a leader answers %s', (_, meanwhile, expected) => {
  const leases = new Map([[ID, { granted: 1 }]]) as unknown as Leases;
  const ages = new LeaseAges(
    () => leases,
    () => 100,
  );
  ages.note([ID]);
  ages.expect([ID]);
  meanwhile(ages);
  ages.learn(ID, 9000);
  expect(ages.ageOf(ID, 1)).toBe(expected);
});

test('an answer to an earlier process does not acknowledge a renewal', () => {
  const [batches, answers]: number[][] = [[], []];
  const [, later] = [5, 900].map((origin) => {
    const questions = new LeaseQuestions((_leader, batch) => batches.push(batch) > 0, origin);
    questions.submit({ kind: 'keep-alive', id: ID, answered: (ttl) => answers.push(ttl), failed: () => undefined }, 1000);
    questions.dispatch('leader', 0);
    return questions;
  });
  later.onAnswers('leader', batches[0], [9000]);
  later.onAnswers('leader', batches[1], [10]);
  expect(answers).toEqual([10]);
});
