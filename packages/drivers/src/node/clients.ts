// How the node driver addresses members, and how it borrows a store client for one piece of work.
import { type Client, createClient, type Transport } from '@reknit/client';

export interface MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
}

export type WithClient = <Result>(keyspace: string, use: (client: Client) => Promise<Result>) => Promise<Result>;

/** @param transport undefined selects HTTP/2 */
export const clientsOf =
  (members: readonly MemberAddress[], transport: Transport | undefined): WithClient =>
  async (keyspace, use) => {
    const endpoints = members.map(({ clientUrl }) => clientUrl);
    const client = createClient({ endpoints, keyspace, ...(transport === undefined ? {} : { transport }) });
    try {
      return await use(client);
    } finally {
      client.close();
    }
  };
