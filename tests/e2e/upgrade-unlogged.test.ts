// An upgrade of a fleet from the last release keeps the rows of unlogged tables, also of those that its agents have not reported yet.
import fs from 'node:fs';
import { join } from 'node:path';
import { componentsDirectory } from '@reknit/host/agent';
import { readAgentConfig } from '@reknit/operations/cluster';
import { unreplicatedInFiles } from '@reknit/programs';
import { createNodeDisk } from '@reknit/runtime/node';
import { expect, test } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT, connect, isRoot, scratch } from '../support/postgres-servers.js';
import { COMMAND_PACE, expectFailure, LAUNCHER, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';
import { atEnd } from '../support/scratch.js';

const OLD = releasedLauncher(LAST_RELEASE);
const ADDRESSES = { a: '127.0.0.1', b: '127.0.0.2' } as const;
const PASSWORD = 'password-of-a-test';
const PATIENCE = { timeout: 120_000, interval: 200 };

test.runIf(OLD !== undefined)('an upgrade refuses to lose new unlogged rows, and the ways of the manual keep them', async () => {
  const [fleet, port] = [useBench(new Fleet()), await freePortBlock(30)];
  const data = fs.mkdtempSync(join(scratch(), 'reknit-pg-'));
  atEnd(() => fs.rmSync(data, { recursive: true, force: true, maxRetries: 5 }));
  atEnd(() => Promise.all(['a', 'b', 'c'].map((host) => fleet.on(host, 'down', '--force'))));
  fs.chmodSync(fleet.directory, 0o755);
  if (ACCOUNT.ids !== undefined) fs.chownSync(data, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  fleet.write('db.env', `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`);
  const db = { driver: 'postgres', hosts: ['a', 'b'], ports: port + 25, data: `${data}/\${subject}`, envFile: 'db.env' };
  fleet.write('reknit.yaml', {
    fleet: fleet.section(['a', 'b', 'c'], port + 20),
    cluster: { nodes: 'per-host', clientPort: port },
    components: {
      db: { ...db, settings: { shared_buffers: '16MB' }, verify: [{ soak: '1s' }], ...(isRoot && { user: 'postgres' }) },
    },
  });
  const sql = async (host: 'a' | 'b', text: string): Promise<unknown> => {
    const client = await connect(port + 25, PASSWORD, ADDRESSES[host]);
    return Object.values((await client.query(text).finally(() => client.end())).rows[0] ?? {})[0];
  };
  const healthy = () => expect.poll(async () => (await fleet.on('a', 'status')).code, { ...PATIENCE, ...COMMAND_PACE }).toBe(0);
  const check = (host: string, ...flags: readonly string[]) => fleet.command('upgrade', '--check', ...flags, '--data', host);
  const onEach = async (...words: readonly string[]): Promise<void> => {
    for (const host of ['b', 'a']) expect(await fleet.on(host, ...words)).toMatchObject({ code: 0 });
  };

  await fleet.startHosts(['a', 'b', 'c'], OLD);
  await expect.poll(() => sql('a', "select count(*)::int from pg_stat_replication where state = 'streaming'"), PATIENCE).toBe(1);
  await healthy();
  expect(await check('a')).toMatchObject({ code: 0 });

  await sql('a', 'create unlogged table carts as select 7');
  expectFailure(await check('a'), 1, /would lose the rows of .*unlogged table.*--confirm db/s);
  expect([(await check('a', '--confirm', 'db')).code, (await check('b')).code]).toEqual([0, 0]);

  // The check reads these files if no report names the table yet.
  for (const dataDir of [fleet.path('a'), fleet.path('b')]) {
    const place = { disk: createNodeDisk(), directory: componentsDirectory(dataDir) };
    await expect.poll(() => unreplicatedInFiles(readAgentConfig(dataDir)!.components![0]!, place)).toHaveLength(1);
  }

  await sql('a', 'alter table carts set logged');
  await expect.poll(async () => (await check('a')).code, { ...PATIENCE, ...COMMAND_PACE }).toBe(0);
  await sql('a', 'alter table carts set unlogged');
  expect(await check('a')).toMatchObject({ code: 1 });

  await onEach('stop', 'db');
  for (const host of ['a', 'b']) {
    await expect.poll(async () => (await check(host)).code, { ...PATIENCE, ...COMMAND_PACE }).toBe(0);
    await fleet.stopAgent(host);
    await fleet.startHost(host, LAUNCHER);
  }
  await Promise.all(['b', 'a'].map((host) => fleet.on(host, 'start', 'db')));
  await expect.poll(() => sql('a', 'table carts'), PATIENCE).toBe(7);
  await healthy();

  await sql('a', 'drop table carts');
  expect(await check('a')).toMatchObject({ code: 0 });
});
