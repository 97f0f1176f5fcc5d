// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Lets a release back up PostgreSQL through a switchover, a restore in place and the loss of all data. Only the destination is kept.
import assert from 'node:assert/strict';
import { globSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { DatabaseRestore } from '@reknit/failover';
import { Deployment, eventually, PASSWORD, PORTS } from './deployment.ts';
import { asClient, primary, readNotes, sql, urlOf } from './postgres.ts';
import { backedUpPrimary, listBackups, type Moment, ofDatabase, type PostgresBackupContent } from './postgres-backup.ts';

const deployment = new Deployment(process.argv[2]!, process.argv[3]!);
const hasHistories = deployment.set.level >= 7;
const moments: Moment[] = [];

/** Encrypted copies of the catalogue cannot be packed together, so only the oldest set has a key. */
const BACKUP = { to: 'vault', ...(!hasHistories && { keyFile: 'key' }) };

function declare(more: object = {}): void {
  const db = { driver: 'postgres', instances: 2, ports: PORTS.db, data: 'pg/${subject}', user: 'postgres', envFile: 'db.env' };
  const components = { db: { ...db, settings: { shared_buffers: '16MB' }, ...more } };
  writeFileSync('reknit.yaml', JSON.stringify({ cluster: { nodes: 1, clientPort: PORTS.store }, components }, undefined, 2));
}

/** Nearly all of the backup is PostgreSQL's catalogue, so this removes what nobody reads. pgBackRest needs `template0`. */
async function shrinkCatalogue(index: number): Promise<void> {
  const run = (database: string, ...statements: readonly string[]): Promise<string> =>
    asClient('psql', '-Xv', 'ON_ERROR_STOP=1', ...statements.flatMap((each) => ['-c', each]), urlOf(index, 'postgres', database));
  await run('postgres', 'alter database template1 is_template off', 'drop database template1');
  await run('postgres', 'alter database template0 allow_connections on');
  for (const database of ['template0', 'postgres'])
    await run(
      database,
      'drop schema information_schema cascade',
      "delete from pg_description; delete from pg_statistic; delete from pg_collation where collprovider = 'i'",
      'vacuum full',
    );
  await run('postgres', 'alter database template0 allow_connections off', 'select pg_switch_wal()');
}

async function addNote(note: string, history: string = 'main'): Promise<Moment> {
  const index = await backedUpPrimary(deployment);
  await sql(index, `insert into notes (note) values ('${note}')`);
  const notes = await readNotes(index);
  const moment = { flags: ['--to', new Date().toISOString(), '--history', history], notes };
  moments.push(moment);
  // A moment can be restored once a later commit is stored.
  await sql(index, 'select txid_current()');
  const segment = await sql(index, 'select pg_walfile_name(pg_switch_wal())');
  await eventually(async () => assert.notDeepEqual(globSync(`vault/**/${segment}-*`), []));
  return moment;
}

/** The WAL from before the first backup is larger than that. pgBackRest's first expiry would remove it too. */
function removeEarlyWal(): void {
  const segmentOf = (path: string): string => basename(path).slice(0, 24);
  const [start] = globSync('vault/archive/*/*/*/*.backup').map(segmentOf).sort();
  for (const path of globSync('vault/archive/*/*/*/*')) if (segmentOf(path) < start!) rmSync(path);
}

async function loseAllData(): Promise<void> {
  await deployment.down();
  for (const directory of ['data', 'pg']) rmSync(directory, { recursive: true });
}

await deployment.report(async (): Promise<PostgresBackupContent> => {
  writeFileSync('db.env', `POSTGRES_PASSWORD=${PASSWORD}\nREPLICATION_PASSWORD=${PASSWORD}\n`, { mode: 0o600 });
  if (BACKUP.keyFile) writeFileSync('key', 'a key of several words, which has\r\ntwo lines\r\n', { mode: 0o600 });
  declare();
  await deployment.up();
  const first = await primary();
  await sql(
    first,
    `create user app password '${PASSWORD}'; create table notes (id serial, note text); grant select on notes to app`,
  );
  await shrinkCatalogue(first);
  await deployment.down();

  declare({ backup: BACKUP });
  await deployment.up();
  await addNote('after the full backup');
  await eventually(() => ofDatabase(deployment, 'backup', 'now'), 2000);
  await backedUpPrimary(deployment);
  await eventually(() => deployment.reknit('switchover', 'db'), 2000);
  const { flags } = await addNote('after the switchover');
  await addNote('undone by the restore');
  await ofDatabase(deployment, 'restore', ...flags.slice(0, 2), '--confirm', 'db');
  await addNote('after the restore');
  await loseAllData();
  removeEarlyWal();

  await deployment.up();
  await primary();
  const { backups, ranges } = await listBackups(deployment);
  const { newHistory } = hasHistories
    ? await ofDatabase<DatabaseRestore>(deployment, 'restore', '--confirm', 'db', '--force')
    : {};
  if (hasHistories) await addNote('after the loss of all data', newHistory);
  await loseAllData();
  return { backups, ranges, laterHistories: hasHistories ? [newHistory!] : [], moments };
});
