// Runs a whole cluster inside this process, for tests. Its members use real consensus over sockets on random loopback ports.
// They can be stopped and started one by one, and keep what they had stored.
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isUint8Array } from 'node:util/types';
import { checkOptions, type OptionRules, optionRule } from '@reknit/base';
import { type Client, type ClientOptions, createClient } from '@reknit/client';
import {
  directoryStorage,
  type EmbeddedMember,
  type EmbeddedMemberOptions,
  type MemberStorage,
  memoryStorage,
  PROTOCOL_NAMES,
  type ProtocolName,
  StartError,
  startEmbeddedMember,
} from '@reknit/host/embedded';
import type { Logger } from '@reknit/runtime';
import { freeLoopbackPorts } from './free-ports.js';

/** All nodes share one thread, so more would only slow each other down. */
const NODES_MAX = 15;
/** Somebody else may take a port between its choice and its use. */
const START_ATTEMPTS = 5;

export interface ClusterOptions {
  /** The default is 3. */
  readonly nodes?: number;
  /** The default is `memory`. With `disk` the data is in a temporary directory, which is removed when the cluster stops. */
  readonly storage?: 'memory' | 'disk';
  /** The consensus protocol. The default is `raft`. */
  readonly protocol?: ProtocolName;
  /**
   * With the default of 500 a test does not wait long for a new leader, and a busy machine does not lose one.
   * The shortest TTL of a lease is 1.5 times this.
   */
  readonly electionTimeoutMs?: number;
  /**
   * Sharded keyspaces to create, by name. The default is 16 shards, with 3 replicas or, on fewer nodes, 1.
   * Clients can create more with `client.keyspaces`.
   */
  readonly keyspaces?: Readonly<Record<string, { readonly shards?: number; readonly replicas?: number }>>;
  /** The cluster's secret, which a client needs to change `_system`. The default is a random one. */
  readonly secret?: Uint8Array;
  /** By default nothing is logged. */
  readonly log?: Logger;
}

export interface ClusterNode {
  readonly name: string;
  /** Its `host:port`, which stays the same across restarts. */
  readonly endpoint: string;
  readonly running: boolean;
  /** Whether it leads, as far as it knows. */
  readonly leads: boolean;
  /** Lets calls that are under way end. */
  stop(): Promise<void>;
  /** Breaks its connections, as a crash would. */
  kill(): Promise<void>;
  /** Resolves when it serves clients, for which it needs a majority. */
  start(): Promise<void>;
}

export interface LocalCluster extends AsyncDisposable {
  readonly endpoints: readonly string[];
  readonly nodes: readonly ClusterNode[];
  /** It is undefined while no node leads. */
  readonly leader: ClusterNode | undefined;
  /** Creates a client, by default of all nodes. It is closed when the cluster stops. */
  client(options?: Partial<ClientOptions>): Client;
  /** Stops all nodes and clients, and discards the data. */
  stop(): Promise<void>;
}

const RULES: OptionRules<ClusterOptions> = {
  nodes: { expected: 'a number', accepts: (value) => typeof value === 'number' },
  storage: optionRule.oneOf(['memory', 'disk']),
  protocol: optionRule.oneOf(PROTOCOL_NAMES),
  electionTimeoutMs: optionRule.milliseconds,
  keyspaces: optionRule.object,
  secret: {
    expected: 'a Uint8Array that is not empty',
    accepts: (value) => isUint8Array(value) && value.length > 0,
    secret: true,
  },
  log: optionRule.withMethods('an object with a method log(level, message, fields)', ['log']),
};

/**
 * Resolves when all nodes serve clients. Rejects at once if an option is wrong.
 *
 * @example
 * ```ts
 * import { startCluster } from 'reknit';
 *
 * await using cluster = await startCluster({ nodes: 3 });
 * const client = cluster.client();
 * await client.kv.put({ key: 'greeting', value: 'hello' });
 * await cluster.leader?.kill();
 * console.log((await client.kv.range({ key: 'greeting' })).count);
 * ```
 */
