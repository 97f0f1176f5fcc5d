// A fleet on this machine whose hosts come and go. Each has its own copy of reknit.yaml, and there is a Redis with a proxy.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterConfiguration } from '@reknit/client';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeProcesses } from '@reknit/runtime/node';
import { Redis } from 'ioredis';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { freePortBlock } from './ports.js';
import { OWN_REDIS } from './redis-choices.js';
import { COMMAND_PACE, type Ended, killQuietly, type Running, type Status, Workbench } from './reknit-command.js';

const PASSWORD = 'a-password';
export const PATIENCE = { ...COMMAND_PACE, timeout: 120_000 };
export const SLEEPER = { driver: 'process', command: ['sleep', '3600'], verify: [{ soak: '100ms' }] };

const addressOf = (host: string): string => `127.0.0.${'abcdef'.indexOf(host) + 1}`;

export class ChangingFleet extends Workbench {
  port = 0;
  readonly ups: Map<string, Running> = new Map();

  /** Starts the hosts a, b and c. */
  static async open({
    cluster,
    db,
    others,
    pages,
  }: Partial<Record<'cluster' | 'db' | 'others' | 'pages', object>>): Promise<ChangingFleet> {
    const fleet = new ChangingFleet();
    const [port, hosts] = [await freePortBlock(60), ['a', 'b', 'c']];
    fleet.port = port;
    onTestFailed(() =>
      console.error(
        [...fleet.ups].map(([host, up]) => `${host}:\n${up.output.split('Ctrl-C stops').at(-1)!.slice(-2000)}`).join('\n'),
      ),
    );
    onTestFinished(async () => {
      for (const host of fleet.ups.keys()) await fleet.lose(host);
      await fleet.close();
    });
    fleet.writeSecret();
    const agents = Object.fromEntries(hosts.map((host) => [host, `${addressOf(host)}:${port + 40}`]));
    const redis = { ...OWN_REDIS, hosts, ports: port + 45, data: `\${subject}`, env: { REDIS_PASSWORD: PASSWORD } };
    const file = {
      fleet: { hosts: agents, secret: 'secret', remoteCommands: true },
      cluster: { nodes: 'per-host', clientPort: port, ...cluster },
      components: { db: { ...redis, replication: { proxy: port + 50 }, ...db }, ...others },
      pages,
    };
    for (const host of hosts) fleet.write(`${host}.yaml`, file);
    for (const host of hosts) fleet.boot(host);
    await Promise.all(hosts.map((host) => fleet.ups.get(host)!.said(/Ctrl-C stops/)));
    await fleet.untilHealthy('a');
    return fleet;
  }

  /** @param fileOf the host whose file it gets */
  boot(host: string, fileOf: string = host): Running {
    this.write(`${host}.yaml`, this.read(`${fileOf}.yaml`));
    this.ups.set(host, this.start('up', '-f', `${host}.yaml`, '--host', host, '--data', host));
    return this.ups.get(host)!;
  }

  on(host: string, line: string): Promise<Ended> {
    return this.command(...line.split(' '), '--data', host);
  }

  async succeed(host: string, line: string): Promise<string> {
    const { code, output, errors } = await this.on(host, line);
    expect(code, output + errors).toBe(0);
    return output;
  }

  async statusOn(host: string): Promise<Status> {
    return JSON.parse((await this.on(host, 'status --json')).output);
  }

  async untilHealthy(host: string): Promise<void> {
    await expect
      .poll(async () => (await this.statusOn(host)).conditions.filter(({ state }) => state !== 'ok'), PATIENCE)
      .toEqual([]);
  }

  async untilSilent(host: string): Promise<void> {
    await expect
      .poll(async () => (await this.statusOn('a')).conditions.find(({ id }) => id === `host/${host}`)?.state, PATIENCE)
      .toBe('down');
  }

  /** The agent, the member and the programs. Redis overwrites its command line, so the agent's records are read. */
  pidsOn(host: string): readonly number[] {
    const directory = this.path(host, 'components');
    const records = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith('.started.json')) : [];
    const programs: ProcessIdentity[] = records.map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')).process);
    const living = programs.filter((each) => createNodeProcesses().state(each) !== 'gone').map(({ pid }) => pid);
    return [...this.processes(`/${host}/agent/config.json`), ...this.processes(`--data-dir=${this.path(host)}/`), ...living];
  }

  async lose(host: string): Promise<void> {
    await this.ups.get(host)!.kill();
    for (const pid of [...this.processes(`${this.path(host)}/`), ...this.pidsOn(host)]) killQuietly(pid);
  }

  /** One connection through the host's proxy. It is never opened again. */
  connect(host: string): Redis {
    const client = new Redis({ host: addressOf(host), port: this.port + 50, password: PASSWORD, retryStrategy: () => null });
    onTestFinished(() => client.disconnect());
    return client.on('error', () => undefined);
  }

  /** Each as `NAME@ADDRESS ROLE`. */
  async members(host: string): Promise<readonly string[]> {
    const { members }: ClusterConfiguration = JSON.parse(await this.succeed(host, 'member list --json'));
    return members.map(({ name, peerUrls, role }) => `${name}@${new URL(peerUrls[0]!).hostname} ${role}`).sort();
  }

  /** Starts the new host when the command asks for that. */
  async change(host: string, line: string, added: string): Promise<string> {
    const command = this.start(...line.split(' '), '--data', host);
    await command.said(/and run there/);
    this.boot(added, host);
    const { code, output, errors } = await command.ended();
    expect(code, output + errors).toBe(0);
    return output;
  }
}
