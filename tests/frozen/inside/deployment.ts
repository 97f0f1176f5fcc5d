// The deployment of a data set, as its owner drives it. It runs in the sandbox, under a release or under this version.
import { execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Client, createClient } from '@reknit/client';
import { type Ended, Running } from '@reknit/drill/rig';
import { type FrozenSet, SETS } from '../sets.ts';

export const PORTS = {
  store: 21_000,
  agent: 21_040,
  web: 21_050,
  idle: 21_055,
  cache: 21_060,
  db: 21_065,
  dashboard: 21_070,
  restored: 21_100,
} as const;
export const PASSWORD = 'frozen-password';

/** It ends a wait that would never end, and says nothing about speed. */
const WITHIN_MS = 120_000;

/** Repeats `look` until it returns without an error. */
export async function eventually<Found>(look: () => Promise<Found>, pauseMs: number = 300): Promise<Found> {
  for (const deadline = performance.now() + WITHIN_MS; ; await sleep(pauseMs))
    try {
      return await look();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
}

export const execute = async (program: string, ...words: readonly string[]): Promise<string> =>
  (await promisify(execFile)(program, words)).stdout.trim();

export class Deployment {
  readonly set: FrozenSet;
  /** The data directories. In a fleet they have the names of their hosts. */
  readonly hosts: readonly string[];
  /** Which features the creator of the set had. */
  readonly has: Readonly<Record<'users' | 'backup' | 'apply' | 'history' | 'keyspaces' | 'cache' | 'cacheBackup', boolean>>;
  launcher: string;
  needsLogin = false;
  /** It belongs to the version that runs. */
  hasDashboard = true;
  #ups: readonly Running[] = [];
  readonly #clients = new Map<string, Client>();

  constructor(name: string, launcher: string) {
    this.set = SETS.find((set) => set.name === name)!;
    this.hosts = this.set.shape === 'fleet' ? ['a', 'b', 'c'] : ['data'];
    this.launcher = launcher;
    const { level } = this.set;
    this.has = {
      users: level >= 4,
      backup: level >= 4,
      apply: level >= 4,
      history: level >= 5,
      keyspaces: level >= 5,
      cache: level >= 5,
      cacheBackup: level >= 6,
    };
  }

  /** Prints the result of `work` as JSON, and exits without stopping anything. */
  async report(work: () => Promise<object>): Promise<void> {
    try {
      process.stdout.write(JSON.stringify(await work()), () => process.exit());
    } catch (error) {
      console.error(error, ...this.#ups.map(({ output }) => output));
      process.exit(1);
    }
  }

  /** The `reknit up` of the first host. */
  get terminal(): Running {
    return this.#ups[0]!;
  }

  start(host: string, ...words: readonly string[]): Running {
    const env = { ...process.env, REKNIT_DATA: `/srv/shop/${host}` };
    return new Running(spawn(process.execPath, [this.launcher, ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] }));
  }

  /** Runs a command on a host, and throws if it fails. */
  async on(host: string, ...words: readonly string[]): Promise<string> {
    const { code, output, errors }: Ended = await this.start(host, ...words).ended();
    if (code !== 0) throw new Error(`reknit ${words.join(' ')} has exited with ${code} on ${host}:\n${output}${errors}`);
    return output;
  }

  /** Runs a command on the first host. */
  reknit(...words: readonly string[]): Promise<string> {
    return this.on(this.hosts[0]!, ...words);
  }

  /** `status` prints its answer with any exit code. */
  async json<Answer>(host: string, ...words: readonly string[]): Promise<Answer> {
    const { output, errors } = await this.start(host, ...words, '--json').ended();
    if (output === '') throw new Error(`reknit ${words.join(' ')} has failed on ${host}:\n${errors}`);
    return JSON.parse(output);
  }

  /** The flags that tell a command which file, host and directory are meant. */
  flagsOf(host: string): readonly string[] {
    return ['-f', 'reknit.yaml', '--data', host, ...(this.set.shape === 'fleet' ? ['--host', host] : [])];
  }

  async up(): Promise<void> {
    const dashboardOf = (at: number) => (this.hasDashboard ? ['--dashboard-port', `${PORTS.dashboard + at}`] : []);
    this.#ups = this.hosts.map((host, at) => this.start(host, 'up', ...this.flagsOf(host), ...dashboardOf(at)));
    await Promise.all(this.#ups.map((up) => up.said(/Ctrl-C stops/)));
  }

  async down(): Promise<void> {
    await Promise.all(this.#ups.map((up) => up.kill('SIGINT')));
  }

  /** The agents announce their version a moment after their start. */
  async finishUpgrade(): Promise<void> {
    await eventually(() => this.reknit('upgrade', 'finish'), 1200);
  }

  /** A login takes long, so a client stays open until the program exits. */
  client(keyspace: string = 'default', port: number = PORTS.store): Client {
    return this.#clients.getOrInsertComputed(`${keyspace} ${port} ${this.needsLogin}`, () => this.#connect(keyspace, port));
  }

  #connect(keyspace: string, port: number): Client {
    const secretFile = this.set.shape === 'fleet' ? 'secret' : 'data/secret';
    const proof = keyspace === '_system' ? { secret: readFileSync(secretFile) } : { auth: { user: 'root', password: PASSWORD } };
    const header = keyspace !== 'default' && { keyspace };
    return createClient({ endpoints: `127.0.0.1:${port}`, timeoutMs: WITHIN_MS, ...header, ...(this.needsLogin && proof) });
  }

  etcdctl(words: string, port: number = PORTS.store): Promise<string> {
    const login = this.needsLogin ? [`--user=root:${PASSWORD}`] : [];
    return execute(
      'etcdctl',
      `--endpoints=127.0.0.1:${port}`,
      '--dial-timeout=60s',
      '--command-timeout=60s',
      ...login,
      ...words.split(' '),
    );
  }

  redis(index: number, ...words: readonly string[]): Promise<string> {
    const [host, port] = this.set.shape === 'fleet' ? [`127.0.0.${index + 1}`, PORTS.cache] : ['127.0.0.1', PORTS.cache + index];
    return execute('redis-cli', '-e', '-h', host, '-p', `${port}`, '-a', PASSWORD, ...words);
  }

  /** Waits until the replica streams, and returns the index of the primary. */
  primary(): Promise<number> {
    return eventually(async () => {
      const infos = await Promise.all([0, 1].map((index) => this.redis(index, 'info', 'replication')));
      const primary = infos.findIndex((info) => info.includes('role:master'));
      if (!infos[1 - primary]?.includes('master_link_status:up')) throw new Error(`the replica does not stream:\n${infos}`);
      return primary;
    });
  }
}
