// The questions of a probe to MySQL and MariaDB. Which of the two it is, the server says itself.
import { connect } from 'node:net';
import { messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { loadClient, untilFirstLiteral } from '@reknit/databases';
import type { DatabaseActivity, DatabaseSession } from '@reknit/diagnosis/causes';
import type { Access, LoginClient, LoginFailure, LoginSession, ServerState } from './contract.js';

type Row = Readonly<Record<string, string | number | null | undefined>>;
type Query = (text: string) => Promise<readonly Row[]>;

const [ER_PARSE_ERROR, ER_SERVER_SHUTDOWN] = [1064, 1053];
/** Access is denied to a table, or for lack of a global privilege. */
const NO_PRIVILEGE: readonly unknown[] = [1142, 1143, 1227];
/** These refuse the user, its password, its database or its host, or a login without TLS. */
const DENIED: readonly unknown[] = [1044, 1045, 1049, 1129, 1130, 1698, 1820, 1862, 3118, 3159, 3955, 4150, 4151];
/** This ends a connection whose host is gone, within about ten seconds more. */
const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 1000, noDelay: true };

const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|::1)$/;

const numberOf = (error: unknown): unknown => Object(error).errno;

const VARIABLES = `show global variables where Variable_name in
  ('version', 'read_only', 'super_read_only', 'innodb_read_only', 'max_connections')`;
const STATUS = "show global status where Variable_name in ('wsrep_ready', 'wsrep_provider_name', 'Threads_connected')";
/** Without PROCESS the list of processes is merely short, while this fails. */
const NEEDS_PROCESS = 'select 1 from information_schema.innodb_metrics limit 1';
const REPLICAS = "select count(*) as count from information_schema.processlist where command like 'Binlog Dump%'";
/** Open transactions come first, the oldest ahead, because one of those is the blocker. */
const SESSIONS = `select p.id as id, p.user as user, p.host as host, p.command as command, p.time as time, p.state as state,
    left(p.info, 120) as info, t.trx_state as trx
  from information_schema.processlist p left join information_schema.innodb_trx t on t.trx_mysql_thread_id = p.id
  where p.id <> connection_id() and p.user not in ('system user', 'event_scheduler') and p.command not like 'Binlog Dump%'
  order by t.trx_started is null, t.trx_started, p.time desc limit 300`;

const ofThreads = (
  pairs: string,
): string => `select distinct w.processlist_id as waiter, h.processlist_id as holder from (${pairs}) x
  join performance_schema.threads w on w.thread_id = x.waiter join performance_schema.threads h on h.thread_id = x.holder limit 2000`;

/** Each version has only some of these tables, and MariaDB fills the last one only if it is set up to. */
const LOCK_WAITS: readonly string[] = [
  `select distinct w.trx_mysql_thread_id as waiter, h.trx_mysql_thread_id as holder from information_schema.innodb_lock_waits x
    join information_schema.innodb_trx w on w.trx_id = x.requesting_trx_id
    join information_schema.innodb_trx h on h.trx_id = x.blocking_trx_id limit 2000`,
  ofThreads('select requesting_thread_id as waiter, blocking_thread_id as holder from performance_schema.data_lock_waits'),
  ofThreads(`select w.owner_thread_id as waiter, h.owner_thread_id as holder from performance_schema.metadata_locks w
    join performance_schema.metadata_locks h on h.object_type = w.object_type and h.object_schema <=> w.object_schema
      and h.object_name <=> w.object_name and h.owner_thread_id <> w.owner_thread_id
    where w.lock_status = 'PENDING' and h.lock_status = 'GRANTED'`),
];

async function valuesOf(query: Query): Promise<Row> {
  const rows = [...(await query(VARIABLES)), ...(await query(STATUS))];
  return Object.fromEntries(rows.map(({ Variable_name: name, Value: value }) => [name, value]));
}

