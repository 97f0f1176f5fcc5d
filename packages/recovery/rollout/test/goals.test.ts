// The verdicts on goals, from facts that are written out.

import { advanceGoal, newGoal, orderGoal } from '@reknit/rollout';
import { expect, test } from 'vitest';

const component = (name, more = {}) => ({ name, detect: [{ kind: 'probe' }], stop: {}, policy: {}, ...more });
const instance = (subject, state, more = {}) => ({ subject, state, restarts: 0, process: { pid: 7 }, ...more });
const held = (subject, code) => instance(subject, 'held', { heldBy: ['…'], coded: { heldBy: [{ code }] } });

function factsOf(subjects, { open = [], ...more } = {}) {
  return {
    status: { subjects, open },
    components: [
      component('web'),
      component('db', { replication: {} }),
      component('job', { policy: { oneShot: true } }),
      component('bare', { detect: [] }),
    ],
    members: ['n1'],
    isInFleet: false,
    isStoreServing: true,
    outdated: [],
    refusalOf: () => undefined,
    incident: (id) => open.find((each) => each.id === id),
    latestIncidentOf: () => open.at(-1),
    isAbandoned: () => false,
    ...more,
  };
}

/** Returns the state after each step, which is the time that has passed and the facts by then. */
function statesOf(begun, ...steps) {
  let goal = begun;
  return steps.map(([passedMs, ...facts]) => (goal = advanceGoal(goal, factsOf(...facts), passedMs)).state).join(' ');
}

const UP = newGoal({ kind: 'up', isNew: true });

test('a start fails at its deadline even if the engine never gives it up', () => {
  const starting = [instance('web-1', 'starting', { startLimitMs: 10_000 })];
  expect(advanceGoal(UP, factsOf(starting), 0)).toMatchObject({ reason: 'web-1 (starting)', leftMs: 18_000 });
  expect(statesOf(UP, [0, starting], [13_000, starting], [1, starting])).toBe('pending pending failed');
});

test('a goal is reached although the clients of its instance fail, but not while its probe does', () => {
  const down = (more) => [0, [instance('web-1', 'living', { health: { state: 'down', ...more } })]];
  expect(statesOf(UP, down({ clients: 'fails-all', ownState: 'running' }))).toBe('reached');
  expect(statesOf(UP, down({}))).toBe('pending');
});

test('only an escalation that is new, or a missed limit, fails a start', () => {
  const retried = (escalated, more) => [instance('web-1', 'starting', { escalated, ...more })];
  expect(statesOf(UP, [0, retried('old')], [50, retried('old')], [50, retried('new')])).toBe('pending pending failed');
  const overdue = retried('old', { isOverdue: true });
  expect(statesOf(UP, [0, overdue], [6000, overdue])).toBe('pending failed');
});

test('a refused start fails at once if its cause is known to last, and is otherwise retried', () => {
  const coded = { reason: { code: 'incident.cannot-start' } };
  const refused = (more) => [0, [instance('web-1', 'waiting', { process: undefined, coded, ...more })]];
  expect(statesOf(UP, refused())).toBe('pending');
  expect(statesOf(UP, refused({ rootCause: { confidence: 'confirmed', location: 'deployment' } }))).toBe('failed');
  const warned = newGoal({ kind: 'up', obstacles: { web: 'its env file is not there' } });
  expect(statesOf(warned, refused())).toBe('failed');
  // A job that it depends on may still write the file.
  expect(statesOf(warned, [0, [held('web-1', 'restraint.dependency-down')]])).toBe('pending');
});

test('a job without a declared limit may run longer than a program may start', () => {
  const overdue = [instance('job-1', 'starting', { isOverdue: true, escalated: 'new' })];
  const steps = [
    [0, [instance('job-1', 'starting')]],
    [600_000, overdue],
    [50, [instance('job-1', 'finished')]],
  ];
  expect(statesOf(UP, ...steps)).toBe('pending pending reached');
});

test('a failure stands through its retries, unless one of them succeeds', () => {
  const beside = (state) => [50, [instance('web-1', state), instance('web-2', 'starting')]];
  const last = (state) => [50, [instance('web-1', state), instance('web-2', 'living')]];
  expect(statesOf(UP, beside('halted'), beside('starting'), last('starting'))).toBe('pending pending failed');
  expect(statesOf(UP, beside('halted'), beside('starting'), last('living'))).toBe('pending pending reached');
});

