// One connection to a server, which is opened when a command needs it. Nothing is queued or sent again.
import { messageOf } from '@reknit/base';
import type { Peer } from '@reknit/recovery';
import type { Redis } from 'ioredis';

export type Endpoint = Pick<Peer, 'address' | 'port'>;
export type Command = readonly [string, ...string[]];

export interface Login {
  readonly user: string;
  /** It is empty for a server without a password. */
  readonly password: string;
}

/** It has no `cause`, because the client's errors carry the arguments of their command, which may be a password. */
export class RedisError extends Error {
  readonly kind: 'unreachable' | 'closed' | 'password' | 'refused';

  constructor(kind: RedisError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

export const failedWith = (error: unknown, ...kinds: readonly RedisError['kind'][]): boolean =>
  error instanceof RedisError && kinds.includes(error.kind);

export const textOfEndpoint = ({ address, port }: Endpoint): string =>
  `${address.includes(':') ? `[${address}]` : address}:${port}`;

const CONNECT_MS_MAX = 2000;

let library: Promise<{ readonly Redis: typeof Redis }> | undefined;

/** The client reads DEBUG when it loads, and with `DEBUG=*` would log every command with its password. */
async function loadLibrary(): Promise<{ readonly Redis: typeof Redis }> {
  const { DEBUG } = process.env;
  delete process.env.DEBUG;
  try {
    return await import('ioredis');
  } finally {
    if (DEBUG !== undefined) process.env.DEBUG = DEBUG;
  }
}

export class Connection {
  readonly #endpoint: Endpoint;
  readonly #logins: () => AsyncIterable<Login> | Iterable<Login>;
  #client: Redis | undefined;
  #opening: Promise<Redis> | undefined;
  #isClosed = false;

  /** @param logins they are tried in turn */
  constructor(endpoint: Endpoint, logins: () => AsyncIterable<Login> | Iterable<Login>) {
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
    return await this.#transactOn(await this.#connected(), commands);
  }

  /** Works like `transact`, but sends at once or not at all: a new connection could lead to another process. */
  transactNow(commands: readonly Command[]): Promise<readonly unknown[]> {
    if (this.#opening === undefined && this.#client?.status === 'ready') return this.#transactOn(this.#client, commands);
    return Promise.reject(new RedisError('closed', `the server at ${textOfEndpoint(this.#endpoint)} closed the connection`));
  }

  async #transactOn(client: Redis, commands: readonly Command[]): Promise<readonly unknown[]> {
    const all: readonly Command[] = [['MULTI'], ...commands, ['EXEC']];
    const replies = await Promise.all(
      all.map(([name, ...args]) => client.call(name, args).catch((error: unknown) => this.#fail(name, error))),
    );
    const results = replies.at(-1) as readonly unknown[];
    const failed = results.findIndex((result) => result instanceof Error);
    return failed < 0 ? results : this.#fail(commands[failed]![0], results[failed]);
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
    const { Redis } = await library;
    if (this.#isClosed) throw new RedisError('closed', `the connection to ${textOfEndpoint(this.#endpoint)} was closed`);
    const client = new Redis({
      host: this.#endpoint.address,
      port: this.#endpoint.port,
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
    let reason: unknown;
    client.on('error', (error: unknown) => {
      reason ??= error;
    });
    await client.connect().catch((error: unknown) => {
      throw new RedisError('unreachable', `cannot connect to ${textOfEndpoint(this.#endpoint)}: ${messageOf(reason ?? error)}`);
    });
    try {
      await this.#logIn(client);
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
      `the server at ${textOfEndpoint(this.#endpoint)} refuses the password; put the one that it has into REDIS_PASSWORD`,
    );
  }

  #fail(command: string, error: unknown): never {
    const server = `the server at ${textOfEndpoint(this.#endpoint)}`;
    if (Object(error).name !== 'ReplyError') throw new RedisError('closed', `${server} closed the connection during ${command}`);
    // The answer to an unknown command repeats its arguments.
    throw new RedisError('refused', `${server} refuses ${command}: ${messageOf(error).replace(/, with args .*/s, '')}`);
  }
}
