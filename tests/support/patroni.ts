// Debian's Patroni with PostgreSQL, unchanged, on loopback. It runs as the user `postgres`, so the caller must be root.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { freePorts } from './ports.js';

/** The lifetime of the leader key. Patroni allows no shorter one. */
export const TTL_SECONDS = 20;
export const SCOPE = 'shop';
const INSTALLATIONS = '/usr/lib/postgresql';
const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));

export class PatroniNode {
  readonly name: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'reknit-patroni-'));
  readonly #owner = { uid: idOf('-u'), gid: idOf('-g') };
  readonly #apiPort: number;
  readonly #databasePort: number;
  readonly #data: string;
  #patroni: ChildProcess | undefined;

  private constructor(name: string, apiPort: number, databasePort: number, data: string | undefined) {
    this.#data = data ?? join(this.#directory, 'data');
    this.name = name;
    this.#apiPort = apiPort;
    this.#databasePort = databasePort;
  }

  /** `hosts` names the store's members as `host:port,host:port`. */
  static async create(name: string, hosts: string, server: { data?: string; port?: number } = {}): Promise<PatroniNode> {
    const [apiPort, databasePort] = await freePorts(2);
    const node = new PatroniNode(name, apiPort!, server.port ?? databasePort!, server.data);
    chownSync(node.#directory, node.#owner.uid, node.#owner.gid);
    // JSON is valid YAML.
    writeFileSync(node.configFile, JSON.stringify(node.#configuration(hosts)));
    return node;
  }

  #configuration(hosts: string): object {
    const [api, database] = [this.#apiPort, this.#databasePort].map((port) => `127.0.0.1:${port}`);
    const version = Math.max(...readdirSync(INSTALLATIONS).map(Number));
    return {
      scope: SCOPE,
      name: this.name,
      restapi: { listen: api, connect_address: api },
      etcd3: { hosts },
      watchdog: { mode: 'off' },
      bootstrap: {
        initdb: ['data-checksums', 'no-sync'],
        pg_hba: ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
        dcs: {
          ttl: TTL_SECONDS,
          loop_wait: 1,
          retry_timeout: 9,
          synchronous_mode: true,
          synchronous_mode_strict: true,
          postgresql: { use_pg_rewind: true },
        },
      },
      postgresql: {
        listen: database,
        connect_address: database,
        bin_dir: `${INSTALLATIONS}/${version}/bin`,
        data_dir: this.#data,
        pgpass: join(this.#directory, 'pgpass'),
        basebackup: { checkpoint: 'fast' },
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        // The tests kill processes and not the machine, so nothing depends on fsync.
        parameters: { unix_socket_directories: this.#directory, shared_buffers: '16MB', fsync: 'off' },
      },
    };
  }

  start(): void {
    const log = openSync(join(this.#directory, 'log'), 'a');
    const env = { PATH: '/usr/bin:/bin', HOME: this.#directory };
    this.#patroni = spawn('patroni', ['patroni.yml'], { ...this.#owner, cwd: this.#directory, env, stdio: ['ignore', log, log] });
  }

  /** Stops Patroni as its service does. A paused one leaves its PostgreSQL running. */
  async stop(): Promise<void> {
    const patroni = this.#patroni;
    this.#patroni = undefined;
    if (patroni?.kill()) await once(patroni, 'exit');
  }

  get configFile(): string {
    return join(this.#directory, 'patroni.yml');
  }

  get log(): string {
    return readFileSync(join(this.#directory, 'log'), 'utf8');
  }

  /** Asks one of Patroni's own health routes, such as `/primary`. A node that is down answers no. */
  async is(role: 'primary' | 'synchronous' | 'replica'): Promise<boolean> {
    const response = await fetch(`http://127.0.0.1:${this.#apiPort}/${role}`).catch(() => undefined);
    await response?.body?.cancel();
    return response?.ok === true;
  }

  async status(): Promise<{ timeline: number; postmaster_start_time: string; dcs_last_seen: number }> {
    return await (await fetch(`http://127.0.0.1:${this.#apiPort}/patroni`)).json();
  }

  async query(text: string): Promise<Record<string, unknown>[]> {
    const client = new pg.Client({ host: '127.0.0.1', port: this.#databasePort, user: 'postgres' });
    // The query rejects with the same error.
    client.on('error', () => {});
    try {
      await client.connect();
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  }

  /** Kills Patroni and its PostgreSQL, so that neither can hand anything over. */
  async kill(): Promise<void> {
    const patroni = this.#patroni;
    if (patroni === undefined) return;
    this.#patroni = undefined;
    const exit = patroni.exitCode === null ? once(patroni, 'exit') : undefined;
    patroni.kill('SIGKILL');
    await exit;
    try {
      // On SIGQUIT the server ends all its processes at once, without a checkpoint, and leaves no shared memory behind.
      process.kill(Number.parseInt(readFileSync(join(this.#data, 'postmaster.pid'), 'utf8'), 10), 'SIGQUIT');
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