test('each process of a program without a probe must last for a second', () => {
  const bare = (pid) => [600, [instance('bare-1', 'living', { process: { pid } })]];
  expect(statesOf(UP, bare(1), bare(1), bare(2), bare(2), bare(2))).toBe('pending pending pending pending reached');
});

test('a database must take a write, and the store must serve, except in a fleet', () => {
  const db = (isVerified, more) => [50, [instance('db-1', 'living', { writes: { isVerified } })], more];
  expect(statesOf(UP, db(false), db(true))).toBe('pending reached');
  expect(statesOf(UP, db(false, { isInFleet: true }))).toBe('reached');
  const unled = (passedMs, isInFleet) => [passedMs, [instance('n1', 'living')], { isStoreServing: false, isInFleet }];
  expect(statesOf(UP, unled(50_000, false), unled(20_000, false))).toBe('pending failed');
  expect(statesOf(UP, unled(9000, true), unled(2000, true))).toBe('pending reached');
});

test('what is held back fails, unless it waits for something that an operator has stopped', () => {
  const paused = [held('web-1', 'restraint.paused')];
  expect(statesOf(UP, [0, paused], [6000, paused])).toBe('pending failed');
  const dependant = [instance('db-1', 'parked'), held('web-1', 'restraint.dependency-down')];
  expect(statesOf(UP, [0, dependant], [6000, dependant])).toBe('pending reached');
});

const incident = (id, kind, more = {}) => ({ id, subject: 'web-1', attempt: 1, patient: {}, runs: [], phase: { kind, ...more } });
const boot = { process: { pid: 8 } };
const during = (state, ...open) => [50, [instance('web-1', state)], { open }];

test('a restart continues an escalated incident, and follows the one that supersedes it', () => {
  const escalated = incident('a', 'escalated', { reason: 'crash loop' });
  const goal = orderGoal('restart', escalated);
  expect(statesOf(goal, during('starting', escalated), during('living', incident('a', 'resolved', { boot })))).toBe(
    'pending reached',
  );
  expect(statesOf(goal, during('starting', escalated), during('halted', escalated))).toBe('pending failed');
  const superseded = incident('a', 'expired', { code: 'incident.superseded', reason: '' });
  const successor = (kind) => during('starting', superseded, incident('b', kind, { reason: 'again' }));
  expect(statesOf(goal, successor('recovering'), successor('escalated'))).toBe('pending failed');
});

test('an order ends when its repair needs another approval, and at its deadline', () => {
  const asking = (fingerprint) => incident('a', 'awaiting-approval', { fingerprint });
  expect(statesOf(orderGoal('approve', asking('1')), during('held', asking('1')), during('held', asking('2')))).toBe(
    'pending failed',
  );
  const stuck = incident('a', 'recovering');
  expect(statesOf(orderGoal('restart', stuck), during('held', stuck), [3_600_000, ...during('held', stuck).slice(1)])).toBe(
    'pending failed',
  );
});

test('an order whose process the role has stopped is reached once the instance has joined its database', () => {
  const stopped = incident('a', 'expired', { code: 'incident.stopped-for-role', reason: '' });
  const goal = orderGoal('restart', { ...stopped, subject: 'db-1', phase: { kind: 'planned' } });
  const db = (state, more) => [50, [instance('db-1', state, more)], { open: [{ ...stopped, subject: 'db-1' }], isInFleet: true }];
  const joining = { writes: {}, joining: { text: 'it copies' } };
  expect(statesOf(goal, db('stopping'), db('held'), db('living', joining), db('living', { writes: {} }))).toBe(
    'pending pending pending reached',
  );
  expect(statesOf(goal, db('stopping'), db('held', { joining: { text: 'kept', isKept: true } }))).toBe('pending failed');
});

test('a database that runs, but waits for the approval of its promotion, is down as in status', () => {
  const open = [{ id: 'db-x', subject: 'db', phase: { kind: 'awaiting-approval' } }];
  const { parts } = advanceGoal(UP, factsOf([instance('db-1', 'living')], { open }), 0);
  expect(parts).toMatchObject([{ state: 'failed', standing: 'down', next: 'reknit incident db-x' }]);
});
