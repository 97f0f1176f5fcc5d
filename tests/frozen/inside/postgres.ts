// PostgreSQL's own files are large and belong to one of its versions. A set keeps a dump instead, and the test makes them anew.
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { crc32c } from '@reknit/base';
import { eventually, execute, PASSWORD, PORTS } from './deployment.ts';

export interface PostgresContent {
  readonly systemIdentifier: string;
  /** The name of the primary's last WAL segment, which begins with its timeline. */
  readonly segment: string;
  readonly notes: readonly string[];
}

const DIRECTORIES = ['pg/db-1', 'pg/db-2'];
const DUMP = 'dump.sql';
/** What Reknit or an owner writes into a data directory, the history of its timelines, and the last command line. */
const KEPT = /^reknit|\.(conf|signal|history)$|^pg_wal$|^postmaster\.opts$/;

const binary = (name: string): string =>
  `/usr/lib/postgresql/${Math.max(...readdirSync('/usr/lib/postgresql').map(Number))}/bin/${name}`;
const asPostgres = (name: string, ...words: readonly string[]): Promise<string> =>
  execute('runuser', '-u', 'postgres', '--', binary(name), ...words);

export const asClient = (name: string, ...words: readonly string[]): Promise<string> =>
  execute('env', `PGPASSWORD=${PASSWORD}`, binary(name), ...words);

export const urlOf = (index: number, user: string, database: string = 'postgres'): string =>
  `postgresql://${user}@127.0.0.1:${PORTS.db + index}/${database}`;

export const sql = (index: number, statement: string, user: string = 'postgres'): Promise<string> =>
  asClient('psql', '-XAtc', statement, urlOf(index, user));

/** Waits until the replica streams, and returns the index of the primary. */
export const primary = (): Promise<number> =>
  eventually(async () => {
    const states = await Promise.all(
      [0, 1].map((index) => sql(index, "select state from pg_stat_replication where state = 'streaming'")),
    );
    if (!states.includes('streaming')) throw new Error(`no replica streams: ${JSON.stringify(states)}`);
    return states.indexOf('streaming');
  }, 1000);

export const readNotes = async (index: number): Promise<readonly string[]> =>
  (await sql(index, 'select note from notes order by id', 'app')).split('\n');

export const saveDump = (index: number): Promise<string> => asClient('pg_dumpall', '-f', DUMP, '-d', urlOf(index, 'postgres'));

export function removeOwnFiles(): void {
  for (const directory of DIRECTORIES.flatMap((data) => [data, `${data}/pg_wal`]))
    for (const name of readdirSync(directory)) if (!KEPT.test(name)) rmSync(`${directory}/${name}`, { recursive: true });
}

/** Both instances get the dump's content, under the recorded identifier, in the recorded timeline and beyond the recorded position. */
export async function makeOwnFiles({ systemIdentifier, segment }: PostgresContent): Promise<void> {
  const data = '/srv/tmp/postgres';
  await asPostgres('initdb', '--no-sync', '--data-checksums', '--encoding=UTF8', '--locale=C', data);
  setIdentifier(`${data}/global/pg_control`, BigInt(systemIdentifier));
  const next = (BigInt(`0x${segment}`) + 2n).toString(16).toUpperCase().padStart(segment.length, '0');
  await asPostgres('pg_resetwal', '--next-wal-file', next, data);
  await asPostgres('pg_ctl', 'start', '-D', data, '-l', `${data}.log`, '-o', "-h '' -k /srv/tmp -c fsync=off");
  const dump = readFileSync(DUMP, 'utf8').replace('CREATE ROLE postgres;', '');
  writeFileSync(`${data}.sql`, dump);
  await asPostgres('psql', '-X', '-h', '/srv/tmp', '-v', 'ON_ERROR_STOP=1', '-f', `${data}.sql`);
  await asPostgres('pg_ctl', 'stop', '-D', data);
  for (const directory of DIRECTORIES) cpSync(data, directory, { recursive: true, force: false });
  await execute('chown', '-R', 'postgres:', 'pg');
}

/** The file begins with the identifier. Its checksum follows the fields, whose size depends on the version. */
function setIdentifier(path: string, identifier: bigint): void {
  const control = readFileSync(path);
  let end = 8;
  while (crc32c(control.subarray(0, end)) !== control.readUInt32LE(end)) end += 4;
  control.writeBigUInt64LE(identifier);
  control.writeUInt32LE(crc32c(control.subarray(0, end)), end);
  writeFileSync(path, control);
}
