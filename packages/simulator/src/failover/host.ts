// One host of a simulated database: the production role machine and executor, a supervisor, a fencing watchdog and the gossip.
import { type Millis, newestLevel } from '@reknit/base';
import {
  type Failover,
  RoleExecutor,
  type RoleMemory,
  type RolePorts,
  type RoleReport,
  type RoleRestraint,
  type RoleView,
} from '@reknit/failover';
import type { Peer, ReplicationSettings } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { AllowedLoss, Clients } from './clients.js';
import type { Database } from './database.js';
import { SimulatedDriver } from './driver.js';
import type { Caller, SimulatedStore } from './store.js';
import type { FailoverWorld } from './world.js';

export const COMPONENT = 'db';
const LEVEL: number = newestLevel();
const REPORT_EVERY_MS: Millis = 1000;
const SUPERVISE_EVERY_MS: Millis = 100;
/** The margins of the lease allow for this time between a deadline and the end of the process, and for this drift between two clocks. */
const KILL_MS_MAX: Millis = 400;
const DRIFT = 0.01;
/** Each announcement wakes the others, so a field that counts as news whenever time has passed keeps all agents busy. */
const NEWS_PER_SECOND_MAX = 200;

export interface Site {
  readonly isWorstCase?: boolean;
  readonly world: FailoverWorld;
  readonly store: SimulatedStore;
  readonly clients: Clients;
  readonly settings: ReplicationSettings;
  readonly hosts: readonly Host[];
  /** It is called after each effect of any agent. */
  onEffect(host: Host): void;
  /** It is called after each step of any role machine. */
  onStep(host: Host, ...step: Parameters<NonNullable<RolePorts['trace']>>): void;
}

/** One process of the agent. */
interface Agent extends Caller {
  readonly role: RoleExecutor;
  readonly heard: Map<string, { readonly report: RoleReport; readonly at: Millis }>;
  readonly startedAt: Millis;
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
  /** What its agent keeps on disk, and whether that has ever gone back. */
  memory: RoleMemory = { epoch: 0, version: 0 };
  /** The least time that its database needs to start. */
  startupMs: Millis = 50;
  readonly #site: Site;
  readonly #self: Peer;
  /** The speed of its clock. */
  readonly #rate: number;
  #killAt: Millis | undefined;
  #stopping: string | undefined;
  #frozen: { readonly what: 'agent' | 'host'; readonly actions: (() => void)[] } | undefined;
  #approvedEpoch: number | undefined;
  #rejectedEpoch: number | undefined;
  /** The announcements since the last regular report. */
  #news = 0;

