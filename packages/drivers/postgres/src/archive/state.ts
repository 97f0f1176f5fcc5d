// What a server says about its archiver.
import type { Millis } from '@reknit/base';
import type { Inspected } from '../check.js';
import { ARCHIVE_SLOT } from '../names.js';
import { READ_LEDGER } from './ledger.js';

export interface ArchiveState {
  readonly mode: 'off' | 'on' | 'always';
  readonly command: string;
  readonly dataset: string;
  readonly segmentBytes: number;
  readonly ledger: string | null;
  readonly slot: { readonly lsn: string | null } | null;
  /** The files in pg_wal, and those of them that wait for the archiver. */
  readonly files: readonly string[];
  readonly queued: readonly string[];
  readonly successes: number;
  readonly failures: number;
  readonly lastArchived: string | null;
  /** The file of the last attempt, if that has failed. */
  readonly failing: string | null;
  /** For how long files have waited without any of them being archived. */
  readonly stalledMs: number;
}

const STATE = `select mode, current_setting('archive_command') as command, ${READ_LEDGER} as ledger,
  (select system_identifier::text from pg_control_system()) as dataset,
  pg_size_bytes(current_setting('wal_segment_size'))::int as "segmentBytes",
  (select json_build_object('lsn', case when wal_status <> 'lost' then restart_lsn end) from pg_replication_slots where slot_name = '${ARCHIVE_SLOT}') as slot,
  array(select pg_ls_dir('pg_wal') where mode <> 'off') as files, coalesce(queued, '{}') as queued,
  archived_count::float8 as successes, failed_count::float8 as failures, last_archived_wal as "lastArchived",
  case when last_failed_time > coalesce(last_archived_time, '-infinity') and last_failed_wal = any (queued) then last_failed_wal end as failing,
  (1000 * extract(epoch from now() - greatest(coalesce(since, now()), last_archived_time)))::float8 as "stalledMs"
  from current_setting('archive_mode') mode, pg_stat_archiver,
    lateral (select array_agg(left(name, -6) order by name collate "C") as queued, min(modification) as since
      from pg_ls_archive_statusdir() where mode <> 'off' and name like '%.ready') queue`;

export async function readArchiveState(
  { server, call }: Pick<Inspected, 'server' | 'call'>,
  withinMs?: Millis,
): Promise<ArchiveState> {
  const state = (await server.query<ArchiveState>(STATE, call, withinMs))[0]!;
  // SQL has no unsigned numbers.
  return { ...state, dataset: `${BigInt.asUintN(64, BigInt(state.dataset))}` };
}
