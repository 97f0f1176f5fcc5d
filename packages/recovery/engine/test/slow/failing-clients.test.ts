// Three programs pass their probes, and only their clients show that one fails. That pages, and changes nothing else.
import { say } from '@reknit/base/codes';
import { healthOf, isServing, isWell } from '@reknit/health';
import type { ClientEvidence, ExaminationRequest } from '@reknit/model';
import { expect, test } from 'vitest';
import { DISK, LEAK, site } from '../support/examined-programs.js';

const failedAt = (at: number): readonly ClientEvidence[] => [
  {
    source: 'sockets',
    treatment: 'fails-all',
    manner: 'wait',
    reason: say('quoted', { text: 'nothing is accepted' }),
    since: at,
    at,
  },
];
const servedAt = (at: number): readonly ClientEvidence[] => [{ source: 'sockets', treatment: 'serves', at }];

async function outage(options: Parameters<typeof site>[0] = {}) {
  const made = await site({ probeEveryMs: 1000, ...options });
  await made.pass(20);
  made.clients.set('n2', failedAt);
  const componentIncidents = () => made.world.agent!.engine.incidents().filter(({ subject }) => subject === 'component/n2');
  return { ...made, componentIncidents };
}

test('the outage is examined, paged with its cause and recorded, and restarts nothing although a restart would cure it', async () => {
  const { pass, causes, more, pages, restarted, agent, componentIncidents } = await outage();
  const requests: ExaminationRequest[] = [];
  causes.set('n2', LEAK);
  more.set('n2', (request) => {
    requests.push(request);
    return {};
  });
  await pass(15);
  expect(pages).toMatchObject([{ outage: true, severity: 'critical', rootCause: { name: 'leak' } }]);
  expect(requests[0]).toMatchObject({ unserved: 'wait' });
  expect(componentIncidents()).toMatchObject([{ rootCause: { name: 'leak' } }]);
  expect(healthOf(agent.engine.conditions())).not.toBe('healthy');
  await pass(330);
  expect([restarted(), pages.length]).toEqual([[], 1]);
});

test('a callee of the program that fails its clients gets no trial restart', async () => {
  const { pass, causes, restarted } = await outage({ callees: { n2: 'n3' } });
  causes.set('n3', LEAK);
  await pass(400);
  expect(restarted()).toEqual([]);
});

test('a program that depends on it is started again after a crash, and restarted when its probe fails', async () => {
  const { pass, crash, fail, restarted } = await outage({ policy: (subject) => ({ dependsOn: subject === 'n2' ? [] : ['n2'] }) });
  await pass(30);
  crash();
  await pass(5);
  expect(restarted()).toEqual(['n1']);
  fail('n3');
  await pass(30);
  expect(restarted()).toEqual(['n1', 'n3']);
});

test('the brakes let an instance be repaired while the clients of all instances fail', async () => {
  const { pass, clients, fail, restarted } = await outage({ policy: () => ({ group: 'web' }) });
  for (const subject of ['n1', 'n3']) clients.set(subject, failedAt);
  await pass(30);
  fail('n1');
  await pass(10);
  expect(restarted()).toEqual(['n1']);
});

test('a cause that was found for its clients does not withhold the repair of a later failure', async () => {
  const { pass, causes, fail, restarted } = await outage();
  causes.set('n2', DISK);
  await pass(30);
  causes.delete('n2');
  fail('n2');
  await pass(5);
  expect(restarted()).toEqual(['n2']);
});

test('rollouts, the stop guard, moves and the proxies see an instance that serves', async () => {
  const { pass, agent, conditionOf } = await outage();
  await pass(15);
  expect(conditionOf('n2')).toMatchObject({ state: 'down' });
  expect(agent.engine.status().subjects.map(isWell)).toEqual([true, true, true]);
  expect(agent.engine.hostReport()?.subjects.map(isServing)).toEqual([true, true, true]);
});

test('the page stays open while the clients stay away, also under a new agent, and ends when one is served', async () => {
  const { pass, clients, pages, world, agent, causes, conditionOf, componentIncidents } = await outage();
  causes.set('n2', LEAK);
  await pass(15);
  clients.delete('n2');
  await pass(300);
  agent.kill();
  world.startAgent();
  await pass(300);
  expect(conditionOf('n2')).toMatchObject({ state: 'down', reason: expect.stringContaining('no client has been served since') });
  expect(pages.map(({ resolved }) => resolved)).toEqual([undefined]);
  clients.set('n2', servedAt);
  await pass(20);
  expect(pages.map(({ resolved }) => resolved)).toEqual([undefined, true]);
  expect(componentIncidents()).toMatchObject([{ phase: { kind: 'resolved' } }]);
});

test('the incident begins with the first client that failed, and its cause outlasts the clients', async () => {
  const { pass, clients, causes, world, conditionOf, componentIncidents } = await outage();
  const since = world.clock.wall() - 20_000;
  clients.set('n2', (now) => failedAt(now).map((each) => ({ ...each, since })));
  causes.set('n2', LEAK);
  await pass(15);
  expect(componentIncidents()[0]?.moments.onset).toBeCloseTo(since, -2);
  clients.delete('n2');
  await pass(40);
  causes.delete('n2');
  await pass(20);
  expect(conditionOf('n2')).toMatchObject({ rootCause: { name: 'leak' } });
});

test('a probe that has noticed the failure too vouches for the recovery, although no client comes', async () => {
  const { pass, clients, fail, conditionOf } = await outage();
  await pass(3);
  clients.delete('n2');
  fail('n2');
  await pass(20);
  expect(conditionOf('n2')).toMatchObject({ state: 'ok' });
});

test('a channel hears the end of a failure that only some clients have met', async () => {
  const { pass, clients, pages } = await outage({ hasPlainChannel: true });
  clients.set('n2', (now) => failedAt(now).map((each) => ({ ...each, treatment: 'fails-some' })));
  await pass(15);
  clients.set('n2', servedAt);
  await pass(20);
  expect(pages.map(({ outage, resolved }) => [outage, resolved])).toEqual([
    [undefined, undefined],
    [undefined, true],
  ]);
});
