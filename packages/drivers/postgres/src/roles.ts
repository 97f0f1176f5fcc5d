// The statements that make Reknit's two roles. Each is one line, as single-user mode requires, and may be repeated.
import { AGENT_USER, REPLICATION_USER, sqlText } from './names.js';
import { QUIET } from './session.js';

/** pg_rewind calls these. They reach only the data and the log, and a base backup gives the data to this role anyway. */
const REWIND_FUNCTIONS = [
  'pg_ls_dir(text, boolean, boolean)',
  'pg_stat_file(text, boolean)',
  'pg_read_binary_file(text)',
  'pg_read_binary_file(text, bigint, bigint, boolean)',
].map((signature) => `pg_catalog.${signature}`);

/** Before this version only a superuser may run CHECKPOINT, but the start of a backup makes one too. */
const CHECKPOINT_ROLE_SINCE = 15;

export const checkpointStatement = (major: number): string =>
  major >= CHECKPOINT_ROLE_SINCE ? 'checkpoint' : "select pg_start_backup('reknit rewind', true, false)";

export const ensureRole = (user: string): string =>
  `do $$ begin if to_regrole(${sqlText(user)}) is null then create role ${user}; end if; end $$`;

export const replicationGrants = (major: number): readonly string[] => [
  // Replicas ask which WAL the primary still has, and how large a clone will be.
  `grant pg_monitor to ${REPLICATION_USER}`,
  // The pg_rewind of version 13 makes a temporary table.
  `grant connect${major === 13 ? ', temporary' : ''} on database postgres to ${REPLICATION_USER}`,
  `grant ${major >= CHECKPOINT_ROLE_SINCE ? 'pg_checkpoint' : 'execute on function pg_start_backup'} to ${REPLICATION_USER}`,
  `grant execute on function ${REWIND_FUNCTIONS.join(', ')} to ${REPLICATION_USER}`,
  ...QUIET.map((setting) => `alter role ${REPLICATION_USER} in database postgres set ${setting}`),
];

/** An SQL condition. It is null without the role. */
export const HAS_GRANTS: string = REWIND_FUNCTIONS.map(
  (signature) => `has_function_privilege(to_regrole('${REPLICATION_USER}')::oid, '${signature}', 'execute')`,
).join(' and ');

export const AGENT_ROLE: readonly string[] = [
  ensureRole(AGENT_USER),
  `alter role ${AGENT_USER} login superuser replication password null`,
  // A role with a privilege cannot be dropped by mistake.
  `grant connect on database postgres to ${AGENT_USER}`,
];

/** Version 0.2 verified writes in this table. What is locked, or has dependants, stays. */
export const DROP_OLD_TABLE: readonly string[] = [
  "set local lock_timeout = '100ms'",
  'do $$ begin drop table reknit.write_check; drop schema reknit; exception when others then null; end $$',
];
