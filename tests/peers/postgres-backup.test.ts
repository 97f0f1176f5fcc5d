// The backup of a real server through pgBackRest. Each test continues where the last one has ended. tests/release has the faults.
import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { postgresKind } from '../../packages/drivers/postgres/src/kind.js';
import { BackedUp, backupOf, failure, filesIn, KEY } from '../support/postgres-backup.js';
import { ACCOUNT, call, eventually, PASSWORDS } from '../support/postgres-servers.js';

const db = await BackedUp.use();
const POSITION = 'select file_offset from pg_walfile_name_offset(pg_current_wal_insert_lsn())';

beforeAll(async () => {
  db.declare();
  await db.found();
});

test('a backup is encrypted, shows its progress, and passes a trial that stores nothing', async () => {
  expect(await db.survey()).toEqual({ backups: [], ranges: [] });
  const progress: string[] = [];
  await db.backup.prepare(call);
  await db.backup.backUp({ isFull: false, replicas: [] }, { ...call, onProgress: (text) => progress.push(text) });
  expect(progress).toContain('copying the database: 100 %');
  const { backups } = await db.expectStored();
  const token = await db.backup.mark(call);
  const stored = filesIn(db.settings.to);
  expect(await backupOf(db.other).trial(token, call)).toBe(backups[0]!.id);
  expect(filesIn(db.settings.to)).toEqual(stored);
  for (const file of stored.filter((each) => statSync(each).isFile()))
    expect(readFileSync(file, 'latin1').slice(0, 8)).toBe('Salted__');
  expect(statSync(`${db.primary.data}.reknit/pgbackrest.conf`).mode & 0o077).toBe(0);
  expect(db.primary.log).not.toContain(KEY);
});

test('a restore in place brings back what was dropped, keeps the configuration, and the backup goes on', async () => {
  await db.restart();
  await db.primary.sql('create database shop');
  const { at, rows } = await db.write();
  for (const statement of ['drop database shop', 'drop table t', "alter system set work_mem = '33MB'"])
    await db.primary.sql(statement);
  await db.expectStored();
  expect(await db.restoreInPlace(at)).toBe(rows);
  expect(await db.primary.sql("select pg_database_size('shop') > 0")).toEqual([true]);
  expect(await db.primary.sql('show work_mem')).toEqual(['33MB']);
  expect((await db.expectStored()).ranges).toHaveLength(2);
  await db.primary.driver.discardOldData(call);
  const replaced = (): string[] => filesIn(db.directory, /reknit-replaced-\w+$/);
  expect(replaced()).toHaveLength(1);
  await db.backup.discard('replaced', call);
  expect(replaced()).toEqual([]);
});

test('a replica that somebody promotes by hand archives nothing, and the backup goes on', async () => {
  const { other } = db;
  await db.rejoin();
  await other.sql('select pg_promote()');
  await other.sql('insert into t default values; select pg_switch_wal()');
  await eventually(() => other.log).toContain('Reknit has not promoted this server');
  await db.expectStored();
  await other.stop('SIGKILL');
  await other.resync(db.primary, 'clone');
  await other.catchUp(db.primary);
});

test('a moment that is not stored, and a directory that is in use, are refused', async () => {
  const [first, second] = (await db.survey()).ranges;
  for (const to of [first!.from - 1, first!.to + 1, second!.to + 1])
    await expect(db.rowsAt(to)).rejects.toMatchObject(failure('out-of-range', /choose 20.* or (earlier|later)/));
  for (const into of [db.directory, db.settings.keyFile!, join(db.primary.data, 'copy'), join(db.settings.to, 'copy')])
    await expect(db.backup.restore({ target: { into } }, call)).rejects.toThrow(/name another new or empty directory/);
});

test('a wrong or missing key is refused, and the archive keeps the one that works', async () => {
  const { keyFile } = db.settings;
  writeFileSync(keyFile!, KEY.toUpperCase());
  for (const act of [() => db.survey(), () => db.backUp(), () => db.rowsAt(undefined)])
    await expect(act()).rejects.toMatchObject(failure('wrong-key', 'put that key back'));
  await db.backup.mark(call);
  const previous = db.primary.settings;
  db.declare({ keyFile: undefined });
  await expect(db.primary.driver.reload!(previous, call)).rejects.toMatchObject(failure('key-missing', 'keyFile:'));
  writeFileSync(keyFile!, KEY);
  db.declare({ keyFile });
  await db.expectStored();
});

