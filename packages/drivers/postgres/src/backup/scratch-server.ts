// Runs a server on restored files until its recovery has ended. It has no TCP port, archives nothing, and has no background workers,
// so neither a subscription nor a scheduled job runs.
import { join } from 'node:path';
import { BackupError, type BackupFault } from '@reknit/backup/files';
import { guardedFs as fs, readText } from '@reknit/linux/guarded-fs';
import { readSettings, settingsText, type Values } from '../config-file.js';
import { chosenSettings } from '../configuration.js';
import { majorOf } from '../data-directory.js';
import { AGENT_USER } from '../names.js';
import { until } from '../session.js';
import { parseControlData, ToolFailure } from '../tools.js';
import { cancellable, type Exit, type Job, type ProgramOptions, runProgram } from './run-program.js';

/** The socket lies in the data, which only the server's user can enter, whatever the length of their path. */
export const SOCKET = { PGHOST: '/proc/self/cwd', PGPORT: '5432' } as const;
const ACCESS_FILE = 'reknit-scratch-hba.conf';
const LOG_CHARACTERS_MAX = 65_536;

/** The server reads none of the restored configuration files, so it runs none of their commands. */
const SETTINGS: Readonly<Record<string, string>> = {
  config_file: '/dev/null',
  ident_file: '/dev/null',
  listen_addresses: '',
  port: SOCKET.PGPORT,
  unix_socket_directories: SOCKET.PGHOST,
  superuser_reserved_connections: '0',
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
  log_line_prefix: '',
  lc_messages: 'C',
};

/** Replay, the data or `verifyQuery` may depend on these settings of the database. Those with a dot belong to extensions. */
const OF_THE_DATABASE =
  /\.|^(shared_preload_libraries|(dynamic_library|extension_control|search)_path|track_commit_timestamp|allow_in_place_tablespaces|wal_decode_buffer_size|(dynamic_)?shared_memory_type|max_files_per_process|timezone|datestyle|default_text_search_config)$/;
/** No file says how many replication origins the WAL needs, and each costs only a few hundred bytes. */
const ORIGINS_MIN = 10_000;

/** Returns the setting that limits the replication origins, of which each subscription has one. */
export const originLimitOf = (data: string): string =>
  majorOf(data) >= 18 ? 'max_active_replication_origins' : 'max_replication_slots';

/** The labels are those of pg_control. Its values are the floor of the next start, so none is raised. */
const OF_THE_CONTROL_FILE = {
  max_connections: 'max_connections setting',
  max_locks_per_transaction: 'max_locks_per_xact setting',
  max_prepared_transactions: 'max_prepared_xacts setting',
  wal_level: 'wal_level setting',
};

export interface RestoredFiles extends Job {
  readonly data: string;
  readonly binaries: string;
}

export interface Scratch extends RestoredFiles {
  /** Returns the end of the server's log. */
  log(): string;
}

type Work = (scratch: Scratch) => Promise<void>;

interface Recovery extends Pick<ProgramOptions, 'env' | 'onOutput'> {
  readonly settings: Readonly<Record<string, string>>;
  /** It gets the log of a failed replay, and returns whether it has removed the cause. */
  mend(log: string): Promise<boolean>;
}

/** Does the work on the promoted server, and then shuts it down cleanly. */
export async function withScratchServer(files: RestoredFiles, recovery: Recovery, work: Work): Promise<void> {
  const { site, data } = files;
  const { layout } = site;
  const [access, alterSystem] = [join(data, ACCESS_FILE), join(data, 'postgresql.auto.conf')];
  const restored = layout.readText(alterSystem);
  layout.write(access, `local all ${AGENT_USER} trust\n`);
  // The settings of an extension may hold a secret, so they stay off the command line.
  layout.write(alterSystem, settingsText(settingsOfDatabase(files)));
  for (let limits = await limitsOf(files); ;) {
    const log = { text: '' };
    try {
      await serve(
        files,
        { ...recovery, settings: { hba_file: access, ...limits, ...SETTINGS, ...recovery.settings } },
        log,
        work,
      );
      break;
    } catch (error) {
      if (files.call.signal.aborted || !fs.existsSync(join(data, 'recovery.signal'))) throw error;
      // Replay notes in pg_control that the primary raised this limit, before it meets the transactions that need it.
      const used = Number(limits.max_prepared_transactions);
      limits = await limitsOf(files);
      if (!(Number(limits.max_prepared_transactions) > used || (await recovery.mend(log.text)))) throw error;
    }
  }
  layout.write(alterSystem, restored);
  for (const file of [access, join(data, 'postmaster.opts')]) layout.remove(file);
}

