import { expect, test } from 'vitest';
import { parseReknitFile } from '../../src/components.js';

function read(store: unknown) {
  const fleet = { hosts: { a: '127.0.0.1:7400' }, secret: 'secret', store };
  return parseReknitFile(JSON.stringify({ fleet, components: { web: { driver: 'process', command: 'true' } } }), '/site');
}

test.each([
  ['db:2379', { endpoints: ['http://db:2379'] }],
  [['etcd://db:1', 'https://db:2'], { endpoints: ['http://db:1', 'https://db:2'] }],
  [
    { endpoints: 'db:2379', prefix: '/shop/', tls: { ca: 'ca.pem' }, user: 'shop', passwordFile: 'password' },
    {
      endpoints: ['https://db:2379'],
      prefix: '/shop/',
      tls: { ca: '/site/ca.pem' },
      user: 'shop',
      passwordFile: '/site/password',
    },
  ],
])('store: %j is read', (store, expected) => {
  const result = read(store);
  expect(result.ok && result.file.fleet?.store).toStrictEqual(expected);
});

test.each([
  [{ prefix: 'shop/' }, /endpoints/],
  [{ endpoints: 'db:1', prefix: 'shop' }, /ends with a slash/],
  [{ endpoints: 'db:1', user: 'shop' }, /user and passwordFile/],
  [{ endpoints: 'db:1', tls: { cert: 'cert.pem' } }, /cert and key/],
  [{ endpoints: 'http://db:1', tls: { ca: 'ca.pem' } }, /write https/],
])('store: %j is refused', (store, problem) => {
  const result = read(store);
  expect(JSON.stringify(!result.ok && result.problems)).toMatch(problem);
});

test('a password that would cross the network in the clear causes a warning, and one in the file is not repeated', () => {
  expect(JSON.stringify(read({ endpoints: 'db:1', user: 'shop', passwordFile: 'password' }))).toContain('without encryption');
  const result = read({ endpoints: 'db:1', user: 'shop', password: 'hunter2' });
  expect([result.ok, JSON.stringify(result).includes('hunter2')]).toEqual([false, false]);
});