test('tablespaces are restored beside the original ones, also those that were created or dropped after the backup', async () => {
  const { primary, other, spare } = db;
  const create = async (name: string): Promise<string> => {
    const directory = primary.makeDirectory(`tablespace ${name}`);
    await primary.sql(`create tablespace ${name} location '${directory}'`);
    await primary.sql(`create table in_${name} tablespace ${name} as select '${name}' as note`);
    return directory;
  };
  await other.stop();
  const early = await create('early');
  await create('dropped');
  await db.backUp();
  // The record of this one begins near the end of a segment, and ends in the next.
  await db.fillSegment();
  const late = primary.makeDirectory(`tablespace ${'l'.repeat(200)}`);
  for (let left = 2 ** 20; left > 200; left = 2 ** 20 - Number(await primary.sql(POSITION)))
    await primary.sql(`select from pg_logical_emit_message(false, 'p', repeat('x', ${Math.floor(left / 4)}))`);
  await primary.sql(`create tablespace late location '${late}'`);
  for (const statement of ['alter table t set tablespace late', 'drop table in_dropped', 'drop tablespace dropped'])
    await primary.sql(statement);
  const { rows } = await db.write();
  await db.expectStored();
  await primary.sql('checkpoint');
  const originals = () => [early, late].flatMap((each) => filesIn(each)).map((path) => [path, statSync(path).mtimeMs]);
  const before = originals();
  await db.verify();
  expect(await db.rowsAt(undefined)).toBe(rows);
  expect(originals()).toEqual(before);

  for (const _ of ['from the original', 'from restored data']) {
    expect(await db.restoreInPlace(undefined)).toBe(rows);
    expect(await primary.sql('table in_early')).toEqual(['early']);
    await db.backUp('full');
    await db.verify();
    await db.expectStored();
  }
  await db.backup.discard('replaced', call);
  await spare.resync(primary, 'clone');
  await spare.catchUp(primary);
  expect(await spare.sql('table in_early')).toEqual(['early']);
  const placed = filesIn(db.directory, /reknit-tablespaces-\w+\/\d+$/);
  const linked = [primary, spare].flatMap(({ data }) => filesIn(join(data, 'pg_tblspc'), /^\d+$/));
  expect(linked.map((link) => realpathSync(link)).sort()).toEqual(placed);
  expect(placed).toHaveLength(4);
  expect(originals().map(([path]) => path)).toEqual(before.map(([path]) => path));
});

test.each([
  ['no pgBackRest', {}, { PATH: '/nowhere' }, /apt install pgbackrest/],
  ['an archive_command', { settings: { Archive_Command: 'true' } }, {}, /does not replace yours/],
  ['no key file', { backup: { ...db.settings, keyFile: join(db.directory, 'absent') } }, {}, /openssl rand/],
  ['a misspelt option', { backup: { ...db.settings, pgbackrest: { 'compres-level': '1' } } }, {}, /option 'compres-level'/],
  ['a level out of range', { backup: { ...db.settings, pgbackrest: { 'compress-level': '99' } } }, {}, /out of range/],
  ['a wrong value for backups', { backup: { ...db.settings, pgbackrest: { 'start-fast': 'soon' } } }, {}, /start-fast/],
  ['S3 without TLS', { backup: { ...db.settings, to: 's3://backups', endpoint: 'http://localhost' } }, {}, /https:/],
])('a declaration with %s is refused, but keeps no server from starting', (_, change, env, message) => {
  const options = { ...ACCOUNT, cwd: db.directory, env: { ...PASSWORDS, ...env } };
  expect(() => postgresKind.replication.requireBackup!({ ...db.primary.settings, ...change }, options)).toThrow(message);
  expect(() => postgresKind.replication.requireRunnable!({ ...db.primary.settings, ...change }, options)).not.toThrow();
});
