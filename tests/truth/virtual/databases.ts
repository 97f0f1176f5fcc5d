// The instances of `db`: the simulator's model of a database, its driver and its clients, in the processes that the agents start.

import { resolve } from 'node:path';
import { subjectsOf } from '@reknit/config';
import { historyOf } from '@reknit/failover';
import type { AgentPlatform } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import type { ComponentDriver } from '@reknit/programs';
import type { Clock } from '@reknit/runtime';
import type { World } from '@reknit/runtime/simulated';
import { type AllowedLoss, Clients } from '../../../packages/simulator/src/failover/clients.js';
import { Database } from '../../../packages/simulator/src/failover/database.js';
import { SimulatedDriver } from '../../../packages/simulator/src/failover/driver.js';
import type { Caller } from '../../../packages/simulator/src/failover/store.js';
import { FailoverWorld } from '../../../packages/simulator/src/failover/world.js';
import { type Data, type Host, instancesOf, isFleet, type Plan } from '../world.js';
import { DatabasePlace } from './database-place.js';
import { type Running, START_MS } from './machine.js';

const INSTANCES = instancesOf('db');
/** The defaults of `replication:`, by which the clients judge a promotion. */
const SETTINGS = { maxLagBytes: 2 ** 20, leaseMs: 10_000, restartForMs: 0, failoversMax: 0, peers: [] };
/** A primary takes writes if it has acknowledged one within this time. */
const COMMIT_MS = 1000;

interface Instance {
  readonly database: Database;
  readonly isWatchdogArmed: true;
  agent: Caller | undefined;
  allowedLoss: AllowedLoss;
}

export class Databases {
  readonly place: DatabasePlace = new DatabasePlace();
  readonly #world: FailoverWorld;
  readonly #instances: readonly Instance[];
  readonly #all: readonly Database[];
  readonly #clients: Clients;
  /** The places that a file has declared, by `backup.to`. */
  readonly #places: Map<string, DatabasePlace> = new Map();
  readonly #directories: Map<Database, string> = new Map();

