// Real PostgreSQL servers whose driver is called directly. `Instance` stands in for the process driver and the role machine.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { Call, Inspection, Observation, Peer, ReplicationMode } from '@reknit/model';
import { afterAll, beforeEach, expect, vi } from 'vitest';
import type { DatabaseDriver } from '../../packages/drivers/databases/src/replicated-kind.js';
import { makeDirectory } from '../../packages/drivers/linux/src/files/guarded-fs.js';
import { resolveAccount } from '../../packages/drivers/linux/src/processes/accounts.js';
import type { PostgresSettings } from '../../packages/drivers/postgres/src/fields.js';
import { postgresKind } from '../../packages/drivers/postgres/src/kind.js';
import { freePorts } from './ports.js';

export interface SqlClient {
  connect(): Promise<void>;
  query(text: string): Promise<{ rows: Record<string, unknown>[] }>;
  end(): Promise<void>;
  on(event: 'error', listener: () => void): void;
}

const { Client } = createRequire(import.meta.url)('pg') as { Client: new (options: object) => SqlClient };

export const call: Call = { signal: { aborted: false, addEventListener: () => undefined }, onProgress: () => undefined };

/** They have the characters that SQL, connection strings and password files treat specially. */
export const PASSWORDS = { POSTGRES_PASSWORD: `sup3r'se:cr\\et "ü`, REPLICATION_PASSWORD: 'r3pl:i\\ca $x' } as const;

export const isRoot: boolean = process.geteuid?.() === 0;
export const ACCOUNT = resolveAccount(isRoot ? { user: 'postgres' } : {});

