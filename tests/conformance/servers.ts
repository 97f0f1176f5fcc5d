// Members of etcd or of Reknit on loopback. Both get the same flags.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../support/ports.js';

const READY_WITHIN_MS = 180_000;

export interface Member {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

export type Flags = Readonly<Record<string, string | number>>;

export async function planMember(name: string): Promise<Member> {
  const [clientUrl, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  return { name, clientUrl: clientUrl!, peerUrl: peerUrl! };
}

export class Servers {
  readonly members: readonly Member[];
  readonly #command: readonly string[];
  /** etcd 3.6 gave its experimental flags plain names, and 3.7 knows only those. */
  readonly #flagPrefix: string;
  readonly directory = mkdtempSync(join(tmpdir(), 'reknit-conformance-'));
  readonly #processes = new Map<Member, ChildProcess>();

  constructor(command: readonly string[], members: readonly Member[]) {
    this.#command = command;
    const isOldEtcd =
      command[0] === 'etcd' && /Version: 3\.[45]\./.test(execFileSync('etcd', ['--version'], { encoding: 'utf8' }));
    this.#flagPrefix = isOldEtcd ? 'experimental-' : '';
    this.members = members;
  }

  /** Plans a separate cluster of the same program. */
  another(members: readonly Member[]): Servers {
    return new Servers(this.#command, members);
  }

  /** Resolves when the member is ready. One that is not among `members` joins them. */
  async start(member: Member, more: Flags = {}): Promise<void> {
    const isNew = !this.members.includes(member);
    const flags = {
      name: member.name,
      'data-dir': join(this.directory, member.name),
      'listen-client-urls': member.clientUrl,
      'advertise-client-urls': member.clientUrl,
      'listen-peer-urls': member.peerUrl,
      'initial-advertise-peer-urls': member.peerUrl,
      'initial-cluster': [...new Set([...this.members, member])].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
      'initial-cluster-state': isNew ? 'existing' : 'new',
      'bcrypt-cost': 4,
      [`${this.#flagPrefix}watch-progress-notify-interval`]: '300ms',
      ...more,
    };
    const [program, ...words] = [...this.#command, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
    const logFile = join(this.directory, `${member.name}.log`);
    const log = openSync(logFile, 'w');
    const child = spawn(program!, words, { stdio: ['ignore', log, log] });
    await once(child, 'spawn');
    this.#processes.set(member, child);
    for (const end = Date.now() + READY_WITHIN_MS; Date.now() < end && child.exitCode === null; await sleep(50)) {
      if (readFileSync(logFile, 'utf8').includes('ready to serve client requests') && (await answers(member))) return;
    }
    throw new Error(`${member.name} did not become ready:\n${readFileSync(logFile, 'utf8').slice(-4000)}`);
  }

  async kill(member: Member): Promise<void> {
    const child = this.#processes.get(member);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((member) => this.kill(member)));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function answers({ clientUrl }: Member): Promise<boolean> {
  return fetch(`${clientUrl}/version`).then(
    async (response) => (await response.text()) !== '',
    () => false,
  );
}
