import { valuesOf } from '@reknit/config/read';
import { expect, test } from 'vitest';
import { resolveRequest, stagesOf } from '../src/hosts/request.js';

const hostAt = (name: string, last: number) => ({ name, address: `10.0.0.${last}:7400` });
const change = { old: hostAt('b', 2), added: hostAt('d', 4) };
const roster = { version: 1, id: '1', hosts: [hostAt('a', 1), change.old], removed: [{ ...hostAt('c', 3), by: 'ada' }] };

const FILE = `
fleet: { hosts: { a: 10.0.0.1:7400, b: 10.0.0.2:7400 } }
cluster: { nodes: per-host, placement: { b: { weight: 2 } } }
components:
  # the shop
  db: { driver: postgres, hosts: &both [b, a], ports: [1, 2], replication: { adopt: b } }
  cache: { driver: redis, hosts: *both, ports: [3, 4], replication: { neverPromote: b } }
  web: { driver: process, hosts: b, ports: [5, 6], upstreams: { hosts: [a, b] }, env: { hosts: b } }
`;

test("the new host takes the old one's place in every field that names hosts, and in no other", () => {
  const { final } = stagesOf(FILE, change);
  expect(final).toContain('# the shop');
  expect(valuesOf(final)).toEqual({
    fleet: { hosts: { a: '10.0.0.1:7400', d: '10.0.0.4:7400' } },
    cluster: { nodes: 'per-host', state: 'existing', placement: { d: { weight: 2 } } },
    components: {
      db: { driver: 'postgres', hosts: ['a', 'd'], ports: [2, 1], replication: {} },
      cache: { driver: 'redis', hosts: ['a', 'd'], ports: [4, 3], replication: { neverPromote: ['d'] } },
      web: { driver: 'process', hosts: ['d'], ports: [5, 6], upstreams: { hosts: ['a', 'd'] }, env: { hosts: 'b' } },
    },
  });
});

test.for(['both', 'final'] as const)('from the stage %s a change keeps the old host first, and has the same end', (stage) => {
  const stages = stagesOf(FILE, change);
  const again = stagesOf(stages[stage], change);
  expect(Object(valuesOf(again.both)).components.db.hosts.sort()).toEqual(['a', 'b', 'd']);
  expect(again.final).toBe(stages.final);
});

test.for([
  ['d=10.0.0.4', '10.0.0.4:7400'],
  ['d=db.example:7500', 'db.example:7500'],
  ['d=fd00::4', '[fd00::4]:7400'],
  ['d=[fd00::4]:7500', '[fd00::4]:7500'],
])('%s has its agent at %s', ([added, address]) => {
  expect(resolveRequest({ added }, roster, FILE).added).toEqual({ name: 'd', address });
});

test.for([
  [{ old: 'x' }, /no host "x".*a, b/],
  [{ old: 'b', added: 'd' }, /write d=ADDRESS/],
  [{ old: 'b', added: 'b=10.0.0.9' }, /has the name of b/],
  [{ old: 'b', added: 'd=10.0.0.2' }, /has the address of b/],
  [{ added: 'd=10.0.0.1' }, /has host a at/],
  [{ old: 'c', added: 'd=10.0.0.4' }, /removed already.*host add/],
] as const)('%j is refused', ([request, refusal]) => {
  expect(() => resolveRequest(request, roster, FILE)).toThrow(refusal);
});
