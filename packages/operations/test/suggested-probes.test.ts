// The probes that `reknit watch --print` suggests. tests/owners has a test that follows them on real servers.
import { expect, test } from 'vitest';
import { suggestionsFor } from '../src/watch/suggested-probes.js';

const suggested = (programs: readonly string[], ports: readonly number[], hasHealthCheck = false): readonly string[] =>
  suggestionsFor({
    component: 'db',
    programs,
    hasHealthCheck,
    addresses: ports.map((port) => ({ port, address: `127.0.0.1:${port}` })),
  });

test.each([
  ['postgres', [5433], 'postgres: "127.0.0.1:5433"', /IN ROLE pg_monitor$/],
  ['mariadbd', [3306, 1234], 'mariadb: "127.0.0.1:3306"', /GRANT PROCESS, SLAVE MONITOR ON/],
  ['mysqld', [33_060, 3307], 'mysql: "127.0.0.1:3307"', /GRANT PROCESS, REPLICATION CLIENT ON/],
  ['valkey-server', [16_379, 6379], 'redis: "127.0.0.1:6379"', /^Leave the password out/],
])('%s on the ports %j gets a probe with a login, and the user that it needs', (program, ports, probe, user) =>
  expect(suggested(['tini', program], ports)).toEqual([
    `detect: [{ ${probe}, password: { file: /etc/reknit/db.password } }]`,
    expect.stringMatching(user),
  ]),
);

test('a health check replaces a plain probe, but not one with a login', () => {
  expect(suggested(['node'], [3000], true).join()).not.toContain('detect');
  expect(suggested(['postgres'], [5432], true).join()).toContain('detect: [{ postgres');
});

test('a database that this machine cannot reach gets no probe', () => expect(suggested(['postgres'], [])).toEqual([]));
