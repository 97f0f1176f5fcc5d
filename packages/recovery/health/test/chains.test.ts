// nginx → app → db as units without probes, whose clients show their failures. Each outage must be one page.
import { say } from '@reknit/base/codes';
import { blamesOn, deriveConditions } from '@reknit/health';
import { expect, test } from 'vitest';
import { covers, duePages, followEpisodes } from '../src/pages/paging.js';

const CALLS = { nginx: ['app'], app: ['db'], db: undefined };

function conditionsOf(reports: Partial<Record<keyof typeof CALLS, object>>) {
  const subjects = Object.entries(CALLS).map(([component, calls]) => ({
    ...{ subject: `${component}-1`, component, calls, activity: 'serving', isOwned: true, isUnprobed: true },
    ...reports[component],
  }));
  return deriveConditions({ now: 1e6, hosts: [{ name: 'a', ageMs: 0, report: { subjects, canPage: true, alarms: [] } }] });
}

function pagesOf(conditions) {
  let episodes = new Map();
  for (let now = 0; now <= 12_000; now += 1000) episodes = followEpisodes(episodes, { now, conditions, alarms: [] }, []);
  return duePages(episodes, { now: 12_000, conditions, alarms: [] }).map((page) => page.map(({ name }) => name).sort());
}

const fails = (clients: string, more: object = {}) => ({
  clients,
  forMs: 5000,
  problem: say('instance.fails-clients', { reason: 'no answer' }),
  ...more,
});
const STOPPED = { activity: 'stopped', forMs: 6000, problem: { text: 'it was stopped' } };
const tracedToDb = (...names: string[]) => ({
  rootCause: {
    ...{
      name: 'dependency-down',
      summary: 'db is stopped',
      nextStep: '',
      confidence: 'likely',
      location: 'dependency',
      evidence: [],
    },
    blamed: { kind: 'component', name: 'db' },
    chain: [...names, 'db'].map((component) => ({ subject: `${component}-1`, component, text: '' })),
  },
});

test('a stop on request pages nobody while the callers serve', () => expect(pagesOf(conditionsOf({ db: STOPPED }))).toEqual([]));

test.each(['fails-all', 'fails-some'])('callers that miss a stopped database share one page: %s', (clients) => {
  const reports = { db: STOPPED, app: fails(clients, tracedToDb('app')), nginx: fails(clients, tracedToDb('nginx', 'app')) };
  expect(pagesOf(conditionsOf(reports))).toEqual([['app', 'nginx']]);
});

test('a declared dependency that is stopped at its owner excuses its callers only during a maintenance', () => {
  const app = fails('fails-all', { needs: ['db'] });
  expect(pagesOf(conditionsOf({ db: STOPPED, app }))).toEqual([['app']]);
  expect(pagesOf(conditionsOf({ db: { ...STOPPED, maintenanceMs: 60_000 }, app }))).toEqual([]);
});

test.each([
  [90_000, [['app', 'db', 'nginx']]],
  [600_000, [['db'], ['app', 'nginx']]],
])('callers without a cause of their own fail with a database that went down %i ms ago', (forMs, pages) => {
  const db = { activity: 'failing', forMs, problem: { text: 'it has crashed' } };
  expect(pagesOf(conditionsOf({ db, app: fails('fails-some'), nginx: fails('fails-some') }))).toEqual(pages);
});

test('the page about a link that fails some clients covers the one that then fails all', () => {
  const conditions = conditionsOf({ app: fails('fails-some'), nginx: fails('fails-all') });
  const nginx = conditions.find(({ name }) => name === 'nginx');
  expect(covers({ conditions: ['component/app'], isOutage: false }, nginx, conditions)).toBe(true);
});

test('a database that is back is not blamed for a caller whose next client has not come yet', () => {
  const { rootCause } = tracedToDb('app');
  const app = fails('fails-all', {
    rootCause: { ...rootCause, confidence: 'confirmed', code: 'cause.dependency-down.unreachable' },
  });
  expect(conditionsOf({ app }).find(({ name }) => name === 'db')?.state).toBe('ok');
});

test('a link without a probe that only passes a failure on is no suspect', () => {
  const conditions = conditionsOf({ db: STOPPED, nginx: fails('fails-all', tracedToDb('nginx', 'app')) });
  expect(blamesOn(conditions, conditions)).toEqual([]);
});

test.each([
  [30_000, 0],
  [60_000, 1],
])('a caller that still fails its clients %i ms after its root is back gets %i pages', (afterMs, count) => {
  const app = fails('fails-all');
  const during = conditionsOf({ db: { activity: 'failing', forMs: 6000, problem: { text: 'it has crashed' } }, app });
  const alarms = [{ conditions: ['component/db'], isOutage: true }];
  let episodes = followEpisodes(new Map(), { now: 0, conditions: during, alarms }, []);
  const conditions = conditionsOf({ app });
  for (let now = 1000; now <= afterMs; now += 1000) episodes = followEpisodes(episodes, { now, conditions, alarms: [] }, []);
  expect(duePages(episodes, { now: afterMs, conditions, alarms: [] })).toHaveLength(count);
});
