// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// A `reknit up --host` on each host, with at most one replicated database. The harness uses only the commands of an operator.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { Ended, Undo } from '@reknit/drill/rig';
import type { HealthCondition } from '@reknit/health';
import type { Incident, ReplicationMode } from '@reknit/model';
import { type Database, PASSWORD } from '../databases.js';
import { both, HOSTS, type Host, type Machine, type Machines } from '../machines.js';
import { bootEtcd, ETCD_PORT, type System } from './system.js';

export const PROXY_PORT = 6432;
const AGENT_PORT = 7400;
const UP = /^\S+ \S+ up -f /;
export const AGENT = /^\S+ (\S+ )+agent --config /;
const MEMBER = /^\S+ (\S+ )+node --/;

/** They keep many sites within the memory of one machine. */
const SETTINGS = { postgres: { shared_buffers: '32MB' }, redis: { appendonly: 'yes' } };

export interface ReknitOptions {
  /** The `main.js` of the build to run. */
  readonly program: string;
  readonly mode: ReplicationMode;
  readonly store: 'members' | 'etcd';
  readonly hasProxy: boolean;
  readonly leaseMs?: number;
  /** It goes to the folder `backup` of the site. */
  readonly hasBackup?: boolean;
  readonly remoteCommands?: boolean;
  /** These go into reknit.yaml as they are, and `fields` into the database's component. */
  readonly pages?: readonly object[];
  readonly keyspaces?: object;
  readonly fields?: object;
}

interface Status {
  readonly health: string;
  readonly conditions: readonly HealthCondition[];
  readonly openIncidents: readonly Incident[];
}

export class Reknit implements System {
  readonly isSynchronous: boolean;
  readonly leaseMs: number;
  readonly options: ReknitOptions;
  readonly #machines: Machines;
  #asked = 0;

  constructor(machines: Machines, database: Database | undefined, options: ReknitOptions) {
    this.#machines = machines;
    this.options = options;
    this.leaseMs = options.leaseMs ?? 10_000;
    this.isSynchronous = options.mode !== 'async';
    const passwords = ['POSTGRES', 'REPLICATION', 'REDIS'].map((name) => `${name}_PASSWORD=${PASSWORD}\n`);
    writeFileSync(machines.path('db.env'), passwords.join(''), { mode: 0o600 });
    for (const name of ['secret', 'db.key']) writeFileSync(machines.path(name), randomBytes(32), { mode: 0o600 });
    writeFileSync(machines.path('reknit.yaml'), JSON.stringify(this.#declaration(database), null, 2));
  }

  boot(machine: Machine): void {
    if (machine === 'store') {
      if (this.options.store === 'etcd') bootEtcd(this.#machines);
    } else if (this.#machines.pids(machine, UP).length === 0)
      this.#machines.start(machine, this.#command(machine, ['up', '-f', 'reknit.yaml', '--host', machine]));
  }

  /** Kills `reknit up` too, which would start the agent again. */
  killAgent(host: Host): void {
    this.#machines.kill(host, UP);
    this.#machines.kill(host, AGENT);
  }

  async switchover(from: Host, to: Host): Promise<string | undefined> {
    const { code, output, errors } = await this.run(from, ['switchover', 'db', '--to', to]);
    return code === 0 ? undefined : `${output}${errors}`.trim();
  }

  /** Agents replace frozen members, so these also lose their links. */
  stopStore(): Undo {
    if (this.options.store === 'etcd') return this.#machines.freeze('store');
    const cuts = ['sport', 'dport'].map((end) => this.#machines.drop(HOSTS, HOSTS, `ipproto tcp ${end} ${ETCD_PORT + 1}`));
    return [...cuts, ...HOSTS.map((host) => this.#machines.freeze(host, MEMBER))].reduce(both);
  }

  /** The hosts are asked in turn, because each of them must tell the truth. */
  async whyNotReady(primary: Host): Promise<string | undefined> {
    const status = await this.status(HOSTS[this.#asked % HOSTS.length]!);
    const reasons = status.conditions.filter(({ state }) => state !== 'ok').map(({ id, reason }) => `${id}: ${reason}`);
    if (status.health !== 'healthy') return `status is ${status.health} (${reasons.join('; ')})`;
    if (primariesIn(status).join() !== primary) return `status names [${primariesIn(status)}], but ${primary} acknowledges`;
    this.#asked++;
    return undefined;
  }

  async status(host: Host): Promise<Status> {
    const { output, errors } = await this.run(host, ['status', '--json']);
    if (output === '') throw new Error(`status on ${host} printed nothing: ${errors}`);
    writeFileSync(this.#machines.path(`${host}-status.json`), output);
    return JSON.parse(output);
  }

  /** The hosts that `status` calls the primary. */
  async primariesSeenFrom(host: Host): Promise<string[]> {
    return primariesIn(await this.status(host));
  }

  async whyNoFailover(host: Host): Promise<string | undefined> {
    return (await this.status(host)).conditions.find(({ id }) => id === 'component/db')?.whyNoFailover;
  }

  /** The database's incidents that wait for an approval. */
  async pendingApprovals(host: Host): Promise<Incident[]> {
    const { incidents = [] } = JSON.parse((await this.run(host, ['incidents', '--json'])).output || '{}');
    return (incidents as Incident[]).filter(({ subject, phase }) => /^db\b/.test(subject) && phase.kind === 'awaiting-approval');
  }

  async approve(host: Host, { id, phase }: Incident): Promise<boolean> {
    if (phase.kind !== 'awaiting-approval') return false;
    return (await this.run(host, ['approve', id, '--plan', phase.fingerprint, '--no-wait'])).code === 0;
  }

  run(host: Host, words: readonly string[]): Promise<Ended> {
    return this.#machines.run(host, this.#command(host, words));
  }

  #command(host: Host, words: readonly string[]): string[] {
    return [process.execPath, this.options.program, ...words, '--data', host];
  }

  #declaration(database: Database | undefined): object {
    const { store, pages, keyspaces, remoteCommands } = this.options;
    const hosts = Object.fromEntries(HOSTS.map((host) => [host, `${this.#machines.addressOf(host)}:${AGENT_PORT}`]));
    const fleet = { name: 'shop', hosts, secret: 'secret', insecure: true, remoteCommands };
    const declared = { pages, components: database && { db: this.#component(database) } };
    return store === 'members'
      ? { fleet, cluster: { nodes: 'per-host', clientPort: ETCD_PORT, keyspaces }, ...declared }
      : { fleet: { ...fleet, store: [`${this.#machines.addressOf('store')}:${ETCD_PORT}`] }, ...declared };
  }

  #component({ name, port }: Database): object {
    const { mode, hasProxy, hasBackup, fields } = this.options;
    return {
      driver: name,
      hosts: HOSTS,
      data: this.#machines.path('disks', '${subject}', 'data'),
      ports: port,
      user: name,
      envFile: 'db.env',
      settings: SETTINGS[name],
      ...(hasBackup && { backup: { to: 'backup', keyFile: 'db.key' } }),
      replication: { mode, lease: `${this.leaseMs}ms`, budget: 10_000, ...(hasProxy ? { proxy: PROXY_PORT } : {}) },
      ...fields,
    };
  }
}

function primariesIn({ conditions }: Status): string[] {
  const { roles = [] } = conditions.find(({ id }) => id === 'component/db') ?? {};
  return roles.filter(({ role }) => role === 'primary').map(({ host }) => host!);
}
