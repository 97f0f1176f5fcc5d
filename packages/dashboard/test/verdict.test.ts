// Which incident says what is being done about a condition.
import type { IncidentRow, Overview } from '@reknit/operations/dashboard-api';
import { expect, test, vi } from 'vitest';
import { incidentOf, repairOf, verdictOf, workOn } from '../src/verdict.js';

// The language of Node.js is that of the machine.
vi.hoisted(() => vi.stubGlobal('navigator', { language: 'en-US' }));

const row = (subject: string, kind: string) => ({ id: `${subject}-id`, subject, phase: { kind } }) as IncidentRow;

const withOpen = (...open: readonly IncidentRow[]) =>
  ({
    open,
    conditions: [{ id: 'store', kind: 'store', name: 'store' }],
    hosts: [{ subjects: [{ subject: 'n1' }, { subject: 'n2' }] }],
  }) as unknown as Overview;

const [PAGED, GIVEN_UP, WAITING] = [row('store', 'escalated'), row('n1', 'escalated'), row('n2', 'awaiting-approval')];

test('a plan that waits for approval speaks for its condition, and for the incident that has paged it', () => {
  const overview = withOpen(PAGED, GIVEN_UP, WAITING);
  expect(incidentOf(overview, overview.conditions[0]!)).toBe(WAITING);
  expect(repairOf(overview, PAGED)).toBe(WAITING);
});

test('an incident without another repair speaks for itself', () => {
  expect(repairOf(withOpen(PAGED), PAGED)).toBeUndefined();
  expect(repairOf(withOpen(GIVEN_UP, WAITING), GIVEN_UP)).toBeUndefined();
});

test('the page of an outage does not say that Reknit has given up while the instance is being moved', () => {
  const underWay = ['cron-1 is moving to another host'];
  const conditions = [
    { id: 'component/cron', causedBy: 'host/a' },
    { id: 'host/a', loss: { underWay } },
  ];
  const overview = { conditions, hosts: [] } as unknown as Overview;
  expect(workOn(overview, row('component/cron', 'escalated'))).toBe(underWay[0]);
  expect(workOn(overview, GIVEN_UP)).toBe('Reknit cannot repair n1 by itself');
});

test.each([
  [{}, 'Preparing the repair of n1'],
  [{ heldBy: 'healing is paused by ann' }, 'The repair of n1 is held back: healing is paused by ann'],
  [{ isPaused: true }, 'The repair of n1 is paused'],
])('a planned repair of a subject with %j is shown as "%s"', (more, text) => {
  const overview = { conditions: [], hosts: [{ subjects: [{ subject: 'n1', ...more }] }] } as unknown as Overview;
  expect(workOn(overview, row('n1', 'planned'))).toBe(text);
});

test('the page does not say that all is well while a component keeps logging new errors', () => {
  const conditions = [{ kind: 'component', name: 'app', state: 'ok', code: 'component.logs-errors' }];
  expect(verdictOf({ health: 'healthy', conditions } as unknown as Overview)).toEqual({
    tone: 'warn',
    title: 'Component app keeps logging new errors',
  });
});
