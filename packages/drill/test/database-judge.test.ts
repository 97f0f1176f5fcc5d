// The judge of the database drills objects to each thing that can go wrong in a round.

import { NO_LOSS } from '@reknit/failover';
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { judgeRound, type Witnessed } from '../src/drill/database/judge.js';

const incident = (parts: object): Incident => ({ phase: { kind: 'resolved' }, ...parts }) as Incident;
const planOf = (expectedLoss: string): object => ({ steps: [{ action: 'promote' }], expectedLoss });
const crash = incident({ id: 'db-1-x', subject: 'db-1', diagnosis: { verdict: 'crash' } });
const failover = incident({ id: 'db-2-x', subject: 'db', plan: planOf('5 B of changes') });
const switchover = incident({ ...failover, request: { action: 'switchover' } });
const write = (id: number, target: string, sentAt: number, acknowledgedAt = sentAt + 1) => ({
  id,
  target,
  answer: '',
  sentAt,
  acknowledgedAt,
});

const GOOD: Witnessed = {
  fault: 'crash',
  victim: 'db-1',
  isSynchronous: false,
  acknowledged: [write(1, 'db-1', 0), write(2, 'db-2', 300), write(3, 'db-2', 400)],
  kept: new Set([1, 2, 3]),
  incidents: [crash, failover],
};
const lossy = { kept: new Set([2, 3]) };
const among = (extra: ReturnType<typeof write>): Partial<Witnessed> => ({
  acknowledged: GOOD.acknowledged.toSpliced(2, 0, extra),
  kept: new Set([1, 2, 3, 4]),
});

test('an asynchronous failover may lose writes, and the longest gap is the pause', () => {
  expect(judgeRound({ ...GOOD, ...lossy })).toMatchObject({ primary: 'db-2', pauseMs: 300, lost: 1, objections: [] });
});

test('a late answer of the old primary is no second primary', () => {
  expect(judgeRound({ ...GOOD, ...among(write(4, 'db-1', 2, 350)) }).objections).toEqual([]);
});

test('a primary that was promoted in place may hand over after its second failure, and not after its first', () => {
  const round = { ...GOOD, incidents: [crash, incident({ ...failover, id: 'db-1-y' }), switchover] };
  expect(judgeRound({ ...round, hasFailedBefore: true })).toMatchObject({ recordedAs: ['crash', 'failover'], objections: [] });
  expect(judgeRound(round).objections[0]).toContain('recorded as crash, failover, switchover');
});

test('a crash is recorded even if a rewind has ended its restart', () => {
  const objectionsAt = (attempt: number) =>
    judgeRound({ ...GOOD, incidents: [incident({ ...crash, attempt, phase: { kind: 'expired' } }), failover] }).objections;
  expect([objectionsAt(1), objectionsAt(0)]).toEqual([[], [expect.stringContaining('recorded as failover, not as crash')]]);
});

test.each<[string, Partial<Witnessed>]>([
  ['must lose none', { ...lossy, isSynchronous: true }],
  ['must lose none', { ...lossy, fault: 'switchover', incidents: [switchover] }],
  ['must lose none', { ...lossy, incidents: [crash, incident({ ...failover, plan: planOf(NO_LOSS) })] }],
  ['db-1 acknowledged a write beside', among(write(4, 'db-1', 350))],
  ['db-1 acknowledged a write beside', { ...among(write(4, 'db-1', 2, 350)), kept: GOOD.kept }],
  ['db-3 acknowledged a write beside', among(write(4, 'db-3', 100, 350))],
  ['recorded as crash, failover, not as hang, failover', { fault: 'hang' }],
  ['recorded as crash, not as', { incidents: [crash] }],
  ['names another instance', { incidents: [crash, { ...failover, id: 'db-3-x' }] }],
  ['is rejected', { incidents: [crash, incident({ ...failover, phase: { kind: 'rejected' } })] }],
  ['nothing was done to db-3', { incidents: [crash, failover, { ...crash, subject: 'db-3' }] }],
])('it objects: %s', (text, change) => {
  expect(judgeRound({ ...GOOD, ...change }).objections).toEqual([expect.stringContaining(text)]);
});
