// Puts a known key into a snapshot. It lives only until the server has forked, and expires by itself in every restored copy.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { Call, Peer } from '@reknit/model';
import { type Command, Connection, type Login } from '../connection.js';

/** The token of a snapshot whose primary did not keep the key. Such a snapshot is stored, but is never verified. */
export const NO_TOKEN = 'none';

export const keyOf = (token: string): string => `reknit:backup:${token}`;

const LIFETIME_MS: Millis = 10_000;
const RENEW_EVERY_MS: Millis = 2000;
/** A replica that takes longer is passed over. */
const ARRIVES_WITHIN_MS: Millis = 3000;
const LOOK_EVERY_MS: Millis = 20;
/** A plain SET would be refused at `maxmemory`. */
const SET_SCRIPT = `#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], '', 'PX', ${LIFETIME_MS})`;

interface Servers {
  readonly self: Peer;
  readonly replicas: readonly Peer[];
  readonly logins: readonly Login[];
}

export interface KnownWrite {
  readonly token: string;
  /** A server that has the key, and so every earlier write. */
  readonly source: Peer;
  /** Removes the key. It may be called more than once. */
  readonly release: () => void;
}

export async function makeKnownWrite({ self, replicas, logins }: Servers, { signal }: Call): Promise<KnownWrite> {
  const token = randomBytes(8).toString('hex');
  const key = keyOf(token);
  /** Returns whether the answer comes in time. A failure counts as no. */
  const answers = async (server: Peer, command: Command, expected?: number): Promise<boolean> => {
    const connection = new Connection(server, () => logins);
    const limit = setTimeout(() => connection.close(), ARRIVES_WITHIN_MS);
    try {
      while ((await connection.send(command)) !== expected && expected !== undefined) await sleep(LOOK_EVERY_MS);
      return true;
    } catch {
      return false;
    } finally {
      clearTimeout(limit);
      connection.close();
    }
  };
  const write = (): Promise<boolean> => answers(self, ['EVAL', SET_SCRIPT, '1', key]);
  let renewal: NodeJS.Timeout | undefined = setInterval(write, RENEW_EVERY_MS);
  const release = (): void => {
    if (renewal !== undefined) void answers(self, ['DEL', key]);
    clearInterval(renewal);
    renewal = undefined;
  };
  for (const source of (await write()) ? [...replicas, self] : [])
    if (!signal.aborted && (await answers(source, ['EXISTS', key], 1))) return { token, source, release };
  return { token: NO_TOKEN, source: self, release };
}
