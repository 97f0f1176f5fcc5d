// Three hosts with a `reknit up --host` each, which keep one kind of data on mounted volumes.
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from '@reknit/diagnosis';
import type { ReplicationMode } from '@reknit/model';
import { DATABASES } from '../failover/databases.js';
import { HOSTS, type Host, Machines } from '../failover/machines.js';
import { Reknit } from '../failover/systems/reknit.js';
import { ETCD_PORT } from '../failover/systems/system.js';
import { clientOf, type DataClient } from './clients.js';
import type { Kind } from './draw.js';
import type { Volumes } from './volumes.js';

/** It ends a wait that would never end, and says nothing about speed. */
export const GIVE_UP_AFTER_MS = 150_000;
const BATCH = 6;

export interface SiteOptions {
  readonly directory: string;
  readonly program: string;
  readonly kind: Kind;
  /** The default is `async` for Redis, and else `strict`. */
  readonly mode?: ReplicationMode;
  readonly leaseMs: number;
  readonly hasBackup?: boolean;
  readonly remoteCommands?: boolean;
  /** Each database then lies in a file system of this size, in memory. */
  readonly diskMegabytes?: number;
}

export class CopySite<Disks = Volumes> {
  readonly kind: Kind;
  readonly machines: Machines;
  readonly volumes: Disks;
  readonly reknit: Reknit;
  /** The acknowledged writes that earlier rounds have left. */
  writes: readonly number[] = [];
  /** The host that has acknowledged the last write. */
  primary: Host = 'a';
  readonly #client: DataClient;
  #nextId = 1;

  static async open<Disks>(options: SiteOptions, Disks: new (machines: Machines, kind: Kind) => Disks): Promise<CopySite<Disks>> {
    const machines = await Machines.create(options.directory);
    const site = new CopySite(machines, new Disks(machines, options.kind), options);
    if (options.diskMegabytes !== undefined) machines.createDisks(options.kind, options.diskMegabytes);
    site.boot();
    site.writes = await site.writeBatch(HOSTS);
    await site.waitFor('a healthy site', async () => (await site.complaints()).length === 0);
    return site;
  }

  private constructor(machines: Machines, volumes: Disks, { kind, ...options }: SiteOptions) {
    this.kind = kind;
    this.machines = machines;
    this.volumes = volumes;
    this.#client = clientOf(kind);
    const pages = machines.path('pages.log');
    writeFileSync(pages, '');
    this.reknit = new Reknit(machines, kind === 'store' ? undefined : DATABASES[kind], {
      ...options,
      mode: options.mode ?? (kind === 'redis' ? 'async' : 'strict'),
      store: 'members',
      hasProxy: false,
      pages: [{ command: ['sh', '-c', `printf '%s\\n' "$(cat)" >> "$0"`, pages], resolved: true }],
      ...(kind === 'store' && { keyspaces: { orders: { shards: 4 } } }),
      // Compression would hide the writes in the files.
      fields: { verify: [{ soak: '1s' }], ...(kind === 'redis' && { settings: { rdbcompression: 'no' } }) },
    });
  }

  boot(): void {
    for (const host of HOSTS) this.reknit.boot(host);
  }

  async waitFor(what: string, isSo: () => Promise<boolean>): Promise<void> {
    for (const deadline = performance.now() + GIVE_UP_AFTER_MS; !(await isSo()); await sleep(500))
      if (performance.now() > deadline) throw new Error(`waited ${GIVE_UP_AFTER_MS / 1000} s for ${what}`);
  }

  newId(): number {
    return this.#nextId++;
  }

  /** Returns undefined if no host acknowledges it. */
  async write(hosts: readonly Host[] = HOSTS): Promise<number | undefined> {
    for (const host of hosts.toSorted((left, right) => Number(right === this.primary) - Number(left === this.primary))) {
      const id = this.newId();
      if (
        await this.#client.write(this.machines.addressOf(host), id).then(
          () => false,
          () => true,
        )
      )
        continue;
      this.primary = host;
      return id;
    }
    return undefined;
  }

  /** Returns new writes that all these hosts have, so no asynchronous replication excuses their loss. */
  async writeBatch(hosts: readonly Host[]): Promise<readonly number[]> {
    let ids: readonly number[] = [];
    await this.waitFor(`new writes on ${hosts}`, async () => {
      while (ids.length < BATCH) {
        const id = await this.write(hosts);
        if (id === undefined) return false;
        ids = [...ids, id];
      }
      return await this.allHave(hosts, ids);
    });
    this.machines.note(`${hosts} have the writes ${ids}`);
    return ids;
  }

  /** Returns undefined if the host does not answer. */
  read(host: Host, ids: readonly number[]): Promise<readonly number[] | undefined> {
    return this.#client.read(this.machines.addressOf(host), ids).catch(() => undefined);
  }

  async allHave(hosts: readonly Host[], ids: readonly number[]): Promise<boolean> {
    return (await Promise.all(hosts.map((host) => this.read(host, ids)))).every((found) => found?.length === ids.length);
  }

  isReady(host: Host): Promise<boolean> {
    const url = `http://${this.machines.addressOf(host)}:${ETCD_PORT}/readyz`;
    return fetch(url, { signal: AbortSignal.timeout(3000) }).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  /** What `status --json` finds wrong. */
  async complaints(): Promise<readonly string[]> {
    const status = await this.reknit.status(this.primary).catch(() => undefined);
    if (status?.conditions === undefined) return ['status has no answer'];
    const bad = status.conditions
      .filter(({ state }) => state !== 'ok')
      .map(({ id, state, reason }) => `${id} is ${state}: ${reason}`);
    return status.health === 'healthy' ? [] : [status.health, ...bad];
  }

  /** The pages since that time which no later one has resolved. */
  openPages(since: number): readonly Page[] {
    const lines = readFileSync(this.machines.path('pages.log'), 'utf8').split('\n').slice(0, -1);
    const pages = lines.filter(Boolean).map((line): Page => JSON.parse(line));
    return pages.filter(
      (page, at) =>
        new Date(page.at).getTime() >= since &&
        !pages.slice(at).some(({ incident, resolved }) => resolved && incident === page.incident),
    );
  }
}
