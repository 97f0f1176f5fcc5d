// The WAL archive of two real servers through changes of primary. Each test continues where the last one has ended.
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { ACCOUNT, call, eventually, type Instance, useServers } from '../support/postgres-servers.js';

const servers = await useServers();
let [primary, other] = servers.instances;
const [archive, away] = [primary.makeDirectory('archive'), join(servers.directory, 'away')];

function declareCommand(prefix: string): void {
  const command = `${prefix}test ! -f ${archive}/%f && while test -e ${away}; do sleep 0.1; done && cp %p ${archive}/%f`;
  const settings = { archive_mode: 'on', archive_command: command, wal_keep_size: 0, min_wal_size: '2MB' };
  for (const each of servers.instances) each.reopen({ settings: { ...each.settings.settings, ...settings } });
}

beforeAll(async () => {
  await primary.driver.initialize(call);
  execFileSync(join(findBinaries(undefined), 'pg_resetwal'), ['--wal-segsize=1', primary.data], { ...ACCOUNT.ids, cwd: '/' });
  declareCommand('');
}, 120_000);

const fillSegment = async (): Promise<string> =>
  `${await primary.sql('insert into t default values; select pg_walfile_name(pg_switch_wal())')}`;
const queue = ({ data }: Instance): readonly string[] =>
  readdirSync(join(data, 'pg_wal/archive_status')).filter((name) => name.endsWith('.ready'));
const ledger = async (): Promise<string> =>
  `${await primary.sql("select shobj_description('reknit_replication'::regrole, 'pg_authid')")}`;

async function problems(): Promise<readonly string[]> {
  const ofOther = other.isRunning ? (await other.inspect()).problems : [];
  return [...ofOther, ...(await primary.inspect()).problems];
}

async function promoteOther(): Promise<void> {
  [primary, other] = [other, primary];
  await primary.promote();
}

async function crashAndPromote(): Promise<void> {
  await other.catchUp(primary);
  await other.driver.detach(call);
  await primary.sql('insert into t default values');
  await primary.stop('SIGKILL');
  await promoteOther();
}

async function rejoin(): Promise<void> {
  if ((await other.resync(primary, 'rewind')) === 'needs-clone') await other.resync(primary, 'clone');
  await other.catchUp(primary);
}

async function expectNoHole(): Promise<void> {
  const last = await fillSegment();
  await eventually(async () => [await problems(), await ledger()]).toEqual([
    [],
    expect.stringContaining('"queued":[],"unqueued":[]'),
  ]);
  const numberOf = (name: string): number => Number.parseInt(name.slice(16), 16);
  const numbers = new Set(
    readdirSync(archive)
      .filter((name) => name.length === 24)
      .map(numberOf),
  );
  for (let number = Math.min(...numbers); number <= numberOf(last); number++) expect(numbers).toContain(number);
}

/** This stands for the minutes that the files have waited. */
async function ageQueue(): Promise<void> {
  await primary.sql("select pg_stat_reset_shared('archiver')");
  for (const name of queue(primary)) utimesSync(join(primary.data, 'pg_wal/archive_status', name), 0, 0);
}

test('a switchover gives the archive no segment twice', async () => {
  await primary.start('primary');
  await primary.reaches({ role: 'primary' });
  await primary.waitFor([]);
  await primary.driver.promote(call);
  await primary.sql('create table t ()');
  await rejoin();
  await expectNoHole();
  await primary.stop();
  await promoteOther();
  await other.catchUp(primary);
  await eventually(() => queue(primary)).toEqual([]);
  await expectNoHole();
  expect(primary.log).not.toContain('archive command failed');
});

test('a hanging archiver is a problem and holds up no stop, and the next primary archives its queue', async () => {
  writeFileSync(away, '');
  const first = await fillSegment();
  await ageQueue();
  await eventually(problems).toEqual([expect.stringContaining(`has not taken ${first}`)]);
  await fillSegment();
  expect((await primary.stopObserved()).position).toBeDefined();
  await promoteOther();
  await other.catchUp(primary);
  rmSync(away);
  await expectNoHole();
  await eventually(() => problems().then(() => queue(other))).toEqual([]);
});

test('a failing archive is a problem, and a replica keeps what it lacks for the loss of the primary', async () => {
  chmodSync(archive, 0o500);
  const first = await fillSegment();
  await ageQueue();
  await fillSegment();
  await eventually(problems).toEqual([expect.stringContaining(`fails at ${first}`)]);
  const [checkpoint] = await primary.sql('checkpoint; select pg_current_wal_flush_lsn()');
  await eventually(() => other.sql(`select pg_last_wal_replay_lsn() >= '${checkpoint}'`)).toEqual([true]);
  await problems();
  await other.sql('checkpoint');
  await crashAndPromote();
  chmodSync(archive, 0o700);
  await expectNoHole();
});

test('what only the former primary has is a problem, until it returns as a clone', async () => {
  chmodSync(archive, 0o500);
  const first = await fillSegment();
  const content = readFileSync(join(primary.data, 'pg_wal', first));
  await other.resync(primary, 'clone');
  await crashAndPromote();
  chmodSync(archive, 0o700);
  await eventually(problems).toEqual([expect.stringMatching(`may lack .*${first}`)]);
  await other.resync(primary, 'clone');
  await other.catchUp(primary);
  await other.driver.discardOldData(call);
  primary.reopen();
  await expectNoHole();
  expect(readFileSync(join(archive, first)).equals(content)).toBe(true);
  await eventually(() => problems().then(() => readdirSync(`${other.data}.reknit/unarchived-wal`))).toEqual([]);
});

test('a copy that a crash has cut short does not pass for archived', async () => {
  const copy = join(archive, await fillSegment());
  await eventually(() => queue(primary)).toEqual([]);
  truncateSync(copy, 8192);
  await crashAndPromote();
  await eventually(problems).toContainEqual(expect.stringContaining(`(${copy}) that is incomplete`));
  rmSync(copy);
  await expectNoHole();
  expect(existsSync(copy)).toBe(true);
});

test('a command that refuses a second copy does not stall an archive that Reknit cannot see', async () => {
  declareCommand('true; ');
  await rejoin();
  await expectNoHole();
  await primary.stop();
  await promoteOther();
  await expectNoHole();
  expect(Number(await primary.sql('select failed_count from pg_stat_archiver'))).toBeGreaterThan(0);
});
