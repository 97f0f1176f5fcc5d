// Feeds inputs to one role machine and carries out its effects. It decides nothing.
import { createRedactor, type Millis, messageOf, newestLevel, unreachable } from '@reknit/base';
import { codeAndValues, saidBy, type Wording } from '@reknit/base/codes';
import type {
  AgentsLevel,
  Call,
  CallOptions,
  FencingWatchdog,
  Observation,
  ReplicationDriver,
  StoreClient,
  Write,
} from '@reknit/model';
import { type Clock, sleep, type Timer } from '@reknit/runtime';
import { CallSignal } from './call-signal.js';
import type {
  Command,
  CopyChoice,
  DriverCommand,
  Effect,
  Failover,
  Input,
  Lane,
  Results,
  RoleMemory,
  RoleReport,
  RoleView,
  SwitchoverRequest,
  TermReport,
} from './contract.js';
import { RoleMachine } from './machine.js';
import { missingMount } from './own-copy.js';
import {
  decodeRoleRecord,
  leaseKey,
  type Restoring,
  ROLE_RECORD_FORMAT,
  type RoleRecord,
  recordKey,
  rolePrefix,
} from './record.js';
import { isForeign } from './replica.js';

/** A store that takes longer is electing its leader, and the call is repeated. */
const STORE_CALL: CallOptions = { timeoutMs: 1500 };
/** A start that waits for the lease asks this often. */
const START_AGAIN_MS: Millis = 100;
/**
 * These fields of a report, of its observation and of its term are not news as a whole. One that holds an age must be among them,
 * because news lead to the next step.
 */
const CHANGING: ReadonlySet<string> = new Set<keyof RoleReport | keyof Observation | keyof TermReport>([
  ...(['observedAgoMs', 'watermark', 'problem', 'observation', 'restraint', 'activity', 'term', 'whyNoFailover'] as const),
  ...(['position', 'extent', 'replicas', 'unappliedBytes', 'verifiedAt', 'coded', 'outages'] as const),
]);
const NO_RESTORE = 'its driver cannot restore a backup';

/** All that the role of one instance needs from its host. */
export interface RolePorts {
  readonly clock: Clock;
  readonly store: StoreClient;
  readonly level: Pick<AgentsLevel, 'inUse' | 'look' | 'hasReachedFloor' | 'requireFloor'>;
  readonly watchdog: FencingWatchdog;
  readonly memory: RoleMemory;
  driver(): ReplicationDriver;
  /** The driver for the declaration with which the last process was started. It may close that of `driver`. */
  lastDriver?(): ReplicationDriver;
  view(): RoleView;
  /** Runs its steps, and ends it if one throws. */
  guard?(work: () => void): void;
  /** Resolves once the instance's disks have completed a write. It has no time limit, and never blocks the agent. */
  checkDisk(): Promise<void>;
  /** Whether all that is left of its process has a kill pending, and so can run no more code. */
  isKilled(): boolean;
  /** A failure is ignored, because a full disk must not prevent a failover. */
  remember(memory: RoleMemory): void;
  /** The instance may start now. */
  onReleased(): void;
  endProcess(how: 'in order' | 'now', reason: string): void;
  tell(text: string): void;
  page(text: Wording): void;
  /** The report has news for the other instances. */
  onNews(): void;
  /** It is told of each step, for transcripts. */
  trace?(input: Input, effects: readonly Effect[]): void;
  afterStep(report: RoleReport, failover: Failover | undefined): void;
}

/** The error of a server or a tool may quote a statement or a connection string. */
const withoutSecrets: (text: string) => string = createRedactor([]);

export class RoleExecutor {
  /** Why no process may start. */
  hold: string | undefined;
  readonly #ports: RolePorts;
  readonly #machine: RoleMachine;
  readonly #inputs: Input[] = [];
  /** The driver's calls and the preparation of a start take turns. */
  #calls: Promise<unknown> = Promise.resolve();
  readonly #signals: Map<Lane | 'start', CallSignal> = new Map();
  #stored: Results['read'] | undefined;
  #starts = 0;
  #announced: readonly unknown[] = [];
  #timer: Timer | undefined;
  #hasEnded = false;

