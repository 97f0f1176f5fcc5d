// `shop` on host a calls `api` on host b through a proxy. The reports of b and the measures of `shop` are written out.

import { deriveConditions } from '@reknit/health';
import { expect, test } from 'vitest';
import { duePages, followEpisodes } from '../../health/src/pages/paging.js';
import { ChangeWatch } from '../src/watch/change-watch.js';

function site() {
  const state = { now: 1e6, tookMs: 10, api: 'serving', comparison: 'on', change: undefined, stored: undefined };
  const noted = new Set<string>();
  const outages = [];
  let answers = [];
  let [beganAt, episodes, pages] = [state.now, new Map(), []];
  const measure = (_subject, from, until = state.now) => ({
    ...{ comparison: state.comparison, readyAt: 0, readAt: state.now, errors: [], load: 0 },
    wellMs: until - Math.max(from, beganAt),
    probes: { p: answers.filter(({ at }) => at > from && at <= until).slice(-32) },
  });
  const host = {
    stamp: () => state.now,
    driver: { subjects: ['shop-1', 'till-1'], measure },
    supervisors: new Map(),
    policy: (subject) => ({ group: subject.slice(0, -2) }),
    incidents: () => [],
    readOnly: (read) => read(),
    once: (_key, compute) => compute(),
    defects: { guard: (_subject, work) => work() },
  };
  const comparisons = {
    read: () => state.stored && JSON.parse(state.stored),
    write: (memory) => (state.stored = JSON.stringify(memory)),
    noteRegression: (component, { change }) => noted.add(`${component} ${change.revision} ${change.host}`),
  };
  let watch = new ChangeWatch({ host, name: 'a', comparisons });
  const review = () => {
    const serving = (component, calls) => {
      const notices = [watch.noticeOf(`${component}-1`) ?? []].flat();
      return { subject: `${component}-1`, component, activity: 'serving', calls, notices };
    };
    const changes = state.change && [{ ...state.change, agoMs: state.now - state.change.at }];
    const own = [serving('shop', ['api-proxy']), serving('till', ['shop']), serving('api-proxy', ['api'])];
    const other = [{ subject: 'api-1', component: 'api', activity: state.api }];
    const hosts = [
      { name: 'a', isLocal: true, ageMs: 0, report: { subjects: own, alarms: [] } },
      { name: 'b', ageMs: 0, report: { subjects: other, changes, declaration: state.declaration, alarms: [] } },
    ];
    const evidence = { now: state.now, hosts };
    const situation = { now: state.now, conditions: deriveConditions(evidence), alarms: [] };
    watch.review(evidence, [...situation.conditions, ...outages]);
    episodes = followEpisodes(episodes, situation, []);
    pages = duePages(episodes, situation);
  };
  return {
    state,
    noted,
    outages,
    notice: () => watch.noticeOf('shop-1'),
    pages: () => pages,
    deploy: (revision, more = {}) => (state.change = { component: 'api', revision, fields: ['cwd'], at: state.now, ...more }),
    pass(seconds: number, tookMs = state.tookMs) {
      state.tookMs = tookMs;
      for (let left = seconds; left > 0; left--) {
        answers.push({ at: (state.now += 1000), tookMs });
        review();
      }
    },
    replaceAgent() {
      watch.keepUsual();
      [answers, beganAt] = [[], state.now];
      watch = new ChangeWatch({ host, name: 'a', comparisons });
    },
  };
}

function afterBadDeploy() {
  const made = site();
  made.pass(30);
  made.deploy(2);
  made.pass(50, 3000);
  return made;
}

test('callers on another host share one page, which is led by the changed component', () => {
  const { pages, noted } = afterBadDeploy();
  expect(pages().map((page) => page.map(({ name }) => name))).toEqual([['api', 'shop', 'till']]);
  expect(pages()[0][0].reason).toMatch(/caller shop .*revision 2 of api.*3 s, and took 10 ms.*reknit rollback {2}on b/);
  expect([...noted]).toEqual(['shop 2 b', 'till 2 b']);
});