const ifAllowed = (rows: Promise<readonly Row[]>): Promise<readonly Row[] | undefined> =>
  rows.catch((error: unknown) => (NO_PRIVILEGE.includes(numberOf(error)) ? undefined : Promise.reject(error)));

/** Returns one row for each source, with the names that MySQL has given the columns since 8.0.22. */
async function sourcesOf(query: Query, isMariadb: boolean): Promise<readonly Row[]> {
  const rows = await query(isMariadb ? 'show all slaves status' : 'show replica status').catch((error: unknown) =>
    numberOf(error) === ER_PARSE_ERROR ? query('show slave status') : Promise.reject(error),
  );
  const renamed = (name: string): string => name.replace('Slave', 'Replica').replace('Master', 'Source');
  return rows.map((row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [renamed(name), value])));
}

function interruptionOf(source: Row): NonNullable<ServerState['interruption']> | undefined {
  const stopped = (['SQL', 'IO'] as const).filter((thread) => source[`Replica_${thread}_Running`] !== 'Yes');
  const failed = stopped.find((thread) => Number(source[`Last_${thread}_Errno`]) > 0);
  if (failed !== undefined) {
    // The rest of the message quotes the data. The apostrophe of "Can't" begins no quote.
    const error = String(source[`Last_${failed}_Error`])
      .replace(/(?!(?<=n)'t )['"][\s\S]*/, '…')
      .slice(0, 160);
    const values = { thread: failed, number: Number(source[`Last_${failed}_Errno`]), error };
    return { reason: say('login.thread-failed', values), isOnRequest: false };
  }
  if (stopped.length === 0) return undefined;
  const isOnRequest = stopped.some((thread) => source[`Replica_${thread}_Running`] === 'No');
  return { reason: say(isOnRequest ? 'login.thread-stopped' : 'login.no-source'), isOnRequest };
}

async function readState(query: Query): Promise<ServerState> {
  const values = await valuesOf(query);
  const isMariadb = String(values.version).includes('MariaDB');
  const sources = await ifAllowed(sourcesOf(query, isMariadb));
  const [replicas] = (await ifAllowed(query(NEEDS_PROCESS))) === undefined ? [] : await query(REPLICAS);
  const setting = ['innodb_read_only', 'super_read_only', 'read_only'].find((name) => (values[name] ?? 'OFF') !== 'OFF');
  const isApart = Boolean(values.wsrep_provider_name) && values.wsrep_provider_name !== 'none' && values.wsrep_ready === 'OFF';
  const interruptions = (sources ?? []).flatMap((each) => interruptionOf(each) ?? []);
  const lags = (sources ?? []).map((each) => Number(each.Seconds_Behind_Source) - Number(each.SQL_Delay ?? 0));
  const [own] = sources === undefined || replicas === undefined ? await query('select current_user() as account') : [];
  const account = String(own?.account).replace(/^(.*)@(.*)$/, "'$1'@'$2'");
  return {
    isReplica: sources && sources.length > 0,
    refusal: isApart ? say('login.galera') : setting === undefined ? undefined : say('login.read-only', { setting }),
    isReadOnly: setting !== undefined && !isApart,
    interruption: interruptions.find(({ isOnRequest }) => !isOnRequest) ?? interruptions[0],
    lagMs: 1000 * Math.max(0, ...lags),
    replicas: replicas && Number(replicas.count),
    missingGrant: own && `GRANT PROCESS, ${isMariadb ? 'SLAVE MONITOR' : 'REPLICATION CLIENT'} ON *.* TO ${account}`,
  };
}

function sessionOf({ id, user, host, command, time, state, info, trx }: Row, waits: readonly Row[]): DatabaseSession {
  const [, from = host, port = -1] = /^(.*):(\d+)$/.exec(String(host)) ?? [];
  return {
    id: Number(id),
    client: `${user} from ${from}`,
    clientPort: Number(port),
    state: command !== 'Sleep' ? 'active' : trx === null ? 'idle' : 'idle in transaction',
    stateMs: 1000 * Number(time),
    blockedBy: waits.flatMap(({ waiter, holder }) => (Number(waiter) === Number(id) ? Number(holder) : [])),
    ...((trx === 'LOCK WAIT' || /^Waiting for .*(?:lock|flush)$/.test(String(state))) && { awaitsLock: true }),
    ...(/^Waiting for semi-sync ACK/.test(String(state)) && { awaitsReplica: true }),
    // Double quotes enclose a text here, and # begins a comment.
    statement: untilFirstLiteral(String(info ?? '').replace(/["#]/, "'")),
  };
}

async function readActivity(query: Query): Promise<DatabaseActivity | undefined> {
  const rows = await ifAllowed(query(SESSIONS));
  if (rows === undefined) return undefined;
  const { Threads_connected: used, max_connections: limit } = await valuesOf(query);
  const waits: Row[] = [];
  if (rows.some((row) => sessionOf(row, []).awaitsLock))
    for (const text of LOCK_WAITS) waits.push(...(await query(text).catch(() => [])));
  return {
    connections: { used: Number(used) - 1, limit: Number(limit), setting: 'max_connections' },
    sessions: rows.map((row) => sessionOf(row, waits)),
  };
}

export class MysqlClient implements LoginClient {
  readonly server = 'MySQL';
  readonly limitSetting = 'max_connections';

  async open({ to, user, password, database, tls }: Access): Promise<LoginSession> {
    const create = await loadClient('MySQL', async () => (await import('mysql2')).default.createConnection);
    const socket = connect({ ...to, ...KEEP_ALIVE }).unref();
    const verifies = tls?.rejectUnauthorized !== false;
    const connection = create({
      ...{ user, ...(password && { password }), ...(database && { database }) },
      // The library takes the name that it expects in the certificate from this.
      host: tls?.servername ?? ('host' in to ? to.host : 'localhost'),
      stream: socket,
      // Without TLS, MySQL's default method encrypts the password with a key that anybody on the way could replace.
      allowPublicKeyRetrieval: 'host' in to && LOOPBACK.test(to.host),
      ...(tls && { ssl: { ...(tls.ca && { ca: String(tls.ca) }), rejectUnauthorized: verifies, verifyIdentity: verifies } }),
      ...{ connectTimeout: 0, disableEval: true, flags: ['-LOCAL_FILES'], connectAttributes: { program_name: 'reknit-probe' } },
    });
    await new Promise((resolve, reject) => connection.on('error', reject).once('connect', resolve)).catch((error: unknown) => {
      socket.destroy();
      throw error;
    });
    const query: Query = (text) =>
      new Promise((resolve, reject) => connection.query(text, (error, rows) => (error ? reject(error) : resolve(rows as Row[]))));
    // A session that ends without a goodbye is logged as aborted. The server then closes the socket.
    const close = (): void => connection.end();
    return { state: () => readState(query), activity: () => readActivity(query), close };
  }

  describe(error: unknown): string {
    if (Object(error).code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED') return 'caching_sha2_password needs TLS';
    const method = /unknown plugin (?:client_)?(\w+)/.exec(messageOf(error))?.[1];
    return method === undefined ? messageOf(error) : `the method ${method} is not supported`;
  }

  failureOf(error: unknown): LoginFailure | undefined {
    const { code, errno, sqlMessage } = Object(error);
    if (code === 'PROTOCOL_CONNECTION_LOST') return 'closed';
    if (sqlMessage === undefined) return undefined;
    // The server counts these as broken handshakes.
    if (['ER_HANDSHAKE_ERROR', 'ER_NOT_SUPPORTED_AUTH_MODE', 'ER_NET_PACKETS_OUT_OF_ORDER'].includes(code)) return 'incompatible';
    if (code === 'ER_CON_COUNT_ERROR') return 'full';
    return DENIED.includes(errno) ? 'denied' : errno === ER_SERVER_SHUTDOWN ? 'starting' : 'busy';
  }
}