function settingsOfDatabase({ site, data }: RestoredFiles): Values {
  const restored = ['postgresql.conf', 'postgresql.auto.conf'].flatMap((name) => [
    ...readSettings(site.layout, join(data, name)),
  ]);
  const all = [...restored, ...chosenSettings(site)];
  const limit = originLimitOf(data);
  const origins = Math.max(ORIGINS_MIN, ...all.map(([name, value]) => (name === limit && Number(value)) || 0));
  return new Map([...all.filter(([name]) => OF_THE_DATABASE.test(name)), [limit, `${origins}`]]);
}

async function limitsOf(files: RestoredFiles): Promise<Readonly<Record<string, string>>> {
  const { output, errors } = await runProgram(files, [join(files.binaries, 'pg_controldata'), files.data]);
  const { field } = parseControlData(`${output}\n${errors}`);
  return Object.fromEntries(Object.entries(OF_THE_CONTROL_FILE).map(([name, label]) => [name, field(label)]));
}

async function serve(
  scratch: RestoredFiles,
  { settings, mend: _, ...options }: Recovery,
  log: { text: string },
  work: Work,
): Promise<void> {
  const { data, binaries, call } = scratch;
  const server = cancellable(scratch);
  const words = [
    join(binaries, 'postgres'),
    '-D',
    data,
    ...Object.entries(settings).map(([name, value]) => `--${name}=${value}`),
  ];
  const onOutput: Recovery['onOutput'] = (text, stream) => {
    log.text = (log.text + text).slice(-LOG_CHARACTERS_MAX);
    options.onOutput?.(text, stream);
  };
  const exit = runProgram(server, words, { ...options, onOutput, stopSignal: 'QUIT', silenceMs: Number.POSITIVE_INFINITY });
  let hasExited = false;
  const exited = Promise.allSettled([exit]).then(() => (hasExited = true));
  const lock = (): readonly string[] => readText(join(data, 'postmaster.pid')).split('\n');
  try {
    await until(() => hasExited || lock()[7]?.trim() === 'ready', { signal: call.signal, withinMs: Number.POSITIVE_INFINITY });
    if (hasExited || call.signal.aborted) throw failureOf(await exit);
    await work({ ...scratch, log: () => log.text });
    // The server's user sends the signal, because that user has written the pid.
    await runProgram(scratch, ['/bin/sh', '-c', 'kill -s INT "$0"', lock()[0]!]);
    if ((await exit).code !== 0) throw failureOf(await exit);
  } finally {
    server.cancel();
    await exited;
  }
}

/** The first match counts. The numbers in brackets are pgBackRest's error codes. */
const FAILURES: readonly (readonly [RegExp, BackupFault, string])[] = [
  [/No space left|quota exceeded/i, 'scratch-full', 'free some space'],
  [
    /out of (shared )?memory|Cannot allocate|signal 9|Too many open|could not (load library|access file|fork|create (sem|shared))|not registered|HINT: +Increase|configuration (file|parameter)|for parameter|incompatible with/,
    'bad-setting',
    'give this host the libraries and the memory that the database needs',
  ],
  [/failed with 40[013]|Permission denied/, 'storage-denied', "check the credentials, and the rights of the server's user"],
  [/(HostConnect|Service)Error|ERROR: \[0[34]9\]|\[10[13]\]/, 'storage-away', 'check that the destination can be reached'],
  [
    /(FATAL|PANIC): .*(recovery ended before|WAL ends before|could not locate|could not restore file|invalid|incorrect|corrupt|wrong size|timeline)|WAL redo at/,
    'damaged',
    'choose an earlier moment, and take a new backup if the database still runs',
  ],
];

/** A server that fails for an unknown reason says nothing about the backup. */
function failureOf({ errors, code }: Exit): Error {
  const { message } = new ToolFailure('the recovery', errors, `exit code ${code}`);
  // Ordinary entries have hints too, such as that to raise max_worker_processes.
  const causes = errors.replace(/^(LOG|WARNING): (?!.* by signal).*(\n(DETAIL|HINT|CONTEXT): .*)*/gm, '');
  const [, fault, cure = 'try it again, or on another host'] = FAILURES.find(([pattern]) => pattern.test(causes)) ?? [];
  return fault === undefined ? new Error(`${message}: ${cure}`) : new BackupError(fault, `${message}: ${cure}`);
}
