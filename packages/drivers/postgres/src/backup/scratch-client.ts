// Runs PostgreSQL's clients against a scratch server, whatever ALTER DATABASE and ALTER ROLE have set for its sessions.
import { join } from 'node:path';
import { majorOf } from '../data-directory.js';
import { AGENT_USER } from '../names.js';
import { QUIET } from '../session.js';
import { ToolFailure } from '../tools.js';
import { type Exit, LONG_SILENCE_MS, type ProgramOptions, runProgram, splitOutput } from './run-program.js';
import { type Scratch, SOCKET } from './scratch-server.js';

const SCRIPT_FILE = 'reknit-scratch.sql';

/** By the first version that has them. */
const SESSION: Readonly<Record<number, readonly string[]>> = {
  13: [
    ...QUIET,
    `role=${AGENT_USER}`,
    'session_replication_role=replica',
    'default_transaction_read_only=off',
    'session_preload_libraries=',
    'local_preload_libraries=',
    'statement_timeout=0',
    'lock_timeout=0',
    'idle_in_transaction_session_timeout=0',
    'temp_file_limit=-1',
    // These would hide damage.
    'zero_damaged_pages=off',
    'ignore_checksum_failure=off',
    'log_min_messages=warning',
    'lc_messages=C',
  ],
  14: ['idle_session_timeout=0'],
  17: ['transaction_timeout=0', 'event_triggers=off'],
};

interface ClientOptions extends Pick<ProgramOptions, 'onOutput'> {
  readonly words?: readonly string[];
  readonly settings?: readonly string[];
}

export function runClient(scratch: Scratch, program: string, options: ClientOptions): Promise<Exit> {
  const { words = [], settings = [], onOutput = () => undefined } = options;
  const known = Object.entries(SESSION).flatMap(([since, each]) => (Number(since) <= majorOf(scratch.data) ? each : []));
  const env = {
    ...SOCKET,
    PGUSER: AGENT_USER,
    PGDATABASE: 'postgres',
    PGOPTIONS: [...known, ...settings].map((each) => `-c ${each}`).join(' '),
  };
  // One large table is checked without any output.
  const silenceMs = 6 * LONG_SILENCE_MS;
  return runProgram(scratch, [join(scratch.binaries, program), ...words], { cwd: scratch.data, env, silenceMs, onOutput });
}

/** The script goes through a file, because it may hold a secret. @throws ToolFailure */
export async function runPsql(scratch: Scratch, script: string, options: ClientOptions): Promise<void> {
  const { layout } = scratch.site;
  const words = ['-XAtq', '--set=ON_ERROR_STOP=1', `--file=${SCRIPT_FILE}`, ...(options.words ?? [])];
  layout.write(join(scratch.data, SCRIPT_FILE), script);
  const { code, errors } = await runClient(scratch, 'psql', { ...options, words });
  layout.remove(join(scratch.data, SCRIPT_FILE));
  if (code !== 0) throw new ToolFailure('psql', errors.replaceAll(`psql:${SCRIPT_FILE}:`, 'line '), `exit code ${code}`);
}

/** Runs statements of Reknit's own. @returns the lines of their rows @throws ToolFailure */
export async function runScript(scratch: Scratch, script: string): Promise<readonly string[]> {
  const lines: string[] = [];
  await runPsql(scratch, script, {
    settings: ['search_path=pg_catalog'],
    onOutput: splitOutput(/\n/, (line) => lines.push(line)),
  });
  return lines;
}

export interface Database {
  readonly oid: string;
  readonly name: string;
  /** DROP DATABASE has begun, and has not committed. */
  readonly isInvalid: boolean;
}

/** It lists those that allow connections. */
export const DATABASES =
  'select oid::text, datname as name, datconnlimit = -2 as "isInvalid" from pg_database where datallowconn';

export const listDatabases = async (scratch: Scratch): Promise<readonly Database[]> =>
  (await runScript(scratch, `select to_json(found) from (${DATABASES}) found`)).map((line) => JSON.parse(line));

/** The name goes through the environment, where no character has a meaning. @throws ToolFailure */
export async function runScriptIn(scratch: Scratch, { oid }: Database, script: string): Promise<readonly string[]> {
  const connect = [
    `select datname from pg_database where oid = ${oid} \\gset`,
    '\\setenv PGDATABASE :datname',
    '\\connect -reuse-previous=off',
  ];
  return await runScript(scratch, [...connect, script].join('\n'));
}
