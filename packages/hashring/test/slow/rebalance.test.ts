import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fairShares } from '../../src/fair-share.js';
import {
  BoundedLoads,
  type BoundedMove,
  type ConsistentHash,
  movesAfterJoin,
  movesAfterLoss,
  type NodeSpec,
  placeEvenly,
  type RebalancePolicy,
  type Replicas,
} from '../../src/index.js';
import { topologyOf } from '../../src/topology.js';
import { build, expectRefusal, inZones, keysNamed, nodesNamed } from '../support.js';

const THREE = { replicas: 3 };
const ringOf = (nodes: readonly NodeSpec[]): ConsistentHash => build('ring', nodes, 32);
const loadOf = (keys: Replicas, id: string): number => [...keys.values()].filter((placed) => placed.includes(id)).length;

function moved(keys: Replicas, moves: readonly BoundedMove[]): Replicas {
  const after = new Map(keys);
  for (const { key, from, to } of moves) {
    const placed = after.get(key)!;
    expect(placed).toContain(from);
    expect(placed).not.toContain(to);
    after.set(key, placed.with(placed.indexOf(from), to));
  }
  return after;
}

function shareOf(hash: ConsistentHash, keys: Replicas, policy: RebalancePolicy, id: string): number {
  const topology = topologyOf(hash);
  return keys.size * fairShares(topology, policy)[topology.indexOf(id)]!;
}

function expectSpread(hash: ConsistentHash, keys: Replicas, { replicas }: RebalancePolicy): void {
  const topology = topologyOf(hash);
  for (const placed of keys.values()) {
    expect(new Set(placed).size).toBe(replicas);
    expect(new Set(placed.map((id) => topology.domainOf(id))).size).toBe(Math.min(replicas, topology.widest));
  }
}

const cluster = fc.record({
  name: fc.nat(),
  shards: fc.integer({ min: 1, max: 64 }),
  replicas: fc.constantFrom(1, 3, 5),
  weights: fc.array(fc.constantFrom(1, 1, 2, 3), { minLength: 6, maxLength: 15 }),
  zones: fc.constantFrom(2, 3, 4, 5, 15),
  pick: fc.nat(),
});
const nodesOf = (weights: readonly number[], zones: number): readonly NodeSpec[] =>
  weights.map((weight, at) => ({ id: `n${at}`, weight, domain: [`z${at % zones}`] }));

test('a loss moves all replicas of the lost node and no other, and keeps the domains apart', async () => {
  await fc.assert(
    fc.property(cluster, ({ name, shards, replicas, weights, zones, pick }) => {
      const policy = { replicas, spread: 'prefer' as const };
      const ring = ringOf(nodesOf(weights, zones));
      const keys = placeEvenly(ring, keysNamed(shards, `${name}`), policy);
      expectSpread(ring, keys, policy);
      const lost = `n${pick % weights.length}`;
      const moves = movesAfterLoss(ring.without(lost), keys, policy);
      expect(moves.map(({ from }) => from)).toEqual(Array(loadOf(keys, lost)).fill(lost));
      expectSpread(ring.without(lost), moved(keys, moves), policy);
    }),
  );
});

test('a join moves replicas only to the new node, keeps the domains apart, and then has nothing left to move', async () => {
  await fc.assert(
    fc.property(cluster, ({ name, shards, replicas, weights, zones, pick }) => {
      const policy = { replicas, spread: 'prefer' as const };
      const ring = ringOf(nodesOf(weights, zones));
      const joined = `n${pick % weights.length}`;
      const keys = placeEvenly(ring.without(joined), keysNamed(shards, `${name}`), policy);
      const moves = movesAfterJoin(ring, keys, policy, [joined]);
      const after = moved(keys, moves);
      expect(moves.filter(({ to }) => to !== joined)).toEqual([]);
      expectSpread(ring, after, policy);
      expect(movesAfterJoin(ring, after, policy, [joined])).toEqual([]);
      // With weights and domains, the last replicas of a share may be reachable only by moving a bystander.
      expect(moves.length).toBeGreaterThanOrEqual(Math.floor(0.75 * shareOf(ring, keys, policy, joined)) - 1);
    }),
  );
});

