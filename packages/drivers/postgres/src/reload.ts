// Brings the generated files of a running server up to date, and finds out whether the server has taken them.
import { execFile } from 'node:child_process';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import type { Millis } from '@reknit/base';
import type { DatabaseUpdate } from '@reknit/rollout';
import { hbaText, identText } from './access.js';
import type { Inspected } from './check.js';
import { cleanAlterSystem, PINNED, runningSettingsText, valuesOf, writeBackupSettings } from './configuration.js';
import { majorOf } from './data-directory.js';
import type { PostgresSettings } from './fields.js';
import { GENERATED, type Generated, isGeneratedFrom, writeGenerated } from './generated-file.js';
import { isLimit, limitsIn, lowerLimits } from './limits.js';
import { sqlText } from './names.js';
import { writeStandalone } from './standalone.js';
import { MAJOR_MIN, ToolFailure } from './tools.js';

type Running = Omit<Inspected, 'status'>;

const CHECK_MS: Millis = 10_000;

/** A plan is made without a server, so it goes by this list. The server itself is asked before a reload. */
const NEEDS_RESTART: readonly RegExp[] = [
  /^(?!temp_)\w+_buffers$/,
  /^(bonjour|huge_page|unix_socket_|shared_)|dynamic_shared_memory|reserved_connections$/,
  /^autovacuum_(max_workers|\w*freeze_max_age)$/,
  /^max_(files_per_process|logical_replication_workers|notify_queue_pages|pred_locks_per_transaction|replication_slots)$/,
  /^(archive_mode|data_sync_retry|jit_provider|listen_addresses|logging_collector|old_snapshot_threshold)$/,
  /^(debug_io_direct|event_source|ignore_invalid_pages|trace_connection_negotiation)$/,
  /^(track_activity_query_size|track_commit_timestamp|wal_decode_buffer_size|wal_level|pg_stat_statements\.max)$/,
];

function changedNames(before: PostgresSettings, after: PostgresSettings): readonly string[] {
  const [old, next] = [valuesOf(before), valuesOf(after)];
  return [...new Set([...old.keys(), ...next.keys()])].filter((name) => old.get(name) !== next.get(name));
}

/** Whether `archive_mode` changes, or the hold of a copy's jobs. A copy that was enabled stays so without its name. */
const changesStart = (before: PostgresSettings, after: PostgresSettings): boolean =>
  (before.backup === undefined) !== (after.backup === undefined) ||
  (before.runJobs !== after.runJobs && (before.runJobs === false || after.runJobs !== undefined));

export function costOf(before: PostgresSettings, after: PostgresSettings): DatabaseUpdate {
  if (before.data !== after.data || before.bin !== after.bin) return 'restart';
  // A plan does not know the version. If that misjudges a default, the replicas keep their higher limit and ask for another restart.
  const [old, next] = [limitsIn(valuesOf(before), MAJOR_MIN), limitsIn(valuesOf(after), MAJOR_MIN)];
  if (lowerLimits(next, old).length > 0 && lowerLimits(old, next).length === 0) return 'restart-primary-first';
  const needsRestart = (name: string): boolean =>
    isLimit(name) || PINNED.includes(name) || NEEDS_RESTART.some((pattern) => pattern.test(name));
  return changesStart(before, after) || changedNames(before, after).some(needsRestart) ? 'restart' : 'reload';
}

export async function reload(running: Running, previous: PostgresSettings): Promise<'done' | 'needs-restart'> {
  const { site, server, call } = running;
  if (changesStart(previous, site.instance.settings)) return 'needs-restart';
  const changed = changedNames(previous, site.instance.settings);
  const atStart = `select from pg_settings where context = 'postmaster' and name = any (array[${changed.map(sqlText)}]::text[])`;
  if ((await server.query(atStart, call)).length > 0) return 'needs-restart';
  const { refusal } = await regenerate(running, GENERATED);
  const errors = refusal === undefined ? await fileErrors(running) : [{ text: refusal, setting: undefined }];
  // A bad value of another setting does not keep the server from loading these.
  const error = errors.find(({ setting }) => setting === undefined || changed.includes(setting));
  if (error !== undefined) throw new Error(error.text);
  cleanAlterSystem(site);
  await server.reload(call);
  return 'done';
}

