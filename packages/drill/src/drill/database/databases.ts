// What differs between the databases of a drill: their programs, their declaration, and how a client writes and reads.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Millis } from '@reknit/base';
import { invalidError, orElse } from '@reknit/operations/common';
import { findPostgresBinaries, PostgresSession } from '@reknit/postgres';
import { RedisConnection } from '@reknit/redis';
import { clock } from '../../platform.js';
import { type DatabaseKind, type DatabaseSubject, DROPPED_TABLE } from '../subjects.js';

/** One connection to one instance. It is closed after its first error. */
export interface DatabaseClient {
  /** Creates what `write` needs. */
  prepare(): Promise<void>;
  /** Resolves once the database has acknowledged the number. */
  write(id: number): Promise<void>;
  /** Returns the numbers from `firstId` on, and perhaps earlier ones. */
  read(firstId: number): Promise<readonly number[]>;
  /** Removes all that was written. */
  drop(): Promise<void>;
  close(): void;
}

export interface Database {
  readonly driver: DatabaseKind;
  readonly hasBackup?: boolean;
  /** A failover must lose no acknowledged write. */
  readonly isSynchronous: boolean;
  /** The server refuses to run as root. */
  readonly needsUser: boolean;
  readonly passwordVariables: readonly string[];
  /** @throws OperationError */
  requirePrograms(): void;
  connect(port: number, password: string): Promise<DatabaseClient>;
}

const ADDRESS = '127.0.0.1';
/** A statement to a frozen server is given up after this time. */
const ANSWER_WITHIN_MS: Millis = 10_000;

const isOnPath = (name: string): boolean =>
  (process.env.PATH ?? '').split(delimiter).some((place) => existsSync(join(place, name)));

const postgres: Database = {
  driver: 'postgres',
  isSynchronous: true,
  needsUser: true,
  passwordVariables: ['POSTGRES_PASSWORD', 'REPLICATION_PASSWORD'],
  requirePrograms() {
    if (orElse(() => findPostgresBinaries(undefined), undefined) !== undefined) return;
    throw invalidError(
      'this drill needs the server of PostgreSQL 13 or later, and none was found',
      'install it, for example with  apt install postgresql , or add its directory to the PATH',
    );
  },
  async connect(port, password) {
    const limit = { signal: new AbortController().signal, withinMs: ANSWER_WITHIN_MS };
    const session = await PostgresSession.open(
      { host: ADDRESS, port, user: 'postgres', password, as: 'client', name: 'drill' },
      limit,
    );
    // The driver's sessions commit locally by default, and an application's do not.
    const commit = async (statement: string): Promise<void> =>
      void (await session.query(`set synchronous_commit = on; ${statement}`, limit));
    return {
      prepare: () => commit('create table if not exists public.drill (id integer primary key)'),
      write: (id) => commit(`insert into public.drill values (${id})`),
      read: async (firstId) =>
        (await session.query<{ id: number }>(`select id from public.drill where id >= ${firstId}`, limit)).map(({ id }) => id),
      drop: () => commit('drop table public.drill'),
      close: () => session.close(),
    };
  },
};

const backedUpPostgres: Database = {
  ...postgres,
  hasBackup: true,
  requirePrograms() {
    postgres.requirePrograms();
    if (isOnPath('pgbackrest')) return;
    throw invalidError(
      'this drill needs pgBackRest, which is not on the PATH',
      'install it, for example with  apt install pgbackrest',
    );
  },
};

const redis: Database = {
  driver: 'redis',
  isSynchronous: false,
  needsUser: false,
  passwordVariables: ['REDIS_PASSWORD'],
  requirePrograms() {
    if (['redis-server', 'valkey-server'].some(isOnPath)) return;
    throw invalidError(
      'this drill needs redis-server or valkey-server, and neither is on the PATH',
      'install one, for example with  apt install redis-server',
    );
  },
  connect(port, password) {
    const connection = new RedisConnection({ address: ADDRESS, port }, () => [{ user: 'default', password }]);
    const send: RedisConnection['send'] = (command) => {
      const late = clock.after(ANSWER_WITHIN_MS, () => connection.close());
      return connection.send(command).finally(() => late.cancel());
    };
    return Promise.resolve({
      prepare: () => Promise.resolve(),
      write: async (id) => void (await send(['ZADD', 'drill', `${id}`, `${id}`])),
      read: async (firstId) => ((await send(['ZRANGEBYSCORE', 'drill', `${firstId}`, '+inf'])) as string[]).map(Number),
      drop: async () => void (await send(['DEL', 'drill'])),
      close: () => connection.close(),
    });
  },
};

export const DATABASES: Readonly<Record<DatabaseSubject, Database>> = { postgres, redis, [DROPPED_TABLE]: backedUpPostgres };
