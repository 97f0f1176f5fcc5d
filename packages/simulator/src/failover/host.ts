// One host of a simulated database: the production role machine and executor, a supervisor, a fencing watchdog and the gossip.
import { type Millis, newestLevel } from '@reknit/base';
import {
  type Failover,
  type Peer,
  type ReplicationDriver,
  type ReplicationSettings,
  RoleExecutor,
  type RoleMemory,
  type RoleReport,
  type RoleRestraint,
  type RoleView,
} from '@reknit/recovery';
import type { Clock } from '@reknit/runtime';
import { type Clients, isCommitted } from './clients.js';
import type { Database } from './database.js';
import type { Caller, SimulatedStore } from './store.js';
import type { FailoverWorld } from './world.js';

export const COMPONENT = 'db';
const REPORT_EVERY_MS: Millis = 1000;
const SUPERVISE_EVERY_MS: Millis = 100;
const DRIVER_TIMEOUT_MS: Millis = 2000;

export interface Site {
  readonly world: FailoverWorld;
  readonly store: SimulatedStore;
  readonly clients: Clients;
  readonly settings: ReplicationSettings;
  readonly hosts: readonly Host[];
  /** It is called after each effect of any agent. */
  onEffect(host: Host): void;
}

/** One process of the agent. */
interface Agent extends Caller {
  readonly role: RoleExecutor;
  readonly heard: Map<string, { readonly report: RoleReport; readonly at: Millis }>;
  isStarting: boolean;
  approvedGrounds: string | undefined;
}

export class Host {
  readonly name: string;
  readonly database: Database;
  agent: Agent | undefined;
  restraint: RoleRestraint | undefined;
  failover: Failover | undefined;
  /** A process that is stuck ignores every signal. */
  isUnkillable = false;
  isParked = false;
  hasWatchdog = true;
  /** The least time that its database needs to start. */
  startupMs: Millis = 50;
  readonly #site: Site;
  readonly #self: Peer;
  /** The speed of its clock. */
  readonly #rate: number;
  #memory: RoleMemory = { epoch: 0, version: 0 };
  #killAt: Millis | undefined;
  #stopping: string | undefined;
  #frozen: { readonly what: 'agent' | 'host'; readonly actions: (() => void)[] } | undefined;
  #approvedEpoch: number | undefined;
  #rejectedEpoch: number | undefined;

  constructor(site: Site, self: Peer, database: Database) {
    this.#site = site;
    this.#self = self;
    this.name = self.name;
    this.database = database;
    this.#rate = 0.995 + site.world.random.next() / 100;
    this.#runWatchdog();
  }

