// Copies of a real server that subscribes to another and has a scheduled job. Each test continues where the last one has ended.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { BackedUp, backupOf } from '../support/postgres-backup.js';
import { ACCOUNT, call, eventually, type Instance } from '../support/postgres-servers.js';

const db = await BackedUp.use();
const { primary: production, other: replica, spare: staging } = db;

const WORKERS = "select backend_type from pg_stat_activity where backend_type ~ 'logical replication|pg_cron' order by 1";
const LAUNCHERS = expect.arrayContaining(['logical replication launcher', 'pg_cron launcher']);
const RUNS_ANYWHERE = "select jobhostagent = '' from pgagent.pga_job";

async function restoreInto(instance: Instance, jobs?: 'hold' | 'run') {
  const restored = await backupOf(instance).restore({ target: { generation: Date.now(), history: 'main', jobs } }, call);
  await instance.stop();
  await instance.driver.installRestored!(restored.dataset, call);
  // The copies of this file share one history, so they must not archive.
  instance.reopen({ backup: undefined });
  await restart(instance);
  instance.reopen({ backup: db.settings });
  return restored;
}

async function restart(instance: Instance): Promise<void> {
  await instance.stop();
  await instance.start();
  await instance.promote();
}

beforeAll(async () => {
  for (const each of [production, replica, staging])
    each.reopen({ settings: { ...each.settings.settings, max_connections: 40, shared_preload_libraries: 'pg_cron' } });
  db.declare();
  await db.found();
  for (const statement of [
    "create subscription orders connection 'host=/nowhere' publication orders with (connect = false)",
    'alter subscription orders enable',
    'create extension pg_cron',
    "create schema pgagent; create table pgagent.pga_job as select true as jobenabled, '' as jobhostagent",
    'alter system set max_logical_replication_workers = 3',
  ])
    await production.sql(statement);
  await db.restart();
  await db.backUp();
  await db.expectStored();
});

test("a restore of the database's own backup runs its jobs", async () => {
  await db.restoreInPlace(undefined);
  await eventually(() => production.sql(WORKERS)).toEqual(LAUNCHERS);
  expect(await production.sql(RUNS_ANYWHERE)).toEqual([true]);
  await db.expectStored();
  await production.stop();
});

test('a side copy runs no job, even if it is started without the printed command', async () => {
  const into = join(db.directory, 'side');
  await backupOf(staging).restore({ target: { into } }, call);
  const postgres = join(findBinaries(undefined), 'postgres');
  const workers = execFileSync(postgres, ['-D', into, '-C', 'max_worker_processes'], { ...ACCOUNT.ids, cwd: '/' });
  expect(`${workers}`.trim()).toBe('0');
  rmSync(into, { recursive: true });
});

test('a restored copy runs no job after a restart or a failover, until its name is declared', async () => {
  const { heldJobs, warnings } = await restoreInto(staging, 'hold');
  expect(heldJobs).toEqual([expect.stringMatching(/does not run 1 subscription \(orders\) or the workers of pg_cron/)]);
  expect(await staging.sql(RUNS_ANYWHERE)).toEqual([false]);
  for (const each of [staging, replica]) each.reopen({ backup: undefined });
  await restart(staging);
  expect(await staging.sql(WORKERS)).toEqual([]);
  await replica.resync(staging, 'clone');
  await replica.catchUp(staging);
  await replica.driver.detach(call);
  await staging.stop('SIGKILL');
  await replica.promote();
  expect(await replica.sql(WORKERS)).toEqual([]);
  expect((await replica.inspect()).problems).toEqual(heldJobs);
  for (const each of [staging, replica]) expect(each.log).not.toMatch(/apply worker|pg_cron scheduler started/);

  for (const runJobs of ['copy-00000000', false] as const) {
    replica.reopen({ runJobs });
    await restart(replica);
    expect(await replica.sql(WORKERS)).toEqual([]);
  }
  expect((await replica.inspect()).problems).toEqual([]);
  const previous = replica.settings;
  expect(await replica.reopen({ runJobs: /copy-\w+/.exec(heldJobs![0]!)![0] }).reload!(previous, call)).toBe('needs-restart');
  await restart(replica);
  replica.reopen({ runJobs: undefined });
  await restart(replica);
  await eventually(() => replica.sql(WORKERS)).toEqual(LAUNCHERS);
  await replica.sql(/update pgagent.*/.exec(warnings!.join())![0]);
  expect(await replica.sql(RUNS_ANYWHERE)).toEqual([true]);
  await replica.stop();
});

test('a restore that replaces a lost original runs its jobs', async () => {
  staging.reopen({ backup: db.settings });
  expect(await restoreInto(staging, 'run')).toMatchObject({ heldJobs: [], warnings: [] });
  await eventually(() => staging.sql(WORKERS)).toEqual(LAUNCHERS);
  await staging.stop();
});

test('an adopted copy of the data directory runs no job', async () => {
  for (const path of [staging.data, `${staging.data}.reknit`]) rmSync(path, { recursive: true });
  execFileSync('cp', ['-a', production.data, staging.data]);
  await staging.reopen().initialize(call);
  await restart(staging);
  expect(await staging.sql(WORKERS)).toEqual([]);
});
