// nginx → app → db as units without probes, whose clients show their failures. Each outage must be one page.
import { say } from '@reknit/base/codes';
import { blamesOn, deriveConditions } from '@reknit/health';
import { describe, expect, test } from 'vitest';
import { accountAlong } from '../src/account.js';
import { wordPage } from '../src/pages/page-text.js';
import { covers, duePages, followEpisodes } from '../src/pages/paging.js';

const CALLS = { nginx: ['app'], app: ['db'], db: undefined };

function conditionsOf(reports: Partial<Record<keyof typeof CALLS, object>>, now = 0) {
  const subjects = Object.entries(CALLS).map(([component, calls]) => ({
    ...{ subject: `${component}-1`, component, calls, activity: 'serving', isOwned: true, isUnprobed: true },
    ...reports[component],
  }));
  return deriveConditions({ now: 1e6 + now, hosts: [{ name: 'a', ageMs: 0, report: { subjects, canPage: true, alarms: [] } }] });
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

test('the page about a database that keeps its caller waiting for a lock begins with that lock', () => {
  const { text, ...coded } = say('cause.database-lock.held', { database: 'db', session: 7 });
  const rootCause = {
    ...{ name: 'database-lock', summary: text, ...coded, nextStep: 'end session 7', evidence: [] },
    ...{ confidence: 'confirmed', location: 'dependency', blamed: { kind: 'component', name: 'db' } },
  };
  const conditions = conditionsOf({ app: fails('fails-some', { rootCause }) });
  expect(pagesOf(conditions)).toEqual([['app', 'db']]);
  const lead = conditions.find(({ name }) => name === 'db')!;
  const page = wordPage({ kind: 'problem', at: 1e6, subject: lead.id, lead, conditions, ...accountAlong(lead, conditions) });
  expect(page).toMatch(/^db is degraded: app: queries wait for a lock in db, which session 7 holds \(confirmed\)\n/);
  expect(page).toMatch(/^to fix +end session 7$/m);
});

describe('after a database that went down at second 0 is back', () => {
  const CRASHED = { activity: 'failing', problem: { text: 'it has crashed' } };
  const NO_NAME = {
    rootCause: {
      ...{ name: 'dns-failure', summary: 'the DNS name db does not resolve', nextStep: '', evidence: [] },
      ...{ confidence: 'likely', location: 'dependency', blamed: { kind: 'address', name: 'db' } },
    },
  };

  /** The clients of the caller fail from second `from` on, which is known at `found`. Returns the second of its own page. */
  function pagedAt({ back = 32, from = 1, found = 5, caller = 'app', cause = {}, db = CRASHED, lead = 'db' }) {
    let episodes = new Map();
    for (let second = 0; second < 600; second++) {
      const now = 1000 * second;
      const failing = (onset: number, more: object) => fails('fails-some', { forMs: now - 1000 * onset, ...more });
      const reports = {
        ...(second < back && lead === 'app' && { app: failing(0, tracedToDb('app')) }),
        ...(second < back && { db: { ...db, forMs: now } }),
        ...(second >= found && { [caller]: failing(from, cause) }),
      };
      const alarms = second < back + 5 && lead !== 'none' ? [{ conditions: [`component/${lead}`], isOutage: true }] : [];
      const situation = { now, conditions: conditionsOf(reports, now), alarms };
      episodes = followEpisodes(episodes, situation, []);
      if (duePages(episodes, situation).some((page) => page.some(({ name }) => name === caller))) return second;
    }
    return undefined;
  }

  test.each([
    ['was covered by its page', {}],
    ['was covered for longer than any grace period', { back: 400 }],
    ['is found failing only afterwards', { found: 35 }],
    ['is found afterwards, and blames the name of the database', { found: 35, cause: NO_NAME }],
    ['is found afterwards, and calls it through another', { found: 50, caller: 'nginx' }],
    ['is found afterwards, and the stop was told by another caller', { found: 40, caller: 'nginx', db: STOPPED, lead: 'app' }],
  ])('a caller that %s gets its own page only two minutes later', (_, given) =>
    expect(pagedAt(given)).toBe((given.back ?? 32) + 119),
  );

  test.each([
    ['began to fail later', { from: 55, found: 60 }],
    ['has been failing for long before', { from: -100, found: 35 }],
    ['was told by no page', { back: 5, found: 8, lead: 'none' }],
    ['has a cause of its own while the database is down', { cause: NO_NAME }],
  ])('a caller that %s is paged as soon as ever', (_, given) => expect(pagedAt(given)).toBe((given.found ?? 5) + 10));
});
