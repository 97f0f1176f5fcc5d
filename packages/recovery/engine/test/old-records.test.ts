// Records as version 0.4.0 stored them, without codes, lead to the same decisions as today's.
import { expect, test } from 'vitest';
import { commandByHand } from '../../model/src/advice.js';
import { INCIDENT_FORMAT, isAboutOutage, isFence } from '../../model/src/incident.js';
import { decodeIncident, encodeIncident } from '../../model/src/merge-incidents.js';
import { withCodesOfEntry } from '../../model/src/state/journal/entries.js';
import { isRollback, withRollbackCode } from '../../rollout/src/releases.js';

const stored = (subject: string, evidence: string, more: object = {}) => ({
  ...{ format: INCIDENT_FORMAT, id: `${subject}-a`, subject, change: 1, phase: { kind: 'detected', at: 1 }, runs: [] },
  cause: { kind: 'root', evidence },
  ...more,
});
const fromStore = (record: object) => decodeIncident(JSON.stringify(record))!;
const fromJournal = (incident: object) => withCodesOfEntry({ kind: 'incident', incident }).incident;

test.each([
  ['store', fromStore],
  ['journal', fromJournal],
])('an incident in the %s gets its codes when it is read', (_, read) => {
  expect(isFence(read(stored('web-1', 'web-1: fenced by its watchdog')))).toBe(true);
  expect(isAboutOutage(read(stored('component/web', 'outage: web is down: 0 of 2 serve')))).toBe(true);
  expect(read(stored('backup', 'damaged: a file is damaged')).cause.problem).toBe('damaged');

  const reason = 'exit code 1; a later run of a job is not retried; correct it, and apply the file again';
  const job = read(stored('job-1', 'job-1: pid 7 is gone', { phase: { kind: 'escalated', at: 2, reason } }));
  expect(commandByHand(job, { text: reason, ...job.phase })).toBe('reknit logs job-1');

  const runs = [{ action: 'rebuild', detail: 'rebuild needs a quorum of the store, and none answers' }];
  expect(read(stored('n1', 'n1: pid 7 is gone', { runs })).runs[0].code).toBe('restraint.no-quorum');
});

test('reading an incident again changes nothing, and neither does reading one whose texts no decision needs', () => {
  const once = fromStore(stored('web-1', 'web-1: fenced by its watchdog'));
  expect(decodeIncident(encodeIncident(once))).toEqual(once);
  expect(fromStore(stored('web-1', 'web-1: pid 7 is gone'))).toEqual(stored('web-1', 'web-1: pid 7 is gone'));
});

test('a halt for a full disk gets its code', () => {
  const { halt } = withCodesOfEntry({ kind: 'halt', subject: 'n1', halt: { at: 1, reason: 'disk full: no space is left' } });
  expect(halt.code).toBe('incident.disk-full');
});

test('a rollback is told from a deploy', () => {
  expect([{ by: 'ada (rollback to 3)' }, { by: 'ada' }].map(withRollbackCode).map(isRollback)).toEqual([true, false]);
});
