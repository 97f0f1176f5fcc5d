// The evidence of clients, from its sources to the page. `web-1` passes its probes all along.
import { say } from '@reknit/base/codes';
import type { ClientEvidence, ClientSource, ClientsFailed } from '@reknit/model';
import { expect, test } from 'vitest';
import { joinClientEvidence, restsOnClients, standingFailures } from '../src/conditions/client-evidence.js';
import { healthOf } from '../src/conditions/condition.js';
import { deriveConditions } from '../src/conditions/derive.js';
import { judgeSubject } from '../src/conditions/judge.js';
import type { SubjectFacts } from '../src/conditions/subject-facts.js';
import { encodeState, isServing } from '../src/conditions/subject-state.js';
import { duePages, followEpisodes } from '../src/pages/paging.js';
import { isWell, ownStateOf, type SubjectStatus, stateOf } from '../src/status.js';

const NOW = 1_000_000;
const served = (source: ClientSource, at = NOW): ClientEvidence => ({ source, treatment: 'serves', at });
const failed = (source: ClientSource, treatment: ClientsFailed['treatment'] = 'fails-all', at = NOW): ClientsFailed => ({
  ...{ source, treatment, at, since: at - 20_000 },
  reason: say('quoted', { text: `seen in ${source}` }),
});

function join(before: readonly ClientsFailed[], evidence: readonly ClientEvidence[], { now = NOW, readySince = 0 } = {}) {
  return joinClientEvidence(standingFailures(before, evidence, { now, readySince }), evidence, { now, readySince });
}

test('answers on the sockets do not outweigh the errors of an access log, and the worst failure counts', () => {
  expect(join([], [served('sockets', NOW + 1), failed('access-log')])).toMatchObject({ source: 'access-log' });
  expect(join([], [failed('errors', 'fails-some'), failed('sockets')])).toMatchObject({ source: 'sockets' });
});

test('a success counts only while it is fresh, and only for the present process', () => {
  expect(join([], [served('sockets')])).toMatchObject({ treatment: 'serves' });
  expect(join([], [served('sockets')], { now: NOW + 600_000 })).toBeUndefined();
  expect(join([], [served('sockets')], { now: NOW + 2, readySince: NOW + 1 })).toBeUndefined();
});

test('a failure lasts after its clients have gone away, until its own source sees one served', () => {
  const [before, now] = [[failed('access-log')], NOW + 3_600_000];
  expect(join(before, [served('sockets', now)], { now })).toMatchObject({
    treatment: 'fails-all',
    reason: { text: 'seen in access-log; no client has been served since' },
  });
  expect(join(before, [served('access-log', NOW - 1)], { now })).toMatchObject({ treatment: 'fails-all' });
  expect(join(before, [served('access-log', now)], { now })).toMatchObject({ treatment: 'serves' });
});

test('a restart does not end a failure at once, but a new process without clients is not blamed for long', () => {
  const readySince = NOW + 1000;
  expect(join([failed('sockets')], [], { now: readySince + 30_000, readySince })).toMatchObject({ treatment: 'fails-all' });
  expect(join([failed('sockets')], [], { now: readySince + 180_000, readySince })).toBeUndefined();
});

const healthWith = (clients: ClientEvidence | undefined, facts: Partial<SubjectFacts> = {}) =>
  judgeSubject({ subject: 'web-1', now: NOW, phase: 'living', phaseSince: 0, isProbed: true, clients, ...facts }).health;

function reportWith(evidence: ClientEvidence | undefined, more = {}) {
  const { state, ownState, clients, reason } = healthWith(evidence);
  return {
    subject: 'web-1',
    component: 'web',
    ...encodeState(ownState ?? (state as 'running')),
    clients,
    problem: reason,
    ...more,
  };
}

const conditionsOf = (report: ReturnType<typeof reportWith>) =>
  deriveConditions({ now: NOW, hosts: [{ name: 'a', ageMs: 0, report: { subjects: [report], canPage: true, alarms: [] } }] });

test.each([
  ['fails-all', 'down'],
  ['fails-some', 'degraded'],
] as const)('an instance that %s of its clients is %s, and is paged as soon as an outage', (treatment, state) => {
  const evidence = failed('sockets', treatment);
  expect(healthWith(evidence)).toMatchObject({ state, since: evidence.since, affectsUsers: true });
  const conditions = conditionsOf(reportWith(evidence));
  expect(healthOf(conditions)).not.toBe('healthy');
  let episodes = followEpisodes(new Map(), { now: 0, conditions, alarms: [] }, []);
  for (let now = 1000; now <= 10_000; now += 1000) episodes = followEpisodes(episodes, { now, conditions, alarms: [] }, []);
  expect(duePages(episodes, { now: 10_000, conditions, alarms: [] })).toMatchObject([[{ name: 'web', state }]]);
});

test('rollouts, goals and the other hosts still count an instance that fails its clients as serving', () => {
  const status = { state: 'living', health: healthWith(failed('sockets')) } as SubjectStatus;
  expect([stateOf(status), ownStateOf(status), isWell(status)]).toEqual(['down', 'running', true]);
  expect(isServing(reportWith(failed('sockets')))).toBe(true);
});

test('an installation goes on beside a service that only fails its clients, and not beside one that is down', () => {
  const byClients = conditionsOf(reportWith(failed('sockets')));
  const byProbe = conditionsOf(reportWith(undefined, encodeState('down')));
  expect([byClients, byProbe].map((all) => restsOnClients(all.at(-1)!, all))).toEqual([true, false]);
});

test('clients neither hide nor excuse a failure that is known otherwise', () => {
  expect(healthWith(served('sockets'), { silentMs: 5000 })).toMatchObject({ state: 'down' });
  expect(healthWith(failed('sockets'), { silentMs: 5000 }).ownState).toBeUndefined();
});

test('a service without a probe is "serving" only with evidence', () => {
  const reasonWith = (evidence?: ClientEvidence) => conditionsOf(reportWith(evidence, { isUnprobed: true })).at(-1)?.reason;
  expect([reasonWith(served('sockets')), reasonWith()]).toEqual(['serving', 'running, not probed']);
});
