// The truth checker in virtual time. `npm run soak -- truth` runs many more seeds.
import { stopInstances } from '@reknit/operations/stop-start';
import { expect, test } from 'vitest';
import { expectVerdict } from '../truth/expect.js';
import { judge } from '../truth/judge.js';
import { planOf } from '../truth/plan.js';
import { OPERATIONS, type Round } from '../truth/rounds.js';
import { runVirtual, withNonsense } from '../truth/virtual/index.js';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';
import { drawWalk } from '../truth/walk.js';
import { type Deployment, fleetOn, type History, HOSTS, hasDatabase, type Plan, type Step, UNMIGRATED } from '../truth/world.js';

const expectTruth = async (plan: Plan) => expectVerdict(await runVirtual(plan));
const PROXIED: Deployment = { ...fleetOn('external'), hasProxy: true };
const oneHost = (workload: Deployment['workload']): Deployment => ({ hosts: ['a'], store: 'members', workload });

/** Without a fault, nothing is worth watching for long after the command. */
function shortPlanOf(deployment: Deployment, round: Round): Plan {
  const plan = planOf(deployment, [round], 1);
  if (round.fault !== 'none' || round.state === 'full') return plan;
  return { ...plan, steps: plan.steps.map((step) => ({ ...step, holdMs: Math.min(step.holdMs, 3000) })) };
}

test('a lost store is reported truly, and its plan replays', async () => {
  const plan: Plan = { seed: 1, ...fleetOn('external'), steps: [{ step: { kind: 'lose-store' }, holdMs: 35_000 }] };
  const history = await expectTruth(plan);
  expect(await runVirtual(plan)).toEqual(history);
  expect(judge({ ...history, pages: [] }).map(({ kind }) => kind)).toContain('missing-page');
});

test('an agent goes on diagnosing its member while the incident of the lost store is open', async () => {
  const steps: Plan['steps'] = [{ step: { kind: 'lose-hosts', hosts: ['a', 'c'] }, holdMs: 80_000 }];
  const lines: string[] = [];
  expectVerdict(await runVirtual({ seed: 1, ...fleetOn('members'), steps }, (_at, _host, text) => void lines.push(text)));
  expect(lines.join('\n')).toMatch(/^b: .*reknit approve b-/m);
});

test('every command does what it reports, and none is paged', async () => {
  const steps: readonly Step[] = [
    { kind: 'apply', component: 'web', version: 'v2' },
    { kind: 'rollback', component: 'web', version: 'v1' },
    { kind: 'apply-broken', component: 'orders', how: 'crash' },
    { kind: 'cancel', component: 'web', how: '503' },
    { kind: 'restart', component: 'orders' },
    { kind: 'stop', component: 'orders' },
    { kind: 'scale-to-zero', component: 'web' },
  ];
  const history = await expectTruth({ seed: 1, ...PROXIED, steps: steps.map((step) => ({ step, holdMs: 3000 })) });
  expect(history.pages).toEqual([]);
  const textsOf = (changes: Partial<History>) =>
    judge({ ...history, ...changes })
      .map(({ text }) => text)
      .join('\n');
  const samples = history.samples.map((sample) => ({
    ...sample,
    serving: history.samples.at(-1)!.serving,
    versions: { 'web-2': 'v1' },
  }));
  expect(textsOf({ steps: history.steps.map((made) => ({ ...made, succeeded: true })) })).toMatch(
    /crash: it has reported a success/,
  );
  expect(textsOf({ samples })).toMatch(/web-2 served another version than v2.*orders-1 served afterwards/s);
  const stale = textsOf({ samples: history.samples.map((sample) => ({ ...sample, listed: { b: ['web-1@c'] } })) });
  expect(stale).toMatch(/the file on b listed web-1 on c, which did not serve/);
  expect(stale).toMatch(/the file on b lacked web-3 on c, which served/);
});

