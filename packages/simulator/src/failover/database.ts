// A model of one database instance. `durable` behaves like PostgreSQL. `volatile` and `restoring` behave like Redis without and
// with persistence: they lose their own position with their process, and following overwrites their data.

import { newHistory, withGeneration } from '@reknit/failover';
import type { Extent, FileScan, Observation, Peer, Position, ReplicaSet } from '@reknit/model';
import { extentOf, type Files, type History, lineageUpTo, type OutsideWrites, WRITE_BYTES } from './files.js';
import type { FailoverWorld } from './world.js';

export type DatabaseKind = 'durable' | 'volatile' | 'restoring';

export const ADMIN_COMMANDS = ['promote', 'set-replicas', 'drain', 'detach', 'follow'] as const;
export type AdminCommand = (typeof ADMIN_COMMANDS)[number];

/**
 * - `is refused`: it has no effect.
 * - `loses its answer`: it has its effect, and fails.
 * - `times out`: it fails, and a promotion has its effect when the fault ends.
 * - `hangs`: it has its effect and its answer when the fault ends.
 */
export const COMMAND_FAULTS = ['is refused', 'loses its answer', 'times out', 'hangs'] as const;
export type CommandFault = (typeof COMMAND_FAULTS)[number];

const SOUND = { isDamaged: false, readable: undefined, isTorn: false, isCopied: false, outside: undefined } as const;

export class Database {
  readonly name: string;
  readonly kind: DatabaseKind;
  data: Observation['data'];
  dataset: string | undefined;
  /** The ids of its writes. */
  log: number[] = [];
  process: string | undefined;
  isFrozen = false;
  isPrimary = false;
  isPaused = false;
  isDiskFull = false;
  hasRoomForTwoCopies = true;
  isDiskHung = false;
  /** It was killed, and cannot exit while its disk hangs. */
  isKilled = false;
  /** Why it refuses writes although nothing is wrong with this one copy. */
  refusal: string | undefined;
  readonly commandFaults: Map<AdminCommand, CommandFault> = new Map();
  /** The promotions that were sent to its process, and may still take effect. */
  readonly pendingPromotions: Set<object> = new Set();
  /** The length of its log at which a long query has stopped the replay. */
  replayStoppedAt: number | undefined;
  /** Only a start as a primary after a clean shutdown keeps them. */
  hasUnloggedRows = false;
  /** What else only this instance has, such as a slot. */
  unreplicated: readonly string[] = [];
  startsAs: 'replica' | 'primary' = 'replica';
  /** How often its files were repaired. */
  repairs = 0;
  upstream: string | undefined;
  isStreaming = false;
  /** A rewind or a clone takes this much longer. */
  slowCopyMs = 0;
  replicas: ReplicaSet = { all: [], synchronous: [], isStrict: false };
  /** The length of its log that each connected replica has confirmed. */
  readonly confirmed: Map<string, number> = new Map();
  /** Staged data on another disk are installed in steps that take these times. */
  copyStepsMs: readonly number[] = [];
  /** The logs that restores have staged, by their datasets. */
  readonly staged: Map<string, readonly number[]> = new Map();
  hasDataAside = false;
  isDamaged = false;
  readable: number | undefined;
  isTorn = false;
  isCopied = false;
  outside: OutsideWrites | undefined;
  /** Until then its sound files do not load, for example for lack of memory. */
  failsToLoadUntil = 0;
  /** Until then the tools that read its files fail. */
  toolsFailUntil = 0;
  isMounted = true;
  /** The number of its volumes that are still to appear. */
  lateVolumes = 0;
  /** A persistent Redis feeds only the replicas that were told to follow it in its epoch. */
  loginEpoch: number | undefined;
  readyAt = 0;
  #lineage: readonly History[] = [];
  /** The files that were put at its path while its process ran. */
  #nextFiles: Files | undefined;
  readonly #world: FailoverWorld;
  #incarnation: string | undefined;
  #history: string | undefined;
  #forkedFrom: Position | undefined;
  #isCleanlyStopped = false;
  /** It has started as a primary, and admits no client yet. */
  #isClosed = false;
  #isRestored = false;
  /** A restore installs a snapshot on the disk, also without persistence. The model keeps it until the promotion. */
  #hasSnapshot = false;

