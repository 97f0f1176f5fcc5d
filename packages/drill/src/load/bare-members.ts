// Runs the members of a cluster without an agent, so that only the caller kills, stops or starts them.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { clientUrl, LAYOUT_DEFAULTS, type Layout, type Protocol, peerUrl, planLayout } from '@reknit/operations/cluster';
import { freeScratchPorts } from './scratch-cluster.js';

const READY_WITHIN_MS = 60_000;

export interface BareMember {
  readonly name: string;
  readonly endpoint: string;
  readonly process: ChildProcess;
}

/** A host other than the loopback on which a member runs. It listens there without TLS. */
export interface BareHost {
  readonly address: string;
  /** The command that runs a program there. */
  readonly wrapper: readonly string[];
}

export class BareMembers {
  readonly members: readonly BareMember[];
  readonly #directory: string;

  private constructor(directory: string, members: readonly BareMember[]) {
    this.#directory = directory;
    this.members = members;
  }

  /** Resolves when each of them serves. @param launcher the `reknit.mjs` of any build */
  static async start(launcher: string, protocol: Protocol, hosts: readonly BareHost[] = []): Promise<BareMembers> {
    const directory = await mkdtemp(join(tmpdir(), 'reknit-members-'));
    const { nodes: planned, token } = planLayout({ ...LAYOUT_DEFAULTS, clientPort: await freeScratchPorts(), protocol }, 'demo');
    const nodes = planned.map((node, at) =>
      hosts[at] ? { ...node, home: { host: node.name, address: hosts[at].address } } : node,
    );
    const members = nodes.map((node, at) => spawnMember({ launcher, directory, protocol, token, nodes }, node, hosts[at]));
    const started = new BareMembers(directory, members);
    await Promise.all(members.map(serves)).catch(async (error: unknown) => {
      await started.close();
      throw error;
    });
    return started;
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(killMember));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

export interface BareCluster extends Pick<Layout, 'protocol' | 'token' | 'nodes'> {
  readonly launcher: string;
  readonly directory: string;
  /** Further flags of `reknit node`. */
  readonly flags?: Readonly<Record<string, string>>;
}

export function spawnMember(cluster: BareCluster, node: Layout['nodes'][number], host?: BareHost): BareMember {
  const { launcher, directory, protocol, token, nodes } = cluster;
  const flags = {
    name: node.name,
    'data-dir': join(directory, node.name),
    protocol,
    'listen-client-urls': clientUrl(node),
    'advertise-client-urls': clientUrl(node),
    'listen-peer-urls': peerUrl(node),
    'initial-advertise-peer-urls': peerUrl(node),
    'initial-cluster': nodes.map((each) => `${each.name}=${peerUrl(each)}`).join(','),
    'initial-cluster-token': token,
    ...cluster.flags,
  };
  const log = openSync(join(directory, `${node.name}.log`), 'a');
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const command = [process.execPath, launcher, 'node', ...words];
  const [program, ...rest] = host ? [...host.wrapper, ...command, '--insecure'] : command;
  const child = spawn(program!, rest, { stdio: ['ignore', log, log] });
  closeSync(log);
  return { name: node.name, endpoint: new URL(clientUrl(node)).host, process: child };
}

export async function serves({ endpoint }: BareMember): Promise<void> {
  await using client = createClient({ endpoints: [endpoint], timeoutMs: READY_WITHIN_MS });
  await client.kv.range({ key: 'anything' });
}

export async function killMember({ process: child }: BareMember): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGKILL');
  await exit;
}
