// The questions of a probe to PostgreSQL.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { activityIn, PostgresSession } from '@reknit/postgres';
import type { Access, LoginClient, LoginFailure, LoginSession, ServerState } from './contract.js';
import { ReplayLag } from './replay-lag.js';

/** The prober bounds how many sessions wait, so this only ends one that is forgotten. */
const WAIT_MS_MAX: Millis = 3_600_000;
const LIMIT = { signal: { aborted: false, addEventListener: () => undefined }, withinMs: WAIT_MS_MAX };

const MAY_SEE = "pg_has_role('pg_read_all_stats', 'usage') and pg_has_role('pg_read_all_settings', 'usage')";

/** Any user may run this. Without pg_monitor some of its values are null. */
const STATE = `select pg_is_in_recovery() as "isReplica", ${MAY_SEE} as "maySee", quote_ident(current_user) as "user",
  current_setting('default_transaction_read_only')::bool as "isReadOnly",
  current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') not in ('local', 'off')
    and not exists (select from pg_stat_replication where sync_state in ('sync', 'quorum')) as "lacksSynchronous",
  (select count(*)::int from pg_stat_replication where state in ('streaming', 'catchup')) as replicas,
  exists (select from pg_settings where name = 'primary_conninfo' and setting <> '')
    and not exists (select from pg_stat_wal_receiver where status = 'streaming') as "isDetached",
  case when pg_is_in_recovery() then pg_is_wal_replay_paused() end as "isPaused",
  (pg_last_wal_receive_lsn() - '0/0')::float8 as received, (pg_last_wal_replay_lsn() - '0/0')::float8 as replayed,
  (select setting::float8 from pg_settings where name = 'recovery_min_apply_delay') as "delayMs",
  (select min(subname::text) from pg_subscription s where subenabled and not pg_is_in_recovery()
    and not exists (select from pg_stat_subscription w where w.subid = s.oid and w.pid is not null)) as subscription`;

interface Row extends Readonly<Record<'isReplica' | 'maySee' | 'isReadOnly' | 'lacksSynchronous' | 'isDetached', boolean>> {
  readonly user: string;
  readonly replicas: number;
  readonly isPaused: boolean | null;
  readonly received: number | null;
  readonly replayed: number | null;
  readonly delayMs: number | null;
  readonly subscription: string | null;
}

function refusalIn({ isReplica, isReadOnly, lacksSynchronous, maySee }: Row): ServerState['refusal'] {
  if (isReplica) return say('login.is-replica');
  if (isReadOnly) return say('login.read-only', { setting: 'default_transaction_read_only' });
  return lacksSynchronous && maySee ? say('login.no-synchronous') : undefined;
}

function interruptionIn({ isReplica, isPaused, isDetached, subscription }: Row): ServerState['interruption'] {
  if (isPaused) return { reason: say('login.replay-paused'), isOnRequest: true };
  if (isReplica && isDetached) return { reason: say('login.no-source'), isOnRequest: false };
  return subscription === null ? undefined : { reason: say('login.subscription', { name: subscription }), isOnRequest: false };
}

export class PostgresClient implements LoginClient {
  readonly server = 'PostgreSQL';
  readonly limitSetting = 'max_connections';
  readonly #lag: ReplayLag = new ReplayLag();

  async open({ to, user, password, database = 'postgres', tls }: Access): Promise<LoginSession> {
    const place = 'path' in to ? { host: to.path, port: 0 } : to;
    const login = { user, database, ...(password && { password }), ...(tls && { tls }) };
    const session = await PostgresSession.open({ ...place, ...login, as: 'guest', name: 'reknit-probe' }, LIMIT);
    return {
      state: async () => this.#stateIn(await session.one<Row>(STATE, LIMIT)),
      async activity() {
        const { maySee } = await session.one<Pick<Row, 'maySee'>>(`select ${MAY_SEE} as "maySee"`, LIMIT);
        return maySee ? await activityIn(session, LIMIT) : undefined;
      },
      close: () => session.close(),
    };
  }

  failureOf(error: unknown): LoginFailure | undefined {
    const { code = '', message = '', detail = '', severity } = Object(error) as Record<string, string | undefined>;
    if (/^(?:28|3D|42501)/.test(code)) return 'denied';
    if (severity === undefined) return message.startsWith('Connection terminated') ? 'closed' : undefined;
    // A role or a database may have a limit of its own, while the server has room.
    if (code === '53300') return /for (?:role|database) "/.test(message) ? 'busy' : 'full';
    // A standby without hot_standby says for ever that it accepts nobody yet.
    return /^57P0[1-3]$/.test(code) && !/hot.standby/i.test(detail) ? 'starting' : 'busy';
  }

  #stateIn(row: Row): ServerState {
    const { isReplica, maySee, received, replayed, delayMs } = row;
    const lagMs = this.#lag.note(isReplica ? (received ?? 0) : 0, replayed ?? 0, performance.now());
    return {
      ...{ isReplica, refusal: refusalIn(row), isReadOnly: isReplica || row.isReadOnly, interruption: interruptionIn(row) },
      lagMs: lagMs - (delayMs ?? 0),
      ...(maySee ? { replicas: row.replicas } : { missingGrant: `GRANT pg_monitor TO ${row.user}` }),
    };
  }
}