  constructor(simulation: World, plan: Plan) {
    const [kind, mode] = plan.workload === 'redis' ? (['volatile', 'async'] as const) : (['durable', 'sync'] as const);
    this.#world = new FailoverWorld(plan.seed, simulation);
    this.#all = (isFleet(plan) ? plan.hosts : INSTANCES).map((name) => new Database(this.#world, name, kind));
    this.#instances = this.#all.map((database) => ({
      database,
      isWatchdogArmed: true,
      agent: undefined,
      allowedLoss: 'as declared',
    }));
    this.#clients = new Clients(this.#world, this.#all, { ...SETTINGS, mode });
  }

  /** The drivers for one process of an agent. */
  open(clock: Clock, host: Host, processes: () => ComponentDriver): ReturnType<AgentPlatform['openDatabases']> {
    const caller: Caller = { name: 'agent', deliver: (action) => clock.soon(action), onEffect: () => undefined };
    const site = { world: this.#world, clients: this.#clients, hosts: this.#instances };
    const drivers = this.#instances.map((instance) =>
      Object.assign(new SimulatedDriver(site, instance, caller), this.place.driversFor(instance.database, clock)),
    );
    const declared = new Map<string, ProcessComponent>();
    const driverOf = (subject: string): SimulatedDriver => {
      const at = this.#indexOf(subject, host);
      const { database } = this.#instances[at]!;
      this.#instances[at]!.agent = caller;
      const component = processes().componentOf(subject, database.process === undefined ? 'next' : 'last');
      if (component !== declared.get(subject)) {
        this.#enterDirectory(database, subject, component);
        if (JSON.stringify(component.backup) !== JSON.stringify(declared.get(subject)?.backup))
          Object.assign(drivers[at]!, this.#placeOf(component).driversFor(database, clock));
        declared.set(subject, component);
      }
      return drivers[at]!;
    };
    return {
      driverOf,
      checkDisk: (subject) => driverOf(subject).checkDisk(),
      reload: async () => 'needs-restart',
      passwordsOf: () => ({
        declared: [],
        areTakenAtStart: false,
        compare: async () => ({ isSettable: false, users: [] }),
        set: async () => undefined,
      }),
      close: () => undefined,
    };
  }

  /** Another directory is empty. The model forgets the old one, so an edit must not rely on going back to it. */
  #enterDirectory(database: Database, subject: string, component: ProcessComponent): void {
    const at = subjectsOf(component).indexOf(subject);
    if (at < 0) return;
    const { cwd, target } = instantiate(component, { instance: at + 1, port: component.ports[at] });
    const directory = resolve(cwd, `${target!.settings.data}`);
    if ((this.#directories.get(database) ?? directory) !== directory) database.wipe();
    this.#directories.set(database, directory);
  }

  #placeOf({ backup }: ProcessComponent): DatabasePlace {
    if (backup === undefined) return this.place;
    const place = this.#places.get(backup.to) ?? new DatabasePlace();
    this.#places.set(backup.to, Object.assign(place, { settings: backup }));
    return place;
  }

  /** In a fleet the data belong to the host, whatever its instance is called. */
  #indexOf(subject: string, host: Host): number {
    return this.#all.findIndex(({ name }) => name === subject || name === host);
  }

  run(running: Running, host: Host): void {
    const database = this.#all[this.#indexOf(running.subject, host)]!;
    database.start(START_MS);
    running.onHang = (hangs) => void (database.isFrozen = hangs);
    running.process.onEnd(({ signal }) => {
      const isOrderly = signal !== undefined && signal !== 'SIGKILL' && !database.isFrozen;
      if (isOrderly) this.#clients.replicate();
      database.end(isOrderly ? 'stopped' : 'killed');
    });
  }

  /** A full Redis is at its worst here: changes of its role fail too, as the real one's do within MULTI. */
  fill(): void {
    for (const database of this.#all) {
      if (database.kind === 'durable') database.isDiskFull = database.isPrimary;
      else {
        database.refusal = 'it has reached maxmemory';
        database.commandFaults.set('drain', 'is refused').set('follow', 'is refused').set('promote', 'loses its answer');
      }
    }
  }

  makeRoom(): void {
    for (const database of this.#all) Object.assign(database, { isDiskFull: false, refusal: undefined }).commandFaults.clear();
  }

  setLag(lag: 'lag' | 'catch-up'): void {
    this.#clients.lagging.clear();
    for (const { name, isPrimary } of this.#all) if (lag === 'lag' && !isPrimary) this.#clients.lagging.add(name);
  }

  /** @param connects whether one host reaches the database on another */
  setLinks(connects: (from: string, to: string) => boolean): void {
    this.#world.blocked.clear();
    for (const { name: from } of this.#all)
      for (const { name: to } of this.#all) if (!connects(from, to)) this.#world.blocked.add(`${from}>${to}`);
  }

  /** An approval accepts whatever the plan loses. */
  noteApproval(): void {
    for (const instance of this.#instances) instance.allowedLoss = 'anything';
  }

  get all(): readonly Database[] {
    return this.#all;
  }

  /** The age of the oldest acknowledged write that the newest snapshot lacks. */
  lostByRestoreMs(): number {
    const { now } = this.#world;
    const history = historyOf(this.#all.find(({ isPrimary }) => isPrimary)?.dataset);
    const { log = [], isDamaged = true } = this.place.folderOf(history).snapshots.at(-1) ?? {};
    return isDamaged
      ? Number.POSITIVE_INFINITY
      : now - (this.#clients.acknowledged.find(({ id, place }) => log[place] !== id)?.at ?? now);
  }

  look(): Data {
    const { now, violations } = this.#world;
    const at = this.#all.findIndex((each) => each.isRunning && each.isPrimary && !each.isDiskFull);
    const commits = now - (this.#clients.acknowledged.at(-1)?.at ?? -COMMIT_MS) < COMMIT_MS;
    return {
      serves: at === -1 ? 'nothing' : commits ? 'writes' : 'reads',
      primary: INSTANCES[at],
      copies: INSTANCES.filter((_, each) => this.#all[each]!.log[0] === 1),
      breaches: [...violations],
    };
  }
}
