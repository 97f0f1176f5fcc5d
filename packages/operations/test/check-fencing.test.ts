import { expect, test } from 'vitest';
import { checkFencing } from '../src/install/check-fencing.js';
import { stayingAfterUpgrade } from '../src/install/staying-instances.js';

const yaml = `
fleet: { secret: secret, hosts: { a: 127.0.0.1:7400, b: 127.0.0.2:7400, c: 127.0.0.3:7400 } }
cluster: { nodes: per-host }
components:
  cache: { driver: redis, hosts: [a, b], data: /srv/cache, envFile: cache.env }
`;

const check = (codes: Record<string, number>, program = 'upgrade') =>
  checkFencing(
    Object.entries(codes).map(([name, code]) => ({
      plan: { program },
      host: { name, machine: { facts: { yaml } }, reknit: async () => ({ code, output: '', errors: 'reknit: it cannot fence' }) },
    })) as never,
    '/etc/reknit',
  );

test('an upgrade is refused if any host of a replicated database cannot fence', async () => {
  await expect(check({ a: 0, b: 1, c: 0 })).rejects.toThrow('b: it cannot fence; nothing was changed');
});

test('a host without a database, an older tarball and the way back are not held up', async () => {
  await expect(check({ a: 0, b: 2, c: 1 })).resolves.toBeUndefined();
  await expect(check({ a: 1 }, 'back')).resolves.toBeUndefined();
});

test('an upgrade names each instance that could have moved, and stays with its files', async () => {
  const programs = `${yaml}  maria: { command: mariadbd, hosts: [a, b] }
  web: { command: nginx, hosts: [a, b] }
  fixed: { command: mariadbd, hosts: [a] }
`;
  const seen = { kind: 'seen', paths: ['/srv/ibdata1'] };
  const instances = [
    { name: 'maria-1', state: 'living', files: seen },
    { name: 'maria-2', state: 'elsewhere', files: seen },
    { name: 'web-1', state: 'living', files: { kind: 'none', paths: [] } },
    { name: 'fixed-1', state: 'living', files: seen },
  ];
  const host = {
    name: 'a',
    machine: { facts: { yaml: programs } },
    reknit: async () => ({ output: JSON.stringify({ instances }) }),
  };
  const named = (program?: string) => stayingAfterUpgrade([{ plan: { program }, host }] as never, '/etc/reknit');
  expect(await named('upgrade')).toEqual([expect.stringMatching(/^maria-1 stays on a, .*\/srv\/ibdata1/)]);
  expect(await named()).toEqual([]);
});