test('after a later revision on that host, the way back is no rollback', () => {
  const { pass, state, notice } = afterBadDeploy();
  state.declaration = { revision: 3, components: [] };
  pass(1);
  expect(notice().nextStep).toMatch(/^to undo only revision 2, revert it in your file and run {2}reknit apply /);
});

test('without a change nothing is compared', () => {
  const { pass, notice } = site();
  pass(30);
  pass(50, 3000);
  expect(notice()).toBeUndefined();
});

test('the time in which the callee is away does not count', () => {
  const { pass, deploy, state, notice } = site();
  pass(30);
  deploy(2);
  state.api = 'starting';
  pass(90, 3000);
  expect(notice()).toBeUndefined();
  state.api = 'serving';
  pass(10);
  expect(notice()).toMatchObject({ isWeak: true });
});

test('a new agent shows an open regression at once, and ends it when the program is quick again', () => {
  const { pass, replaceAgent, notice } = afterBadDeploy();
  replaceAgent();
  expect(notice()).not.toHaveProperty('isWeak');
  pass(620);
  expect(notice()).toMatchObject({ change: { revision: 2 } });
  pass(3, 10);
  expect(notice()).toBeUndefined();
});

test('a new agent compares with what the last one has measured', () => {
  const { pass, deploy, replaceAgent, notice } = site();
  pass(30);
  replaceAgent();
  deploy(2);
  pass(5, 3000);
  expect(notice()?.summary).toMatch(/took 10 ms before/);
});

test('a second bad release is compared with the last good one, and its rollback leaves the first to blame', () => {
  const { pass, deploy, notice } = afterBadDeploy();
  deploy(3);
  pass(40);
  deploy(4, { isUndo: true });
  pass(40);
  expect(notice()).toMatchObject({ change: { revision: 2 }, summary: expect.stringMatching(/took 10 ms before/) });
});

test('a deploy that interrupts a young finding neither makes it usual nor takes the blame', () => {
  const { pass, deploy, state, notice } = site();
  pass(10);
  deploy(2);
  pass(20, 3000);
  state.api = 'starting';
  pass(3);
  deploy(3);
  state.api = 'serving';
  pass(40);
  expect(notice()).toMatchObject({ change: { revision: 2 }, summary: expect.stringMatching(/took 10 ms before/) });
  expect(notice()).not.toHaveProperty('isWeak');
});

test('a warm-up that is over does not take the blame from the next deploy', () => {
  const { pass, deploy, notice } = site();
  pass(30);
  deploy(2);
  pass(6, 3000);
  pass(4, 10);
  deploy(3);
  pass(40, 3000);
  expect(notice()).toMatchObject({ change: { revision: 3 } });
});

test('a rollback ends the comparison', () => {
  const { pass, deploy, notice } = afterBadDeploy();
  deploy(3, { isUndo: true });
  pass(1);
  expect(notice()).toBeUndefined();
});

test('a difference that is declared as intended is the measure from then on', () => {
  const { pass, deploy, state, notice } = afterBadDeploy();
  state.comparison = 'off';
  pass(20);
  state.comparison = 'on';
  deploy(3);
  pass(50);
  expect(notice()).toBeUndefined();
});

test.each([
  [undefined, undefined],
  [{ kind: 'deploy', component: 'api' }, 'regression'],
])('beside an outage that is traced to the program, and blamed on the change %j, its notice is %s', (change, kind) => {
  const { pass, deploy, outages, notice } = site();
  pass(30);
  deploy(2);
  pass(60);
  outages.push({ name: 'edge', outage: true, rootCause: { change, chain: [{ component: 'edge' }, { component: 'shop' }] } });
  pass(50, 3000);
  expect(notice()?.kind).toBe(kind);
});
