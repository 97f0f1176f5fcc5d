// Real Redis servers, each with its driver and a stand-in for the process driver. REDIS_BIN names another directory of binaries.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Call, Observation, Peer } from '@reknit/model';
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import type { PeerPaths } from '../../packages/drivers/databases/src/peers/peer-paths.js';
import type { DatabaseDriver } from '../../packages/drivers/databases/src/replicated-kind.js';
import { redisKind } from '../../packages/drivers/redis/src/kind.js';
import type { RedisSettings } from '../../packages/drivers/redis/src/settings.js';
import { freePorts } from './ports.js';

export const PASSWORD = 'a "pass\\word"\nport 1 ä';
export const PATIENCE = { timeout: 15_000, interval: 10 };

export const call = (): Call => ({ signal: new AbortController().signal, onProgress: () => undefined });

export class RedisInstance {
  readonly peer: Peer;
  readonly data: string;
  settings: RedisSettings['settings'];
  backup: RedisSettings['backup'];
  password: string = PASSWORD;
  hasSentinel = false;
  ids: { readonly uid: number; readonly gid: number } | undefined;
  driver!: DatabaseDriver<RedisSettings>;
  #opened!: { settings: RedisSettings };
  /** They count from the next `reopen`. */
  paths: PeerPaths | undefined;
  readonly #peers: readonly Peer[];
  readonly #root: string;
  #process: ChildProcess | undefined;

  constructor(root: string, peer: Peer, peers: readonly Peer[], settings: RedisSettings['settings']) {
    this.#root = root;
    this.peer = peer;
    this.#peers = peers;
    this.settings = settings;
    this.data = join(root, 'var', `${peer.name} "x"`);
    this.reopen();
  }

  get #declared(): RedisSettings {
    return {
      data: this.data.slice(this.#root.length + 1),
      bin: process.env.REDIS_BIN,
      settings: this.settings,
      ...(this.backup && { backup: this.backup }),
    };
  }

  get command(): readonly string[] {
    return redisKind.process(this.#declared, { name: 'db', directory: this.#root }).command as readonly string[];
  }

  /** Opens a new driver, as a new agent would. */
  reopen(): void {
    this.driver?.close();
    const launch = () => ({ cwd: this.#root, env: { REDIS_PASSWORD: this.password }, ...(this.ids && { ids: this.ids }) });
    const instance = {
      component: 'db',
      self: this.peer,
      peers: this.#peers,
      paths: this.paths,
      mode: 'async' as const,
      hasSentinel: this.hasSentinel,
      settings: this.#declared,
      launch,
    };
    this.#opened = instance;
    this.driver = redisKind.replication.open(instance);
  }

  reload(settings: RedisSettings['settings']): Promise<'done' | 'needs-restart'> {
    const previous = this.#opened.settings;
    this.settings = settings;
    this.#opened.settings = this.#declared;
    return this.driver.reload!(previous, call());
  }

  observe(): Promise<Observation> {
    return this.driver.observe(this.#process !== undefined, call());
  }

  async until(wanted: Partial<Observation>): Promise<Observation> {
    await expect.poll(() => this.observe(), PATIENCE).toMatchObject(wanted);
    return await this.observe();
  }

  spawn([command = '', ...args]: readonly string[] = this.command): void {
    this.#process = spawn(command, args, { cwd: this.#root, stdio: 'ignore', detached: true, ...this.ids });
  }

  async start(): Promise<Observation> {
    await this.driver.prepareStart(call());
    this.spawn();
    return await this.until({ role: 'replica' });
  }

  signal(signal: NodeJS.Signals): void {
    process.kill(-this.#process!.pid!, signal);
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.#process?.exitCode === null) {
      this.signal(signal);
      await once(this.#process, 'exit');
    }
    this.#process = undefined;
  }

  async promote(): Promise<void> {
    await this.driver.setReplicas(
      { all: this.#peers.filter((each) => each !== this.peer), synchronous: [], isStrict: false },
      call(),
    );
    await this.driver.promote(call());
  }

  /** @returns the dataset */
  async found(): Promise<string> {
    await this.start();
    await this.driver.initialize(call());
    await this.promote();
    return (await this.observe()).dataset!;
  }

  async follow(primary: RedisInstance): Promise<void> {
    await this.driver.follow(primary.peer, (await primary.observe()).dataset!, call());
    await this.catchUpWith(primary);
  }

  async catchUpWith(primary: RedisInstance): Promise<void> {
    await this.until({ upstream: primary.peer.name, isStreaming: true });
    const lag = async () => (await primary.observe()).position!.offset - (await this.observe()).position!.offset;
    await expect.poll(lag, PATIENCE).toBe(0);
  }

  client(): Redis {
    const client = new Redis({
      host: this.peer.address,
      port: this.peer.port,
      password: this.password,
      protocol: 2,
      retryStrategy: null,
      enableReadyCheck: false,
    });
    onTestFinished(() => client.disconnect());
    return client.on('error', () => undefined);
  }

  send(name: string, ...args: readonly string[]): Promise<unknown> {
    return this.client().call(name, [...args]);
  }
}

export async function redisInstances(
  settings: RedisSettings['settings'] = {},
): Promise<readonly [RedisInstance, RedisInstance, RedisInstance]> {
  const root = mkdtempSync(join(tmpdir(), 'reknit-redis-'));
  const peers = (await freePorts(3)).map(
    (port, at): Peer => ({ name: `db-${at + 1}`, subject: `db-${at + 1}`, address: '127.0.0.1', port }),
  );
  const all = peers.map((peer) => new RedisInstance(root, peer, peers, settings));
  onTestFinished(async () => {
    for (const each of all) each.driver.close();
    await Promise.all(all.map((each) => each.stop()));
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  });
  return [all[0]!, all[1]!, all[2]!];
}

export async function replicated(settings = {}) {
  // Each ping of a primary moves its offset, even during a drain, and these tests compare offsets exactly.
  const [a, b, c] = await redisInstances({ 'repl-ping-replica-period': 3600, ...settings });
  const [dataset] = await Promise.all([a.found(), b.start(), c.start()]);
  await a.send('SET', 'kept', '1');
  await Promise.all([b.follow(a), c.follow(a)]);
  return { a, b, c, dataset };
}

/** Starts a server as somebody else would, in the instance's directory. */
export async function startByHand(instance: RedisInstance, ...args: readonly string[]): Promise<void> {
  mkdirSync(instance.data, { recursive: true });
  instance.spawn([
    instance.command[0]!,
    '--port',
    `${instance.peer.port}`,
    '--bind',
    '127.0.0.1',
    '--dir',
    instance.data,
    '--requirepass',
    instance.password,
    ...args,
  ]);
  await expect.poll(() => instance.send('DBSIZE'), PATIENCE).toBeTypeOf('number');
}

export const probe = async (
  { peer: { subject, port }, data }: RedisInstance,
  signal: AbortSignal = AbortSignal.timeout(15_000),
) => await redisKind.probe!({ subject, port, signal, cwd: '/', env: {}, settings: { data, bin: undefined, settings: {} } });
