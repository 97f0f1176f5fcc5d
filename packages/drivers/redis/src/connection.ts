// One connection to a server, which is opened when a command needs it. Nothing is queued or sent again.
import { messageOf } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import { loadClient } from '@reknit/databases';
import { type Endpoint, type TlsOptions, textOfEndpoint, WHITE_SPACE_HINT } from '@reknit/linux';
import type { Redis } from 'ioredis';
import { causeOf } from './refusals.js';

export type Command = readonly [string, ...string[]];

export interface Login {
  readonly user: string;
  /** It is empty for a server without a password. */
  readonly password: string;
}

/** The address may be the path of a socket. */
type Place = Endpoint & { readonly tls?: TlsOptions | undefined };

/** It has no `cause`, because the client's errors carry the arguments of their command, which may be a password. */
export class RedisError extends Error {
  readonly kind: 'unreachable' | 'closed' | 'password' | 'refused';
  readonly detailCode: MessageCode | undefined;

  constructor(kind: RedisError['kind'], message: string, detailCode?: MessageCode) {
    super(message);
    this.kind = kind;
    this.detailCode = detailCode;
  }
}

export const failedWith = (error: unknown, ...kinds: readonly RedisError['kind'][]): boolean =>
  error instanceof RedisError && kinds.includes(error.kind);

const CONNECT_MS_MAX = 2000;

let library: Promise<typeof Redis> | undefined;

/** The client reads DEBUG when it loads, and with `DEBUG=*` would log every command with its password. */
async function loadLibrary(): Promise<typeof Redis> {
  const { DEBUG } = process.env;
  delete process.env.DEBUG;
  try {
    return await loadClient('Redis', async () => (await import('ioredis')).Redis);
  } catch (error) {
    library = undefined;
    throw error;
  } finally {
    if (DEBUG !== undefined) process.env.DEBUG = DEBUG;
  }
}

export class Connection {
  readonly #endpoint: Place;
  readonly #logins: () => AsyncIterable<Login> | Iterable<Login>;
  readonly #name: string | undefined;
  #client: Redis | undefined;
  /** The last client that was seen to be the only one of its name. */
  #alone: Redis | undefined;
  /** The first error of this client that belongs to no command. A server at `maxclients` sends one unasked. */
  #reason: unknown;
  #opening: Promise<Redis> | undefined;
  #isClosed = false;

  /**
   * @param logins they are tried in turn
   * @param name CLIENT LIST shows it, and `maxmemory-clients` does not evict a connection that has one
   */
  constructor(endpoint: Place, logins: () => AsyncIterable<Login> | Iterable<Login>, name?: string) {
    this.#name = name;
    this.#endpoint = endpoint;
    this.#logins = logins;
  }

