import { say } from '@reknit/base/codes';
import { expect, test } from 'vitest';
import type { Incident } from '../../model/src/incident.js';
import type { SubjectNotice } from '../../model/src/root-cause.js';
import type { Signal } from '../../model/src/signal.js';
import { ACTIVITIES } from '../src/conditions/evidence.js';
import { judgeSubject } from '../src/conditions/judge.js';
import type { SubjectFacts } from '../src/conditions/subject-facts.js';
import { encodeState, stateIn } from '../src/conditions/subject-state.js';
import { isWell, type SubjectStatus, stateOf } from '../src/status.js';

const NOW = 100_000;
const READY: SubjectFacts = { subject: 'web-1', now: NOW, phase: 'living', phaseSince: 10_000, isProbed: true };
const healthOf = (facts: Partial<SubjectFacts>) => judgeSubject({ ...READY, ...facts }).health;

const FAILING = { kind: 'probe', name: 'http', at: NOW, since: 70_000, failing: true, outcome: 'bad', detail: '503' } as Signal;
const FULL = { kind: 'store', at: NOW, alarm: 'nospace', refusesWrites: true } as Signal;
const CRASH = {
  ...{ id: 'i1', subject: 'web-1', attempt: 1, runs: [], history: [], patient: {}, moments: { onset: 60_000 } },
  ...{ phase: { kind: 'planned', at: 61_000 }, cause: { kind: 'root', evidence: 'web-1: it has exited' } },
} as unknown as Incident;
const ORDERED = { ...CRASH, request: { action: 'restart', by: 'ann' } } as Incident;
const RETRIED = { ...CRASH, attempt: 2, phase: { kind: 'verifying', at: NOW } } as Incident;
const PAUSE = { kind: 'maintenance', ...say('restraint.all-paused', { by: 'ann', left: '' }), next: 'reknit resume' } as const;
const STOP = { by: 'ann', next: 'reknit start web-1', isOfHost: false, hadFinished: false };
const surge = (isWeak?: true) => [{ subject: 'web-1', kind: 'error-surge', isWeak }] as SubjectNotice[];
const owner = (state: 'pending' | 'unknown' | 'missing') => ({ state, reason: { text: state }, next: 'systemctl status web' });

test.each<[string, Partial<SubjectFacts>, string, string | undefined, boolean]>([
  ['a ready process', {}, 'running', undefined, false],
  ['a process that fails its probe', { signals: [FAILING] }, 'down', 'instance.probe-fails', true],
  ['a silent process', { silentMs: 4000 }, 'down', 'instance.silent', true],
  ['a process with an open incident', { incident: CRASH }, 'degraded', 'instance.detailed', false],
  ['an unverified retry without a probe', { incident: RETRIED, isProbed: false }, 'down', 'instance.detailed', true],
  ['a drained process', { isDrained: true }, 'degraded', 'instance.drained', false],
  ['a member before its first read', { isMember: true, storeRead: 'pending' }, 'starting', 'member.starting', true],
  ['a member that answers no read', { isMember: true, storeRead: { failure: 'no leader' } }, 'down', 'member.no-reads', true],
  ['a full member', { isMember: true, storeRead: {}, signals: [FULL] }, 'degraded', 'member.full', true],
  ['a first start', { phase: 'starting' }, 'starting', 'instance.starting', true],
  ['a wait for a first write', { phase: 'held', awaitsFirstWrite: true }, 'starting', undefined, true],
  ['a job that runs', { phase: 'starting', isJob: true }, 'starting', 'instance.running', false],
  ['an ordered restart', { phase: 'stopping', incident: ORDERED }, 'starting', 'instance.starting', true],
  ['a start that repairs a crash', { phase: 'starting', incident: CRASH }, 'down', 'instance.detailed', true],
  ['an overdue start', { phase: 'starting', isOverdue: true, detail: { text: '503' } }, 'down', 'instance.not-ready', true],
  [
    'a replica that is copied',
    { phase: 'held', roleHold: { text: 'x', isStuck: false } },
    'starting',
    'instance.held-by-role',
    true,
  ],
  ['a replica that is stuck', { phase: 'held', roleHold: { text: 'x', isStuck: true } }, 'down', 'instance.held-by-role', true],
  ['a stop that is under way', { phase: 'stopping', stop: STOP }, 'stopping', 'instance.stopped', true],
  ['a stopped instance', { phase: 'parked', stop: STOP }, 'stopped', 'instance.stopped', true],
  [
    'a finished job of a stopped host',
    { phase: 'parked', isJob: true, stop: { ...STOP, isOfHost: true, hadFinished: true } },
    'finished',
    undefined,
    false,
  ],
  ['a removed member of a stopped host', { phase: 'parked', stop: STOP, isRetired: true }, 'removed', undefined, false],
  ['a unit that systemd is starting', { phase: 'held', owner: owner('pending') }, 'starting', 'instance.unwell', true],
  ['a unit that systemd does not know', { phase: 'held', owner: owner('missing') }, 'down', 'instance.unwell', true],
  ['a unit whose systemd does not answer', { phase: 'held', owner: owner('unknown') }, 'unknown', 'instance.unwell', true],
  ['a process that the agent fails to handle', { defect: { text: 'x', next: 'y' } }, 'degraded', 'instance.defect', false],
  ['new errors beside passing probes', { notices: surge(true) }, 'running', 'instance.logs-errors', false],
  ['new errors without a probe', { notices: surge(true), isProbed: false }, 'running', 'instance.logs-errors', false],
  ['failed requests beside passing probes', { notices: surge() }, 'running', 'instance.logs-errors', false],
])('%s gets its state, its code and whether users are affected', (_, facts, ...expected) => {
  const { state, reason, affectsUsers } = healthOf(facts);
  expect([state, reason?.code, affectsUsers]).toEqual(expected);
});

