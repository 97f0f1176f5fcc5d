// Compares REDIS_PASSWORD with the password of a running server, and sets it without a restart. Redis does not replicate it.
import { attempt, type Millis } from '@reknit/base';
import { isLoopback } from '@reknit/config';
import type { Account, ComparedPasswords, DeclaredPassword, ReplicatedInstance, ServerPasswords } from '@reknit/databases';
import { type Endpoint, textOfEndpoint } from '@reknit/linux';
import type { Call } from '@reknit/model';
import type { Connection } from './connection.js';
import { CONFIGURATION_FILE, type DataDirectory } from './data-directory.js';
import type { Changes, LimitedCalls } from './limited-calls.js';
import type { Info } from './observation.js';
import { changeReplicaLogins } from './replica-logins.js';
import { PASSWORD_VARIABLE, passwordIn, type RedisSettings, withPassword } from './settings.js';

const CALL_MS_MAX: Millis = 5000;

export const DEFAULT_ACCOUNT: Account = { user: 'default', variable: PASSWORD_VARIABLE };

/** @throws with cause and cure */
export function requirePassword(self: Endpoint, password: string): string {
  if (password !== '' || isLoopback(textOfEndpoint(self))) return password;
  throw new Error(
    `other machines can reach ${textOfEndpoint(self)}, so it needs a password; put ${PASSWORD_VARIABLE} into an  envFile: , and remove an empty one from  env:`,
  );
}

/** Replicas restart before their primary, so all instances use the password of the next start, from the env file as it is now. */
export const replicationPassword = ({ self, launch, nextLaunch }: ReplicatedInstance<RedisSettings>): string =>
  requirePassword(self, (attempt(() => nextLaunch?.()) ?? launch()).env[PASSWORD_VARIABLE] ?? '');

interface Server {
  readonly connection: Connection;
  readonly calls: LimitedCalls;
  readonly directory: DataDirectory;
  /** Asks for `requirepass`. @throws if another server listens at the instance's port */
  settings(): Promise<Info>;
}

export class Passwords implements ServerPasswords {
  readonly #instance: ReplicatedInstance<RedisSettings>;
  readonly #server: Server;

  constructor(instance: ReplicatedInstance<RedisSettings>, server: Server) {
    this.#instance = instance;
    this.#server = server;
  }

  compare(declared: readonly DeclaredPassword[], call: Call): Promise<ComparedPasswords> {
    return this.#server.calls.within(CALL_MS_MAX, call, async () => {
      const { password, ...account } = declared[0]!;
      const { requirepass: inForce = '' } = await this.#server.settings();
      const state = inForce !== password ? 'differs' : password === '' ? 'none' : 'in-force';
      return { isSettable: true, users: [{ ...account, state }] };
    });
  }

  set(declared: readonly DeclaredPassword[], call: Call): Promise<void> {
    return this.#server.calls.within(CALL_MS_MAX, call, async (changes) => {
      const { requirepass: inForce = '' } = await this.#server.settings();
      const password = requirePassword(this.#instance.self, declared[0]!.password);
      if (password === '' && inForce !== '')
        throw new Error(`that would remove its password: set ${PASSWORD_VARIABLE}, or apply  env: { ${PASSWORD_VARIABLE}: "" }`);
      const users = (await this.#server.connection.send(['ACL', 'USERS'])) as readonly string[];
      await changes.send(...changeReplicaLogins(users, password), ['CONFIG', 'SET', 'requirepass', password]);
      await this.#record(password, changes);
    });
  }

  /** The agent logs in with the password in the server's file, and so does `reknit exec`. It follows a change by hand to the declared one. */
  async followDeclared(inForce: string, changes: Changes): Promise<void> {
    const { directory } = this.#server;
    if (inForce !== (this.#instance.launch().env[PASSWORD_VARIABLE] ?? '')) return;
    if ((passwordIn((await directory.configuration()) ?? '') ?? inForce) !== inForce) await this.#record(inForce, changes);
  }

  #record(password: string, changes: Changes): Promise<void> {
    const { directory } = this.#server;
    return changes.write(async () => {
      const text = await directory.configuration();
      if (text !== undefined)
        await directory.write(CONFIGURATION_FILE, withPassword(text, password), this.#instance.launch().ids);
    });
  }
}