  constructor(ports: RolePorts) {
    this.#ports = ports;
    this.#machine = new RoleMachine(ports.view(), ports.memory);
  }

  wake(): void {
    this.#send({ kind: 'wake' });
  }

  requestSwitchover(request: SwitchoverRequest | undefined): void {
    this.#send({ kind: 'switchover', request });
  }

  requestInspection(): void {
    this.#send({ kind: 'inspect' });
  }

  /** Whether the inspection that was last requested has succeeded. */
  get isFreshlyInspected(): boolean {
    return this.#machine.isFreshlyInspected;
  }

  requestChoice(request: CopyChoice | undefined): void {
    this.#send({ kind: 'choice', request });
  }

  requestRestore(request: Restoring | undefined): void {
    this.#send({ kind: 'restore', request });
  }

  /** The record as it was last read. */
  get record(): RoleRecord | undefined {
    return this.#machine.record;
  }

  report(): RoleReport {
    return this.#machine.report(this.#ports.view());
  }

  servingEpoch(): number | undefined {
    return this.#hasEnded ? undefined : this.#machine.servingEpoch(this.#ports.view());
  }

  isLastCopy(): boolean {
    return this.#machine.isLastCopy(this.#ports.view());
  }

  /** Rejects unless the next process will take no write before its promotion, and will run on the component's own data. */
  async prepareStart(): Promise<void> {
    const ports = this.#ports;
    const start = ++this.#starts;
    for (let waiting = await this.#prepareOnce(); waiting !== undefined; waiting = await this.#prepareOnce())
      do {
        await sleep(ports.clock, START_AGAIN_MS);
        if (this.#hasEnded || start !== this.#starts || !ports.view().isLaunching) throw new Error('its start was cancelled');
      } while (this.#machine.startingRole(ports.view(), waiting) === undefined);
  }

  /** Returns the observation of data whose start has to wait. */
  #prepareOnce(): Promise<Observation | undefined> {
    return this.#inTurn('start', async (driver, call) => {
      const observation = await observe(driver, false, call);
      const mount = missingMount(this.#machine.memory, observation);
      if (mount !== undefined) throw new Error(`the volume of its data is missing: mount ${mount}`);
      if (isForeign(observation, this.#machine.expectedDataset(this.#ports.view())))
        throw new Error('its directory holds the data of another database: move them away, or correct  data:');
      // After a change of  data: , the start can come before the machine has seen that it must fetch a copy.
      if (observation.data === 'absent' && this.record?.phase === 'serving') return observation;
      const role = this.#machine.startingRole(this.#ports.view(), observation);
      if (role === undefined) return observation;
      await driver.prepareStart(call, role);
      return undefined;
    });
  }

  /** The lease and the watchdog are left as they are, for the next agent. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    for (const signal of this.#signals.values()) signal.abort();
  }

  /** An effect may lead to an input at once. It waits until the effects before it are carried out. */
  #send(input: Input): void {
    if (this.#inputs.push(input) > 1) return;
    if (this.#ports.guard === undefined) this.#takeSteps();
    else this.#ports.guard(() => this.#takeSteps());
  }

  #takeSteps(): void {
    const ports = this.#ports;
    // Most steps have no effect, and then their view also serves the report.
    let view: RoleView | undefined;
    for (; this.#inputs.length > 0 && !this.#hasEnded; this.#inputs.shift()) {
      view = ports.view();
      const effects = this.#machine.step(this.#inputs[0]!, view);
      if (effects.length > 0) view = undefined;
      ports.trace?.(this.#inputs[0]!, effects);
      for (const effect of effects) if (!this.#hasEnded) this.#perform(effect);
    }
    if (this.#hasEnded) return;
    this.#timer?.cancel();
    this.#timer = ports.clock.after(this.#machine.wakeAfterMs(ports.clock.now()), () => this.wake());
    const report = this.#machine.report(view ?? ports.view());
    ports.afterStep(report, this.#machine.failover);
    this.#announce(report);
  }

  /** Positions change with every write, so they are news only while somebody may be waiting for them. */
  #announce(report: RoleReport): void {
    const { observation, restraint, activity, term, problem, kept, outages } = report;
    const { position, extent, replicas } = observation ?? {};
    const news: unknown[] = [
      term?.whyNoFailover === undefined,
      restraint?.kind,
      activity === undefined,
      replicas?.length,
      extent?.position.history,
      kept === undefined && problem,
      outages?.count,
      this.#machine.isUrgent(this.#ports.clock.now()) && [position, extent?.position],
    ];
    for (const part of [report, observation, term])
      for (const field in part) if (!CHANGING.has(field)) news.push(part[field as keyof typeof part]);
    const before = this.#announced;
    const isSame = (value: unknown, at: number): boolean =>
      value === before[at] || (typeof value === 'object' && JSON.stringify(value) === JSON.stringify(before[at]));
    this.#announced = news;
    if (news.length !== before.length || !news.every(isSame)) this.#ports.onNews();
  }

  #perform(effect: Effect): void {
    const ports = this.#ports;
    switch (effect.kind) {
      case 'command':
        return void this.#carryOut(effect.command).then(
          (result) => this.#send({ kind: 'answer', lane: effect.lane, outcome: { result } }),
          (error) =>
            this.#send({
              kind: 'answer',
              lane: effect.lane,
              outcome: { error: withoutSecrets(messageOf(error)), ...codeAndValues(saidBy(error)) },
            }),
        );
      case 'abort':
        return this.#signals.get('driver')?.abort();
      case 'disarm':
        return ports.watchdog.release();
      case 'hold':
        this.hold = effect.reason;
        return effect.reason === undefined ? ports.onReleased() : undefined;
      case 'end-process':
        return ports.endProcess(effect.how, effect.reason);
      case 'remember':
        return ports.remember(effect.memory);
      case 'tell':
        return ports.tell(effect.text);
      default:
        return unreachable(effect);
    }
  }

  async #carryOut(command: Command): Promise<unknown> {
    const { store, watchdog, driver, view } = this.#ports;
    switch (command.kind) {
      case 'read':
        return await this.#read(view().component);
      case 'write':
        return await this.#write(view().component, command);
      case 'renew':
        return (await store.keepLease('_system', command.lease, { timeoutMs: command.timeoutMs })) === undefined
          ? 'expired'
          : 'renewed';
      case 'arm':
        return watchdog.hold([view().self.subject], command.until);
      case 'verify-write':
        return await driver().verifyWrite(command.through, this.#newCall('client'));
      case 'inspect':
        return await driver().inspect?.(this.#newCall('inspection'), command.isFresh);
      case 'check-disk':
        return await this.#ports.checkDisk();
      case 'confirm-kill':
        return this.#ports.isKilled();
      default:
        return await this.#inTurn('driver', (each, call) =>
          command.kind === 'observe' && command.wantsLeft === true
            ? this.#observeWithLeft(each, call)
            : callDriver(each, command, 'clearance' in command ? { ...call, clearance: command.clearance } : call),
        );
    }
  }

  async #observeWithLeft(next: ReplicationDriver, call: Call): Promise<Results['observe']> {
    const last = this.#ports.lastDriver?.() ?? next;
    const left = last === next ? undefined : await last.observe(false, call).catch(() => undefined);
    return { ...(await observe(this.#ports.driver(), false, call)), left };
  }

  #newCall(lane: Lane | 'start'): Call {
    const signal = new CallSignal();
    this.#signals.set(lane, signal);
    return {
      signal,
      epoch: this.#machine.record?.epoch,
      tell: (text) => (this.#hasEnded ? undefined : this.#ports.tell(text)),
      page: (text) => (this.#hasEnded ? undefined : this.#ports.page(text)),
      onProgress: (text) => this.#send({ kind: 'progress', text: withoutSecrets(text) }),
    };
  }

  #inTurn<Result>(lane: 'driver' | 'start', run: (driver: ReplicationDriver, call: Call) => Promise<Result>): Promise<Result> {
    const call = this.#newCall(lane);
    const result = this.#calls.then(() =>
      call.signal.aborted ? Promise.reject(new Error('its process has ended')) : run(this.#ports.driver(), call),
    );
    this.#calls = result.catch(() => undefined);
    return result;
  }

  /** The listing shows both keys at one moment. The record itself is fetched only when it has changed. */
  async #read(component: string): Promise<Results['read']> {
    const { store, level } = this.#ports;
    // A new database begins with the features of the level, which may have risen a moment ago.
    if (this.#stored === undefined && level.inUse() < newestLevel()) await level.look(STORE_CALL);
    if (!level.hasReachedFloor) await level.requireFloor(STORE_CALL);
    const keys = await store.listKeys('_system', rolePrefix(component), STORE_CALL);
    const revision = keys.find(({ key }) => key === recordKey(component))?.modRevision ?? 0;
    const isLeased = keys.some(({ key }) => key === leaseKey(component));
    if (revision === 0) return { record: undefined, revision, isLeased };
    if (revision === this.#stored?.revision) return { ...this.#stored, isLeased };
    const found = await store.get('_system', recordKey(component), STORE_CALL);
    // A record that is newer than the listing says nothing about its lease yet.
    this.#stored = {
      record: found && decodeRoleRecord(found.value),
      revision: found?.modRevision ?? 0,
      isLeased: isLeased || found?.modRevision !== revision,
    };
    return this.#stored;
  }

  async #write(
    component: string,
    { record, revision, lease: how }: Extract<Command, { kind: 'write' }>,
  ): Promise<Results['write']> {
    const { store } = this.#ports;
    const key = leaseKey(component);
    const lease = how === 'take' ? await this.#grant(record.leaseMs) : undefined;
    const writes: Write[] = [{ kind: 'put', key: recordKey(component), value: JSON.stringify(record) }];
    if (lease !== undefined)
      writes.push({ kind: 'put', key, value: JSON.stringify({ format: ROLE_RECORD_FORMAT, primary: record.primary }), lease });
    if (how === 'drop') writes.push({ kind: 'delete', key });
    const when = [
      { key: recordKey(component), modRevision: revision },
      ...(how === 'expired' ? [{ key, createRevision: 0 }] : []),
    ];
    const outcome = await store.transact('_system', { when, writes }, STORE_CALL);
    return outcome.committed ? { revision: outcome.revision, lease } : 'conflict';
  }

  async #grant(leaseMs: Millis): Promise<string> {
    const { id, ttlMs } = await this.#ports.store.grantLease('_system', Math.ceil(leaseMs / 1000) * 1000, STORE_CALL);
    if (ttlMs < leaseMs) throw new Error(`the store grants a lease of only ${ttlMs} ms`);
    return id;
  }
}

async function observe(driver: ReplicationDriver, isRunning: boolean, call: Call): Promise<Observation> {
  // A volume that is mounted between the two looks must not pass for a new, empty one.
  const volume = driver.volume?.(isRunning);
  return { volume, ...(await driver.observe(isRunning, call)) };
}

function callDriver(driver: ReplicationDriver, command: DriverCommand, call: Call): Promise<unknown> {
  switch (command.kind) {
    case 'observe':
      return observe(driver, command.process !== undefined, call);
    case 'scan':
      return driver.scan?.(call) ?? Promise.resolve({});
    case 'follow':
      return driver.follow(command.primary, command.dataset, call);
    case 'set-replicas':
      return driver.setReplicas(command.replicas, call);
    case 'resync':
      return driver.resync(command.from, command.dataset, command.how, call);
    case 'repair-files':
      return driver.repairFiles?.(call) ?? Promise.resolve();
    case 'set-aside':
      return driver.setAside?.(call) ?? Promise.reject(new Error(NO_RESTORE));
    case 'install-restored':
      return driver.installRestored?.(command.dataset, call) ?? Promise.reject(new Error(NO_RESTORE));
    case 'discard-old-data':
      return driver.discardOldData(call);
    default:
      return driver[command.kind](call);
  }
}
