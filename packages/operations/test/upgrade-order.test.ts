import { expect, test } from 'vitest';
import { compareVersions, type Goal, type Host, hostsToChange, type ProgramVersion, successorOf } from '../src/upgrade/order.js';

const OLD = { knows: 3 };
const NEW = { knows: 4, release: '0.2.0' };
const FORWARD: Goal = { direction: 'forward', own: NEW };
const BACK: Goal = { direction: 'back', own: NEW, from: OLD };

const host = (name: string, version: ProgramVersion, ...leads: string[]): Host => ({
  name,
  address: name,
  members: [{ name, id: 1n, endpoint: name, votes: true, version, leads }],
  agentLevels: [version.knows],
});
const order = (hosts: readonly Host[], goal: Goal): string =>
  hostsToChange(hosts, goal)
    .map(({ name }) => name)
    .join(' ');

test('versions are ordered by level, then by release', () => {
  const releases = [undefined, '0.9.0', '0.10.0-rc.2', '0.10.0-rc.10', '0.10.0'];
  const rising = [{ knows: 3, release: '9.0.0' }, ...releases.map((release) => ({ knows: 4, release }))];
  expect(rising.toReversed().sort(compareVersions)).toEqual(rising);
  for (const version of rising) expect(compareVersions(version, { ...version })).toBe(0);
});

test('spares come first, then followers, then the leaders of both keyspaces', () => {
  const spare = { ...host('d', OLD), members: [] };
  expect(order([host('a', OLD, 'default'), host('b', OLD, '_system'), host('c', OLD), spare], FORWARD)).toBe('d c b a');
});

test('a host is left out only when its member and its agent have both been changed', () => {
  const hosts = [
    host('a', NEW),
    { ...host('b', NEW), agentLevels: [3] },
    { ...host('c', OLD), agentLevels: [4] },
    host('d', OLD),
  ];
  expect(order(hosts, FORWARD)).toBe('b c d');
  expect(order(hosts, BACK)).toBe('a b c');
});

test('two releases of one level are told apart in both directions', () => {
  const from = { knows: 4, release: '0.1.0' };
  const hosts = [host('a', from), host('b', NEW)];
  expect(order(hosts, FORWARD)).toBe('a');
  expect(order(hosts, { ...BACK, from })).toBe('b');
  expect(order(hosts, { ...BACK, from: undefined })).toBe('b');
});

test('the leadership goes to a voter on a host that is done, and stays if there is no other host', () => {
  const [leader, done] = [host('a', OLD, 'default'), host('d', NEW)];
  const learner = { ...host('c', NEW), members: [{ ...host('c', NEW).members[0]!, votes: false }] };
  expect(successorOf(leader, [leader, host('b', OLD), learner, done], FORWARD)?.name).toBe('d');
  expect(successorOf(leader, [leader], FORWARD)).toBeUndefined();
});