test('a rollout succeeds on the other hosts while one is lost, and that one takes the version at its next start', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'apply', component: 'web', version: 'v2' }, holdMs: 4000, isInBackground: true },
    { step: { kind: 'lose-hosts', hosts: ['b'] }, holdMs: 3000, awaits: 'commands' },
  ];
  const history = await expectTruth({ seed: 1, ...fleetOn('external'), steps });
  const [loss, apply] = history.steps;
  expect(apply!.to - loss!.to).toBeGreaterThan(0);
  expect(history.samples.at(-1)!.versions).toMatchObject({ 'web-1': 'v2', 'web-2': 'v2', 'web-3': 'v2' });
});

test('a drawn walk is reported truly', async () => {
  const { statuses } = await expectTruth(drawWalk(85, 150_000, 'faults only'));
  expect(statuses.length).toBeGreaterThan(9);
});

test('a rollout spares the last replica of a database that has no primary and has lost a host', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'mode', component: 'db', mode: 'passive' }, holdMs: 0 },
    { step: { kind: 'kill-instance', instance: 'primary' }, holdMs: 12_000 },
    { step: { kind: 'apply', component: 'db', version: 'v2' }, holdMs: 2000, isInBackground: true },
    { step: { kind: 'cut-off', host: 'c' }, holdMs: 3000, awaits: 'commands' },
  ];
  const history = await expectTruth({ ...fleetOn('external'), workload: 'postgres', seed: 923_105, steps });
  expect(history.steps.find(({ step }) => step.kind === 'apply')!.succeeded).toBe(false);
});

test('a start does not take an instance that hangs in its own start for running', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'break-program', component: 'web', hosts: ['c'], how: 'hang' }, holdMs: 0 },
    { step: { kind: 'restart-instance', component: 'web', instance: 'web-3' }, holdMs: 20_000 },
    { step: { kind: 'start', component: 'web' }, holdMs: 0 },
    { step: { kind: 'mend-program', component: 'web' }, holdMs: 0 },
    { step: { kind: 'start', component: 'web' }, holdMs: 3000 },
  ];
  const history = await expectTruth({ ...fleetOn('external'), seed: 1, steps });
  expect(history.steps.filter(({ step }) => step.kind === 'start').map(({ succeeded }) => succeeded)).toEqual([false, true]);
});

test('an instance whose failure another page has covered is not paged once it is scaled away', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'break-program', component: 'web', hosts: HOSTS, how: 'crash', only: ['web-2', 'web-3'] }, holdMs: 12_000 },
    { step: { kind: 'scale-to-zero', component: 'web' }, holdMs: 3000 },
    { step: { kind: 'lose-hosts', hosts: ['b'] }, holdMs: 30_000 },
  ];
  const { pages } = await expectTruth({ ...fleetOn('external'), seed: 1, steps });
  expect(pages.filter(({ conditions }) => conditions?.length === 0)).toEqual([]);
});

const ROUNDS: readonly (readonly [Round['operation'], Round['state'], Round['fault'], Deployment])[] = [
  ['stop', 'sound', 'none', oneHost('jobs')],
  ['restart', 'one-left', 'none', oneHost('jobs')],
  ['apply', 'sound', 'killed-agent', oneHost('jobs')],
  ['cancel', 'sound', 'none', oneHost('jobs')],
  ['reload', 'short-of-cpu', 'none', oneHost('jobs')],
  ['approve', 'sound', 'none', oneHost('postgres')],
  ['reject', 'sound', 'none', oneHost('jobs')],
  ['acknowledge', 'sound', 'none', oneHost('jobs')],
  ['pause', 'one-down', 'none', oneHost('jobs')],
  ['down', 'lagging', 'none', oneHost('postgres')],
  ['switchover', 'full', 'none', oneHost('redis')],
  ['repair-member', 'full', 'none', oneHost('keyspaces')],
  ['change-store', 'sound', 'none', { ...fleetOn('external'), workload: 'redis' }],
  ['apply-fleet', 'sound', 'none', { ...PROXIED, workload: 'jobs' }],
  ['rebalance', 'sound', 'none', PROXIED],
  ['down-fleet', 'sound', 'none', PROXIED],
];

