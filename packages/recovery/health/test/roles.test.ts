import { expect, test } from 'vitest';
import { lostByChange } from '../../failover/src/replication/unreplicated.js';
import { conditionOf } from '../src/conditions/condition.js';
import { withRoles } from '../src/conditions/roles.js';
import { duePages, followEpisodes, isCleared } from '../src/pages/paging.js';

const position = { history: 'one', offset: 9_000_000 };
const PRIMARY = { data: 'present', role: 'primary', position, replicas: [{ name: 'db-2', offset: position.offset }] };
const REPLICA = { data: 'present', role: 'replica', position, upstream: 'db-1', isStreaming: true };
const TERM = { serves: true, isVerified: true, mode: 'sync', synchronous: ['db-2'] };
const found = (findings) => ({ inspection: { problems: [], unreplicated: [], settings: {}, ...findings } });

function conditionWith(primary, replica = {}) {
  const common = { component: 'db', declared: ['db-1', 'db-2'], epoch: 1, observedAgoMs: 0 };
  const replicas = [
    { ...common, name: 'db-1', subject: 'db-1', observation: PRIMARY, term: TERM, ...primary },
    { ...common, name: 'db-2', subject: 'db-2', observation: REPLICA, ...replica },
  ];
  const evidence = { hosts: [{ name: 'a', isLocal: true, ageMs: 0, report: { replicas } }] };
  return conditionOf('component', 'db', withRoles({ state: 'ok', reason: 'all serve', evidenceAt: 0 }, 'db', evidence));
}

test('a primary that refuses writes is degraded with the cause, and paged as soon as an outage', () => {
  const conditions = [conditionWith({ term: { ...TERM, isVerified: false, refusesWrites: true }, problem: 'it is full' })];
  expect(conditions[0]).toMatchObject({
    state: 'degraded',
    refusesWrites: true,
    reason: expect.stringContaining('db-1: it is full'),
  });
  const episodes = followEpisodes(new Map(), { now: 0, conditions, alarms: [] }, []);
  expect(duePages(episodes, { now: 10_000, conditions, alarms: [] })).toEqual([conditions]);
});

test('a primary that a new agent cannot observe is named with the cause, and its replica still streams', () => {
  expect(conditionWith({ observation: undefined, term: { ...TERM, serves: false }, problem: 'maxclients' })).toMatchObject({
    state: 'unknown',
    reason: expect.stringMatching(/^its primary, db-1, cannot be observed.*db-1: maxclients$/),
    roles: [{ role: 'unknown' }, { isStreaming: true }],
  });
});

test('a database whose roles a new agent has not reported yet is unknown, and its outage is not over', () => {
  const hosts = [{ name: 'a', isLocal: true, ageMs: 0, report: { subjects: [{ component: 'db', isDatabase: true }] } }];
  for (const state of ['ok', 'degraded']) {
    const condition = conditionOf('component', 'db', withRoles({ state, reason: { text: 'it runs' } }, 'db', { hosts }));
    expect(condition.state).toBe('unknown');
    expect(isCleared({ conditions: [condition.id], isOutage: true }, [condition], true)).toBe(false);
  }
});

test('a replica that cannot be observed is named with the cause', () => {
  const { reason } = conditionWith({}, { observation: undefined, problem: 'maxclients' });
  expect(reason).toBe('db-1 is the primary; db-2: maxclients; db-2 cannot be observed');
});

test('a primary that refuses the password of the write check is not said to take no writes', () => {
  const term = { ...TERM, isVerified: false, refusesWrites: true };
  expect(
    conditionWith({ term, problem: 'it refuses the password', coded: { problem: { code: 'error.password-refused' } } }).reason,
  ).toContain('; no write can be verified;');
});

test('the lag of a replica includes what it has received but not replayed', () => {
  const { roles, reason } = conditionWith({}, { observation: { ...REPLICA, unappliedBytes: 7e6, replayBlockedBy: 'a query' } });
  expect(roles?.[1]?.lagBytes).toBe(7e6);
  expect(reason).toContain('7 MB behind, its replay is blocked (a query)');
});

test('a problem that all instances find makes the database degraded, and is named once', () => {
  const failing = found({ problems: ['the archive fails'] });
  expect(conditionWith(failing, failing)).toMatchObject({
    state: 'degraded',
    reason: 'db-1 is the primary; db-1, db-2: the archive fails',
  });
});

test('differing settings and what does not replicate are named, and change no state', () => {
  const primary = found({ settings: { jit: 'off', ssl: 'on' }, unreplicated: ['a table'] });
  const condition = conditionWith(primary, found({ settings: { ssl: 'on' } }));
  expect(condition).toMatchObject({
    state: 'ok',
    differences: ['jit differs: off (db-1), the default (db-2)'],
    unreplicated: ['a table', "the primary's own jit"],
  });
  expect(condition.reason).toMatch(/jit differs.*would lose a table/);
});

test.each(['archive_mode', 'archive_command'])('a %s that one instance lacks makes the database degraded', (name) => {
  const [one, other, none] = [{ [name]: 'a' }, { [name]: 'b' }, {}].map((settings) => found({ settings }));
  expect(conditionWith(one, none)).toMatchObject({
    state: 'degraded',
    reason: expect.stringContaining('no WAL is archived while db-2'),
  });
  expect(conditionWith(none, one).reason).toContain(`while db-1 is the primary, because it lacks ${name}`);
  expect(conditionWith(one, other).state).toBe('ok');
});

test('an instance of an older agent, which reports no settings, is not said to differ', () => {
  expect(conditionWith(found({ settings: { jit: 'off' } })).differences).toBeUndefined();
});

test('access rules that only the primary has are named before it changes', () => {
  const withRules = (digest) => ({ unreplicated: [], settings: { ssl: 'on', 'pg_hba.conf': digest } });
  expect(lostByChange(withRules('#1'), [withRules('#2')])).toEqual(["the primary's own pg_hba.conf"]);
  expect(lostByChange(withRules('#1'), [withRules('#1')])).toEqual([]);
});

test('a setting that a rollout has given only to the replicas so far is no loss, but one that was changed at run time is', () => {
  const withLimit = (maxmemory, declared) => ({ unreplicated: [], settings: { maxmemory }, declared: { maxmemory: declared } });
  expect(lostByChange(withLimit('1000', '1k'), [withLimit('2000', '2k')])).toEqual([]);
  expect(lostByChange(withLimit('1000', '2k'), [withLimit('2000', '2k')])).toEqual(["the primary's own maxmemory"]);
});

test.each([
  [true, undefined, 'unknown'],
  [true, 60_000, 'down'],
  [false, undefined, 'down'],
])('a replica whose agent is starting: %s, beside a host heard %s ms ago, calls its database %s', (isStarting, ageMs, state) => {
  const own = { component: 'db', declared: ['db-1', 'db-2'], epoch: 2, observedAgoMs: 0, name: 'b', subject: 'db-2' };
  const hosts = [
    { name: 'a', ageMs },
    { name: 'b', isLocal: true, ageMs: 0, report: { replicas: [own] } },
  ];
  expect(withRoles({ state: 'ok', reason: 'all serve', evidenceAt: 0 }, 'db', { hosts, isStarting }).state).toBe(state);
});
