import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownRemoval, RosterKeeper } from '../../src/agent/roster/roster-keeper.js';

const hostOf = (name) => ({ name, address: `${name}.example:2390` });
const namesIn = ({ current }) => current.hosts.map(({ name }) => name).join('');

function agentOf(name, hosts, roster) {
  const dataDir = mkdtempSync(join(tmpdir(), 'reknit-roster-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const names = Object.fromEntries([...hosts].map((each) => [hostOf(each).address, each]));
  const config = { dataDir, nodes: [], roster, gossip: { host: name, listen: hostOf(name).address, names, seeds: [] } };
  const path = join(dataDir, 'config.json');
  writeFileSync(path, JSON.stringify(config));
  const runtime = { log: { log: () => undefined }, random: { bytes: (length) => new Uint8Array(length).fill(1) } };
  return { config, keeper: new RosterKeeper(config, path, runtime), saved: () => JSON.parse(readFileSync(path, 'utf8')) };
}

const change = ({ keeper }, kind, name) => keeper.change({ change: kind, host: hostOf(name), by: 'root' });

test('a host that hears of a removal first from the removed host stops expecting that host', () => {
  const [a, b, c] = [...'abc'].map((name) => agentOf(name, 'abc'));
  a.keeper.hear(change(b, 'remove', 'a'));
  expect(ownRemoval(a.config)).toMatchObject({ name: 'a' });
  c.keeper.hear(a.keeper.current);
  c.keeper.hear(b.keeper.current);
  expect(namesIn(c.keeper)).toBe('bc');
  expect(c.saved().gossip.seeds).toEqual([hostOf('b').address]);
});

test('a removed host that has missed an addition does not hide the added host from the others', () => {
  const [a, b, c] = [...'abc'].map((name) => agentOf(name, 'abc'));
  c.keeper.hear(change(b, 'add', 'd'));
  a.keeper.hear(change(b, 'remove', 'a'));
  c.keeper.hear(a.keeper.current);
  expect(namesIn(c.keeper)).toBe('abcd');
  c.keeper.hear(b.keeper.current);
  expect(namesIn(c.keeper)).toBe('bcd');
});

test('a host that still lists a removed one leaves it out of its next change, which the others then take', () => {
  const roster = { version: 1, id: 'x', removed: [{ ...hostOf('a'), by: 'root' }] };
  const [b, c] = [agentOf('b', 'bc', roster), agentOf('c', 'abc', roster)];
  b.keeper.hear(change(c, 'add', 'd'));
  expect([namesIn(b.keeper), namesIn(c.keeper)]).toEqual(['bcd', 'bcd']);
});

test('a removed host can be added again', () => {
  const [b, c] = [...'bc'].map((name) => agentOf(name, 'abc'));
  c.keeper.hear(change(b, 'remove', 'a'));
  c.keeper.hear(change(b, 'add', 'a'));
  expect(c.keeper.current).toMatchObject({ hosts: [...'bca'].map(hostOf), removed: [] });
});

test('a removed host learns of its removal from a host that still lists it', () => {
  const a = agentOf('a', 'abc');
  a.keeper.hear(agentOf('c', 'abc', { version: 1, id: 'x', removed: [{ ...hostOf('a'), by: 'root' }] }).keeper.current);
  expect(ownRemoval(a.config)).toMatchObject({ name: 'a' });
});

test.each([
  { who: 'a removed host', name: 'a', hosts: 'abc' },
  { who: 'a host that only its own file lists', name: 'x', hosts: 'abcx' },
])('$who does not pass on its own list as the roster, even after a restart', ({ name, hosts }) => {
  const [other, b, c] = [agentOf(name, hosts), agentOf('b', 'abc'), agentOf('c', 'abc')];
  other.keeper.hear(change(b, 'remove', 'a'));
  for (const { keeper } of [other, agentOf(name, hosts, other.saved().roster)]) {
    expect(keeper.current.version).toBe(1);
    expect(keeper.newerThan(c.keeper.current)).toBeUndefined();
  }
  expect(b.keeper.newerThan(c.keeper.current)).toEqual(b.keeper.current);
  expect(b.keeper.newerThan(other.keeper.current)).toBeUndefined();
});

test('a host passes rosters on again once one lists it', () => {
  const [x, b, c] = [agentOf('x', 'abcx'), agentOf('b', 'abc'), agentOf('c', 'abc')];
  x.keeper.hear(change(b, 'remove', 'a'));
  x.keeper.hear(change(b, 'add', 'x'));
  c.keeper.hear(x.keeper.newerThan(c.keeper.current));
  expect(namesIn(c.keeper)).toBe('bcx');
});
