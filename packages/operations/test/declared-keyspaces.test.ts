import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';

function declaredIn(cluster: string): unknown {
  const read = parseReknitFile(`cluster: ${cluster}`, '/nowhere');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.file.cluster?.keyspaces;
}

test('declared keyspaces have the defaults of the command', () => {
  expect(declaredIn('{ keyspaces: { orders: , small: { shards: 1, replicas: 1 }, wide: { shards: 64 } } }')).toEqual([
    { name: 'orders', shards: 16, replicas: 3 },
    { name: 'small', shards: 1, replicas: 1 },
    { name: 'wide', shards: 64, replicas: 3 },
  ]);
  expect(declaredIn('{ nodes: 3 }')).toBeUndefined();
});

test.each([
  ['{ keyspaces: [orders] }', /keyspaces by their names/],
  ['{ keyspaces: { a/b: {} } }', /is not a valid keyspace name/],
  ['{ keyspaces: { Default: {} } }', /taken by the keyspace default/],
  ['{ keyspaces: { orders: {}, Orders: {} } }', /taken by the keyspace orders/],
  ['{ keyspaces: { orders: { shards: 65 } } }', /64/],
  ['{ keyspaces: { orders: { replicas: 2 } } }', /1, 3 or 5/],
  ['{ keyspaces: { orders: { shard: 2 } } }', /shards/],
  ['{ nodes: 1, keyspaces: { orders: {} } }', /gives orders 3 replicas/],
])('cluster: %s is refused', (cluster, problem) => {
  expect(() => declaredIn(cluster)).toThrow(problem);
});
