// One site: three hosts, the system that manages their database, and the checker.
import { setTimeout as sleep } from 'node:timers/promises';
import { judgeWrites, longestPauseMs, termOf, type Write, type WriteFindings } from '@reknit/drill/kit';
import { Checker } from './checker.js';
import { DATABASES, type Database } from './databases.js';
import { HOSTS, type Host, MACHINES, Machines } from './machines.js';
import { Patroni } from './systems/patroni.js';
import { Reknit, type ReknitOptions } from './systems/reknit.js';
import { Sentinel } from './systems/sentinel.js';
import type { System } from './systems/system.js';

/** It ends a wait that would never end, and says nothing about speed. */
const GIVE_UP_AFTER_MS = 150_000;

export interface SiteOptions {
  readonly directory: string;
  readonly database: Database['name'];
  /** Reknit, or the database's peer with these settings. */
  readonly system: ReknitOptions | 'default' | 'fastest';
  /** The size of each data directory's file system, which is in memory. Without it the data are on the disk. */
  readonly diskMegabytes?: number;
}

/** Its findings are writes of any age that no earlier verdict has named. */
interface Verdict extends WriteFindings {
  /** The acknowledged writes since the last verdict. */
  readonly acknowledged: number;
  /** Terms that began since the last verdict. */
  readonly promotions: number;
  /** Only kept writes count as service. */
  readonly pauseMs: number;
}

export class DatabaseSite {
  readonly machines: Machines;
  readonly database: Database;
  readonly system: System;
  readonly checker: Checker;
  #judged = 0;
  readonly #reported = { lost: new Set<Write>(), doubled: new Set<Write>() };

  /** Resolves once it is settled. */
  static async open(options: SiteOptions): Promise<DatabaseSite> {
    const site = new DatabaseSite(await Machines.create(options.directory), options);
    site.boot();
    await site.waitFor('the first primary', () =>
      Promise.any(HOSTS.map((host) => site.checker.ask(host, (connection) => connection.prepare()))).then(
        () => undefined,
        ({ errors }: AggregateError) => errors.join('; '),
      ),
    );
    site.checker.start();
    await site.settle();
    await site.judge(0);
    return site;
  }

  private constructor(machines: Machines, { database, system, diskMegabytes }: SiteOptions) {
    this.machines = machines;
    this.database = DATABASES[database];
    this.checker = new Checker(machines, this.database);
    machines.createDisks(database, diskMegabytes);
    const Peer = database === 'postgres' ? Patroni : Sentinel;
    this.system = typeof system === 'string' ? new Peer(machines, system) : new Reknit(machines, this.database, system);
  }

  get primary(): Host {
    return this.checker.writes.at(-1)!.target;
  }

  /** The synchronous replica comes first. */
  async replicas(): Promise<Host[]> {
    const { primary } = this;
    const addresses = await this.checker.ask(primary, (connection) => connection.synchronous());
    const rank = (host: Host): number => Number(!addresses.includes(this.machines.addressOf(host)));
    return HOSTS.filter((host) => host !== primary).sort((left, right) => rank(left) - rank(right));
  }

  boot(): void {
    for (const machine of MACHINES) this.system.boot(machine);
  }

  /** @param whyNot says what is still missing, or throws it */
  async waitFor(what: string, whyNot: () => Promise<string | undefined>, everyMs: number = 1000): Promise<void> {
    const deadline = performance.now() + GIVE_UP_AFTER_MS;
    for (let before = ''; ; await sleep(everyMs)) {
      const reason = await whyNot().catch((error: Error) => error.message);
      if (reason === undefined) return;
      if (reason !== before) this.machines.note(`waiting for ${what}: ${reason}`);
      if (performance.now() > deadline) throw new Error(`waited ${GIVE_UP_AFTER_MS / 1000} s for ${what}: ${reason}`);
      before = reason;
    }
  }

  /** Waits for a write that is sent after now. */
  async service(hosts: readonly Host[] = HOSTS): Promise<void> {
    const now = performance.now();
    const whyNot = async () => (this.checker.writeAfter(now, hosts) ? undefined : `none of ${hosts} acknowledges a write`);
    await this.waitFor('service', whyNot, 20);
  }

  /** Waits until both replicas get new writes, and the system says that nothing is missing. */
  async settle(): Promise<void> {
    await this.waitFor('redundancy', async () => {
      const began = performance.now();
      await sleep(300);
      const write = this.checker.writeAfter(began);
      if (write === undefined) return 'no instance acknowledges a write';
      await sleep(200);
      for (const host of HOSTS)
        if (!(await this.checker.ask(host, (connection) => connection.has(write.id)))) return `${host} lacks a new write`;
      if (
        this.system.isSynchronous &&
        (await this.checker.ask(write.target, (connection) => connection.synchronous())).length === 0
      )
        return 'no replica is synchronous';
      const reason = await this.system.whyNotReady(write.target);
      return reason ?? (termOf(this.checker.writes.at(-1)!) === termOf(write) ? undefined : 'the primary has changed');
    });
  }

  /** Compares the acknowledged writes with the data of a settled site. @param from the start of the fault */
  async judge(from: number): Promise<Verdict> {
    const writes = [...this.checker.writes];
    const last = writes.at(-1)!;
    const read = async (host: Host): Promise<Set<number>> => new Set(await this.checker.ask(host, (each) => each.readAll()));
    const kept = await read(last.target);
    const isKept = ({ id }: Write): boolean => kept.has(id);
    const copies = new Map<Host, Set<number>>();
    for (const host of HOSTS.filter((each) => each !== last.target)) {
      const whyNot = async () => ((await this.checker.ask(host, (each) => each.has(last.id))) ? undefined : 'it lacks it');
      if (isKept(last)) await this.waitFor(`the last write on ${host}`, whyNot, 100);
      copies.set(host, await read(host));
    }
    const { lost, bySecondWriter, differing } = judgeWrites({ writes, kept, copies });
    const fresh = writes.slice(Math.max(0, this.#judged - 1));
    const acknowledged = writes.length - this.#judged;
    this.#judged = writes.length;
    return {
      acknowledged,
      lost: unreported(lost, this.#reported.lost),
      bySecondWriter: unreported(bySecondWriter, this.#reported.doubled),
      promotions: new Set(fresh.map(termOf)).size - 1,
      pauseMs: longestPauseMs(fresh.filter(isKept), from),
      differing,
    };
  }
}

function unreported(writes: readonly Write[], reported: Set<Write>): Write[] {
  const fresh = writes.filter((write) => !reported.has(write));
  for (const write of fresh) reported.add(write);
  return fresh;
}
