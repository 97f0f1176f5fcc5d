// What the stop of host a would end, from evidence that is written out.

import { outagesAfterStop } from '@reknit/health';
import { expect, test } from 'vitest';

const HOSTS = ['a', 'b', 'c'];
const WEB = { subject: 'web-1', component: 'web' };

function outlook({ down = [] as string[], stopping = [] as string[], external = undefined as string[] | undefined, ...stop }) {
  const hosts = HOSTS.map((name) => ({
    name,
    ageMs: down.includes(name) ? 600_000 : 0,
    report: {
      subjects: [
        { subject: `n-${name}`, activity: 'serving' },
        { ...WEB, activity: name === 'b' ? 'serving' : 'elsewhere' },
      ],
      store: { ageMs: 0, external },
      isStopping: stopping.includes(name),
      canPage: false,
      alarms: [],
    },
  }));
  const members = HOSTS.map((name) => ({
    name: `n-${name}`,
    votes: true,
    status: down.includes(name) ? 'unreachable' : 'follows-leader',
    leader: 'n-b',
  }));
  const planned = { host: 'a', handsOver: true, drainedHosts: [], shards: [], singletons: ['web'], ...stop };
  return outagesAfterStop({ now: 1e6, hosts, members }, planned).map(({ text }) => text);
}

test('one of three healthy hosts may stop', () => expect(outlook({})).toEqual([]));

test('a second host takes the majority along, and what needs the store', () =>
  expect(outlook({ down: ['c'] })).toEqual([
    'the store would lose its majority: 1 of 3 members would be left, and n-c is down already',
    'web would not serve, because it is stopped without the store (whenCutOff: stop)',
  ]));

test('a host that is stopping counts as gone', () => expect(outlook({ stopping: ['c'] })[0]).toMatch(/lose its majority/));

test('programs outlast the members if the agents use another etcd', () =>
  expect(outlook({ down: ['c'], external: ['etcd:2379'] })).toEqual([expect.stringMatching(/^the store/)]));

test('the stop of a host that is down ends nothing', () => expect(outlook({ down: ['a', 'c'] })).toEqual([]));

test('a shard can lose its majority although the store keeps its own', () => {
  const shard = (index: number, members: string[], unavailable: string[] = []) => ({ name: `k/${index}`, members, unavailable });
  const all = ['n-a', 'n-b', 'n-c'];
  const shards = [shard(0, ['n-a']), shard(1, all, ['n-b']), shard(2, all), shard(3, ['n-b']), shard(4, all, ['n-b', 'n-c'])];
  expect(outlook({ shards })).toEqual(['keyspace k would lose the majority in 2 of 5 shards']);
});

test('the restart of a member ends only what needs the store', () => {
  expect(outlook({ host: 'b', handsOver: false })).toEqual([expect.stringMatching(/^web would not serve/)]);
  expect(outlook({ host: 'b', handsOver: false, keepsPrograms: true })).toEqual([]);
  expect(outlook({ host: 'b', keepsPrograms: true, down: ['c'] })).toHaveLength(2);
  expect(outlook({ host: 'b', keepsPrograms: true, down: ['c'], singletons: [] })).toEqual([expect.stringMatching(/^the store/)]);
});

test('a voter that is removed first does not count for the majority', () => {
  const removal = { removedVoter: 'n-a', singletons: [] };
  expect(outlook({ voters: ['n-a', 'n-b'], singletons: [] })).toHaveLength(1);
  expect(outlook({ voters: ['n-a', 'n-b'], ...removal })).toEqual([]);
  expect(outlook({ voters: ['n-a', 'n-b', 'n-c'], down: ['c'], ...removal })).toEqual([
    'the store would lose its majority: 1 of 2 members would be left, and n-c is down already',
  ]);
});

test('a store that has just answered is not lost already, however few members are reported', () =>
  expect(outlook({ voters: ['n-a', 'n-b', 'n-c'], down: ['b', 'c'] })[0]).toMatch(/0 of 3 members would be left/));
