// What the checker does with PostgreSQL and with Redis, as an ordinary client.
import { Redis } from 'ioredis';
import pg from 'pg';

export const PASSWORD = 'password-of-the-test';
/** With rows of this size a full disk is felt within seconds. */
const PADDING = 'x'.repeat(400);

export interface Connection {
  /** Creates what `write` needs, on a primary. */
  prepare(): Promise<void>;
  /** Resolves with the server's history (its timeline or replication id), which every promotion changes. */
  write(id: number, value?: string): Promise<string>;
  /** Adds at least this many bytes to what the replicas must copy. */
  writeBallast(bytes: number): Promise<void>;
  has(id: number): Promise<boolean>;
  readAll(): Promise<number[]>;
  /** The addresses of the replicas for which commits wait. */
  synchronous(): Promise<string[]>;
  /** Whether an error is the answer of a server, after which the connection can be used again. */
  isRefusal(error: unknown): boolean;
  close(): void;
}

export interface Database {
  readonly name: 'postgres' | 'redis';
  readonly port: number;
  /** They match the command lines of the main process, and of all processes. */
  readonly mainProcess: RegExp;
  readonly processes: RegExp;
  connect(address: string, port: number): Promise<Connection>;
}

async function connectPostgres(host: string, port: number): Promise<Connection> {
  // Without the option a replica would log every refused write.
  const client = new pg.Client({ host, port, user: 'postgres', password: PASSWORD, options: '-c log_min_messages=fatal' });
  // The query rejects with the same error.
  client.on('error', () => {});
  const close = (): void => client.connection.stream.destroy();
  await client.connect().catch((error: unknown) => {
    close();
    throw error;
  });
  const column = async <T>(text: string, values: unknown[] = []): Promise<T[]> =>
    (await client.query({ text, values, rowMode: 'array' })).rows.map(([value]: [T]) => value);
  const insert = 'insert into writes values ($1, $2) returning left(pg_walfile_name(pg_current_wal_lsn()), 8)';
  return {
    prepare: async () => void (await column('create table if not exists writes (id int primary key, padding text)')),
    write: async (id, value = PADDING) => (await column<string>(insert, [id, value]))[0]!,
    writeBallast: async (bytes) =>
      void (await column(`select pg_logical_emit_message(true, 'ballast', repeat('x', $1))`, [bytes])),
    has: async (id) => (await column('select 1 from writes where id = $1', [id])).length > 0,
    readAll: () => column('select id from writes'),
    synchronous: () => column(`select host(client_addr) from pg_stat_replication where sync_state in ('sync', 'quorum')`),
    isRefusal: (error) => error instanceof pg.DatabaseError,
    close,
  };
}

async function connectRedis(host: string, port: number): Promise<Connection> {
  // The client must never repeat a write.
  const once = { retryStrategy: () => null, enableOfflineQueue: false, enableReadyCheck: false, connectTimeout: 0 };
  const client = new Redis({ host, port, password: PASSWORD, lazyConnect: true, ...once });
  client.on('error', () => {});
  await client.connect();
  const script = `redis.call('hset', KEYS[1], ARGV[1], ARGV[2])
    return string.match(redis.call('info', 'replication'), 'master_replid:(%x+)')`;
  return {
    prepare: async () => void (await client.set('prepared', '')),
    write: async (id, value = PADDING) => String(await client.eval(script, 1, 'writes', id, value)),
    writeBallast: async (bytes) => void (await client.set('ballast', 'x'.repeat(bytes))),
    has: async (id) => (await client.hexists('writes', String(id))) === 1,
    readAll: async () => (await client.hkeys('writes')).map(Number),
    synchronous: async () => [],
    isRefusal: (error) => (error as Error).name === 'ReplyError' && client.status === 'ready',
    close: () => client.disconnect(),
  };
}

export const DATABASES: Readonly<Record<Database['name'], Database>> = {
  postgres: {
    name: 'postgres',
    port: 5432,
    mainProcess: /^\S*\/postgres /,
    processes: /^(\S*\/postgres |postgres: )/,
    connect: connectPostgres,
  },
  redis: {
    name: 'redis',
    port: 6379,
    mainProcess: /^\S*redis-server /,
    processes: /^\S*redis-(server|rdb-|aof-)/,
    connect: connectRedis,
  },
};
