// A path that one host's proxy finds closed, from evidence that is written out. `web-1` runs on host a.

import { deriveConditions } from '@reknit/health';
import { expect, test } from 'vitest';
import { covers, duePages, followEpisodes } from '../src/pages/paging.js';

const ADDRESS = '10.0.0.1:8001';

function conditionsWith({ closedFrom = ['b', 'c'], state = 'ready', ofHostA = {} } = {}) {
  const hosts = ['a', 'b', 'c'].map((name, at) => {
    const notices = closedFrom.includes(name) ? [{ kind: 'unreachable', values: { address: ADDRESS, error: 'no answer' } }] : [];
    const proxy = { subject: `web-proxy-${at + 1}`, component: 'web-proxy', activity: 'serving', notices };
    const own = name === 'a' ? [{ subject: 'web-1', component: 'web', activity: 'serving' }] : [];
    const backends = own.map((each) => ({ ...each, address: ADDRESS, state }));
    const report = { subjects: [...own, proxy], upstreams: { backends, files: [] }, canPage: true, alarms: [] };
    return { name, ageMs: 0, report, ...(name === 'a' && ofHostA) };
  });
  return deriveConditions({ now: 1e6, hosts });
}

const harmed = (conditions) => conditions.filter(({ failsClients }) => failsClients).map(({ name }) => name);

test('the service and its proxy are degraded, and the reason names the hosts and the port', () => {
  const conditions = conditionsWith();
  expect(conditions.filter(({ state }) => state !== 'ok')).toMatchObject([
    { name: 'web', reason: expect.stringContaining(`b, c cannot reach web on a at ${ADDRESS}`), next: 'nc -vz 10.0.0.1 8001' },
    { name: 'web-proxy', causedBy: 'component/web' },
  ]);
});

test.each([
  ['an instance that does not serve', { state: 'failing' }],
  ['a host that does not report', { ofHostA: { ageMs: 60_000 } }],
  ['the proxy on the host of the instance', { closedFrom: ['a'] }],
])('the path is not blamed for %s', (_name, situation) => expect(harmed(conditionsWith(situation))).toEqual([]));

function pagesAfter(stages: readonly (readonly [seconds: number, conditions: readonly object[]])[]) {
  let [episodes, now] = [new Map(), 0];
  let situation = { now, conditions: [], alarms: [] };
  for (const [seconds, conditions] of stages)
    for (const end = now + 1000 * seconds; now < end; now += 1000) {
      situation = { now, conditions, alarms: [] };
      episodes = followEpisodes(episodes, situation, []);
    }
  return duePages(episodes, situation).map((page) => page.map(({ name }) => name));
}

test('one page covers the service and its proxy, after ten seconds', () => {
  expect(pagesAfter([[9, conditionsWith()]])).toEqual([]);
  expect(pagesAfter([[12, conditionsWith()]])).toEqual([['web', 'web-proxy']]);
});

test('a path that still looks closed for a moment after the loss of its host is not paged', () => {
  const lost = conditionsWith({ ofHostA: { ageMs: 60_000 } });
  expect(
    pagesAfter([
      [9, lost],
      [7, conditionsWith()],
    ]),
  ).toEqual([]);
});

test('the services behind one cut link share a page, and one behind another link has its own', () => {
  const [web] = conditionsWith({ closedFrom: ['b'] }).filter(({ name }) => name === 'web');
  const behind = (name: string, link: string) => ({ ...web, id: `component/${name}`, name, closedLinks: [link] });
  const conditions = [web, behind('db', 'a b'), behind('queue', 'a c')];
  expect(pagesAfter([[12, conditions]])).toEqual([['web', 'db'], ['queue']]);
  const alarm = { conditions: [web.id], isOutage: false };
  expect(conditions.map((each) => covers(alarm, each, conditions))).toEqual([true, true, false]);
});

test('a host that has lost all others is not believed, even if one of them has forgotten its own losses', () => {
  const lost = (host: string) => ({ host, count: 10, spanMs: 240_000, agoMs: 5000 });
  const hosts = Object.entries({ a: [lost('c')], b: [], c: [lost('a'), lost('b')] }).map(([name, dropouts]) => ({
    name,
    ageMs: 0,
    report: { subjects: [], dropouts, canPage: true, alarms: [] },
  }));
  expect(harmed(deriveConditions({ now: 1e6, hosts }))).toEqual(['c']);
});
