// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// A rolling upgrade of three hosts whose databases the last release has created.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { HealthCondition } from '@reknit/health';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { isRoot, scratch } from '../support/postgres-servers.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';
import { PASSWORD } from '../twin/database.js';
import { isAdmitted, type Login, sql } from '../twin/postgres-clients.js';

const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];
const PATIENCE = { timeout: 120_000, interval: 1000 };

const addressOf = (host: Host): string => `127.0.0.${HOSTS.indexOf(host) + 1}`;
const [OFFICE, OUTSIDE] = ['127.0.0.8', '127.0.0.9'];

/** Declared lines decide the first two, and the default the rest. */
const CLIENTS: readonly (readonly [Omit<Login, 'port'>, boolean])[] = [
  [{ user: 'report', from: OFFICE, password: 'none' }, true],
  [{ user: 'report', from: OUTSIDE }, false],
  [{ user: 'app', from: OUTSIDE }, true],
  [{ user: 'app', from: OUTSIDE, password: 'wrong' }, false],
  [{ user: 'postgres', from: OUTSIDE }, true],
  [{ user: 'postgres', database: 'template1' }, true],
  [{ user: 'postgres', password: 'wrong' }, false],
];

async function openFleet() {
  const bench = new Fleet();
  const data = fs.mkdtempSync(join(scratch(), 'reknit-upgrade-'));
  onTestFailed(() => console.error(HOSTS.map((host) => `${host}:\n${bench.upOf(host).output}`).join('\n')));
  onTestFinished(async () => {
    await Promise.all(HOSTS.map((host) => bench.on(host, 'down')));
    await bench.close();
    fs.rmSync(data, { recursive: true, force: true });
  });
  const first = await freePortBlock(70);
  const ports = { db: first + 50, dbProxy: first + 55, cache: first + 60, cacheProxy: first + 65 };
  const common = { hosts: HOSTS, data: join(data, '${subject}'), envFile: 'db.env', ...(isRoot && { user: 'postgres' }) };
  const hba = [`host all report ${OFFICE}/32 trust`, 'host all report all reject'];
  const user = `app on #${createHash('sha256').update(PASSWORD).digest('hex')} ~* +@all -@admin`;
  const file = {
    fleet: bench.section(HOSTS, first + 40),
    cluster: { nodes: 3, clientPort: first },
    components: {
      db: {
        ...common,
        driver: 'postgres',
        ports: ports.db,
        hba,
        settings: { shared_buffers: '16MB' },
        replication: { proxy: ports.dbProxy },
      },
      cache: { ...common, driver: 'redis', ports: ports.cache, settings: { user }, replication: { proxy: ports.cacheProxy } },
    },
  };
  for (const directory of [data, bench.directory]) fs.chmodSync(directory, 0o755);
  const passwords = ['POSTGRES', 'REPLICATION', 'REDIS'].map((name) => `${name}_PASSWORD=${PASSWORD}\n`).join('');
  fs.writeFileSync(bench.path('db.env'), passwords, { mode: 0o600 });
  bench.write('reknit.yaml', file);

  /** @returns the hosts of the two primaries */
  const settle = (host: Host): Promise<readonly Host[]> =>
    vi.waitFor(async () => {
      const { conditions } = JSON.parse((await bench.on(host, 'status', '--json')).output) as {
        conditions: readonly HealthCondition[];
      };
      return ['db', 'cache'].map((name) => {
        const { state, reason, roles = [] } = conditions.find(({ id }) => id === `component/${name}`)!;
        expect([state, roles.filter(({ isStreaming }) => isStreaming).length], reason).toEqual(['ok', 2]);
        return roles.find(({ role }) => role === 'primary')!.host as Host;
      });
    }, PATIENCE);
  return { data, ports, bench, settle };
}

