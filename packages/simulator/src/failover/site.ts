// A replicated database on several simulated hosts.
import type { Millis } from '@reknit/base';
import { decodeRoleRecord, roleRecordKey, withGeneration } from '@reknit/failover';
import type { ReplicationSettings } from '@reknit/model';
import { Clients } from './clients.js';
import { Database, type DatabaseKind } from './database.js';
import { COMPONENT, Host, type Site } from './host.js';
import { SimulatedStore } from './store.js';
import { FailoverWorld, STORE } from './world.js';

export interface FailoverSiteOptions extends Partial<Omit<ReplicationSettings, 'peers'>> {
  readonly seed: number;
  readonly kind: DatabaseKind;
  readonly hosts?: number;
  /** Each host's clock is as slow against the store's, and each kill as late, as the lease allows. */
  readonly isWorstCase?: boolean;
}

/** This is longer than the longest back-off, a lease and a clone together. */
const SETTLES_WITHIN_MS: Millis = 120_000;

export class FailoverSite implements Site {
  readonly world: FailoverWorld;
  readonly store: SimulatedStore;
  readonly clients: Clients;
  readonly settings: ReplicationSettings;
  readonly isWorstCase: boolean;
  readonly hosts: Host[] = [];
  onEffect: (host: Host) => void = () => undefined;
  onStep: Site['onStep'] = () => undefined;
  /** The number of plans that `settle` has approved. */
  approvals = 0;
  #requests = 0;

  constructor({ seed, kind, hosts = 3, isWorstCase = false, ...settings }: FailoverSiteOptions) {
    const names = [...'abcde'].slice(0, hosts);
    const peers = names.map((name, at) => ({ name, host: name, subject: `${COMPONENT}-${at + 1}`, address: name, port: 1 }));
    this.isWorstCase = isWorstCase;
    this.world = new FailoverWorld(seed);
    this.store = new SimulatedStore(this.world);
    this.settings = {
      mode: kind === 'durable' ? 'sync' : 'async',
      maxLagBytes: 3000,
      restartForMs: 0,
      leaseMs: 10_000,
      failoversMax: 1000,
      ...settings,
      peers,
    };
    const databases = names.map((name) => new Database(this.world, name, kind));
    this.clients = new Clients(this.world, databases, this.settings);
    this.hosts.push(...peers.map((peer, at) => new Host(this, peer, databases[at]!)));
  }

  get record(): ReturnType<typeof decodeRoleRecord> | undefined {
    const value = this.store.valueOf(roleRecordKey(COMPONENT));
    return value === undefined ? undefined : decodeRoleRecord(value);
  }

  /** The host that the record names. */
  get primary(): Host {
    return this.hosts.find(({ name }) => name === this.record?.primary) ?? this.hosts[0]!;
  }

  /** A verified primary has all replicas, and could fail over. */
  get isWhole(): boolean {
    const { primary, hosts } = this;
    if (!primary.database.takesWrites || primary.database.confirmed.size < hosts.length - 1) return false;
    const { term } = primary.agent?.role.report() ?? {};
    return term?.serves === true && term.isVerified && term.whyNoFailover === undefined && this.record?.phase === 'serving';
  }

  cut(from: string, to: readonly string[], ways: 'both ways' | 'one way' = 'both ways'): void {
    for (const other of to) {
      this.world.cuts.add(`${from}>${other}`);
      if (ways === 'both ways') this.world.cuts.add(`${other}>${from}`);
    }
  }

  isolate({ name }: Host): void {
    this.cut(name, [STORE, ...this.hosts.map((each) => each.name)]);
  }

  switchOver(from: Host, to?: string, { acceptsLoss }: { readonly acceptsLoss?: true } = {}): void {
    const { agent } = from;
    const request = {
      id: `${++this.#requests}`,
      epoch: this.record?.epoch ?? 0,
      to,
      by: 'an operator',
      ...(acceptsLoss && { acceptsLoss }),
    };
    agent?.deliver(() => agent.role.requestSwitchover(request));
  }

  choose({ agent, name, memory }: Host, action: 'promote' | 'discard'): void {
    const choice = { id: `${++this.#requests}`, epoch: memory.epoch, name, action, by: 'an operator' };
    agent?.deliver(() => agent.role.requestChoice(choice));
  }

  /** Asks the host to restore the first half of the primary's writes. Returns the dataset that they get. */
  restore({ agent, name, database }: Host): string {
    const { log } = this.primary.database;
    const dataset = withGeneration(this.record?.dataset ?? '', ++this.#requests);
    database.staged.set(dataset, log.slice(0, log.length / 2));
    agent?.deliver(() => agent.role.requestRestore({ on: name, dataset, time: 0, by: 'an operator' }));
    return dataset;
  }

  /** Ends every fault, and starts what is off. */
  heal(): void {
    this.world.cuts.clear();
    this.world.blocked.clear();
    this.world.slowShare = 0;
    this.clients.lagging.clear();
    if (!this.store.isUp) this.store.resume('extended');
    for (const host of this.hosts) {
      Object.assign(host, { restraint: undefined, isUnkillable: false });
      const { database } = host;
      Object.assign(database, {
        isDiskFull: false,
        isDiskHung: false,
        isFrozen: database.isKilled,
        refusal: undefined,
        replayStoppedAt: undefined,
      });
      database.commandFaults.clear();
      host.thaw();
      host.startAgent();
    }
  }

  /** Heals, and waits until the database is whole. A plan that still waits after half a minute is approved. */
  async settle(): Promise<void> {
    const end = this.world.now + SETTLES_WITHIN_MS;
    this.heal();
    await this.world.run(1000);
    while (!(await this.world.runUntil(() => this.isWhole, 30_000))) {
      if (this.world.now > end) return this.world.violate('the database does not become whole after all faults have ended');
      this.approvals += this.hosts.filter((host) => host.approve()).length;
    }
  }
}
