// The replication driver of a simulated database, for one process of its agent. A call takes effect even if the agent is killed meanwhile.
import type { Millis } from '@reknit/base';
import { isClearedBy } from '@reknit/failover';
import type {
  Call,
  FileScan,
  Inspection,
  Observation,
  Peer,
  Position,
  ReplicaSet,
  ReplicationDriver,
  Volume,
} from '@reknit/model';
import { type AllowedLoss, type Clients, isCommitted } from './clients.js';
import type { AdminCommand, Database } from './database.js';
import type { Caller } from './store.js';
import type { FailoverWorld } from './world.js';

const TIMEOUT_MS: Millis = 2000;
const POLL_MS: Millis = 200;

interface DriverHost {
  readonly database: Database;
  readonly agent: Caller | undefined;
  readonly allowedLoss: AllowedLoss;
  readonly isWatchdogArmed: boolean;
}

interface DriverSite {
  readonly world: FailoverWorld;
  readonly clients: Clients;
  readonly hosts: readonly DriverHost[];
}

export class SimulatedDriver implements ReplicationDriver {
  readonly #site: DriverSite;
  readonly #world: FailoverWorld;
  readonly #host: DriverHost;
  readonly #database: Database;
  readonly #caller: Caller;

  constructor(site: DriverSite, host: DriverHost, caller: Caller) {
    this.#site = site;
    this.#world = site.world;
    this.#host = host;
    this.#database = host.database;
    this.#caller = caller;
  }

  observe(): Promise<Observation> {
    return this.#call(() => this.#database.observe());
  }

  scan(): Promise<FileScan> {
    return this.#call(() => this.#database.scan());
  }

  volume(): Volume {
    return { path: '/volume/db', mount: this.#database.isMounted ? '/volume' : '/' };
  }

  inspect(): Promise<Inspection> {
    return this.#call(() => ({
      problems: [],
      settings: {},
      survivesRestart: this.#database.kind === 'durable',
      unreplicated: [...(this.#database.hasUnloggedRows ? ['its unlogged rows'] : []), ...this.#database.unreplicated],
    }));
  }

  initialize(): Promise<void> {
    return this.#change(() => this.#database.initialize(), 500);
  }