  constructor(site: Site, self: Peer, database: Database) {
    this.#site = site;
    this.#self = self;
    this.name = self.name;
    this.database = database;
    this.#rate = site.isWorstCase ? 1 - DRIFT : 1 + (site.world.random.next() - 0.5) * DRIFT;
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
    const driver = new SimulatedDriver(this.#site, this, caller);
    const asEffect = (action: () => void): void => {
      action();
      caller.onEffect();
    };
    const role = new RoleExecutor({
      ...{ clock, store: store.clientOf(caller), memory: this.memory, driver: () => driver },
      level: { inUse: () => LEVEL, look: () => Promise.resolve(), hasReachedFloor: true, requireFloor: () => Promise.resolve() },
      watchdog: {
        hold: (_, until) => this.#armWatchdog(until),
        release: () => asEffect(() => void (this.#killAt = undefined)),
      },
      view: () => this.#view(clock, heard),
      remember: (memory) => {
        // The watermark is saved every second, and is no step of any work.
        const isRoutine = memory.watermark !== this.memory.watermark;
        this.memory = memory;
        if (!isRoutine) caller.onEffect();
      },
      checkDisk: () => driver.checkDisk(),
      isKilled: () => this.database.isKilled,
      trace: (input, effects) => this.#site.onStep(this, input, effects),
      onReleased: () => undefined,
      endProcess: (how, reason) => asEffect(() => this.endProcess(how, reason)),
      tell: (text) => world.note(`${this.name}: ${text}`),
      page: (text) => world.note(`${this.name} pages: ${text}`),
      onNews: () => clock.soon(() => this.#announce()),
      afterStep: (_, failover) => void (this.failover = failover),
    });
    const agent: Agent = { ...caller, role, heard, startedAt: world.now, isStarting: false, approvedGrounds: undefined };
    this.agent = agent;
    this.#every(clock, REPORT_EVERY_MS, () => {
      this.#news = 0;
      this.#sendReport();
    });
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

  get report(): RoleReport | undefined {
    return this.agent?.role.report();
  }

  get isWatchdogArmed(): boolean {
    return this.#killAt !== undefined;
  }

  endProcess(how: 'in order' | 'now', reason: string): void {
    const { world, clients } = this.#site;
    const { process } = this.database;
    world.note(`${this.name}: its process is ended ${how}: ${reason}`);
    this.#stopping = process;
    const end = (): void => {
      if (this.database.process !== process) return;
      if (this.isUnkillable) return world.after(SUPERVISE_EVERY_MS, end);
      if (this.database.isDiskHung) {
        if (how === 'now') this.database.killInKernel();
        return world.after(SUPERVISE_EVERY_MS, end);
      }
      const isOrderly = how === 'in order' && !this.database.isFrozen;
      if (isOrderly) clients.replicate();
      this.database.end(isOrderly ? 'stopped' : 'killed');
    };
    world.after(how === 'now' ? this.#killMs() : 50 + world.random.tail(300), end);
  }

  #view(clock: Clock, heard: Agent['heard']): RoleView {
    const { world, settings } = this.#site;
    const { process } = this.database;
    return {
      now: clock.now(),
      wall: world.now,
      component: COMPONENT,
      self: this.#self,
      settings,
      process,
      undeclared: [],
      isParked: this.isParked,
      isLaunching: this.agent?.isStarting === true && process === undefined,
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

  #announce(): void {
    if (++this.#news > NEWS_PER_SECOND_MAX) this.#site.world.violate(`${this.name} floods the others with reports`);
    this.#sendReport();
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
      !this.isParked &&
      agent.role.hold === undefined &&
      (database.data === 'present' || database.data === 'empty');
    const hangs = database.isFrozen && this.#stopping !== database.process;
    if (hangs && this.#site.world.random.chance(0.03) && !agent.role.isLastCopy()) this.endProcess('now', 'it hangs');
    if (agent.isStarting || !mayStart()) return;
    agent.isStarting = true;
    void agent.role
      .prepareStart()
      .then(() => (mayStart() && this.agent === agent ? database.start(this.startupMs) : undefined))
      .catch(() => undefined)
      .finally(() => void (agent.isStarting = false));
  }

  #killMs(): Millis {
    return this.#site.isWorstCase ? KILL_MS_MAX : this.#site.world.random.below(KILL_MS_MAX);
  }

  #armWatchdog(until: Millis): void {
    const { world } = this.#site;
    const killAt = until / this.#rate + this.#killMs();
    this.#killAt = killAt;
    const run = (): void => {
      if (this.#killAt !== killAt) return;
      world.after(1000, run);
      if (!this.hasWatchdog || this.#frozen?.what === 'host' || this.isUnkillable) return;
      if (this.database.process === undefined) this.#killAt = undefined;
      else world.note(`${this.name}: the fencing watchdog kills its process`);
      this.database.end('killed');
    };
    world.after(Math.max(0, killAt - world.now), run);
  }

  /** What its next promotion may lose. */
  get allowedLoss(): AllowedLoss {
    const { epoch, election } = this.failover ?? {};
    if (epoch !== undefined && epoch === this.#approvedEpoch) return 'anything';
    if (election?.isChosen === true && election.to === this.name) return 'anything';
    return election?.cause === 'switchover' ? 'nothing' : 'as declared';
  }
}