test('databases keep their data and their clients through a rolling upgrade, and through a crash after it', async ({ skip }) => {
  const released = releasedLauncher(LAST_RELEASE) ?? skip();
  const { data, ports, bench, settle } = await openFleet();
  const proxy = { port: ports.dbProxy, user: 'postgres' };
  const redis = async (host: Host, port: number, ...words: readonly string[]): Promise<string> =>
    (
      await promisify(execFile)('redis-cli', ['-e', '-h', addressOf(host), '-p', `${port}`, '-a', PASSWORD, ...words])
    ).stdout.trim();
  /** A proxy learns of a new primary on its own, maybe later than the status does. It then cuts its connections. */
  const expectProxiesAt = async ([db, cache]: readonly Host[]): Promise<void> => {
    expect(await sql(proxy, 'select host(inet_server_addr())')).toEqual([{ host: addressOf(db!) }]);
    const [runId] = /run_id:\w+/.exec(await redis(cache!, ports.cache, 'info', 'server'))!;
    expect(await redis('a', ports.cacheProxy, 'info', 'server')).toContain(runId);
  };
  let steps = 0;
  const expectService = async (asked: Host): Promise<void> => {
    await vi.waitFor(async () => expectProxiesAt(await settle(asked)), PATIENCE);
    await sql(proxy, `insert into steps values (${++steps})`);
    await redis('a', ports.cacheProxy, '--user', 'app', 'incr', 'steps');
    for (const host of HOSTS) {
      const server = { host: addressOf(host), port: ports.db, user: 'postgres' };
      await expect.poll(() => sql(server, 'select count(*)::int from steps')).toEqual([{ count: steps }]);
      for (const user of ['default', 'app'])
        await expect.poll(() => redis(host, ports.cache, '--user', user, 'get', 'steps')).toBe(`${steps}`);
      for (const [client, expected] of CLIENTS)
        expect(await isAdmitted({ ...server, ...client }), `${JSON.stringify(client)} at ${host} in step ${steps}`).toBe(
          expected,
        );
    }
  };
  const succeed = async (host: Host, ...words: readonly string[]): Promise<void> => {
    const { code, output, errors } = await bench.on(host, ...words);
    expect(code, output + errors).toBe(0);
  };
  const movePrimaries = async (to: Host): Promise<void> => {
    const hosts = await settle(to);
    for (const [at, name] of ['db', 'cache'].entries()) if (hosts[at] !== to) await succeed(to, 'switchover', name, '--to', to);
    await expectService(to);
  };
  const copies = (): readonly number[] => [1, 2, 3].map((at) => fs.statSync(join(data, `db-${at}`)).ino);

  const fullCopies = () =>
    Promise.all(HOSTS.map(async (host) => /sync_full:\d+/.exec(await redis(host, ports.cache, 'info'))![0]));
  const takeOver = async (host: Host): Promise<void> => {
    const before = await fullCopies();
    await bench.stopAgent(host);
    await bench.startHost(host);
    await succeed(host, 'restart', `n${HOSTS.indexOf(host) + 1}`);
    await settle(host);
    expect(await fullCopies()).toEqual(before);
  };

  await bench.startHosts(HOSTS, released);
  await settle('a');
  await sql(
    proxy,
    'create table steps (step int)',
    ...['app', 'report'].map((name) => `create user ${name} password '${PASSWORD}'`),
  );
  const created = copies();
  await expectService('a');

  await bench.restartHost('b', LAUNCHER);
  await movePrimaries('b');
  // The way back is open until the upgrade is finished.
  await bench.restartHost('b', released);
  await expectService('b');
  await takeOver('b');
  await expectService('b');
  for (const host of ['c', 'a'] as const) {
    await takeOver(host);
    await expectService(host);
  }

  // Agents announce their version a moment after their start.
  await vi.waitFor(() => succeed('a', 'upgrade', 'finish'), PATIENCE);
  // These servers were still started by the old version.
  await movePrimaries('b');
  expect(copies()).toEqual(created);
  process.kill(Number.parseInt(fs.readFileSync(join(data, 'db-2/postmaster.pid'), 'utf8'), 10), 'SIGKILL');
  process.kill(Number(/process_id:(\d+)/.exec(await redis('b', ports.cache, 'info'))?.[1]), 'SIGKILL');
  // PostgreSQL's last primary may be back before a replica is ready.
  await expect.poll(async () => (await settle('b'))[1], PATIENCE).not.toBe('b');
  await expectService('b');
});
