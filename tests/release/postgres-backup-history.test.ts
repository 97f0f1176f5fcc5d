// The backup of real servers through failovers and restores. Each test continues where the last one has ended.
import { realpathSync, renameSync, rmSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BackedUp, backupOf, failure, filesIn } from '../support/postgres-backup.js';
import { call, eventually } from '../support/postgres-servers.js';

const db = await BackedUp.use();
const place = db.settings.to;
const timeline = async (): Promise<number> => Number.parseInt((await db.primary.observe()).position!.history, 10);
let beforeRestore: Awaited<ReturnType<BackedUp['write']>>;

test("a used database keeps the user's archive_command, and gets its backup once that is removed", async () => {
  await db.found();
  await db.primary.sql("alter system set archive_command = 'true'");
  await db.primary.sql('alter system set archive_mode = on');
  const previous = db.primary.settings;
  db.declare();
  expect(await db.primary.driver.reload!(previous, call)).toBe('needs-restart');
  await db.restart();
  await expect(db.backUp()).rejects.toMatchObject(failure('bad-setting', 'does not replace yours'));
  expect(await db.primary.sql('show archive_command')).toEqual(['true']);
  await db.primary.sql('alter system reset archive_command');
  await db.primary.sql('select pg_reload_conf()');
  await eventually(() => db.primary.inspect().then(() => db.primary.sql('show archive_timeout'))).toEqual(['1min']);
  await db.backUp();
  await db.expectStored();
});

test('a trial passes although limits were raised after the backup, and runs the query', async () => {
  for (const each of [db.primary, db.other])
    each.reopen({ settings: { ...each.settings.settings, max_connections: 30, max_prepared_transactions: 2 } });
  await db.restart();
  await db.primary.sql("begin; insert into t default values; prepare transaction 'p'");
  await db.primary.sql("commit prepared 'p'");
  db.declare({ verifyQuery: "\\connect postgres\nselect count(*) = 1 and current_setting('listen_addresses') = '' from t" });
  await db.verify();
  await db.write();
  await expect(db.verify()).rejects.toThrow(/verifyQuery.*returns false/);
  expect(filesIn(db.directory, /reknit-trial$/)).toEqual([]);
  db.declare({ verifyQuery: undefined });
});

test('a failover while the folder is unmounted leaves no hole, and nothing on the mount point', async () => {
  await db.rejoin();
  renameSync(place, `${place}.away`);
  db.primary.makeDirectory(place.slice(db.directory.length));
  const during = await db.write();
  for (const _ of [1, 2]) await db.fillSegment();
  await expect(db.backup.mark(call)).rejects.toMatchObject(failure('storage-away', 'mount the destination'));
  expect((await db.survey()).place).toBeUndefined();
  await db.other.catchUp(db.primary);
  await db.failOver();
  expect(filesIn(place)).toEqual([]);
  renameSync(`${place}.away`, place);
  expect((await db.expectStored()).ranges).toHaveLength(1);
  expect(await db.rowsAt(during.at)).toBe(during.rows);
});

test('a timeline of which no replica has heard keeps its number, and is not restored', async () => {
  await db.rejoin();
  await db.other.driver.detach(call);
  await db.restart();
  const abandoned = await timeline();
  await db.primary.sql('insert into t values (-1)');
  await db.expectStored();
  await db.failOver();
  expect(await timeline()).not.toBe(abandoned);
  const { rows } = await db.write();
  await db.expectStored();
  expect(await db.rowsAt(undefined)).toBe(rows);
});

test('a replica follows across the skipped numbers', async () => {
  await db.rejoin();
  await db.restart();
  await db.other.catchUp(db.primary);
});

test('a restore in place keeps the WAL on its volume, and the old copies cannot follow', async () => {
  const early = await db.write();
  await db.primary.stop();
  const [wal, volume] = [join(db.primary.data, 'pg_wal'), join(db.directory, 'volume')];
  renameSync(wal, volume);
  symlinkSync(volume, wal);
  await db.restart();
  beforeRestore = await db.write();
  await db.expectStored();
  expect(await db.restoreInPlace(early.at)).toBe(early.rows);
  expect(realpathSync(wal)).toBe(volume);
  await expect(db.other.follow(db.primary)).rejects.toThrow(/another cluster/);
  await db.other.stop();
  await db.other.driver.setAside!(call);
  await db.rejoin();
  expect(await db.other.dataset()).toBe(await db.primary.dataset());
  await db.primary.driver.discardOldData(call);
  expect(filesIn(volume, /^reknit-replaced-\w+$/)).toHaveLength(1);
  await db.expectStored();
});

test('moments before and after a restore stay restorable, even in a copy of the place with other dates', async () => {
  await db.other.catchUp(db.primary);
  await db.failOver();
  await db.rejoin();
  const after = await db.write();
  await db.write();
  await db.expectStored();
  for (const file of filesIn(place)) utimesSync(file, 1, 1);
  for (const { at, rows } of [beforeRestore, after]) expect(await db.rowsAt(at)).toBe(rows);
});

test('a new database writes nothing into the place of a lost one, and can become that one', async () => {
  for (const each of [db.other, db.primary]) {
    await each.stop('SIGKILL');
    for (const path of [each.data, `${each.data}.reknit`]) rmSync(path, { recursive: true });
  }
  const stored = filesIn(place);
  db.primary.env.REPLICATION_PASSWORD = db.other.env.REPLICATION_PASSWORD = 'a newer password';
  db.declare();
  await db.found();
  await db.fillSegment();
  await expect(db.backUp()).rejects.toMatchObject(failure('other-cluster', 'a destination of its own'));
  await expect(db.backup.expire({ before: Date.now(), verified: '' }, call)).rejects.toMatchObject({ fault: 'other-cluster' });
  expect(filesIn(place)).toEqual(stored);
  expect(await db.restoreInPlace(beforeRestore.at)).toBe(beforeRestore.rows);
  await db.primary.driver.verifyWrite(db.primary.self, call);
  await db.expectStored();
});

test('expiry keeps the verified backup, and all that a kept moment needs', async () => {
  const ids = async (): Promise<string[]> => (await db.survey()).backups.map(({ id }) => id);
  const [first] = await ids();
  const early = await db.write();
  const [second, third] = [await db.backUp('full'), await db.backUp()];
  expect(third).toContain(`${second}_`);
  await db.backup.expire({ before: Date.now(), verified: first! }, call);
  await db.backup.expire({ before: early.at, verified: third }, call);
  expect(await ids()).toEqual([first, second, third]);
  await db.backup.expire({ before: Date.now(), verified: third }, call);
  expect(await ids()).toEqual([second, third]);
  expect(await db.verify()).toBe(third);
  await db.expectStored();
});

test('a timeline that another server has archived is reported, and stops changes', async () => {
  const { spare } = db;
  const { dataset } = await backupOf(spare).restore({ target: { generation: Date.now() } }, call);
  await spare.driver.installRestored!(dataset, call);
  await spare.start();
  await spare.promote();
  await backupOf(spare).mark(call);
  const { failures, storedUntil } = await db.survey();
  expect([failures, storedUntil]).toEqual([[failure('competing', 'another server')], undefined]);
  await expect(db.backUp()).rejects.toMatchObject({ fault: 'competing' });
});

test('without  backup:  the server archives nothing, and keeps no secret of it', async () => {
  await db.primary.sql('alter system reset archive_mode');
  db.primary.reopen({ backup: undefined });
  await db.restart();
  expect(await db.primary.sql('show archive_mode')).toEqual(['off']);
  expect(filesIn(`${db.primary.data}.reknit`, /pgbackrest\.conf/)).toEqual([]);
});
