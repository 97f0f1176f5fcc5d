// Agents on this machine that stand for the hosts of a fleet. Each has the data directory of its name.
import { expect } from 'vitest';
import { type Ended, expectCleanStop, killQuietly, LAUNCHER, type Running, Workbench } from './reknit-command.js';

export class Fleet extends Workbench {
  readonly #hosts = new Map<string, { readonly up: Running; readonly launcher: string }>();

  /** Writes the secret, and returns a `fleet` section whose hosts are at 127.0.0.1, 127.0.0.2 and so on. */
  section(hosts: readonly string[], agentPort: number): object {
    this.writeSecret();
    return {
      name: 'shop',
      hosts: Object.fromEntries(hosts.map((host, at) => [host, `127.0.0.${at + 1}:${agentPort}`])),
      secret: 'secret',
    };
  }

  /** One member that belongs to no host. */
  startStore(port: number): Promise<Running> {
    return this.begin('--nodes', '1', '--client-port', `${port}`, '--data', 'store');
  }

  async startHost(host: string, launcher: string = LAUNCHER): Promise<Running> {
    const up = this.startScript(launcher, 'up', '-f', 'reknit.yaml', '--host', host, '--data', host);
    this.#hosts.set(host, { up, launcher });
    await up.said(/Ctrl-C stops/);
    return up;
  }

  startHosts(hosts: readonly string[], launcher?: string): Promise<Running[]> {
    return Promise.all(hosts.map((host) => this.startHost(host, launcher)));
  }

  /** The latest `reknit up` of a host. */
  upOf(host: string): Running {
    return this.#hosts.get(host)!.up;
  }

  /** Runs a command in the version that the host runs. */
  on(host: string, ...words: readonly string[]): Promise<Ended> {
    return this.startScript(this.#hosts.get(host)?.launcher ?? LAUNCHER, ...words, '--data', host).ended();
  }

  async restartHost(host: string, launcher: string): Promise<void> {
    await expectCleanStop(this.upOf(host));
    await this.startHost(host, launcher);
  }

  /** Kills all that runs there, so that nobody is left to notice. @param programs those whose words do not name the host */
  async loseHost(host: string, ...programs: readonly number[]): Promise<void> {
    await this.upOf(host).kill();
    for (const pid of [...this.processes(`${this.path(host)}/`), ...programs]) killQuietly(pid);
  }

  /** The agent exits in order, which leaves its programs running. */
  async stopAgent(host: string): Promise<void> {
    await this.upOf(host).kill();
    process.kill(this.agent(host), 'SIGTERM');
    await expect.poll(() => this.processes(`/${host}/agent/config.json`)).toEqual([]);
  }
}
