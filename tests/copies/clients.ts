// Writes and reads each kind of data as an ordinary client. Every call connects anew, and rejects if it gets no answer.
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from '@reknit/client';
import { type Connection, DATABASES, type Database } from '../failover/databases.js';
import { ETCD_PORT } from '../failover/systems/system.js';
import type { Kind } from './draw.js';
import { markOf } from './volumes.js';

const CALL_MS = 4000;

export interface DataClient {
  write(address: string, id: number): Promise<void>;
  /** Returns those of the writes that the copy at this address has. */
  read(address: string, ids: readonly number[]): Promise<readonly number[]>;
}

/** The header of a page or a block may split one of the marks. */
const contentOf = (id: number): string => markOf(id).repeat(2);

function databaseClient({ connect, port }: Database): DataClient {
  async function ask<T>(address: string, use: (connection: Connection) => Promise<T>): Promise<T> {
    const connecting = connect(address, port);
    try {
      return await Promise.race([connecting.then(use), sleep(CALL_MS).then(() => Promise.reject(new Error('no answer')))]);
    } finally {
      connecting.then(
        ({ close }) => close(),
        () => undefined,
      );
    }
  }
  return {
    write: (address, id) =>
      ask(address, async (connection) => {
        await connection.prepare();
        await connection.write(id, contentOf(id));
      }),
    read: async (address, ids) => (await ask(address, (connection) => connection.readAll())).filter((id) => ids.includes(id)),
  };
}

const ordersAt = (address: string) =>
  createClient({ endpoints: `${address}:${ETCD_PORT}`, keyspace: 'orders', timeoutMs: CALL_MS });

const STORE_CLIENT: DataClient = {
  async write(address, id) {
    await using orders = ordersAt(address);
    await orders.put(`${id}`, contentOf(id));
  },
  async read(address, ids) {
    await using orders = ordersAt(address);
    const answers = await Promise.all(ids.map((id) => orders.kv.range({ key: `${id}`, serializable: true })));
    return ids.filter((_, at) => answers[at]!.kvs.length > 0);
  },
};

export const clientOf = (kind: Kind): DataClient => (kind === 'store' ? STORE_CLIENT : databaseClient(DATABASES[kind]));
