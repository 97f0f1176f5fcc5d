// How the node driver addresses members, and how it borrows a store client for one piece of work.
import { type Client, type ClientOptions, createClient } from '@reknit/client';

export interface MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
}

export type WithClient = <Result>(keyspace: string, use: (client: Client) => Promise<Result>) => Promise<Result>;

export const clientsOf =
  (members: readonly MemberAddress[], connection: Pick<ClientOptions, 'transport' | 'tls' | 'secret'>): WithClient =>
  async (keyspace, use) => {
    const endpoints = members.map(({ clientUrl }) => clientUrl);
    await using client = createClient({ endpoints, keyspace, ...connection });
    return await use(client);
  };