test.for(ROUNDS)(
  '%s reaches the agent and does no harm (state: %s, fault: %s)',
  async ([operation, state, fault, deployment]) => {
    const round = { operation, state, fault, component: hasDatabase(deployment) ? 'db' : 'web' } as const;
    const { sent } = await expectTruth(shortPlanOf(deployment, round));
    expect(sent).toEqual(expect.arrayContaining([...OPERATIONS[operation].sends]));
  },
);

test('these rounds send every command that an operation claims to send', () => {
  const sent = ROUNDS.flatMap(([operation]) => OPERATIONS[operation].sends);
  expect(new Set(sent)).toEqual(new Set(Object.values(OPERATIONS).flatMap(({ sends }) => sends)));
});

test('a rollout spares the last copy of a Redis that has no primary', async () => {
  const steps: readonly Step[] = [
    { kind: 'mode', component: 'db', mode: 'passive' },
    { kind: 'kill-instance', instance: 'primary' },
    { kind: 'restart', component: 'db' },
    { kind: 'approve', component: 'db' },
  ];
  const history = await expectTruth({ ...oneHost('redis'), seed: 1, steps: steps.map((step) => ({ step, holdMs: 6000 })) });
  expect(history.steps.find(({ step }) => step.kind === 'restart')!.succeeded).toBe(false);
  expect(history.samples.at(-1)!.data!.copies).toHaveLength(3);
});

test('the restarts of single instances spare the last copy of a Redis that has no primary', async () => {
  const restarts = ['db-2', 'db-3'].map((instance): Step => ({ kind: 'restart-instance', component: 'db', instance }));
  const steps: readonly Step[] = [
    { kind: 'mode', component: 'db', mode: 'passive' },
    { kind: 'kill-instance', instance: 'db-1' },
    ...restarts,
    { kind: 'approve', component: 'db' },
  ];
  const history = await runVirtual({ ...oneHost('redis'), seed: 1, steps: steps.map((step) => ({ step, holdMs: 6000 })) });
  expect(history.steps.flatMap(({ step, succeeded }) => (step.kind === 'restart-instance' ? succeeded : []))).toEqual([
    true,
    false,
  ]);
  expect(history.samples.at(-1)!.data!.copies).toHaveLength(3);
});

test('a component stays scaled to 0 for the others when a host is lost right after the command', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'scale-to-zero', component: 'web' }, holdMs: 50 },
    { step: { kind: 'lose-hosts', hosts: ['c'] }, holdMs: 22_000 },
  ];
  expect((await expectTruth({ ...fleetOn('external'), seed: 1, steps })).pages).toEqual([]);
});

test('the page of a replica stays open while its database has no primary', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'break-program', component: 'db', hosts: ['a'], how: 'crash', only: ['db-3'] }, holdMs: 4000 },
    { step: { kind: 'mode', component: 'db', mode: 'passive' }, holdMs: 0 },
    { step: { kind: 'kill-instance', instance: 'primary' }, holdMs: 1000 },
    { step: { kind: 'mend-program', component: 'db' }, holdMs: 6000 },
  ];
  const history = await expectTruth({ ...oneHost('postgres'), seed: 1, steps });
  const resolution = history.pages.find(({ subject, resolved }) => subject === 'db-3' && resolved)!;
  expect(resolution.receivedAt).toBeGreaterThan(history.samples.findLast(({ data }) => data!.primary === undefined)!.to);
});

test('an approval and a rollout succeed although the old primary is stopped once more for its rewind', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'mode', component: 'db', mode: 'passive' }, holdMs: 0 },
    { step: { kind: 'kill-instance', instance: 'primary' }, holdMs: 12_000 },
    { step: { kind: 'apply', component: 'db', version: 'v2' }, holdMs: 1000, isInBackground: true },
    { step: { kind: 'approve', component: 'db' }, holdMs: 5000, isInBackground: true },
    { step: { kind: 'approve', component: 'db' }, holdMs: 0 },
  ];
  const lines: string[] = [];
  const plan: Plan = { ...fleetOn('external'), workload: 'postgres', seed: 922_010, steps };
  const history = await runVirtual(plan, (_at, _host, text) => void lines.push(text));
  expectVerdict(history);
  expect(lines.join('\n')).toMatch(/closed without action: it cannot catch up/);
  expect(history.steps.filter(({ succeeded }) => succeeded === false)).toEqual([]);
});

