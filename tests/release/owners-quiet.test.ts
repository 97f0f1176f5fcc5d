// Watching does no harm, and stays true while the owners and the agent restart.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Machine } from '../owners/machine.js';
import { conditionsOf, incidentsOf, invocationsOf, SHOP } from '../owners/watched.js';
import { searchSize } from '../support/search-size.js';

const SOON = { timeout: 90_000, interval: 1000 };
/** The short time lets each periodic look of the agent happen twice. */
const WATCHED_MINUTES = searchSize({ short: 2.5, long: 10 });
const ALL = ['mariadb', 'nginx', 'postgresql', 'redis-server', 'shop-web', 'shop-worker'];
const WELL = Object.fromEntries(ALL.map((name) => [name, 'ok']));

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'nginx', 'postgresql', 'redis-server', 'mariadb'], images: ['app'] });
  await machine.write('/srv/shop/docker-compose.yml', SHOP);
  await machine.run('cd /srv/shop; docker-compose up -d');
}, 600_000);
afterAll(() => machine.stop());

const hasConditions = (expected: object): Promise<void> =>
  vi.waitFor(async () => expect(await conditionsOf(machine)).toMatchObject(expected), SOON);

it(`${WATCHED_MINUTES} minutes on a healthy machine change no invocation, connect to no server and give no incident`, {
  timeout: 1_200_000,
}, async () => {
  const clients = (): Promise<string> =>
    machine.run('cat /var/log/nginx/access.log | wc -l; redis-cli info stats | grep -oP "total_connections_received:\\K\\d+"');
  const [before, [requests, connections]] = [await invocationsOf(machine), (await clients()).split('\n').map(Number)];
  await machine.run('reknit watch -d');
  await sleep(WATCHED_MINUTES * 60_000);
  expect(await conditionsOf(machine)).toEqual(WELL);
  expect(await incidentsOf(machine)).toEqual([]);
  expect(await invocationsOf(machine)).toEqual(before);
  // The one connection is that of the count itself.
  expect(await clients()).toBe(`${requests}\n${connections! + 1}`);
});

it('a restart of journald, of Docker and of the agent each leave a true status', { timeout: 600_000 }, async () => {
  await machine.run('reknit watch -d; systemctl restart systemd-journald');
  await machine.run('echo "lisen 80;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx');
  await vi.waitFor(async () => expect((await machine.try('reknit why nginx')).stdout).toContain('typo.conf'), SOON);
  await machine.run('rm /etc/nginx/conf.d/typo.conf; systemctl restart nginx');
  await hasConditions(WELL);

  await machine.run('systemctl stop docker');
  await vi.waitFor(async () => expect((await machine.try('reknit status')).stdout).toContain('Docker is not running'), SOON);
  await vi.waitFor(async () => expect((await machine.try('reknit status')).stdout).toMatch(/stopped +shop-worker:/), SOON);
  expect((await machine.try('systemctl is-active docker')).stdout).toBe('inactive');
  await machine.run('systemctl start docker');
  // Only `web` has a restart policy.
  await hasConditions({ 'shop-web': 'ok' });
  expect((await machine.try('reknit why shop-worker')).stdout).toMatch(/stopped|does not run/);
  await machine.run('docker start shop_worker_1');
  await hasConditions(WELL);

  const { agent } = JSON.parse((await machine.try('reknit status --json')).stdout);
  await machine.run(
    `kill -STOP ${agent.pid}; systemctl kill -s KILL nginx; systemctl restart redis-server; kill -KILL ${agent.pid}`,
  );
  await hasConditions({ ...WELL, nginx: 'down' });
  expect(new Set(await incidentsOf(machine))).toEqual(new Set(['nginx-1']));
});
