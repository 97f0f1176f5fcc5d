// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// The first host leaves a real PostgreSQL and a real Redis in memory.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { isRoot, scratch } from '../support/postgres-servers.js';
import { PASSWORD } from '../twin/database.js';
import { sql } from '../twin/postgres-clients.js';

const HOSTS = ['a', 'b', 'c'];
const PATIENCE = { timeout: 120_000, interval: 2000 };

test('instances keep their names and data through a leaving host and the loss of the store', async () => {
  const bench = new Fleet();
  const data = fs.mkdtempSync(join(scratch(), 'reknit-names-'));
  onTestFailed(() => console.error(HOSTS.map((host) => `${host}:\n${bench.upOf(host).output}`).join('\n')));
  onTestFinished(async () => {
    await Promise.all(HOSTS.map((host) => bench.on(host, 'down', '--no-handover')));
    await bench.close();
    fs.rmSync(data, { recursive: true, force: true });
  });
  const port = await freePortBlock(70);
  const fleet = { ...bench.section(HOSTS, port + 40), remoteCommands: true, store: [`127.0.0.1:${port}`] };
  const declare = (hosts: readonly string[]) => {
    const common = { hosts, data: join(data, '${subject}'), ...(isRoot && { user: 'postgres' }) };
    const db = { ...common, driver: 'postgres', ports: port + 50, envFile: 'db.env', replication: { proxy: port + 55 } };
    const cache = {
      ...common,
      driver: 'redis',
      env: { REDIS_PASSWORD: '' },
      ports: port + 60,
      settings: { appendonly: 'no', save: '' },
    };
    bench.write('reknit.yaml', { fleet, components: { db, cache } });
  };
  for (const directory of [data, bench.directory]) fs.chmodSync(directory, 0o755);
  fs.writeFileSync(bench.path('db.env'), `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`, { mode: 0o600 });
  const succeed = async (...words: readonly string[]) => {
    const { code, output, errors } = await bench.on('b', ...words);
    expect(code, output + errors).toBe(0);
    return output;
  };
  const redis = (at: number, ...words) =>
    `${execFileSync('redis-cli', ['-h', `127.0.0.${at}`, '-p', `${port + 60}`, ...words])}`.trim();
  const proxy = { port: port + 55, user: 'postgres' };
  const roles = () =>
    vi.waitFor(
      async () => JSON.parse(await succeed('status', '--json')).conditions.flatMap((each) => each.roles ?? []),
      PATIENCE,
    );
  const expectTwoLeft = async () => {
    expect((await roles()).map(({ subject, host }) => `${subject}@${host}`).sort()).toEqual([
      'cache-2@b',
      'cache-3@c',
      'db-2@b',
      'db-3@c',
    ]);
    expect([redis(2, 'get', 'order'), redis(3, 'get', 'order')]).toEqual(['paid', 'paid']);
    expect(await sql(proxy, 'update orders set id = id returning id')).toEqual([{ id: 1 }]);
    for (const host of HOSTS) expect(bench.upOf(host).output).not.toMatch(/agent has (died|failed)/);
  };

  declare(HOSTS);
  await bench.startStore(port);
  await bench.startHosts(HOSTS);
  await roles();
  await sql(proxy, 'create table orders as select 1 as id');
  expect(redis(1, 'set', 'order', 'paid')).toBe('OK');

  await roles();
  for (const name of ['db', 'cache']) await succeed('switchover', name, '--to', 'a');
  await roles();
  declare(['b', 'c']);
  const plan = await bench.on('b', 'apply', '-f', 'reknit.yaml', '--fleet', '--dry-run');
  expect(plan.output + plan.errors).toMatch(/to 2 instances: db-1.*db-1 is the primary/s);
  await succeed('apply', '-f', 'reknit.yaml', '--fleet');
  await expectTwoLeft();

  await bench.on('store', 'down');
  fs.rmSync(bench.path('store'), { recursive: true });
  await bench.startStore(port);
  await roles();
  declare(['c', 'b']);
  for (const host of ['b', 'c']) {
    await bench.stopAgent(host);
    await bench.startHost(host);
  }
  await expectTwoLeft();
});