export async function startCluster(options: ClusterOptions = {}): Promise<LocalCluster> {
  checkOptions('startCluster', options, RULES);
  const size = options.nodes ?? 3;
  if (!Number.isInteger(size) || size < 1 || size > NODES_MAX)
    throw new RangeError(`nodes: ${size} is not a whole number from 1 to ${NODES_MAX}`);
  for (let attempt = 1; ; attempt++) {
    const cluster = new EmbeddedCluster(await freeLoopbackPorts(2 * size), options);
    try {
      await cluster.start();
      await createKeyspaces(cluster, options);
      return cluster;
    } catch (error) {
      await cluster.stop();
      if (attempt === START_ATTEMPTS || !(error instanceof StartError) || error.code !== 'address-in-use') throw error;
    }
  }
}

/** On a busy machine the first keyspace of a new cluster can outlast a call's default time-out. */
const CREATED_WITHIN_MS = 60_000;

async function createKeyspaces(cluster: LocalCluster, { keyspaces = {} }: ClusterOptions): Promise<void> {
  await using client = cluster.client();
  const replicas = cluster.nodes.length < 3 ? 1 : 3;
  for (const [name, layout] of Object.entries(keyspaces))
    await client.keyspaces.create(name, { replicas, timeoutMs: CREATED_WITHIN_MS, ...layout });
}

class EmbeddedCluster implements LocalCluster {
  readonly nodes: readonly EmbeddedNode[];
  readonly #clients: Client[] = [];
  readonly #directory: string | undefined;

  constructor(
    ports: readonly number[],
    { storage = 'memory', protocol = 'raft', electionTimeoutMs = 500, secret = randomBytes(32), log }: ClusterOptions,
  ) {
    const size = ports.length / 2;
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const shared = {
      cluster: Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${ports[size + at]}`])),
      secret,
      protocol,
      electionTimeoutMs,
      ...(log === undefined ? {} : { log }),
    };
    const directory = storage === 'disk' ? mkdtempSync(join(tmpdir(), 'reknit-')) : undefined;
    this.#directory = directory;
    const storageOf = (name: string): MemberStorage =>
      directory === undefined ? memoryStorage() : directoryStorage(join(directory, name));
    this.nodes = names.map(
      (name, at) => new EmbeddedNode({ ...shared, name, clientAddress: `127.0.0.1:${ports[at]}`, storage: storageOf(name) }),
    );
  }

  get endpoints(): readonly string[] {
    return this.nodes.map(({ endpoint }) => endpoint);
  }

  get leader(): ClusterNode | undefined {
    return this.nodes.find(({ leads }) => leads);
  }

  client(options: Partial<ClientOptions> = {}): Client {
    const client = createClient({ ...options, endpoints: options.endpoints ?? this.endpoints });
    this.#clients.push(client);
    return client;
  }

  async start(): Promise<void> {
    const listening = await Promise.allSettled(this.nodes.map((node) => node.listen()));
    for (const result of listening) if (result.status === 'rejected') throw result.reason;
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    await Promise.all(this.nodes.map((node) => node.kill()));
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

class EmbeddedNode implements ClusterNode {
  readonly name: string;
  readonly endpoint: string;
  readonly #options: EmbeddedMemberOptions;
  #starting: Promise<EmbeddedMember> | undefined;
  /** It is set once the member listens. */
  #member: EmbeddedMember | undefined;
  #ended: Promise<void> = Promise.resolve();

  constructor(options: EmbeddedMemberOptions) {
    this.name = options.name;
    this.endpoint = options.clientAddress;
    this.#options = options;
  }

  get running(): boolean {
    return this.#member !== undefined;
  }

  get leads(): boolean {
    return this.#member?.leads ?? false;
  }

  async start(): Promise<void> {
    const member = await this.listen();
    await member.ready;
  }

  async listen(): Promise<EmbeddedMember> {
    // The start is recorded at once, so that stopping the node ends it too.
    this.#starting ??= this.#ended.then(() => startEmbeddedMember(this.#options));
    const starting = this.#starting;
    try {
      const member = await starting;
      if (this.#starting === starting) this.#member = member;
      return member;
    } catch (error) {
      // The next start tries again.
      if (this.#starting === starting) this.#starting = undefined;
      throw error;
    }
  }

  stop(): Promise<void> {
    return this.#end('graceful');
  }

  kill(): Promise<void> {
    return this.#end('at-once');
  }

  #end(how: 'graceful' | 'at-once'): Promise<void> {
    const starting = this.#starting;
    this.#starting = undefined;
    this.#member = undefined;
    if (starting === undefined) return this.#ended;
    // A member that could not start has nothing to stop.
    this.#ended = starting.then(
      (member) => member.stop(how),
      () => undefined,
    );
    return this.#ended;
  }
}
