// Runs a server on restored files until its recovery has ended. It has no TCP port, archives nothing, and has no background workers,
// so neither a subscription nor a scheduled job runs.
import { join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { readText } from '../../files/guarded-fs.js';
import { readSettings, type Values } from '../config-file.js';
import { chosenSettings } from '../configuration.js';
import { AGENT_USER } from '../names.js';
import { QUIET, until } from '../session.js';
import { parseControlData, ToolFailure } from '../tools.js';
import { cancellable, type Exit, type Job, LONG_SILENCE_MS, type ProgramOptions, runProgram } from './run-program.js';

/** The socket lies in the data, which only the server's user can enter, whatever the length of their path. */
const SOCKET = { PGHOST: '/proc/self/cwd', PGPORT: '5432' } as const;
const FILES = { access: 'reknit-scratch-hba.conf', statements: 'reknit-scratch.sql' } as const;

/** These are on the command line, where they override the restored postgresql.auto.conf. */
const SETTINGS: Readonly<Record<string, string>> = {
  config_file: '/dev/null',
  ident_file: '/dev/null',
  listen_addresses: '',
  port: SOCKET.PGPORT,
  unix_socket_directories: SOCKET.PGHOST,
  ssl: 'off',
  archive_mode: 'off',
  archive_command: '',
  archive_cleanup_command: '',
  recovery_end_command: '',
  recovery_target_action: 'promote',
  // With it, recovery would end at any limit that is lower than it once was on the primary.
  hot_standby: 'off',
  max_worker_processes: '0',
  autovacuum: 'off',
  restart_after_crash: 'off',
  shared_buffers: '128MB',
  huge_pages: 'off',
  wal_log_hints: 'on',
  wal_recycle: 'off',
  wal_keep_size: '0',
  logging_collector: 'off',
  log_destination: 'stderr',
  log_min_messages: 'warning',
  log_line_prefix: '',
  lc_messages: 'C',
};

/** Replay or the data may depend on these settings of the database. */
const OF_THE_DATABASE = ['shared_preload_libraries', 'dynamic_library_path', 'max_replication_slots', 'track_commit_timestamp'];
/** The labels are those of pg_control. Its values are the floor of the next start, so none is raised. */
const OF_THE_CONTROL_FILE = {
  max_connections: 'max_connections setting',
  max_locks_per_transaction: 'max_locks_per_xact setting',
  max_prepared_transactions: 'max_prepared_xacts setting',
  wal_level: 'wal_level setting',
};

const CLIENT_OPTIONS = [...QUIET, 'statement_timeout=0', 'default_transaction_read_only=off', 'session_replication_role=replica'];

export interface Scratch extends Job {
  readonly data: string;
  readonly binaries: string;
}

interface Recovery extends Pick<ProgramOptions, 'env' | 'onOutput'> {
  readonly settings: Readonly<Record<string, string>>;
}

class RecoveryFailure extends BackupError {}

/** Does the work on the promoted server, and then shuts it down cleanly. */
export async function withScratchServer(scratch: Scratch, recovery: Recovery, work: () => Promise<void>): Promise<void> {
  const { layout } = scratch.site;
  layout.write(join(scratch.data, FILES.access), `local all ${AGENT_USER} trust\n`);
  for (let inherited = await inheritedSettings(scratch); ; ) {
    try {
      await serve(
        scratch,
        { ...recovery, settings: { ...Object.fromEntries(inherited), ...SETTINGS, ...recovery.settings } },
        work,
      );
      break;
    } catch (error) {
      if (!(error instanceof RecoveryFailure)) throw error;
      // Replay notes in pg_control that the primary raised this limit, before it meets the transactions that need it.
      const used = Number(inherited.get('max_prepared_transactions'));
      inherited = await inheritedSettings(scratch);
      if (!(Number(inherited.get('max_prepared_transactions')) > used)) throw error;
    }
  }
  for (const name of [...Object.values(FILES), 'postmaster.opts']) layout.remove(join(scratch.data, name));
}

async function inheritedSettings(scratch: Scratch): Promise<Values> {
  const { site, data, binaries } = scratch;
  const { field } = parseControlData((await runProgram(scratch, [join(binaries, 'pg_controldata'), data])).output);
  const restored = ['postgresql.conf', 'postgresql.auto.conf'].flatMap((name) => [
    ...readSettings(site.layout, join(data, name)),
  ]);
  return new Map([
    ['max_replication_slots', '20'],
    ['hba_file', join(data, FILES.access)],
    ...[...restored, ...chosenSettings(site)].filter(([name]) => OF_THE_DATABASE.includes(name)),
    ...Object.entries(OF_THE_CONTROL_FILE).map(([name, label]) => [name, field(label)] as const),
  ]);
}

async function serve(scratch: Scratch, { settings, ...options }: Recovery, work: () => Promise<void>): Promise<void> {
  const { data, binaries, call } = scratch;
  const server = cancellable(scratch);
  const words = [
    join(binaries, 'postgres'),
    '-D',
    data,
    ...Object.entries(settings).map(([name, value]) => `--${name}=${value}`),
  ];
  const exit = runProgram(server, words, { ...options, stopSignal: 'QUIT', silenceMs: Number.POSITIVE_INFINITY });
  let hasExited = false;
  const exited = Promise.allSettled([exit]).then(() => (hasExited = true));
  const lock = (): readonly string[] => readText(join(data, 'postmaster.pid')).split('\n');
  try {
    await until(() => hasExited || lock()[7]?.trim() === 'ready', { signal: call.signal, withinMs: Number.POSITIVE_INFINITY });
    if (hasExited || call.signal.aborted) throw failureOf(await exit);
    await work();
    // The server's user sends the signal, because that user has written the pid.
    await runProgram(scratch, ['/bin/sh', '-c', 'kill -s INT "$0"', lock()[0]!]);
    if ((await exit).code !== 0) throw failureOf(await exit);
  } finally {
    server.cancel();
    await exited;
  }
}

function failureOf({ errors, code }: Exit): BackupError {
  const { message } = new ToolFailure('the recovery', errors, `exit code ${code}`);
  if (errors.includes('No space left')) return new BackupError('scratch-full', `${message}: free some space`);
  if (!errors.includes('database system was'))
    return new BackupError('bad-setting', `${message}: give this host the libraries and the memory that the database needs`);
  if (/HostConnectError|ERROR: \[0(39|49)\]|\[103\]/.test(errors))
    return new BackupError('storage-away', `${message}: check that the place can be reached`);
  return new RecoveryFailure('damaged', `${message}: choose an earlier moment, and take a new backup if the database still runs`);
}

/** Runs one of PostgreSQL's clients against the server. */
export function runClient(scratch: Scratch, program: string, words: readonly string[]): Promise<Exit> {
  const env = {
    ...SOCKET,
    PGUSER: AGENT_USER,
    PGDATABASE: 'postgres',
    PGOPTIONS: CLIENT_OPTIONS.map((each) => `-c ${each}`).join(' '),
  };
  // One large table is checked without any output.
  const options = { cwd: scratch.data, env, silenceMs: 6 * LONG_SILENCE_MS, onOutput: () => undefined };
  return runProgram(scratch, [join(scratch.binaries, program), ...words], options);
}

/** The script goes through a file, because it may hold a secret. @returns the end of its rows @throws ToolFailure */
export async function runScript(scratch: Scratch, script: string): Promise<string> {
  scratch.site.layout.write(join(scratch.data, FILES.statements), script);
  const { code, output, errors } = await runClient(scratch, 'psql', [
    '-XAtq',
    '--set=ON_ERROR_STOP=1',
    `--file=${FILES.statements}`,
  ]);
  if (code !== 0) throw new ToolFailure('psql', errors.replaceAll(`psql:${FILES.statements}:`, 'line '), `exit code ${code}`);
  return output.trim();
}
