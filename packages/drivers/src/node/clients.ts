// Lends a store client for the duration of one piece of work.
import { type Client, createClient, type Transport } from '@reknit/client';
import type { Place } from './unsafe-recovery.js';

export type WithClient = <Result>(keyspace: string, use: (client: Client) => Promise<Result>) => Promise<Result>;

/** @param transport undefined selects HTTP/2 */
export const clientsOf =
  (members: readonly Place[], transport: Transport | undefined): WithClient =>
  async (keyspace, use) => {
    const endpoints = members.map(({ clientUrl }) => clientUrl);
    const client = createClient({ endpoints, keyspace, ...(transport === undefined ? {} : { transport }) });
    try {
      return await use(client);
    } finally {
      client.close();
    }
  };