  constructor(world: FailoverWorld, name: string, kind: DatabaseKind) {
    this.#world = world;
    this.name = name;
    this.kind = kind;
    this.data = kind === 'durable' ? 'absent' : 'empty';
  }

  get isRunning(): boolean {
    return this.process !== undefined && !this.isFrozen && !this.#failsToLoad && this.#world.now >= this.readyAt;
  }

  get #failsToLoad(): boolean {
    return this.isDamaged || this.isTorn || this.readyAt < this.failsToLoadUntil;
  }

  /** The writes that a person could get out of its files. */
  get readableLog(): readonly number[] {
    return this.isDamaged ? this.log.slice(0, this.readable ?? 0) : this.log;
  }

  get takesWrites(): boolean {
    return this.isRunning && this.isPrimary && !this.isPaused;
  }

  get whyWritesFail(): string | undefined {
    return this.isDiskFull ? 'its disk is full' : this.isDiskHung ? 'the commit does not end' : this.refusal;
  }

  get position(): Position | undefined {
    return this.#history === undefined ? undefined : { history: this.#history, offset: this.log.length * WRITE_BYTES };
  }

  get extent(): Extent | undefined {
    return this.#extentUpTo(this.log.length);
  }

  /** The position of a Redis ends where somebody else began to write. That of a PostgreSQL includes those writes. */
  #extentUpTo(length: number): Extent | undefined {
    if (this.kind === 'volatile' || this.data !== 'present' || this.outside?.isSnapshot === true) return undefined;
    if (this.kind === 'durable' || this.outside === undefined || this.outside.from > length)
      return extentOf(lineageUpTo(this.#lineage, length), length);
    const { from } = this.outside;
    return extentOf(
      this.#lineage.slice(
        0,
        this.#lineage.findIndex(({ name }) => name === `outside ${this.log[from]}`),
      ),
      from,
    );
  }

  get #hasOutsideWrites(): boolean {
    return this.outside?.isSnapshot === false;
  }

  scan(): FileScan {
    if (this.#world.now < this.toolsFailUntil) {
      if (this.#world.random.chance(0.5)) throw new Error('the tool has failed');
      return {};
    }
    const { isDamaged, readable, log } = this;
    const length = isDamaged ? readable : log.length;
    const extent = length === undefined ? undefined : this.#extentUpTo(Math.min(length, log.length));
    return { isDamaged, extent, hasOutsideWrites: this.#hasOutsideWrites };
  }

  /**
   * Somebody runs a server of their own on the stopped files.
   * @param history `same` lets a PostgreSQL go on in its timeline, as a former primary does
   */
  writeFromOutside(ids: readonly number[], history: 'same' | 'new' | 'snapshot'): void {
    const from = this.log.length;
    const isSnapshot = this.kind !== 'durable' && (history === 'snapshot' || this.outside?.isSnapshot === true);
    this.outside = { from: this.outside?.from ?? from, isSnapshot };
    if (this.kind !== 'durable' || history !== 'same') this.#lineage = [...this.#lineage, { name: `outside ${ids[0]}`, from }];
    if (isSnapshot) this.#lineage = [];
    if (this.kind === 'durable') this.#history = this.#lineage.at(-1)?.name;
    this.#isCleanlyStopped = this.kind === 'durable';
    this.log.push(...ids);
  }

  get isDisplaced(): boolean {
    return this.#nextFiles !== undefined;
  }

  get files(): Files {
    const { data, dataset, hasUnloggedRows, isDamaged, readable, isTorn, isCopied, outside } = this;
    const hidden = { lineage: this.#lineage, incarnation: this.#incarnation, isCleanlyStopped: this.#isCleanlyStopped };
    return { data, dataset, hasUnloggedRows, isDamaged, readable, isTorn, isCopied, outside, log: [...this.log], ...hidden };
  }

  /** A running process goes on with the files that it has opened. */
  exchangeFiles(files: Files): void {
    this.#nextFiles = this.process === undefined ? undefined : files;
    if (this.isDisplaced) return;
    const { lineage, incarnation, isCleanlyStopped, log, ...open } = files;
    Object.assign(this, open, { log: [...log] });
    this.#lineage = lineage;
    this.#isCleanlyStopped = isCleanlyStopped;
    this.#isRestored = this.kind !== 'durable' && this.data === 'present';
    if (this.kind === 'durable') [this.#incarnation, this.#history] = [incarnation, lineage.at(-1)?.name];
  }

  putFilesBack(): void {
    this.#nextFiles = undefined;
  }

  start(startupMs: number): void {
    this.process = this.#newId();
    this.readyAt = this.#world.now + startupMs + this.#world.random.tail(400);
    this.#isClosed = this.startsAs === 'primary';
    this.hasUnloggedRows &&= this.#isClosed && this.#isCleanlyStopped;
    this.#isCleanlyStopped = false;
    if (this.kind !== 'durable') this.#incarnation = this.process;
    const { process } = this;
    if (this.#failsToLoad) this.#world.after(500, () => this.process === process && this.end('killed'));
  }

  killInKernel(): void {
    Object.assign(this, { isKilled: true, isFrozen: true, isPrimary: false });
  }

  end(how: 'killed' | 'stopped'): void {
    if (this.process === undefined) return;
    this.#isCleanlyStopped = how === 'stopped' && (this.isPrimary || this.#isClosed) && this.kind === 'durable';
    this.pendingPromotions.clear();
    Object.assign(this, {
      process: undefined,
      isFrozen: false,
      isKilled: false,
      isPrimary: false,
      isPaused: false,
      upstream: undefined,
      isStreaming: false,
    });
    this.confirmed.clear();
    if (this.#nextFiles !== undefined) this.exchangeFiles(this.#nextFiles);
    if (this.kind === 'durable') return;
    this.#history = undefined;
    this.#incarnation = undefined;
    this.#isRestored = this.data === 'present';
    if (this.kind === 'volatile' && !this.#hasSnapshot) this.wipe();
  }

  wipe(): void {
    Object.assign(this, { log: [], data: this.kind === 'durable' ? 'absent' : 'empty', dataset: undefined, ...SOUND });
    this.#lineage = [];
    this.#history = undefined;
    this.#incarnation = undefined;
    this.#isRestored = false;
    this.#hasSnapshot = false;
    this.#isCleanlyStopped = false;
  }

  initialize(): void {
    const { now } = this.#world;
    if (this.isCopied) this.dataset = withGeneration(this.dataset!, Math.ceil(now), newHistory(now, '0123abcd'));
    this.isCopied = false;
    if (this.data === 'present' && this.dataset !== undefined) return;
    Object.assign(this, { data: 'present', dataset: this.#newId() });
    if (this.kind !== 'durable') return;
    this.#incarnation = this.#newId();
    this.#history = this.#newId();
    this.#lineage = [{ name: this.#history, from: 0 }];
  }

  setAside(): void {
    if (this.process !== undefined) throw new Error('a server runs on its data');
    this.wipe();
    this.hasDataAside = true;
  }

  installRestored(dataset: string): void {
    const log = this.staged.get(dataset);
    if (this.dataset === dataset) return;
    if (log === undefined) throw new Error('the restored data are gone');
    this.setAside();
    this.initialize();
    this.staged.delete(dataset);
    this.#hasSnapshot = true;
    Object.assign(this, { dataset, log: [...log] });
  }

  observe(): Observation {
    const { data, dataset, isPrimary, upstream, isStreaming } = this;
    const stored = {
      data,
      dataset,
      incarnation: this.#incarnation,
      fault: this.isDiskFull ? 'its disk is full' : undefined,
      isVolatile: this.kind === 'volatile',
      isDisplaced: this.isDisplaced,
      ...(this.isCopied && { isCopied: true }),
      hasOutsideWrites: this.#hasOutsideWrites,
      extent: this.isRunning || this.#isCleanlyStopped ? this.extent : undefined,
    };
    if (this.isDisplaced && this.kind === 'durable') return { data, role: 'starting', isDisplaced: true };
    if (this.process === undefined)
      return {
        role: 'stopped',
        ...stored,
        position: this.#isCleanlyStopped ? this.position : undefined,
        canResume: this.#isCleanlyStopped && this.hasUnloggedRows,
      };
    if (!this.isRunning) return { role: 'starting', upstream, ...stored };
    if (!isPrimary && !this.#isClosed)
      return {
        role: 'replica',
        position: this.position,
        upstream,
        isStreaming,
        isRestored: this.#isRestored,
        hasLog: this.#isRestored && this.kind === 'restoring' && this.outside?.isSnapshot !== true,
        isUnrecorded: this.outside === undefined,
        ...stored,
        staysReadOnly: this.pendingPromotions.size === 0,
        unappliedBytes: Math.max(0, this.log.length - (this.replayStoppedAt ?? this.log.length)) * WRITE_BYTES,
        replayBlockedBy: this.replayStoppedAt === undefined ? undefined : 'a long query',
      };
    const replicas = [...this.confirmed].map(([name, length]) => ({ name, offset: length * WRITE_BYTES }));
    const synchronous = this.replicas.synchronous.map(({ name }) => name);
    return { role: 'primary', ...stored, position: this.position, forkedFrom: this.#forkedFrom, replicas, synchronous };
  }

  promote(): void {
    this.isPaused = false;
    if (this.isPrimary) return;
    if (!this.#isClosed) {
      [this.#forkedFrom, this.#history] = [this.position, this.#newId()];
      this.#lineage = [...this.#lineage, { name: this.#history, from: this.log.length }];
    }
    this.#isClosed = false;
    this.#hasSnapshot = false;
    this.outside = undefined;
    Object.assign(this, { isPrimary: true, upstream: undefined, isStreaming: false, data: 'present' });
  }

  follow({ name }: Peer, dataset: string, primary: Database): 'ok' | 'diverged' {
    this.upstream = name;
    if (this.data === 'empty') this.dataset = dataset;
    return this.kind === 'durable' && primary.isPrimary && !this.isPrefixOf(primary) ? 'diverged' : 'ok';
  }

  detach(): void {
    Object.assign(this, { isPrimary: false, isPaused: false, upstream: undefined, isStreaming: false });
    this.confirmed.clear();
  }

  /** A log is a prefix if its last write is in the same place, because every write has an id of its own. */
  isPrefixOf({ log }: Database): boolean {
    return this.log.length <= log.length && this.log.at(-1) === log[this.log.length - 1];
  }

  receiveFrom(primary: Database): void {
    if (this.isPrefixOf(primary)) for (let at = this.log.length; at < primary.log.length; at++) this.log.push(primary.log[at]!);
    else this.log = [...primary.log];
    this.data = 'present';
    this.outside = undefined;
    this.#history = primary.#history;
    this.#lineage = primary.#lineage;
    this.#isRestored = false;
  }

  /** A copy is a little older than its source. */
  copyFrom(primary: Database): void {
    Object.assign(this, { log: primary.log.slice(0, -5), data: 'present', dataset: primary.dataset, ...SOUND });
    this.#lineage = lineageUpTo(primary.#lineage, this.log.length);
    this.#history = this.#lineage.at(-1)?.name;
    this.#incarnation = this.#newId();
    this.#isCleanlyStopped = false;
  }

  #newId(): string {
    return this.#world.random.below(2 ** 32).toString(36);
  }
}
