import { expect, it } from 'vitest';
import { conditionOf } from '../src/conditions/condition.js';
import { AFTER_CAUSE_MS, covers, duePages, followEpisodes, isCleared } from '../src/pages/paging.js';

it('a service that a page has named gets its time to recover, although the store was back at the next look', () => {
  const down = { state: 'down', reason: '', evidenceAt: 0, outage: true } as const;
  const lost = [conditionOf('store', 'store', down), conditionOf('component', 'web', { ...down, causedBy: 'store' })];
  const conditions = [
    conditionOf('store', 'store', { state: 'ok', reason: '', evidenceAt: 0 }),
    conditionOf('component', 'web', down),
  ];
  const alarms = [
    { incident: 'i', subject: 'store', conditions: ['store', 'component/web'], isOutage: true, stage: 'sent' },
  ] as const;
  let episodes = followEpisodes(new Map(), { now: 0, conditions: lost, alarms: [] }, []);
  for (let now = 1000; now <= 10_000; now += 1000) episodes = followEpisodes(episodes, { now, conditions: lost, alarms: [] }, []);
  episodes = followEpisodes(episodes, { now: 10_500, conditions, alarms }, alarms);
  const dueAt = (now: number) => duePages(episodes, { now, conditions, alarms }).map(([lead]) => lead.id);
  expect([dueAt(10_500), dueAt(10_500 + AFTER_CAUSE_MS)]).toEqual([[], ['component/web']]);
});

it('the page of one link of a chain covers the links that go down with it, but no database and no later outage', () => {
  const link = (name: string, callee: string | undefined, fields: object = {}) => ({
    ...conditionOf('component', name, { state: 'down', reason: '', evidenceAt: 0, outage: true, since: 0 }),
    ...(callee !== undefined && { calls: [callee], causedBy: `component/${callee}` }),
    ...fields,
  });
  const alarm = {
    incident: 'i',
    subject: 'component/edge',
    conditions: ['component/edge'],
    isOutage: true,
    stage: 'sent',
  } as const;
  const coveredWith = (ofLast: object) => {
    const all = [link('edge', 'api'), link('api', 'orders'), link('orders', undefined, ofLast)];
    return all.filter((each) => covers(alarm, each, all)).map(({ name }) => name);
  };
  expect(coveredWith({})).toEqual(['edge', 'api', 'orders']);
  expect(coveredWith({ roles: [] })).toEqual(['edge', 'api']);
  expect(coveredWith({ since: 60_000 })).toEqual(['edge', 'api']);
});

it('the page of a restarted program stays open while its caller is down for an error in it', () => {
  const api = conditionOf('component', 'api', { state: 'ok', reason: '', evidenceAt: 0 });
  const edge = conditionOf('component', 'edge', { state: 'down', reason: '', evidenceAt: 0, outage: true, causedBy: api.id });
  const alarm = { incident: 'i', subject: api.id, conditions: [api.id, edge.id], isOutage: true, stage: 'sent' } as const;
  const isClearedWith = (name: string) => isCleared(alarm, [api, { ...edge, rootCause: { name, chain: [] } }], true);
  expect([isClearedWith('new-error'), isClearedWith('dependency-down')]).toEqual([false, true]);
});