  prepareStart(_call: Call, as: 'replica' | 'primary' = 'replica'): Promise<void> {
    if (as === 'primary' && !this.#host.isWatchdogArmed)
      this.#world.violate(`${this.#database.name} starts as a primary without its watchdog`);
    this.#database.startsAs = as;
    if (this.#world.now >= this.#database.toolsFailUntil) this.#database.isTorn = false;
    return this.#call(() => undefined);
  }

  follow(primary: Peer, dataset: string, { clearance }: Call): Promise<'ok' | 'diverged'> {
    const database = this.#database;
    return this.#command('follow', () => {
      if (database.isPrimary) throw new Error('it is a primary');
      if (database.data === 'present' && database.dataset !== dataset)
        this.#world.violate(`the foreign data of ${database.name} are told to follow`);
      if (database.kind === 'restoring' && clearance?.copy.role !== 'replica') return 'ok';
      database.loginEpoch = clearance?.epoch;
      return database.follow(primary, dataset, this.#databaseOf(primary));
    });
  }

  detach(): Promise<void> {
    return this.#command('detach', () => this.#database.detach());
  }

  setReplicas(replicas: ReplicaSet, { epoch }: Call): Promise<void> {
    return this.#command('set-replicas', () => void Object.assign(this.#database, { replicas, loginEpoch: epoch }));
  }

  promote(): Promise<void> {
    const database = this.#database;
    const { allowedLoss } = this.#host;
    const promote = (): void => {
      // A server takes its commands in order, so none that was sent earlier comes after this one.
      if (!database.pendingPromotions.has(promote)) return;
      database.pendingPromotions.clear();
      if (!database.isPrimary) this.#site.clients.checkPromotion(database, allowedLoss);
      database.promote();
    };
    if (database.commandFaults.get('promote') !== 'is refused' && database.process !== undefined)
      database.pendingPromotions.add(promote);
    return this.#command('promote', promote, this.#world.random.tail(100));
  }

  drain(): Promise<Position | 'by-stopping'> {
    const database = this.#database;
    return this.#command('drain', () => {
      database.isPaused = database.kind !== 'durable';
      return database.isPaused ? database.position! : 'by-stopping';
    });
  }

  resync(
    from: Peer,
    dataset: string,
    how: 'rewind' | 'clone',
    { clearance, page }: Call,
  ): Promise<'done' | 'needs-clone' | 'keep'> {
    const [world, database, source] = [this.#world, this.#database, this.#databaseOf(from)];
    const { process } = source;
    const setsAside = clearance?.isInDoubt === true;
    if (how === 'rewind' && (database.data === 'broken' || setsAside)) return Promise.resolve('needs-clone');
    if (setsAside && !database.hasRoomForTwoCopies) return Promise.resolve('keep');
    const isCleared = (): boolean => clearance !== undefined && isClearedBy(clearance, database.observe());
    if (how === 'rewind' && isCleared()) {
      this.#site.clients.judge?.overwriting(database);
      database.data = 'broken';
    }
    const copy = (): 'done' => {
      const isReached = world.connects(database.name, source.name);
      const isSource = source.process === process && source.isPrimary && source.dataset === dataset;
      if (!this.#hasAgent || !isReached || !isSource || database.isDiskFull) throw new Error('the copy has failed');
      if (!isCleared()) throw new Error('other data have appeared');
      if (setsAside && page !== undefined) page('its former copy is set aside');
      else this.#site.clients.judge?.overwriting(database);
      if (database.process !== undefined) world.violate(`the data of ${database.name} are replaced under a running process`);
      if (database.data === 'present' && database.dataset !== dataset)
        world.violate(`the foreign data of ${database.name} are overwritten`);
      if (database.kind === 'durable') database.copyFrom(source);
      else database.wipe();
      return 'done';
    };
    return this.#change(copy, database.slowCopyMs + 200 + world.random.tail(1000));
  }

  setAside(): Promise<void> {
    return this.#change(() => this.#database.setAside());
  }

  installRestored(dataset: string, call: Call): Promise<void> {
    let tookMs: Millis | undefined;
    for (const [step, ms] of this.#database.copyStepsMs.entries()) {
      this.#world.after(tookMs ?? 0, () => this.#caller.deliver(() => call.onProgress(`copied ${step} GB`)));
      tookMs = (tookMs ?? 0) + ms;
    }
    return this.#change(() => this.#database.installRestored(dataset), tookMs);
  }

  repairFiles(): Promise<void> {
    return this.#change(() => void this.#database.repairs++);
  }

  discardOldData(): Promise<void> {
    return this.#call(() => undefined);
  }

  verifyWrite(): Promise<void> {
    const database = this.#database;
    return this.#call(() => {
      if (database.whyWritesFail !== undefined) throw new Error(database.whyWritesFail);
      if (!database.takesWrites || !isCommitted(database, database.log.length - 2))
        throw new Error('the write is not acknowledged');
    });
  }

  checkDisk(): Promise<void> {
    return new Promise((resolve) =>
      this.#once(
        () => !this.#database.isDiskHung,
        () => this.#caller.deliver(resolve),
      ),
    );
  }

  close(): void {
    // It keeps no connection.
  }

  get #hasAgent(): boolean {
    return this.#host.agent?.deliver === this.#caller.deliver;
  }

  #databaseOf({ name }: Peer): Database {
    return this.#site.hosts.find(({ database }) => database.name === name)!.database;
  }

  /** Sends a command to the present process, with the fault that it has now. */
  #command<Result>(command: AdminCommand, run: () => Result, tookMs?: Millis): Promise<Result> {
    const database = this.#database;
    const { process } = database;
    const fault = database.commandFaults.get(command);
    const isLost = (): boolean => process === undefined || database.process !== process;
    const isOver = (): boolean => isLost() || (!database.commandFaults.has(command) && !database.isFrozen);
    const runIfConnected = (): Result => {
      if (isLost()) throw new Error('the connection is lost');
      return run();
    };
    const fail = (): never => {
      if (fault === 'loses its answer') runIfConnected();
      throw new Error(`the command ${fault}`);
    };
    if (fault === undefined) return this.#change(runIfConnected, tookMs);
    if (fault === 'hangs')
      return new Promise((resolve) =>
        this.#once(isOver, () => (this.#hasAgent || command === 'promote') && resolve(this.#call(runIfConnected))),
      );
    if (fault === 'times out' && command === 'promote') this.#once(isOver, () => isLost() || run());
    return this.#change(fail, fault === 'times out' ? TIMEOUT_MS : tookMs);
  }

  #once(isMet: () => boolean, action: () => unknown): void {
    this.#world.after(POLL_MS, () => (isMet() ? action() : this.#once(isMet, action)));
  }

  #change<Result>(run: () => Result, tookMs?: Millis): Promise<Result> {
    const result = this.#call(run, tookMs);
    this.#caller.onEffect();
    return result;
  }

  #call<Result>(run: () => Result, tookMs: Millis = 1 + this.#world.random.tail(10)): Promise<Result> {
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => this.#caller.deliver(() => reject(error));
      this.#world.after(tookMs, () => {
        if (this.#database.isFrozen) return this.#world.after(TIMEOUT_MS, () => fail(new Error('it does not answer')));
        try {
          const result = run();
          this.#caller.deliver(() => resolve(result));
        } catch (error) {
          fail(error);
        }
      });
    });
  }
}