export interface Regenerated {
  readonly hasChanged: boolean;
  /** Why postgresql.conf was left as it is. */
  readonly refusal?: string | undefined;
}

/** One unknown setting makes a server ignore every reload, including those of a failover. So new settings are tried first. */
export async function regenerate(running: Running, names: readonly Generated[]): Promise<Regenerated> {
  const { site } = running;
  const { layout } = site;
  const settings = runningSettingsText(site);
  const isNew = names.includes('postgresql.conf') && !isGeneratedFrom(layout, 'postgresql.conf', settings);
  const refusal = isNew ? await whyInvalid(running, settings) : undefined;
  // A start or another driver may have written the files meanwhile.
  if (site.isClosed || settings !== runningSettingsText(site)) throw new Error('the configuration has changed during its check');
  const texts = { 'postgresql.conf': settings, 'pg_hba.conf': hbaText(site), 'pg_ident.conf': identText(site) };
  const outdated = names.filter(
    (name) => !isGeneratedFrom(layout, name, texts[name]) && (name !== 'postgresql.conf' || refusal === undefined),
  );
  for (const name of outdated) writeGenerated(layout, name, texts[name]);
  if (refusal === undefined) for (const write of [writeBackupSettings, writeStandalone]) write(site);
  return { hasChanged: outdated.length > 0, refusal };
}

/** It does not use `Tools.run`, which ends all other tools of the instance. */
async function whyInvalid({ site, call }: Running, settings: string): Promise<string | undefined> {
  const { layout } = site;
  const file = layout.inOwn('candidate.conf');
  layout.write(file, settings);
  try {
    const options = { ...layout.ids, cwd: '/', env: { LC_MESSAGES: 'C' }, timeout: CHECK_MS };
    const words = ['-C', 'port', '-D', layout.data, '-c', `config_file=${file}`, '-c', 'lc_messages=C'];
    await promisify(execFile)(join(site.tools(call).directory, 'postgres'), words, options);
    return undefined;
  } catch (error) {
    const { code, stderr = '' } = error as { code?: unknown; stderr?: string };
    if (code !== 1) throw error;
    const cause =
      /(?:LOG|FATAL): +(?!skipping)(\S.*)/.exec(stderr)?.[1] ?? new ToolFailure('postgres', stderr, 'exit code 1').message;
    return `PostgreSQL refuses the new settings (${cause.replace(/ in file ".*candidate\.conf" line \d+/, '')})`;
  }
}

export interface FileError {
  readonly text: string;
  /** It is absent for an error that keeps the whole file from being loaded. */
  readonly setting: string | undefined;
  readonly needsRestart: boolean;
}

/** Asks the server what it would not take from the files as they are now. */
export async function fileErrors({ site, server, call }: Running): Promise<readonly FileError[]> {
  const ofRules = (view: string, file: string): string =>
    `union all select current_setting('${file}'), line_number, null, error, null from ${view} where error is not null`;
  const rows = await server.query<Record<'file' | 'line' | 'name' | 'context', string | null> & { error: string }>(
    `select f.sourcefile as file, f.sourceline as line, lower(f.name) as name, error, context
      from pg_file_settings f left join pg_settings s on lower(s.name) = lower(f.name) where error is not null
    ${ofRules('pg_hba_file_rules', 'hba_file')}
    ${majorOf(site.layout.data) >= 15 ? ofRules('pg_ident_file_mappings', 'ident_file') : ''}`,
    call,
  );
  return rows.map(({ file, line, name, error, context }): FileError => {
    // A setting that was removed from the files has no line.
    if (file === null) return { text: error, setting: /["«»]\s?([\w.]+)/.exec(error)?.[1], needsRestart: true };
    if (name === null || context === null)
      return { text: `PostgreSQL cannot load line ${line} of ${file} (${error})`, setting: undefined, needsRestart: false };
    const text = `PostgreSQL refuses the value of ${name} in ${basename(file)}`;
    return { text, setting: name, needsRestart: context === 'postmaster' };
  });
}
