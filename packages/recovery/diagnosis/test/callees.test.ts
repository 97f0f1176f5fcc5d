// A peer is blamed only by evidence about that peer.
import { expect, test } from 'vitest';
import { type CauseFacts, type DependencyFacts, findRootCause } from '../src/diagnose/causes/index.js';
import { FAILING, logged } from './support.js';

const REFUSED = logged('Error: password authentication failed for user "shop"');
const peerAt = (address: string) => ({ address, connections: 1, usualConnections: 1, connecting: 0 });
const declared = (name: string, more: Partial<DependencyFacts> = {}): DependencyFacts => ({
  ...{ name, relation: 'declared', addresses: ['127.0.0.1:9000'], state: 'up', errors: [], clientPorts: [] },
  ...more,
});
const trafficTo = (...addresses: string[]) => ({
  machine: '',
  listens: [],
  isLoopbackOnly: false,
  declared: addresses,
  resolved: {},
});
const REMOTE = { dependencies: [declared('cache', { addresses: [], state: 'unknown' })], traffic: trafficTo('10.0.0.3:9000') };

test.each<[string, Partial<CauseFacts>, string]>([
  ['the only peer that was seen', { peers: [peerAt('127.0.0.1:9000')] }, 'a PostgreSQL server'],
  ['the only declared dependency', { dependencies: [declared('cache')] }, 'a PostgreSQL server'],
  ['a dependency on another host and one address', REMOTE, 'a PostgreSQL server'],
  ['two servers of that protocol', { peers: [peerAt('127.0.0.1:5432'), peerAt('127.0.0.1:5433')] }, 'a PostgreSQL server'],
  ['a peer on the port of that protocol', { peers: [peerAt('127.0.0.1:9000'), peerAt('db:5432')] }, 'its dependency at db:5432'],
  [
    'a dependency whose process speaks that protocol',
    { dependencies: [declared('cache', { programs: ['redis-server'] }), declared('db', { programs: ['sh', 'postgres'] })] },
    'its dependency db',
  ],
])('a refused password beside %s is put down to the right server, or to none', (_, facts, server) => {
  expect(findRootCause({ ...FAILING, errors: REFUSED, ...facts })?.summary).toBe(
    `${server} rejects its credentials (user "shop")`,
  );
});

test.each(['Error: certificate has expired', 'Error: request failed with status 503', 'Error: self-signed certificate'])(
  'the only declared dependency is not blamed for "%s"',
  (line) => {
    for (const facts of [REMOTE, { dependencies: [declared('cache')] }])
      expect(findRootCause({ ...FAILING, errors: logged(line), ...facts })).toMatchObject({
        summary: expect.stringContaining('a dependency'),
      });
  },
);

test("a health page that passes on its database's limit does not make that the program's own", () => {
  const errors = logged('error: too many clients already').map((error) => ({ ...error, source: 'probe' as const }));
  expect(findRootCause({ ...FAILING, errors, probe: { ...FAILING.probe!, path: '/' } })?.summary).toBe(
    'a PostgreSQL server has reached its connection limit',
  );
});
