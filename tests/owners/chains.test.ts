// Chains through units and containers that nobody has declared, with one request a second on each.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { CHECKOUT, Machine } from './machine.js';
import { conditionsOf } from './watched.js';

const SOON = { timeout: 120_000, interval: 3000 };
/** A busy machine may miss a brief call in several watches. */
const LEARNING = { timeout: 540_000, interval: 3000 };

/** What the server on each port calls. */
const SERVERS = {
  3000: 'postgres 127.0.0.1',
  3001: 'psql',
  3002: 'pool /run/postgresql/.s.PGSQL.5432',
  3003: 'http 127.0.0.1 4000',
  4000: 'http api 4001',
  4001: 'http store 4002',
  4002: 'work 20',
  4003: 'http 172.17.0.1 3002',
};
const UNITS = { app: 3000, report: 3001, pooled: 3002, gateway: 3003 };
const CALLS = {
  app: ['postgresql'],
  gateway: ['shop-web'],
  nginx: ['app'],
  pooled: ['postgresql'],
  report: ['postgresql'],
  'shop-api': ['shop-store'],
  'shop-sync': ['pooled'],
  'shop-web': ['shop-api'],
};

const container = (port: number, more: object = {}): object => ({
  ...{ image: 'app', init: true, volumes: ['/srv:/srv:ro'], command: ['node', '/srv/app.mjs', `${port}`] },
  ...more,
});
const SHOP = {
  web: container(4000, { ports: ['4000:4000'] }),
  api: container(4001),
  store: container(4002),
  sync: container(4003, { ports: ['4003:4003'] }),
};

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker', 'postgresql'], images: ['app'] });
  for (const [port, call] of Object.entries(SERVERS)) await machine.write(`/srv/calls/${port}`, call);
  await machine.write('/srv/shop/docker-compose.yml', JSON.stringify({ services: SHOP }));
  await machine.write(
    '/etc/nginx/sites-enabled/default',
    'server { listen 80; location / { proxy_pass http://127.0.0.1:3000; } }',
  );
  await machine.write('/srv/page', '#!/bin/sh\n(cat; echo) >>/root/pages');
  const units = Object.entries(UNITS).map(([name, port]) => `systemd-run -q --unit ${name} node /srv/app.mjs ${port}`);
  await machine.run(`cp ${CHECKOUT}/tests/owners/calling-app.mjs /srv/app.mjs; chmod +x /srv/page
    sed -i -E 's/(peer|scram-sha-256)$/trust/' /etc/postgresql/*/main/pg_hba.conf; systemctl restart 'postgresql@*'
    ${units.join('\n')}
    systemctl start nginx; cd /srv/shop; docker-compose up -d`);
  const ports = '80 3001 3003 4003';
  await vi.waitFor(() => machine.run(`for port in ${ports}; do curl -fs 127.0.0.1:$port; done`), SOON);
  await machine.run(
    `for port in ${ports}; do (while sleep 1; do curl -s -m 5 127.0.0.1:$port & done) >/dev/null 2>&1 & sleep 0.2; done`,
  );
}, 600_000);
afterAll(() => machine.stop());

function dependenciesIn(file: string): Readonly<Record<string, readonly string[]>> {
  const entries = file.matchAll(/^ {2}(\S+):\n(?: {4}.*\n)*? {4}recover: \{ dependsOn: \[(.*)\]/gm);
  return Object.fromEntries(entries.map(([, name, needs]) => [name, needs!.split(', ')]));
}

/** Returns the texts of the pages that have opened an incident since the last fault. */
async function newPages(): Promise<readonly string[]> {
  const pages = (await machine.run('cat pages')).split('\n').flatMap((line) => (line.startsWith('{') ? JSON.parse(line) : []));
  const problems = pages.filter(({ resolved, test }) => !resolved && !test);
  return [...Map.groupBy(problems, ({ incident }) => incident).values()].map((all) => all.at(-1).text);
}

/** Waits until the front of each chain fails and the pages tell of the roots, and returns all pages up to the recovery. */
async function outage(fault: string, cure: string, roots: readonly RegExp[]): Promise<readonly string[]> {
  await machine.run(`: >pages; ${fault}`);
  try {
    await vi.waitFor(async () => {
      expect(await newPages()).toEqual(expect.arrayContaining(roots.map((each) => expect.stringMatching(each))));
      const failing = Object.entries(await conditionsOf(machine)).flatMap(([name, state]) => (state === 'ok' ? [] : name));
      expect(failing).toEqual(expect.arrayContaining(['nginx', 'app', 'report', 'gateway']));
    }, SOON);
    // A link that got a page of its own would get it 10 s after its failure is known.
    await machine.run('sleep 15');
  } finally {
    await machine.run(cure);
  }
  await vi.waitFor(() => machine.run('reknit status'), SOON);
  return await newPages();
}

it('prints the calls that one look proves, without a watch', async () => {
  const file = await machine.run('reknit watch --print | tee seen.yaml; reknit config check -f seen.yaml >&2');
  const { app, gateway, report, ...lasting } = CALLS;
  // A look may miss the brief calls of units, but it must make none up.
  expect(dependenciesIn(file)).toMatchObject(lasting);
  expect(CALLS).toMatchObject(dependenciesIn(file));
});

it('learns brief calls, pools and the names of Compose, and shows them', async () => {
  await machine.run('reknit watch -d --page command:/srv/page');
  await vi.waitFor(async () => {
    const { conditions } = JSON.parse(await machine.run('reknit status --json'));
    expect(Object.fromEntries(conditions.flatMap(({ name, calls }) => (calls ? [[name, calls]] : [])))).toEqual(CALLS);
  }, LEARNING);
  expect(await machine.run('reknit status')).toMatch(/service +calls\n(.*\n)* +nginx +app\n/);
  expect(await machine.run('reknit why app')).toContain('app is called by nginx, and calls postgresql');
  expect(dependenciesIn(await machine.run('reknit watch --print'))).toEqual(CALLS);
});

it('pages once for the callers of a stopped unit, and once for those of a stopped container', async () => {
  await vi.waitFor(() => machine.run('reknit status | grep -q "nginx.*serving"'), SOON);
  const roots = [/^[^\n]*postgresql.* stopped.*→ postgresql/s, /^[^\n]*shop-store.* stopped.*→ shop-store/s];
  const pages = await outage(
    'systemctl stop postgresql; cd /srv/shop; docker-compose stop store',
    'systemctl start postgresql; cd /srv/shop; docker-compose start store',
    roots,
  );
  expect(pages).toEqual([expect.any(String), expect.any(String)]);
});

it('pages once for a unit that hangs, and once for a container that has crashed, with all their callers', async () => {
  const store = '$(docker inspect -f {{.State.Pid}} $(docker ps -qf name=store))';
  const pages = await outage(
    `systemctl kill -s STOP 'postgresql@*'; pkill -SEGV -P ${store}`,
    `systemctl kill -s CONT 'postgresql@*'; cd /srv/shop; docker-compose start store`,
    [/^[^\n]*postgresql/, /^[^\n]*shop-store/],
  );
  expect(pages).toEqual([expect.any(String), expect.any(String)]);
});
