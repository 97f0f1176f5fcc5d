// Commits a transaction through the clients' address, and finds it in this instance.
//
// The transaction writes only a message into the WAL. It needs a transaction id, a flush and the synchronous replicas like any other,
// but it leaves no dead row, takes no lock, and is in no publication. Its session is kept, so that log_connections stays quiet, and it
// is a WAL sender's, which takes no connection from the clients.
import { isDeepStrictEqual } from 'node:util';
import { type Millis, messageOf } from '@reknit/base';
import type { Call, Peer } from '@reknit/model';
import { isDisconnection, LocalServer } from './local-server.js';
import { REPLICATION_USER, sqlText } from './names.js';
import { openRemote } from './remote.js';
import { codeOf, NoAnswer, type Session } from './session.js';
import type { Site } from './site.js';

type Address = Pick<Peer, 'address' | 'port'>;

const COMMIT_MS: Millis = 5000;
const WRAPAROUND = '54000';
const NAME = 'reknit write check';
const OWN_SESSIONS = `from pg_stat_activity where application_name = '${NAME}' and usename = '${REPLICATION_USER}'`;

/** One read-only database among others is the user's choice, and `postgres` counts only if there is no other. */
const FACTS = `select pg_is_in_recovery() as "isStandby",
  coalesce(bool_and(read_only) filter (where datname <> 'postgres'), bool_and(read_only)) as "isReadOnly"
  from (select datname, coalesce(
      (select split_part(entry, '=', 2)::bool from pg_db_role_setting, unnest(setconfig) entry where setrole = 0
        and setdatabase in (d.oid, 0) and starts_with(entry, 'default_transaction_read_only=') order by setdatabase desc limit 1),
      (select setting::bool and source = 'configuration file' from pg_settings where name = 'default_transaction_read_only')
    ) as read_only from pg_database d where datallowconn and not datistemplate) databases`;

const WRITE = `set transaction read write; set synchronous_commit = on;
  select pg_current_xact_id()::text as id, pg_logical_emit_message(true, 'reknit', '')`;

export class WriteCheck {
  readonly #site: Site;
  /** It is connected only while a new session or a failure is examined. */
  readonly #server: LocalServer;
  #kept: { readonly where: string; readonly session: Session } | undefined;

  constructor(site: Site) {
    this.#site = site;
    this.#server = new LocalServer(site.layout);
  }

  async verify(through: Address, call: Call): Promise<void> {
    const where = `${through.address}:${through.port}`;
    const kept = this.#kept?.where === where && !this.#kept.session.isClosed ? this.#kept.session : undefined;
    try {
      await this.#write(kept ?? (await this.#connect(through, where, call)), where, call);
    } catch (error) {
      this.close();
      if (error instanceof WriteFailure || kept === undefined || !isDisconnection(error)) throw error;
      await this.verify(through, call);
    } finally {
      this.#server.close();
      if (this.#site.isClosed) this.close();
    }
  }

  close(): void {
    this.#kept?.session.close();
    this.#kept = undefined;
  }

  async #connect(through: Address, where: string, call: Call): Promise<Session> {
    this.close();
    // A session that waits for a replica does not notice that its client is gone.
    await this.#server.query(`select pg_terminate_backend(pid) ${OWN_SESSIONS} and state = 'active'`, call);
    // One that waits for the disk cannot be ended, and more of them would leave no WAL sender for the replicas.
    const [, stuck] = await this.#waits(call);
    if (stuck !== undefined) throw new WriteFailure(slowCommit(stuck));
    const login = { user: REPLICATION_USER, as: 'wal-sender', name: NAME, keepsReadOnly: true, call } as const;
    const session = await openRemote(this.#site, { address: through.address, port: through.port }, login);
    this.#kept = { where, session };
    const identity = `select current_setting('cluster_name') as name, extract(epoch from pg_postmaster_start_time())::text as started`;
    const [own] = await this.#server.query(identity, call);
    const reached = await session.one<{ name: string }>(identity, { signal: call.signal, withinMs: COMMIT_MS });
    if (!isDeepStrictEqual(own, reached)) throw new WriteFailure(`${where} leads to ${reached.name || 'another server'}`);
    return session;
  }

  async #write(session: Session, where: string, call: Call): Promise<void> {
    const limit = { signal: call.signal, withinMs: COMMIT_MS };
    const facts = await session.one<{ isStandby: boolean; isReadOnly: boolean }>(FACTS, limit);
    if (facts.isStandby) throw new WriteFailure('the server is a read-only standby');
    if (facts.isReadOnly)
      throw new WriteFailure(
        'clients get read-only transactions: reset default_transaction_read_only in ALTER SYSTEM, ALTER DATABASE or postgresql.conf',
      );
    const { id } = await session.one<{ id: string }>(WRITE, limit).catch(async (error: unknown) => {
      throw await this.#explain(error, call);
    });
    const found = await session.query(`select where pg_xact_status(${sqlText(id)}) = 'committed'`, limit);
    if (found.length === 0) throw new WriteFailure(`a commit through ${where} cannot be read back`);
  }

  async #explain(error: unknown, call: Call): Promise<unknown> {
    if (codeOf(error) === WRAPAROUND)
      return new WriteFailure(`${messageOf(error)}: end old prepared transactions, drop unused slots, and VACUUM that database`);
    if (!(error instanceof NoAnswer) || call.signal.aborted) return error;
    const [event] = await this.#waits(call).catch(() => []);
    return new WriteFailure(slowCommit(event));
  }

  async #waits(call: Call): Promise<readonly string[]> {
    const waiting = `select wait_event as event ${OWN_SESSIONS} and state = 'active' and wait_event is not null`;
    return (await this.#server.query<{ event: string }>(waiting, call)).map(({ event }) => event);
  }
}

/** A new connection would not help. */
class WriteFailure extends Error {}

function slowCommit(event: string | undefined): string {
  const what = `a commit has not completed within ${COMMIT_MS} ms`;
  if (event === 'SyncRep') return `${what}, because it waits for a synchronous replica: check the replicas`;
  return `${what}${event === undefined ? '' : `, and waits for ${event}`}: check the disk and the load of the server`;
}