  /** @throws RedisError */
  async send([name, ...args]: Command): Promise<unknown> {
    const client = await this.#connected();
    return await client.call(name, args).catch((error: unknown) => this.#fail(name, error));
  }

  /** Runs the commands with no other client's between them. @throws RedisError if one of them fails */
  async transact(commands: readonly Command[]): Promise<readonly unknown[]> {
    const replies = await this.#sendOn(await this.#connected(), [['MULTI'], ...commands, ['EXEC']]);
    const results = replies.at(-1) as readonly unknown[];
    const failed = results.findIndex((result) => result instanceof Error);
    return failed < 0 ? results : this.#fail(commands[failed]![0], results[failed]);
  }

  /**
   * Sends at once or not at all, because a new connection could lead to another process. It is no transaction: a server at
   * `maxmemory` refuses every command after MULTI.
   */
  sendNow(commands: readonly Command[]): Promise<readonly unknown[]> {
    if (this.#opening === undefined && this.#client?.status === 'ready') return this.#sendOn(this.#client, commands);
    return Promise.reject(new RedisError('closed', `the server at ${textOfEndpoint(this.#endpoint)} closed the connection`));
  }

  /** The commands leave in one write, so the server reads them together even if the agent is killed. */
  #sendOn(client: Redis, commands: readonly Command[]): Promise<readonly unknown[]> {
    client.stream.cork();
    const replies = commands.map(([name, ...args]) => client.call(name, args).catch((error: unknown) => this.#fail(name, error)));
    client.stream.uncork();
    return Promise.all(replies);
  }

  /**
   * Works like `send`. `isLast` says that no command of an earlier connection of this name can run after this one. The list of
   * clients may be long, so it is read only until those connections are gone.
   */
  async sendLast(command: Command): Promise<{ readonly reply: unknown; readonly isLast: boolean }> {
    const client = await this.#connected();
    if (this.#alone === client) return { reply: (await this.#sendOn(client, [command]))[0], isLast: true };
    const [clients, reply] = await this.#sendOn(client, [['CLIENT', 'LIST', 'TYPE', 'normal'], command]);
    const isLast = String(clients).split(` name=${this.#name} `).length === 2;
    if (isLast) this.#alone = client;
    return { reply, isLast };
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.disconnect();
  }

  #connected(): Promise<Redis> {
    if (this.#opening === undefined && this.#client?.status === 'ready') return Promise.resolve(this.#client);
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<Redis> {
    library ??= loadLibrary();
    const Redis = await library;
    if (this.#isClosed) throw new RedisError('closed', `the connection to ${textOfEndpoint(this.#endpoint)} was closed`);
    const { address, port, tls } = this.#endpoint;
    const client = new Redis({
      ...(address.startsWith('/') ? { path: address } : { host: address, port }),
      ...(tls && { tls }),
      protocol: 2,
      lazyConnect: true,
      connectTimeout: CONNECT_MS_MAX,
      disconnectTimeout: 0,
      retryStrategy: null,
      enableOfflineQueue: false,
      enableReadyCheck: false,
      disableClientInfo: true,
    });
    this.#client = client;
    this.#reason = undefined;
    client.on('error', (error: unknown) => {
      if (this.#client === client) this.#reason ??= error;
    });
    await client.connect().catch((error: unknown) => {
      if (causeOf(messageOf(this.#reason ?? error)) !== undefined) this.#fail('AUTH', error);
      throw new RedisError(
        'unreachable',
        `cannot connect to ${textOfEndpoint(this.#endpoint)}: ${messageOf(this.#reason ?? error)}`,
      );
    });
    try {
      await this.#logIn(client);
      if (this.#name !== undefined)
        await this.#sendOn(client, [
          ['CLIENT', 'SETNAME', this.#name],
          ['CLIENT', 'NO-EVICT', 'on'],
        ]);
      return client;
    } catch (error) {
      this.#client = undefined;
      client.disconnect();
      throw error;
    }
  }

  /** A user without a password accepts any. */
  async #logIn(client: Redis): Promise<void> {
    for await (const { user, password } of this.#logins()) {
      const accepted = await client
        .call('AUTH', [user, password])
        .catch((error: unknown) => (messageOf(error).startsWith('WRONGPASS') ? undefined : this.#fail('AUTH', error)));
      if (accepted !== undefined) return;
    }
    throw new RedisError(
      'password',
      `the server at ${textOfEndpoint(this.#endpoint)} refuses the password ${WHITE_SPACE_HINT}; put the one that it has into REDIS_PASSWORD`,
      'error.password-refused',
    );
  }

  #fail(command: string, error: unknown): never {
    const server = `the server at ${textOfEndpoint(this.#endpoint)}`;
    const cause = causeOf(messageOf(error)) ?? causeOf(messageOf(this.#reason ?? ''));
    if (cause !== undefined) throw new RedisError('refused', `${server} ${cause.text}`, cause.code);
    if (Object(error).name !== 'ReplyError') throw new RedisError('closed', `${server} closed the connection during ${command}`);
    // The answer to an unknown command repeats its arguments.
    throw new RedisError('refused', `${server} refuses ${command}: ${messageOf(error).replace(/, with args .*/s, '')}`);
  }
}

export function unlessUnreachable(error: unknown): undefined {
  if (!failedWith(error, 'unreachable')) throw error;
  return undefined;
}

export const replicationUser = (dataset: string, epoch?: number): string =>
  `reknit-${dataset}${epoch === undefined ? '' : `+${epoch}`}`;
