// Appends notes to a PostgreSQL or a Redis and reads them back, so that one test serves both.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { PASSWORD } from '../twin/database.js';
import { sql } from '../twin/postgres-clients.js';

export const PASSWORD_LINES: string = ['POSTGRES', 'REPLICATION', 'REDIS']
  .map((name) => `${name}_PASSWORD=${PASSWORD}\n`)
  .join('');

const redis = async (port: number, ...words: readonly string[]): Promise<string> =>
  (await promisify(execFile)('redis-cli', ['-e', '-p', `${port}`, '-a', PASSWORD, ...words])).stdout.trim();

export const NOTE_CLIENTS = {
  postgres: {
    add: (port: number, note: string): Promise<unknown> =>
      sql(
        { port, user: 'postgres' },
        'create table if not exists notes (id serial, note text)',
        `insert into notes (note) values ('${note}')`,
      ),
    read: async (port: number): Promise<readonly unknown[]> =>
      (await sql({ port, user: 'postgres' }, 'select note from notes order by id')).map(({ note }) => note),
  },
  redis: {
    add: (port: number, note: string): Promise<unknown> => redis(port, 'rpush', 'notes', note),
    read: async (port: number): Promise<readonly unknown[]> => (await redis(port, 'lrange', 'notes', '0', '-1')).split('\n'),
  },
};