test('equal nodes differ by at most one replica, at first and after each join', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 1, max: 64 }), fc.integer({ min: 3, max: 9 }), (name, shards, first) => {
      let ring = ringOf(nodesNamed(first));
      let keys = placeEvenly(ring, keysNamed(shards, `${name}`), THREE);
      for (let count = first; count <= 15; count++) {
        const loads = ring.nodes.map(({ id }) => loadOf(keys, id));
        expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
        ring = ring.with({ id: `new-${count}` });
        keys = moved(keys, movesAfterJoin(ring, keys, THREE, [`new-${count}`]));
      }
    }),
    { numRuns: 30 },
  );
});

test('no node comes first for two more keys than another node of those keys', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 3, max: 9 }), (name, nodes) => {
      const lists = [...placeEvenly(ringOf(nodesNamed(nodes)), keysNamed(16, `${name}`), THREE).values()];
      const firsts = (id: string): number => lists.filter(([first]) => first === id).length;
      for (const placed of lists) expect(firsts(placed[0]!) - Math.min(...placed.map(firsts))).toBeLessThanOrEqual(1);
    }),
  );
});

test('a node of twice the weight takes twice the replicas', () => {
  const ring = ringOf(nodesNamed(10));
  const keys = placeEvenly(ring, keysNamed(64), THREE);
  expect(movesAfterJoin(ring.with({ id: 'big', weight: 2 }), keys, THREE, ['big'])).toHaveLength(32);
});

test('three nodes that join three take half of the replicas, and copy each once', () => {
  const keys = placeEvenly(ringOf(nodesNamed(3)), keysNamed(16), THREE);
  const ring = ringOf(nodesNamed(6));
  const moves = movesAfterJoin(ring, keys, THREE, ['node-3', 'node-4', 'node-5']);
  expect(moves).toHaveLength(24);
  expect(ring.nodes.map(({ id }) => loadOf(moved(keys, moves), id))).toEqual([8, 8, 8, 8, 8, 8]);
});

test('a lost replica waits while no domain is free, and its key takes no part in a join', () => {
  const ring = ringOf([...inZones(3, 1, 1), { id: 'spare', domain: ['z0', 'r0'] }]);
  const keys = placeEvenly(ring.without('spare'), keysNamed(8), THREE);
  expect(movesAfterLoss(ring.without('n1'), keys, THREE)).toEqual([]);
  expect(movesAfterLoss(ring.without('n1'), keys, { ...THREE, spread: 'prefer' })).toHaveLength(8);
  expect(movesAfterJoin(ring.without('n1'), keys, THREE, ['spare'])).toEqual([]);
});

test('no node gets more than it has room for', () => {
  const ring = ringOf(nodesNamed(5));
  const keys = placeEvenly(ring, keysNamed(16), { ...THREE, room: (id) => (id === 'node-0' ? 2 : 64) });
  expect(loadOf(keys, 'node-0')).toBe(2);
  expect(movesAfterJoin(ring, keys, { ...THREE, room: () => 3 }, ['node-0'])).toHaveLength(3);
  expect(movesAfterLoss(ring.without('node-1'), keys, { ...THREE, room: () => 0 })).toEqual([]);
  expectRefusal(() => placeEvenly(ring, keysNamed(16), { ...THREE, room: () => 9 }), 'no-room');
  expectRefusal(() => placeEvenly(ringOf(inZones(2, 1, 3)), keysNamed(16), THREE), 'too-few-domains');
  expectRefusal(() => movesAfterJoin(ring, keys, THREE, ['stranger']), 'unknown-node');
});

test('BoundedLoads gives a ninth node its share, and moves only those replicas when it leaves', () => {
  const loads = new BoundedLoads(ringOf(nodesNamed(8)), { epsilon: 0, replicas: 3 });
  for (const key of keysNamed(16)) loads.assign(key);
  const before = loads.placement().keys;
  const joins = loads.join({ id: 'ninth' });
  expect(loads.load('ninth')).toBe(5);
  expect(loads.placement().keys).toEqual(moved(before, joins));
  const leaves = loads.leave('ninth');
  expect(leaves.map(({ from }) => from)).toEqual(Array(5).fill('ninth'));
  expect(loads.placement().keys).toEqual(moved(before, [...joins, ...leaves]));
});