test('the onset of a failure is its earliest evidence, and lasts as long as its state', () => {
  expect(healthOf({ signals: [FAILING] }).since).toBe(70_000);
  expect(healthOf({ signals: [FAILING], incident: CRASH }).since).toBe(60_000);
  const stopped = healthOf({ phase: 'parked', stop: STOP, previous: healthOf({}) });
  expect(healthOf({ phase: 'parked', stop: STOP, now: 2 * NOW, previous: stopped }).since).toBe(NOW);
});

test('a process that recovers without a restart has been running only since then', () => {
  expect([healthOf({}).since, healthOf({ previous: healthOf({ signals: [FAILING] }) }).since]).toEqual([10_000, NOW]);
});

test('the last log line is that of the latest exit, and not that of the diagnosis', () => {
  const diagnosis = { verdict: 'crash', facts: { at: 60_000, lastWords: 'Shutting down' } };
  const lineWith = (more: object) =>
    healthOf({ phase: 'waiting', incident: { ...CRASH, subject: 'web-1', diagnosis, ...more } as Incident }).reason?.text;
  const error = { kind: 'error', subject: 'web-1', quote: ['No module named stripe'] };
  expect(lineWith({ facts: [{ ...error, at: 61_000 }] })).toMatch(/Shutting down$/);
  expect(lineWith({ facts: [{ ...error, at: 90_000 }] })).toMatch(/No module named stripe$/);
  expect(lineWith({ kept: [{ source: 'log', at: 90_000, text: 'cannot boot' }] })).toMatch(/cannot boot$/);
});

test('a paused repair names the pause, and the command that ends it', () => {
  const { heldBy, reason } = healthOf({ phase: 'held', incident: CRASH, restraints: [PAUSE], detail: PAUSE });
  expect([heldBy?.code, reason?.next]).toEqual(['restraint.all-paused', 'reknit resume']);
});

test('each word of a report of 0.7.0 has a state that is sent as the same word', () => {
  const reports = [...ACTIVITIES.map((activity) => ({ activity })), { activity: 'failing', isUnknown: true } as const];
  expect(reports.map((report) => encodeState(stateIn(report)))).toEqual(reports);
});

test('the status of an agent of 0.7.0 is judged by its supervisor', () => {
  const old = [{ state: 'living' }, { state: 'living', escalated: 'i1' }, { state: 'starting', isOverdue: true }] as const;
  expect(old.map(stateOf)).toEqual(['running', 'degraded', 'down']);
});

test('a process that fails its probes is not well, even before its incident is opened', () => {
  const statusOf = (facts: Partial<SubjectFacts>) => ({ state: 'living', health: healthOf(facts) }) as SubjectStatus;
  expect([{}, { isDrained: true }, { signals: [FAILING] }].map((facts) => isWell(statusOf(facts)))).toEqual([true, true, false]);
});
