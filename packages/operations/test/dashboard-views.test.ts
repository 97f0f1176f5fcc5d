import type { HostEvidence, SubjectReport } from '@reknit/health';
import { expect, test } from 'vitest';
import { hostViews } from '../src/dashboard/host-views.js';

const host = (name: string, ageMs: number, more: Partial<SubjectReport> = {}): HostEvidence => ({
  name,
  ageMs,
  report: { subjects: [{ subject: 'web-1', component: 'web', activity: 'serving', ...more }], canPage: false, alarms: [] },
});
const FENCED = { activity: 'failing', isFenced: true } as const;

test.each([
  ['has moved from a lost host, and is fenced', [host('a', 60_000), host('b', 0, FENCED)], ['b']],
  ['was on two lost hosts', [host('a', 60_000), host('b', 9000)], ['b']],
  ['is asked for by an agent without a store', [host('a', 0, { activity: 'failing', isUnplaced: true }), host('b', 9000)], ['b']],
  ['was fenced and starts elsewhere', [host('a', 0, FENCED), host('b', 0, { activity: 'starting' })], ['b']],
  ['does run twice', [host('a', 0), host('b', 0)], ['a', 'b']],
])('an instance that %s is shown where it is', (_, hosts, expected) => {
  expect(hostViews(hosts, [], undefined).flatMap(({ name, subjects }) => subjects.map(() => name))).toEqual(expected);
});
