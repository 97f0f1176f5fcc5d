// The checks of restored data. One that cannot run fails too, but only a finding in the data counts as damage.
import { join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { ToolFailure } from '../tools.js';
import { splitOutput } from './run-program.js';
import { type Database, runClient, runPsql, runScript, runScriptIn } from './scratch-client.js';
import type { Scratch } from './scratch-server.js';

const REPORT_CHARACTERS_MAX = 300;
const NULL_MARK = '\x01';
const ROW_END = '\x02';
const QUERY_FORMAT = [
  '--field-separator-zero',
  `--record-separator=${ROW_END}`,
  `--pset=null=${NULL_MARK}`,
  '--pset=tuples_only=off',
];
/** It also fits a row or an array of truth values. */
const FALSE = /^(f|false|[({](t?,)*f[tf,]*[)}])$/;

/** The server logs these codes for corrupt data, a corrupt index, and a missing file of the data. */
const DAMAGE_IN_LOG = /^(ERROR|FATAL|PANIC): +(XX00[12]|58P01: could not (open file "(base|global|pg_)|access status))/m;
const DAMAGE_IN_REPORT = /^heap table .*, block \d+/m;

/** The copy is thrown away, so it may be changed. Prepared transactions hold locks, and pg_upgrade leaves an old extension. */
const INSTALL_CHECKER = `select format('rollback prepared %L', gid) from pg_prepared_xacts where database = current_database() \\gexec
update pg_event_trigger set evtenabled = 'D';
create extension if not exists amcheck schema pg_catalog;
alter extension amcheck update`;

/** Returns why no client could use the database. */
export async function whyUnusable(scratch: Scratch, database: Database): Promise<string | undefined> {
  if (database.isInvalid) return 'DROP DATABASE had begun';
  return await runScriptIn(scratch, database, 'select count(*) from pg_class').then(() => undefined, causeOf);
}

function causeOf(error: unknown): string {
  if (!(error instanceof ToolFailure)) throw error;
  return error.message.replace(/^.*?(FATAL|ERROR): +/, '');
}

const notRun = (what: string, cause: string): Error =>
  new Error(
    `${what} on this host (${cause}), so the backup is not verified: give it what the database needs, such as locales and extensions`,
  );

/** PostgreSQL 13 has no pg_amcheck, and some systems package its extension separately. */
export async function checkStructure(scratch: Scratch, databases: readonly Database[]): Promise<void> {
  const hasChecker =
    fs.existsSync(join(scratch.binaries, 'pg_amcheck')) &&
    (await runScript(scratch, "select 1 from pg_available_extensions where name = 'amcheck'")).length > 0;
  scratch.call.onProgress(hasChecker ? 'checking tables and indexes' : 'connecting to each database');
  for (const database of databases.filter(({ isInvalid }) => !isInvalid)) {
    const cause = await runScriptIn(scratch, database, hasChecker ? INSTALL_CHECKER : '').then(() => undefined, causeOf);
    if (cause === undefined) continue;
    if (!/invalid page|could not (open|read) (file|blocks?)|does not exist$|not a valid data directory/.test(cause))
      throw notRun(`the database ${database.name} cannot be checked`, cause);
    throw new BackupError('damaged', `the restored database ${database.name} is damaged (${cause}): check it on the primary too`);
  }
  if (hasChecker) await runChecker(scratch);
}

async function runChecker(scratch: Scratch): Promise<void> {
  const options = { words: ['--all', '--exclude-database=template1'], settings: ['log_error_verbosity=verbose'] };
  const { code, output, errors } = await runClient(scratch, 'pg_amcheck', options);
  if (code === 0) return;
  const report = (output || errors).replace(/\s+/g, ' ').trim().slice(0, REPORT_CHARACTERS_MAX);
  if (!DAMAGE_IN_REPORT.test(output) && !DAMAGE_IN_LOG.test(scratch.log())) throw notRun('pg_amcheck cannot run', report);
  throw new BackupError('damaged', `pg_amcheck finds damage in the restored data (${report}): run it on the primary too`);
}

/** A new backup would not help, so this does not count as damage. */
export async function checkQuery(scratch: Scratch, query: string): Promise<void> {
  const refusal = (why: string): BackupError =>
    new BackupError(
      'bad-setting',
      `the restored data do not pass  verifyQuery:  (${why}): check the data, and select only values that must be neither false nor null`,
    );
  let [hasValue, isFirst] = [false, true];
  let wrong: string | undefined;
  const judge = (row: string): void => {
    for (const [at, value] of row.split('\0').entries()) {
      hasValue ||= value.trim() !== '';
      if (value === NULL_MARK || FALSE.test(value)) wrong ??= `${value === NULL_MARK ? 'null' : 'false'} in column ${at + 1}`;
    }
  };
  // Between two results stand the number of rows, the lines of psql's own commands, and the next header.
  const onOutput = splitOutput(new RegExp(ROW_END), (piece) => {
    const [footer = '', count] = /^\((\d+) rows?\)\n/.exec(piece) ?? [];
    const rows = isFirst || footer !== '' ? piece.slice(footer.length).split('\n').slice(0, -1) : [piece];
    isFirst = false;
    if (count === '0') wrong ??= 'nothing for a statement';
    for (const row of rows) if (!/^Time: [\d.]+ ms/.test(row)) judge(row);
  });
  await runPsql(scratch, query, { words: QUERY_FORMAT, onOutput }).catch((error: unknown) => {
    throw error instanceof ToolFailure ? refusal(error.message) : error;
  });
  onOutput(ROW_END, 'output');
  if (wrong !== undefined || !hasValue) throw refusal(`it returns ${wrong ?? 'nothing'}`);
}
