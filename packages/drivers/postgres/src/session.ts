// One connection to a server. Every statement has a time limit, after which the connection is closed.
import { Socket } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import { type Millis, pollFor } from '@reknit/base';
import { loadClient } from '@reknit/databases';
import { answerTimeout, type TlsOptions } from '@reknit/linux';
import type { Call } from '@reknit/model';
import type Client from 'pg/lib/client.js';
import { AGENT_USER, REPLICATION_USER } from './names.js';

export interface SessionOptions {
  /** An address, or the path of a socket. */
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly database?: string;
  readonly password?: string;
  readonly isEncrypted?: boolean;
  /** It takes the place of `isEncrypted`, which accepts any certificate. */
  readonly tls?: TlsOptions;
  /**
   * A WAL sender does not count against max_connections. It takes SQL too, but no parameters. A guest has few privileges on a
   * server that Reknit does not manage, and sees the settings that its clients get.
   */
  readonly as: 'wal-sender' | 'client' | 'guest';
  readonly name?: string;
  /** The session gets default_transaction_read_only as a client would. */
  readonly keepsReadOnly?: boolean;
}

export interface Limit {
  readonly signal: Call['signal'];
  readonly withinMs: Millis;
}

/** These override what the server or the role is set to. Only a statement that asks for it waits for a replica. */
const OPTIONS = [
  'synchronous_commit=local',
  'search_path=pg_catalog',
  'statement_timeout=0',
  'default_transaction_isolation=read\\ committed',
];
/** A statement that waits for a lock on the catalogue fails before the probe's default timeout. */
const GUEST_OPTIONS = ['search_path=pg_catalog', 'statement_timeout=3000'];
/** Only a superuser may set these. Without them, the agent's two questions a second could fill the log. */
export const QUIET: readonly string[] = [
  'log_statement=none',
  'log_min_duration_statement=-1',
  'log_duration=off',
  'log_replication_commands=off',
];

/** The signal of a call lives long and has no way to remove a listener, so it is polled. */
const ABORT_POLL_MS: Millis = 50;

export const NOT_ADMITTED = '28000';
export const WRONG_PASSWORD = '28P01';

export class NoAnswer extends Error {}

/** pg would append a name of its own to the path. */
function socketTo(path: string): Socket {
  const socket = new Socket();
  const connect = socket.connect.bind(socket);
  return Object.assign(socket, { connect: () => connect(path) });
}

/** pg replaces the name that a certificate must have by that of the host. */
const expecting = (name: string) => (_host: string, certificate: PeerCertificate) =>
  process.getBuiltinModule('node:tls').checkServerIdentity(name, certificate);

export class Session {
  readonly #client: Client;
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  private constructor(client: Client) {
    this.#client = client;
    for (const event of ['error', 'end'] as const) client.on(event, () => (this.#isClosed = true));
  }

  static async open(
    { as, name = 'reknit', password, isEncrypted, tls, keepsReadOnly, ...to }: SessionOptions,
    limit: Limit,
  ): Promise<Session> {
    const PgClient = await loadClient('PostgreSQL', async () => (await import('pg/lib/client.js')).default);
    const options = [
      ...OPTIONS,
      ...(keepsReadOnly === true ? [] : ['default_transaction_read_only=off']),
      ...(to.user === REPLICATION_USER ? [] : QUIET),
      ...(to.user === AGENT_USER ? ['role=none'] : []),
    ];
    const client = new PgClient({
      database: 'postgres',
      ...to,
      ...(to.host.startsWith('/') && { stream: socketTo(to.host) }),
      // Every option is given, because pg would take a missing one from the agent's environment.
      password: () =>
        password ??
        Promise.reject(Object.assign(new Error(`pg_hba.conf asks ${to.user} for a password`), { code: NOT_ADMITTED })),
      ssl: tls
        ? { ...tls, ...(tls.servername && { checkServerIdentity: expecting(tls.servername) }) }
        : isEncrypted === true && { rejectUnauthorized: false },
      sslnegotiation: 'postgres',
      replication: as === 'wal-sender' ? 'database' : 'false',
      application_name: name,
      options: (as === 'guest' ? GUEST_OPTIONS : options).map((option) => `-c ${option}`).join(' '),
    });
    const session = new Session(client);
    await session.#limited(client.connect(), limit).catch((error: unknown) => {
      session.#destroy();
      throw error;
    });
    return session;
  }

  get pid(): number {
    return this.#client.processID;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Returns the rows of the last statement. */
  async query<Row>(text: string, limit: Limit): Promise<readonly Row[]> {
    const answer = this.#queue.then(() => this.#client.query(text));
    this.#queue = answer.catch(() => undefined);
    return ([await this.#limited(answer, limit)].flat().at(-1)?.rows ?? []) as Row[];
  }

  async one<Row>(text: string, limit: Limit): Promise<Row> {
    const [row] = await this.query<Row>(text, limit);
    if (row === undefined) throw new Error('PostgreSQL returned no row');
    return row;
  }

  close(): void {
    this.#isClosed = true;
    this.#client.end().catch(() => undefined);
    // A frozen server would never close its side.
    setImmediate(() => this.#destroy());
  }

  #destroy(): void {
    this.#isClosed = true;
    this.#client.connection.stream.destroy();
  }

  #limited<Result>(work: Promise<Result>, { signal, withinMs }: Limit): Promise<Result> {
    return new Promise((resolve, reject) => {
      const giveUp = (why: string): void => {
        stopWaiting();
        reject(new NoAnswer(why));
        this.#destroy();
      };
      const timer = answerTimeout(withinMs, () => giveUp(`PostgreSQL did not answer within ${withinMs} ms`));
      const poll = setInterval(() => signal.aborted && giveUp('the call was cancelled'), ABORT_POLL_MS);
      const stopWaiting = (): void => {
        timer.cancel();
        clearInterval(poll);
      };
      work.finally(stopWaiting).then(resolve, reject);
    });
  }
}

export const codeOf = (error: unknown): string | undefined => (error as { code?: string } | undefined)?.code;

const POLL_MS_MAX: Millis = 50;

/** Asks again and again, at first quickly. @returns whether the answer became true in time */
export async function until(isTrue: () => boolean | Promise<boolean>, { signal, withinMs }: Limit): Promise<boolean> {
  const deadline = performance.now() + withinMs;
  const found = await pollFor(isTrue, {
    pause: (looks) => new Promise((resolve) => setTimeout(resolve, Math.min(looks, POLL_MS_MAX))),
    isOver: () => signal.aborted || performance.now() > deadline,
  });
  return found === true;
}