export async function connect(
  port: number,
  password: string = PASSWORDS.POSTGRES_PASSWORD,
  host: string = '127.0.0.1',
): Promise<SqlClient> {
  const client = new Client({ host, port, user: 'postgres', password });
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

const POLLING = { interval: 20, timeout: 60_000 };

export const eventually = <Value>(read: () => Value) => expect.poll(read, POLLING);

export class Instance {
  readonly self: Peer;
  readonly peers: readonly Peer[];
  readonly directory: string;
  settings: PostgresSettings;
  env: Record<string, string> = { ...PASSWORDS };
  mode: ReplicationMode = 'sync';
  account = ACCOUNT;
  driver: DatabaseDriver<PostgresSettings>;
  #child: ChildProcess | undefined;

  constructor(directory: string, self: Peer, peers: readonly Peer[]) {
    [this.directory, this.self, this.peers] = [directory, self, peers];
    this.settings = { data: `var/${self.subject}`, settings: { shared_buffers: '8MB', max_connections: 10 } };
    this.driver = this.#open();
  }

  get data(): string {
    return join(this.directory, this.settings.data);
  }

  get pid(): number {
    return this.#child?.pid ?? Number.NaN;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  get log(): string {
    return readFileSync(join(this.directory, `${this.self.subject}.log`), 'utf8');
  }

  /** Creates a directory of the server's user beside the data. */
  makeDirectory(name: string): string {
    const path = join(this.directory, name);
    makeDirectory(path, ACCOUNT.ids);
    return path;
  }

  /** This is what a new agent, or a new declaration, does. */
  reopen(settings: Partial<PostgresSettings> = {}): DatabaseDriver<PostgresSettings> {
    this.driver.close();
    this.settings = { ...this.settings, ...settings };
    return (this.driver = this.#open());
  }

  observe(): Promise<Observation> {
    return this.driver.observe(this.isRunning, call);
  }

  inspect(): Promise<Inspection> {
    return this.driver.inspect!(call);
  }

  /** The role machine goes on observing a server that stops. */
  async stopObserved(): Promise<Observation> {
    await this.driver.drain(call);
    const [stopped] = await Promise.all([this.reaches({ role: 'stopped' }), this.stop()]);
    return stopped;
  }

  async reaches(expected: Partial<Observation>): Promise<Observation> {
    await vi.waitFor(async () => expect(await this.observe()).toMatchObject(expected), POLLING);
    return this.observe();
  }

  async start(as: 'replica' | 'primary' = 'replica'): Promise<void> {
    await this.driver.prepareStart(call, as);
    const { command } = postgresKind.process(this.settings, { name: 'db', directory: this.directory });
    this.spawn(command as readonly string[]);
  }

  spawn([program = '', ...args]: readonly string[]): void {
    const log = openSync(join(this.directory, `${this.self.subject}.log`), 'a');
    this.#child = spawn(program, args, { cwd: this.directory, env: this.env, ...this.account.ids, stdio: ['ignore', log, log] });
    closeSync(log);
  }

  /** Returns the pids of the postmaster's children whose title has this text. */
  children(title: string = ''): readonly number[] {
    const lines = execFileSync('ps', ['-e', '-o', 'ppid=,pid=,args='], { encoding: 'utf8' }).split('\n');
    const rows = lines.filter((line) => line.includes(title)).map((line) => line.trim().split(/\s+/, 2).map(Number));
    return rows.flatMap(([parent, pid]) => (parent === this.pid ? [pid!] : []));
  }

  async stop(signal: 'SIGINT' | 'SIGKILL' = 'SIGINT'): Promise<void> {
    if (!this.isRunning) return;
    const exited = once(this.#child!, 'exit');
    if (signal === 'SIGKILL') process.kill(this.pid, 'SIGSTOP');
    const children = signal === 'SIGKILL' ? this.children() : [];
    for (const pid of [...children, this.pid]) process.kill(pid, signal);
    await exited;
    // A child that is still exiting keeps the next server from starting. An agent would try again, but a test does not.
    await vi.waitUntil(() => !children.some((pid) => existsSync(`/proc/${pid}/cwd`)), POLLING);
  }

  async promote(synchronous: readonly Instance[] = []): Promise<void> {
    await this.reaches({ role: 'replica' });
    await this.waitFor(synchronous);
    await this.driver.promote(call);
  }

  waitFor(synchronous: readonly Instance[]): Promise<void> {
    const all = this.peers.filter((peer) => peer !== this.self);
    return this.driver.setReplicas(
      { all, synchronous: synchronous.map(({ self }) => self), isStrict: this.mode === 'strict' },
      call,
    );
  }

  async follow(primary: Instance): Promise<'ok' | 'diverged'> {
    return this.driver.follow(primary.self, await primary.dataset(), call);
  }

  async resync(primary: Instance, how: 'rewind' | 'clone'): Promise<'done' | 'needs-clone'> {
    return this.driver.resync(primary.self, await primary.dataset(), how, call);
  }

  /** Follows the primary, and waits until it has all that the primary has now. */
  async catchUp(primary: Instance): Promise<void> {
    if (!this.isRunning) await this.start();
    expect(await this.follow(primary)).toBe('ok');
    const { history, offset } = (await primary.observe()).position!;
    await this.reaches({ isStreaming: true, upstream: primary.self.name });
    await eventually(async () => (await this.observe()).position).toSatisfy(
      (position) => position.history === history && position.offset >= offset,
    );
  }

  async dataset(): Promise<string> {
    return (await this.observe()).dataset ?? '';
  }

  /** Returns the first column of each row. */
  async sql(text: string): Promise<readonly unknown[]> {
    const client = await connect(this.self.port);
    try {
      return ([await client.query(text)].flat().at(-1)?.rows ?? []).map((row) => Object.values(row)[0]);
    } finally {
      await client.end();
    }
  }

  #open(): DatabaseDriver<PostgresSettings> {
    const { self, peers, settings, mode, directory: cwd } = this;
    const launch = () => ({ cwd, env: { ...this.account.env, ...this.env }, ...(this.account.ids && { ids: this.account.ids }) });
    return postgresKind.replication.open({ component: 'db', self, peers, settings, mode, launch });
  }
}

/** Each creation, clone and recovery syncs a thousand files, so memory is used if there is a gigabyte of it. */
export function scratch(): string {
  const memory = attempt(() => statfsSync('/dev/shm'));
  return memory !== undefined && memory.bavail * memory.bsize > 2 ** 30 ? '/dev/shm' : tmpdir();
}

/** Three instances for the tests of a file. A test that fails prints their logs. */
export async function useServers() {
  const directory = mkdtempSync(join(scratch(), 'reknit-pg-'));
  chmodSync(directory, 0o755);
  const peers = (await freePorts(3)).map((port, at) => ({
    name: `db-${at + 1}`,
    subject: `db-${at + 1}`,
    address: '127.0.0.1',
    port,
  }));
  const instances = peers.map((self) => new Instance(directory, self, peers)) as [Instance, Instance, Instance];
  afterAll(async () => {
    for (const instance of instances) instance.driver.close();
    await Promise.all(instances.map((instance) => instance.stop('SIGKILL')));
    rmSync(directory, { recursive: true, force: true });
  });
  const printLogs = (): void => {
    for (const each of instances)
      console.error(
        each.self.name,
        attempt(() => each.log.slice(-2500)),
      );
  };
  beforeEach(({ onTestFailed }) => onTestFailed(printLogs));
  return { instances, directory };
}
