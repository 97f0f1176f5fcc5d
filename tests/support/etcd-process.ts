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
  #child: ChildProcess | undefined;

  private constructor(directory: string, endpoint: string, peerUrl: string) {
    this.#directory = directory;
    this.endpoint = endpoint;
    this.#peerUrl = peerUrl;
  }

  /** It is not started yet. */
  static async create(directory: string, scheme: 'http' | 'https' = 'http'): Promise<EtcdProcess> {
    const [client, peer] = await freePorts(2);
    return new EtcdProcess(directory, `${scheme}://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`);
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
    const peers = [`--initial-advertise-peer-urls=${this.#peerUrl}`, `--initial-cluster=e1=${this.#peerUrl}`];
    return ['--name=e1', `--data-dir=${this.#directory}`, ...peers];
  }
}
