// A replica only logs that its primary refuses it, so the agent tries the same login. Any other failure shows as a missing stream.
import { type Millis, messageOf } from '@reknit/base';
import { NO_TUNNEL } from '@reknit/databases/peers';
import { type Endpoint, textOfEndpoint } from '@reknit/linux';
import type { Call, Peer } from '@reknit/model';
import { Connection, failedWith, type Login } from './connection.js';
import type { LimitedCalls } from './limited-calls.js';
import { PASSWORD_VARIABLE } from './settings.js';

/** The primary's host may be lost, and the detach of a failover waits for this. */
const EXPLAIN_MS_MAX: Millis = 300;

interface Attempt {
  readonly primary: Peer;
  /** Where the replica connects. */
  readonly path: Endpoint;
  readonly login: Login;
}

/** @throws if the primary refuses the login, or the tunnel to it cannot be opened */
export async function explainRefusal({ primary, path, login }: Attempt, calls: LimitedCalls, call: Call): Promise<void> {
  const connection = new Connection(path, () => [login]);
  const failure = await calls.within(EXPLAIN_MS_MAX, call, () => connection.send(['PING'])).catch((error: unknown) => error);
  connection.close();
  const text = failedWith(failure, 'refused') ? messageOf(failure) : '';
  if (text.includes(NO_TUNNEL))
    throw new Error(`cannot connect to ${textOfEndpoint(primary)}: ${text.slice(text.indexOf(NO_TUNNEL))}`);
  if (!failedWith(failure, 'password')) return;
  throw new Error(
    `the server at ${textOfEndpoint(primary)} refuses this replica: it has another password or is not the primary of this dataset; ` +
      `give all hosts the same ${PASSWORD_VARIABLE}`,
  );
}
