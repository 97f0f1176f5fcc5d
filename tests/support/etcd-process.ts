// One member of etcd that a test can kill, start again on the same ports, and start from a snapshot file.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { freePorts } from './ports.js';

/** Since etcd 3.6 only etcdutl works on files. What an older etcdctl has restored makes such an etcd panic. */
export const FILE_TOOL = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';

export class EtcdProcess {
  readonly endpoint: string;
  readonly #directory: string;
  readonly #peerUrl: string;
  readonly #name: string;
  /** The value of --initial-cluster. */
  readonly #peers: string;
  #child: ChildProcess | undefined;

  private constructor(member: Readonly<Record<'directory' | 'endpoint' | 'peerUrl' | 'name' | 'peers', string>>) {
    this.#directory = member.directory;
    this.endpoint = member.endpoint;
    this.#peerUrl = member.peerUrl;
    this.#name = member.name;
    this.#peers = member.peers;
  }

  /** It is not started yet. */
  static async create(directory: string, scheme: 'http' | 'https' = 'http'): Promise<EtcdProcess> {
    return (await EtcdProcess.createCluster([directory], scheme))[0]!;
  }

  /** Returns a member for each directory. Start them together, because none is ready without a majority. */
  static async createCluster(directories: readonly string[], scheme: 'http' | 'https'): Promise<readonly EtcdProcess[]> {
    const ports = await freePorts(2 * directories.length);
    const members = directories.map((directory, at) => ({
      directory,
      name: `e${at + 1}`,
      endpoint: `${scheme}://127.0.0.1:${ports[2 * at]}`,
      peerUrl: `http://127.0.0.1:${ports[2 * at + 1]}`,
    }));
    const peers = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    return members.map((member) => new EtcdProcess({ ...member, peers }));
  }

  async start(...flags: readonly string[]): Promise<void> {
    const listening = [`--listen-client-urls=${this.endpoint}`, `--advertise-client-urls=${this.endpoint}`];
    const child = spawn('etcd', [...this.#identity(), ...listening, `--listen-peer-urls=${this.#peerUrl}`, ...flags], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#child = child;
    let log = '';
    await new Promise<void>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', () => reject(new Error(`etcd has ended:\n${log}`)));
      child.stderr.on('data', (chunk: Buffer) => {
        log = log.slice(-4000) + chunk.toString();
        if (log.includes('ready to serve client requests')) resolve();
      });
    });
  }

  /** Replaces the data directory. */
  restore(file: string): void {
    this.erase();
    execFileSync(FILE_TOOL, ['snapshot', 'restore', file, ...this.#identity()], { stdio: 'pipe' });
  }

  erase(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  #identity(): readonly string[] {
    const peers = [`--initial-advertise-peer-urls=${this.#peerUrl}`, `--initial-cluster=${this.#peers}`];
    return [`--name=${this.#name}`, `--data-dir=${this.#directory}`, ...peers];
  }
}
