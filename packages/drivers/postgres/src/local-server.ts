// The agent's kept connection to its own server, through the server's socket.
import type { Millis } from '@reknit/base';
import { UnsafePath, withPinned } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { admitAgentAsSuperuser } from './access.js';
import { readAccessState } from './access-state.js';
import { readPostmaster, runningPostmaster } from './data-directory.js';
import { knock } from './knock.js';
import type { Layout } from './layout.js';
import { AGENT_USER, SUPERUSER } from './names.js';
import { codeOf, type Limit, NOT_ADMITTED, NoAnswer, Session, until } from './session.js';

export const ANSWER_MS: Millis = 2000;
const RELOAD_MS: Millis = 10_000;
/** The server has no socket yet, has left it behind, or takes no connections in its current state. */
const NOT_UP = ['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE', '57P01', '57P02', '57P03'];

/** The role may not log in, or may not be a WAL sender. */
const REFUSED = [NOT_ADMITTED, '42501'];
const READMIT_EVERY_MS: Millis = 10_000;

export class NotUp extends Error {}

export interface Sender {
  readonly name: string;
  readonly state: string;
  readonly flushed: string | null;
  /** Its place among the synchronous names, by the settings that this WAL sender has loaded. It is 0 for any other. */
  readonly priority: number;
}

export interface Status {
  readonly isStandby: boolean;
  /** When the postmaster started. */
  readonly started: string;
  readonly conninfo: string;
  readonly standbyNames: string;
  readonly received: string | null;
  readonly replayed: string | null;
  /** The wall-clock time of the last commit that it has replayed since its start. */
  readonly committedAt: number | null;
  readonly hasReceiver: boolean;
  readonly receiver: { readonly status: string; readonly host: string; readonly port: number } | null;
  /** What the process that replays WAL waits for. */
  readonly replayWait: string | null;
  readonly senders: readonly Sender[];
}

/** Replay waits for this only after it has used up all WAL, and while no WAL receiver runs. */
export const OUT_OF_WAL = 'RecoveryRetrieveRetryInterval';

const STATUS = `select pg_is_in_recovery() as "isStandby", pg_postmaster_start_time()::text as started,
  current_setting('primary_conninfo') as conninfo, current_setting('synchronous_standby_names') as "standbyNames",
  a."replayWait", a."hasReceiver", pg_last_wal_receive_lsn() as received, pg_last_wal_replay_lsn() as replayed,
  round(1000 * extract(epoch from pg_last_xact_replay_timestamp()))::float8 as "committedAt",
  (select json_build_object('status', status, 'host', sender_host, 'port', sender_port) from pg_stat_wal_receiver) as receiver,
  (select coalesce(json_agg(json_build_object('name', application_name, 'state', w.state, 'flushed', flush_lsn, 'priority', sync_priority)), '[]')
    from pg_stat_get_wal_senders() w, pg_stat_get_activity(w.pid) where w.state <> 'startup' or sync_priority > 0) as senders
  from (select max(wait_event) filter (where backend_type = 'startup') as "replayWait",
    bool_or(backend_type = 'walreceiver') as "hasReceiver" from pg_stat_get_activity(null)) a`;

export class LocalServer {
  readonly #layout: Layout;
  #session: Promise<Session> | undefined;
  #readmittedAt = Number.NEGATIVE_INFINITY;

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  /** The statement must be idempotent, because it is repeated if the kept connection has ended. @throws NotUp */
  async query<Row>(text: string, call: Call, withinMs: Millis = ANSWER_MS): Promise<readonly Row[]> {
    const limit = { signal: call.signal, withinMs };
    for (let isRepeat = false; ; isRepeat = true) {
      const session = await this.#kept(limit);
      try {
        return await session.query<Row>(text, limit);
      } catch (error) {
        if (!isDisconnection(error)) throw error;
        session.close();
        if (isRepeat) throw new NotUp('PostgreSQL has closed the connection');
      }
    }
  }

