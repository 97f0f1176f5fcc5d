import type { ShardsReport } from '@reknit/health';
import { expect, test } from 'vitest';
import { confirmShards } from '../src/cluster/status/confirm-shards.js';

const reportOf = (down: number[], unavailable: string[]): ShardsReport => ({ keyspaces: [{ name: 'carts', down, unavailable }] });
const [DOWN, DEGRADED, SOUND] = [reportOf([0], ['b', 'c']), reportOf([], ['b']), reportOf([], [])];
const membersOf = (...names: string[]) => names.map((name) => ({ name, endpoint: `http://${name}` }));
const askNobody = (): Promise<never> => Promise.reject(new Error('no second question was expected'));

test('a keyspace is not called down on the word of a member that misses one which has a leader', async () => {
  const askAt = async (endpoint: string) => (endpoint === 'http://c' ? SOUND : DOWN);
  expect(await confirmShards(DOWN, membersOf('a', 'c'), askAt)).toBe(SOUND);
});

test('the first report stands if no shard is down, no missed member has a leader, or that one does not answer', async () => {
  expect(await confirmShards(DEGRADED, membersOf('a', 'b'), askNobody)).toBe(DEGRADED);
  expect(await confirmShards(DOWN, membersOf('a'), askNobody)).toBe(DOWN);
  expect(await confirmShards(DOWN, membersOf('b'), async () => ({ keyspaces: [], failure: 'timed out' }))).toBe(DOWN);
});
