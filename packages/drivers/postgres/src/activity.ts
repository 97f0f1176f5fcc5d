// Reads who is connected to a server, and who waits for whom. It uses a session of its own, so that it never delays a failover.

import { untilFirstLiteral } from '@reknit/databases';
import type { DatabaseActivity, DatabaseSession } from '@reknit/diagnosis/causes';
import type { Call } from '@reknit/model';
import { ANSWER_MS, type LocalServer } from './local-server.js';
import type { Limit, Session } from './session.js';

/** Open transactions come first, the oldest ahead, because one of those is the blocker. */
const ACTIVITY = `with clients as (select * from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid())
  select (select count(*)::int from clients) as used,
    current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0) as "limit",
    (select coalesce(json_agg(json_build_object('id', pid, 'clientPort', client_port, 'state', coalesce(state, 'starting'),
      'client', concat_ws(' ', usename, 'with ' || nullif(application_name, ''), 'from ' || host(client_addr)),
      'stateMs', coalesce(round(1000 * extract(epoch from now() - state_change)), 0),
      'blockedBy', case when wait_event_type = 'Lock' then pg_blocking_pids(pid) else '{}' end,
      'awaitsReplica', wait_event is not distinct from 'SyncRep',
      'statement', coalesce(left(query, 120), ''))), '[]')
      from (select * from clients order by xact_start limit 300) oldest) as sessions,
    (select json_build_object('name', slot_name, 'bytes', pg_current_wal_lsn() - restart_lsn) from pg_replication_slots
      where restart_lsn is not null and not pg_is_in_recovery() order by restart_lsn limit 1) as slot`;

export async function readActivity(server: LocalServer, { signal }: Call): Promise<DatabaseActivity> {
  const time = { signal, withinMs: ANSWER_MS };
  const session = await server.open(time);
  return await activityIn(session, time).finally(() => session.close());
}

export async function activityIn(session: Session, time: Limit): Promise<DatabaseActivity> {
  // A statement that hangs would otherwise keep the place of a WAL sender.
  const text = `set statement_timeout = ${ANSWER_MS}; ${ACTIVITY}`;
  const { used, limit, sessions, slot } = await session.one<{
    used: number;
    limit: number;
    sessions: DatabaseSession[];
    slot: DatabaseActivity['slot'] | null;
  }>(text, time);
  return {
    connections: { used, limit, setting: 'max_connections' },
    ...(slot && { slot }),
    sessions: sessions.map((each) => ({ ...each, statement: untilFirstLiteral(each.statement) })),
  };
}