  /** Returns undefined while it takes no connections. */
  async statusIfUp(call: Call, withinMs: Millis = ANSWER_MS): Promise<Status | undefined> {
    try {
      return (await this.query<Status>(STATUS, call, withinMs))[0];
    } catch (error) {
      if (error instanceof NotUp) return undefined;
      throw error;
    }
  }

  /** Opens a further session, which the caller closes. @throws NotUp */
  async open(limit: Limit, database: string = 'postgres'): Promise<Session> {
    const postmaster = readPostmaster(this.#layout);
    // Each refused connection would leave a line in the log.
    if (postmaster?.isReady !== true) throw new NotUp('PostgreSQL takes no connections yet');
    try {
      const login = { port: postmaster.port, database, as: 'wal-sender' } as const;
      return await this.#asAgent(
        (user) => this.#atSocket(login.port, (host) => Session.open({ ...login, user, host }, limit)),
        limit,
      );
    } catch (cause) {
      throw isDisconnection(cause) ? new NotUp('PostgreSQL takes no connections now', { cause }) : cause;
    }
  }

  /** Resolves once every process of the server has been sent the signal. Each loads the files when it next looks. */
  async reload(call: Call): Promise<void> {
    const layout = this.#layout;
    const socketName = (): string => `.s.PGSQL.${runningPostmaster(layout)?.port}`;
    // A process that has just started is no postmaster yet, and the lock file and the socket may be those of a killed one.
    await until(() => fs.existsSync(layout.inOwn(socketName())), { signal: call.signal, withinMs: ANSWER_MS });
    const postmaster = runningPostmaster(layout);
    if (postmaster === undefined) throw new NotUp('PostgreSQL does not run');
    process.kill(postmaster.pid, 'SIGHUP');
    // The postmaster may accept one connection before it looks at its signals, but not two.
    for (const _ of [1, 2]) await this.#atSocket(postmaster.port, (path) => knock({ path }, AbortSignal.timeout(RELOAD_MS)));
  }

  close(): void {
    this.#session?.then((session) => session.close()).catch(() => undefined);
    this.#session = undefined;
  }

  #kept(limit: Limit): Promise<Session> {
    const reopen = (): Promise<Session> => this.open(limit);
    this.#session = this.#session?.then((session) => (session.isClosed ? reopen() : session), reopen) ?? reopen();
    return this.#session;
  }

  /** Data of version 0.2 lack the agent's role, and so may a copy that a rewind or a restore has taken back. */
  async #asAgent(logIn: (user: string) => Promise<Session>, { signal }: Limit): Promise<Session> {
    try {
      return await logIn(readAccessState(this.#layout).lacksAgentRole ? SUPERUSER : AGENT_USER);
    } catch (error) {
      if (!REFUSED.includes(codeOf(error) ?? '') || performance.now() - this.#readmittedAt < READMIT_EVERY_MS) throw error;
    }
    this.#readmittedAt = performance.now();
    admitAgentAsSuperuser(this.#layout);
    await this.reload({ signal, onProgress: () => undefined });
    return await logIn(SUPERUSER).catch(() => logIn(AGENT_USER));
  }

  /** A link must not lead the agent to another user's server, which would admit it as root. The pinned path is also short enough. */
  #atSocket<Result>(port: number, use: (socket: string) => Promise<Result>): Promise<Result> {
    return withPinned(this.#layout.inOwn(`.s.PGSQL.${port}`), { to: 'write' }, ({ path, realPath, stats }) => {
      if (stats.uid !== this.#layout.uid)
        throw new UnsafePath(`${realPath} is not a socket of the server's user: restart the instance`);
      return use(path);
    });
  }
}

/** pg reports a closed connection without a code. */
export const isDisconnection = (error: unknown): boolean =>
  !(error instanceof NoAnswer) && NOT_UP.includes(codeOf(error) ?? 'ECONNRESET');