test('a primary that is fenced for a lost store, beside a stopped host, gets no page of its own', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'stop-host', host: 'b' }, holdMs: 6000 },
    { step: { kind: 'lose-store' }, holdMs: 30_000 },
  ];
  const { pages } = await expectTruth({ ...fleetOn('external'), workload: 'redis', seed: 1, steps });
  expect(pages.filter(({ resolved }) => !resolved).map(({ subject }) => subject)).toEqual(['store']);
});

test('mode observe and a failover that needs an approval go the same way with nonsense for every coded text', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'mode', component: 'db', mode: 'observe' }, holdMs: 8000 },
    { step: { kind: 'mode', component: 'db', mode: 'passive' }, holdMs: 0 },
    { step: { kind: 'kill-instance', instance: 'primary' }, holdMs: 25_000 },
    { step: { kind: 'approve', component: 'db' }, holdMs: 3000 },
  ];
  const plan: Plan = { ...oneHost('redis'), seed: 1, steps };
  const [english, nonsense] = [await expectTruth(plan), await withNonsense(() => expectTruth(plan))];
  const decisionsIn = ({ statuses, pages }: History) =>
    JSON.stringify(
      [statuses, pages],
      ['conditions', 'id', 'state', 'code', 'expected', 'causedBy', 'outage', 'next', 'receivedAt'],
      1,
    );
  expect(decisionsIn(nonsense)).toBe(decisionsIn(english));
  expect(nonsense.pages[0]).toMatchObject({ code: 'page.approval', text: expect.stringMatching(/^zq/) });
  for (const code of ['failover.restrained', 'promotion.needs-approval'])
    expect(JSON.stringify(nonsense.statuses)).toContain(code);
});

test('a stopped component stays down when an agent is killed right after the command', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'stop', component: 'web' }, holdMs: 1 },
    { step: { kind: 'kill-agent', host: 'b' }, holdMs: 22_000 },
  ];
  expect((await expectTruth({ ...fleetOn('external'), seed: 1, steps })).pages).toEqual([]);
});

test('a stop says so if the store could not be told', async () => {
  const world = new VirtualWorld({ ...fleetOn('external'), seed: 1, steps: [] });
  const stop = (name: string) => world.runOn('a', () => stopInstances(name, { by: 'operator' }));
  const run = async () => {
    await world.start();
    await world.wait(15_000);
    expect(await stop('orders')).toEqual([{ name: 'orders-1', outcome: 'stopped' }]);
    await world.apply({ kind: 'lose-store' });
    expect(await stop('web-1')).toMatchObject([
      { outcome: 'stopped', detail: expect.stringContaining('could not be saved in the store') },
    ]);
    expect((await world.look()).serving).not.toHaveProperty('web-1');
  };
  await world.time.during(run()).finally(() => world.time.during(world.close()));
});

test('a failing migration is paged by the next agent if the first was killed while it ran', async () => {
  const steps: Plan['steps'] = [
    { step: { kind: 'apply-broken', component: 'web', how: UNMIGRATED }, holdMs: 200, isInBackground: true },
    { step: { kind: 'kill-agent', host: 'a' }, holdMs: 32_000, awaits: 'commands' },
    { step: { kind: 'start-hosts', hosts: ['a'] }, holdMs: 5000 },
    { step: { kind: 'apply', component: 'web', version: 'v2' }, holdMs: 0 },
  ];
  const { pages } = await expectTruth({ ...oneHost('jobs'), seed: 1, steps });
  expect(pages[0]).toMatchObject({ code: 'restraint.job-not-retried' });
});
