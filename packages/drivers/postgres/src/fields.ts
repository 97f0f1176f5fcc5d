// The fields of `driver: postgres`, and the server settings that Reknit keeps to itself.

import { ownValue } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import type { ComponentKind } from '@reknit/kinds';
import * as v from 'valibot';
import { DATABASES, type DatabasesField } from './database-fields.js';

export interface PostgresSettings {
  readonly data: string;
  readonly bin?: string | undefined;
  readonly settings?: Readonly<Record<string, string | number | boolean>> | undefined;
  readonly hba?: readonly string[] | undefined;
  readonly databases?: DatabasesField | undefined;
  /** The name of a copy whose subscriptions and scheduled jobs may run, or false for none at all (held-jobs.ts). */
  readonly runJobs?: string | false | undefined;
  readonly backup?: DatabaseBackupSettings | undefined;
}

/** The guarantees of a failover rest on these values. */
export const FIXED: Readonly<Record<string, string>> = {
  fsync: 'on',
  full_page_writes: 'on',
  wal_log_hints: 'on',
  hot_standby: 'on',
  // A server that restarted by itself would come back as a primary, and would hide a full disk.
  restart_after_crash: 'off',
  // A detached replica must not receive WAL from an archive either.
  restore_command: '',
  recovery_min_apply_delay: '0',
  recovery_target_timeline: 'latest',
  update_process_title: 'on',
};

const OWNED =
  /^(port|data_directory|(config|hba|ident|external_pid)_file|cluster_name|include(_dir|_if_exists)?|primary_(conninfo|slot_name)|synchronous_standby_names|promote_trigger_file|recovery_target.*)$/;

/** Each has the values that keep the guarantees, and the words for them. */
const LIMITED: Readonly<Record<string, readonly [RegExp, string]>> = {
  synchronous_commit: [/^(on|true|yes|1|remote_apply)$/i, 'on or remote_apply, because a failover could lose commits otherwise'],
  wal_level: [/^(replica|logical)$/i, 'replica or logical, because replicas need that WAL'],
  max_slot_wal_keep_size: [/^\d/, 'a size such as 10GB, because an absent replica would fill the disk otherwise'],
  max_wal_senders: [/^[1-9]\d+$/, '10 or more, because replicas, clones and agents connect as WAL senders'],
  max_replication_slots: [/^[1-9]\d+$/, '10 or more, because replicas and clones need slots'],
};

/** Returns why a server may not run with this setting. */
export function whyRefused(name: string, value: string): string | undefined {
  const key = name.toLowerCase();
  if (!/^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)*$/.test(key)) return 'expected the name of a setting, such as max_connections';
  if (key === 'port') return 'Reknit sets it: write  ports:  instead';
  if (Object.hasOwn(FIXED, key) || OWNED.test(key)) return 'Reknit sets it, because failover depends on it: remove it';
  const [pattern, expected] = ownValue(LIMITED, key) ?? [/^\P{Cc}*$/u, 'one line of text'];
  return pattern.test(value) && !/\p{Cc}/u.test(value) ? undefined : `expected ${expected}`;
}

const line = (expected: string): v.GenericSchema<string> =>
  v.pipe(v.string(`expected ${expected}`), v.regex(/^\P{Cc}+$/u, `expected ${expected}`));

const ALWAYS_READ_ONLY = 'no write could be verified with it: remove it, or set it for one role or database';

const settings = v.pipe(
  v.custom<Record<string, unknown>>((given) => given?.constructor === Object, 'expected a map such as { max_connections: 200 }'),
  v.record(v.string(), v.union([v.string(), v.number(), v.boolean()], 'expected a text, a number, true or false')),
  v.rawCheck(({ dataset, addIssue }) => {
    if (!dataset.typed) return;
    for (const [key, value] of Object.entries(dataset.value)) {
      const message = /^default_transaction_read_only$/i.test(key) ? ALWAYS_READ_ONLY : whyRefused(key, `${value}`);
      if (message !== undefined)
        addIssue({ message, path: [{ type: 'object', origin: 'value', input: dataset.value, key, value }] });
    }
  }),
);

const HBA_LINE = 'a line of pg_hba.conf, such as  host all all 10.0.0.0/8 scram-sha-256';

const NAME_OF_COPY = 'expected false, or the name that  reknit status  shows for a copy, such as copy-3fa9c1d2';

export const FIELDS: ComponentKind<Omit<PostgresSettings, 'backup'>>['fields'] = {
  data: v.pipe(
    line('the data directory, such as /var/lib/db'),
    v.transform((path) => path.replace(/(?<!\/)\/+$/, '')),
    v.regex(/(^|\/)(?!\.\.?$)[^/]+$/, 'expected a directory of its own, such as /var/lib/db'),
  ),
  bin: v.optional(line('the directory that holds postgres and initdb')),
  settings: v.optional(settings),
  databases: v.optional(DATABASES),
  runJobs: v.optional(v.union([v.literal(false), v.pipe(v.string(), v.regex(/^copy-[0-9a-f]{8}$/, NAME_OF_COPY))], NAME_OF_COPY)),
  hba: v.optional(
    v.array(
      v.pipe(line(HBA_LINE), v.regex(/^(local|host[a-z]*)(\s+\S+){2}\s+\S.*(?<!\\)$/, `expected ${HBA_LINE}`)),
      'expected a list of lines of pg_hba.conf',
    ),
  ),
};
