import type { HostReport } from '@reknit/health';
import { expect, test } from 'vitest';
import { FleetReports } from '../../../src/agent/gossip/fleet-reports.js';
import { healthIn } from '../../../src/agent/gossip/health-message.js';

const reportOf = (subject: string): HostReport => ({ subjects: [{ subject, activity: 'serving' }], canPage: true, alarms: [] });

test('a third agent passes on a report that does not arrive directly, with its true age', () => {
  let now = 10_000;
  const [a, c] = [new FleetReports({ now: () => now }), new FleetReports({ now: () => now })];
  c.note('b', { report: reportOf('b'), wants: [], relayed: [] }, 10);
  expect(c.viewsFor('a', reportOf('c'), ['a', 'b']).relayed).toEqual([]);
  c.note('a', a.viewsFor('c', reportOf('a'), ['b', 'c']), 0);
  now += 500;
  a.note('c', c.viewsFor('a', reportOf('c'), ['a', 'b']), 20);
  expect(a.of('b')).toEqual({ ageMs: 530, report: reportOf('b') });
  now += 6000;
  a.note('c', c.viewsFor('a', reportOf('c'), ['a', 'b']), 20);
  expect(a.of('b')?.ageMs).toBe(6530);
});

test('a proposed page is passed on at once, but only if another agent misses its sender', () => {
  const c = new FleetReports({ now: () => 0 });
  const alarm = { incident: 'x', subject: 'x', conditions: [], isOutage: false, stage: 'proposed' } as const;
  const hear = (from: string, alarms: HostReport['alarms'], wants: string[] = []) =>
    c.note(from, { report: { ...reportOf(from), alarms }, wants, relayed: [] }, 0);
  expect([hear('b', []), hear('a', [alarm], ['b']), hear('b', [alarm]), hear('b', [alarm])]).toEqual([false, false, true, false]);
});

test('a report that this version does not understand counts as none, and unknown fields do no harm', () => {
  const views = (report: object) => JSON.parse(JSON.stringify({ report, wants: [], relayed: [] }));
  expect(healthIn(views({ ...reportOf('b'), later: 1 }))?.report).toMatchObject(reportOf('b'));
  expect(healthIn(views({ ...reportOf('b'), subjects: [{ subject: 'b', activity: 'migrating' }] }))).toBeUndefined();
  expect(healthIn(undefined)).toBeUndefined();
});
