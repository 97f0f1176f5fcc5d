// Loads the client library of a database at its first use, and remembers a failure for the agent's condition. A failure that only
// reached the caller would look like a server that does not answer.
import { messageOf } from '@reknit/base';

export interface UnloadedClient {
  readonly database: string;
  readonly reason: string;
}

export class ClientUnavailable extends Error {}

const failures: Map<string, string> = new Map();

/** Each call tries again. @param load resolves to the class of the client, which an empty or cut file does not define */
export async function loadClient<Client>(database: string, load: () => Promise<Client>): Promise<Client> {
  try {
    const client = await load();
    if (typeof client !== 'function') throw new Error('its file is empty or incomplete');
    failures.delete(database);
    return client;
  } catch (cause) {
    const reason = messageOf(cause).split('\n')[0]!;
    failures.set(database, reason);
    throw new ClientUnavailable(`Reknit cannot load its client for ${database}: ${reason}`, { cause });
  }
}

/** The libraries whose last load has failed in this process. */
export const unloadedClients = (): readonly UnloadedClient[] => [...failures].map(([database, reason]) => ({ database, reason }));