  startAgent(): void {
    if (this.agent !== undefined) return;
    const { world, store } = this.#site;
    const heard: Agent['heard'] = new Map();
    const isAlive = (): boolean => this.agent?.heard === heard;
    const deliver = (action: () => void): void => {
      if (this.#frozen !== undefined) this.#frozen.actions.push(() => deliver(action));
      else if (isAlive()) action();
    };
    const caller: Caller = { name: this.name, deliver, onEffect: () => (isAlive() ? this.#site.onEffect(this) : undefined) };
    const clock = this.#clockOf(caller);
    const driver = this.#driverOf(caller);
    const asEffect = (action: () => void): void => {
      action();
      caller.onEffect();
    };
    const role = new RoleExecutor({
      ...{ clock, store: store.clientOf(caller), memory: this.#memory, driver: () => driver },
      level: { inUse: newestLevel, look: () => Promise.resolve() },
      watchdog: {
        hold: (_, until) => void (this.#killAt = until / this.#rate - world.random.below(1000)),
        release: () => asEffect(() => void (this.#killAt = undefined)),
      },
      view: () => this.#view(clock, heard),
      remember: (memory) => asEffect(() => void (this.#memory = memory)),
      onReleased: () => undefined,
      endProcess: (how, reason) => asEffect(() => this.endProcess(how, reason)),
      tell: (text) => world.note(`${this.name}: ${text}`),
      onNews: () => clock.soon(() => this.#sendReport()),
      afterStep: (_, failover) => void (this.failover = failover),
    });
    const agent: Agent = { ...caller, role, heard, isStarting: false, approvedGrounds: undefined };
    this.agent = agent;
    this.#every(clock, REPORT_EVERY_MS, () => this.#sendReport());
    this.#every(clock, SUPERVISE_EVERY_MS, () => this.#supervise(agent));
    role.wake();
  }

  killAgent(): void {
    this.agent?.role.end();
    this.agent = undefined;
    this.failover = undefined;
    this.#stopping = undefined;
  }

  powerOff(): void {
    this.killAgent();
    this.#frozen = undefined;
    this.#killAt = undefined;
    this.database.end('killed');
  }

  freeze(what: 'agent' | 'host'): void {
    this.#frozen ??= { what, actions: [] };
    if (what === 'host') this.database.isFrozen = true;
  }

  thaw(): void {
    const { what, actions = [] } = this.#frozen ?? {};
    this.#frozen = undefined;
    if (what === 'host') this.database.isFrozen = false;
    for (const action of actions) this.#site.world.after(this.#site.world.random.below(300), action);
  }

  /** Returns false if no plan waits. */
  approve(): boolean {
    if (this.agent === undefined || this.failover?.stage !== 'awaiting-approval') return false;
    this.agent.approvedGrounds = this.failover.grounds;
    this.#approvedEpoch = this.failover.epoch;
    return true;
  }

  reject(): void {
    if (this.failover?.stage === 'awaiting-approval') this.#rejectedEpoch = this.failover.epoch;
  }

  endProcess(how: 'in order' | 'now', reason: string): void {
    const { world, clients } = this.#site;
    const { process } = this.database;
    world.note(`${this.name}: its process is ended ${how}: ${reason}`);
    this.#stopping = process;
    const end = (): void => {
      if (this.database.process !== process) return;
      if (this.isUnkillable) return world.after(SUPERVISE_EVERY_MS, end);
      const isOrderly = how === 'in order' && !this.database.isFrozen;
      if (isOrderly) clients.replicate();
      this.database.end(isOrderly ? 'stopped' : 'killed');
    };
    world.after(how === 'now' ? world.random.below(300) : 50 + world.random.tail(300), end);
  }

  #view(clock: Clock, heard: Agent['heard']): RoleView {
    const { world, settings } = this.#site;
    const { process } = this.database;
    return {
      ...{ now: clock.now(), wall: world.now, component: COMPONENT, self: this.#self, settings, process, undeclared: [] },
      isParked: this.isParked,
      isStopping: process !== undefined && this.#stopping === process,
      reports: [...heard.values()].map(({ report, at }) => ({ report, ageMs: world.now - at })),
      restraint: this.restraint,
      approvedGrounds: this.agent?.approvedGrounds,
      rejectedEpoch: this.#rejectedEpoch,
    };
  }

  #clockOf({ deliver }: Caller): Clock {
    const { world } = this.#site;
    const after: Clock['after'] = (delayMs, callback) => {
      let isCancelled = false;
      world.after(delayMs / this.#rate, () => isCancelled || deliver(() => isCancelled || callback()));
      return { cancel: () => void (isCancelled = true) };
    };
    return { now: () => world.now * this.#rate, wall: () => world.now, after, soon: (callback) => void after(0, callback) };
  }

  #every(clock: Clock, everyMs: Millis, action: () => void): void {
    clock.after(everyMs, () => {
      this.#every(clock, everyMs, action);
      action();
    });
  }

  #sendReport(): void {
    const { world, hosts } = this.#site;
    const [report, at] = [this.agent?.role.report(), world.now];
    for (const other of hosts.filter((each) => each !== this))
      world.send(this.name, other.name, () => {
        const { agent } = other;
        agent?.deliver(() => {
          if (report === undefined || (agent.heard.get(this.name)?.at ?? 0) > at) return;
          agent.heard.set(this.name, { report, at });
          agent.role.wake();
        });
      });
  }

  /** A hang is found after some seconds, and an instance that is down is started unless it is held. */
  #supervise(agent: Agent): void {
    const { database } = this;
    const mayStart = (): boolean =>
      database.process === undefined &&
      agent.role.hold === undefined &&
      (database.data === 'present' || database.data === 'empty');
    if (database.isFrozen && this.#stopping !== database.process && this.#site.world.random.chance(0.03))
      this.endProcess('now', 'it hangs');
    if (agent.isStarting || !mayStart()) return;
    agent.isStarting = true;
    void agent.role
      .prepareStart()
      .then(() => (mayStart() && this.agent === agent ? database.start(this.startupMs) : undefined))
      .catch(() => undefined)
      .finally(() => void (agent.isStarting = false));
  }

  #runWatchdog(): void {
    const { world } = this.#site;
    world.after(1000, () => this.#runWatchdog());
    if (!this.hasWatchdog) return;
    if (this.#frozen?.what === 'host' || world.now < (this.#killAt ?? Number.POSITIVE_INFINITY) || this.isUnkillable) return;
    if (this.database.process === undefined) this.#killAt = undefined;
    else world.note(`${this.name}: the fencing watchdog kills its process`);
    this.database.end('killed');
  }

  #driverOf(caller: Caller): ReplicationDriver {
    const { world, hosts, clients } = this.#site;
    const { database } = this;
    const peer = ({ name }: Peer): Database => hosts.find((each) => each.name === name)!.database;
    // A call takes effect even if its agent is killed meanwhile.
    const call = <Result>(run: () => Result, tookMs: Millis = 1 + world.random.tail(10)): Promise<Result> =>
      new Promise((resolve, reject) => {
        const fail = (error: unknown): void => caller.deliver(() => reject(error));
        world.after(tookMs, () => {
          if (database.isFrozen) return world.after(DRIVER_TIMEOUT_MS, () => fail(new Error('it does not answer')));
          try {
            const result = run();
            caller.deliver(() => resolve(result));
          } catch (error) {
            fail(error);
          }
        });
      });
    const change = <Result>(
      run: () => Result,
      needs: 'a process' | 'nothing' = 'a process',
      tookMs?: Millis,
    ): Promise<Result> => {
      const { process } = database;
      const result = call(() => {
        if (needs === 'a process' && (process === undefined || database.process !== process))
          throw new Error('the connection is lost');
        return run();
      }, tookMs);
      caller.onEffect();
      return result;
    };
    return {
      observe: () => call(() => database.observe()),
      initialize: () => change(() => database.initialize(), 'nothing', 500),
      prepareStart: () => call(() => undefined),
      follow: (primary, dataset) => change(() => this.#follow(primary, dataset, peer(primary))),
      detach: () => change(() => database.detach()),
      setReplicas: (replicas) => change(() => void (database.replicas = replicas)),
      promote: () => {
        const { epoch, election } = this.failover ?? {};
        const allowed =
          epoch !== undefined && epoch === this.#approvedEpoch
            ? 'anything'
            : election?.cause === 'switchover'
              ? 'nothing'
              : 'as declared';
        return change(
          () => {
            if (!database.isPrimary) clients.checkPromotion(database, allowed);
            database.promote();
          },
          'a process',
          world.random.tail(100),
        );
      },
      drain: () =>
        change(() => {
          database.isPaused = database.kind !== 'durable';
          return database.isPaused ? database.position! : 'by-stopping';
        }),
      resync: (from, dataset, how) => {
        const { process } = peer(from);
        if (how === 'rewind' && database.data === 'broken') return Promise.resolve('needs-clone');
        if (how === 'rewind') database.data = 'broken';
        return change(() => this.#resync(caller, peer(from), { dataset, process }), 'nothing', 200 + world.random.tail(1000));
      },
      repairFiles: () => change(() => void database.repairs++),
      discardOldData: () => call(() => undefined),
      verifyWrite: () =>
        call(() => {
          if (!database.takesWrites || database.isDiskFull || !isCommitted(database, database.log.length - 2))
            throw new Error('the write is not acknowledged');
        }),
      close: () => undefined,
    };
  }

  #follow(primary: Peer, dataset: string, source: Database): 'ok' | 'diverged' {
    const { database } = this;
    if (database.isPrimary) throw new Error('it is a primary');
    if (database.data === 'present' && database.dataset !== dataset)
      this.#site.world.violate(`the foreign data of ${this.name} are told to follow`);
    return database.follow(primary, dataset, source);
  }

  #resync(
    caller: Caller,
    source: Database,
    expected: { readonly dataset: string; readonly process: string | undefined },
  ): 'done' {
    const { database } = this;
    const { world } = this.#site;
    const isReached =
      world.reaches(this.name, source.name) && world.reaches(source.name, this.name) && source.process === expected.process;
    if (
      this.agent?.deliver !== caller.deliver ||
      !isReached ||
      !source.isPrimary ||
      source.dataset !== expected.dataset ||
      database.isDiskFull
    )
      throw new Error('the copy has failed');
    if (database.process !== undefined) world.violate(`the data of ${this.name} are replaced under a running process`);
    if (database.data === 'present' && database.dataset !== expected.dataset)
      world.violate(`the foreign data of ${this.name} are overwritten`);
    database.copyFrom(source);
    return 'done';
  }
}
