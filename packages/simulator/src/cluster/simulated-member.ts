// A simulated member runs the store's own code on a simulated machine, across restarts. The machine's disk and the memory pages
// survive the end of the process, and everything else is lost.
import { type Millis, utf8Encode } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import type { Call, Failure } from '@reknit/grpc';
import { type MemoryPagesHome, memoryPagesHome } from '@reknit/mvcc';
import { DiskError, type Logger, type ProcessExit, type ProcessIdentity, type Runtime } from '@reknit/runtime';
import { type Machine, type PeersSee, type Prng, ProcessEndedError } from '@reknit/runtime/simulated';
import {
  carryOutRecovery,
  type Group,
  type GroupName,
  type InitialMember,
  joinCluster,
  MEMBER_DEFAULTS,
  type MemberObserver,
  type MemberOptions,
  mayHeal,
  mustJoin,
  prepareDirectory,
  recordBootstrap,
  recordedBootstrap,
  StartError,
  StoreMember,
  servicesOf,
  simulatedPasswords,
} from '@reknit/store';
import { type Coverage, countingLogger } from './coverage.js';
import type { ClusterPlan } from './plan.js';
import type { ShardSettings } from './sharded/placement.js';
import { SimulatedServer, type UnaryRequest } from './simulated-server.js';
import type { SimulatedStream } from './simulated-stream.js';
import type { Violation } from './violation.js';

/** A member may refuse to start with these codes if its disk lost or damaged data. The others continue without it. */
const DAMAGE_CODES: ReadonlySet<StartError['code']> = new Set([
  'log-damaged',
  'lost-write',
  'data-directory-damaged',
  'data-directory-foreign',
  'cluster-already-initialised',
]);
/** A member may refuse to start with these codes if the cluster has removed it or never admitted it. */
const REMOVAL_CODES: ReadonlySet<StartError['code']> = new Set([
  'member-removed',
  'not-admitted',
  'cluster-already-initialised',
  'data-directory-foreign',
]);
export const CLUSTER_SECRET: Uint8Array = utf8Encode('the secret of the simulation');
const REPLICAS = '/data/keyspaces';
const REFUSED_EXIT_CODE = 1;
/** The pause between two slices of a flush of the state, so that crashes can happen in between. */
const PAGE_WRITE_MS = 2;

export interface SimulatedMemberOptions {
  readonly machine: Machine;
  readonly cluster: readonly InitialMember[];
  /** With 'existing' it joins a running cluster to which it was added. */
  readonly state: 'new' | 'existing';
  readonly plan: ClusterPlan;
  readonly protocol: ProtocolName;
  readonly prng: Prng;
  readonly observer?: MemberObserver;
  readonly coverage: Coverage;
  readonly onLife?: (state: 'up' | 'down') => void;
  /** It is called when the process ends by itself, which is legitimate only after an injected disk fault. */
  readonly onFatal: (violation: Violation) => void;
  readonly log: Logger | undefined;
  /** These hooks write what an ending process leaves behind for the agent. */
  readonly traces?: Traces;
  /** The interval of the scrubber. It is hours in production, and short here so that damage is found within a run. */
  readonly scrubEvery: Millis;
  /** It is given in a run with sharded keyspaces. */
  readonly shards?: ShardSettings | undefined;
  /** With `damage` it runs as any other member until its data are refused, so that a seed draws the same run up to then. */
  readonly selfHealing?:
    | { readonly from: 'first-start' | 'damage'; members(): readonly InitialMember[]; later(restart: () => void): void }
    | undefined;
}

/** All hooks are called while the process is still alive. */
export interface Traces {
  serves(runtime: Runtime): void;
  /** Returns 'expected' if the member may refuse to start. The process then ends, and may be started again. */
  refused(runtime: Runtime, error: StartError): 'expected' | 'unexpected';
  fatal(runtime: Runtime, end: { readonly reason: string; readonly bootId: string }): void;
}

type Life =
  | { readonly kind: 'down' }
  | { readonly kind: 'preparing'; readonly why?: string }
  | {
      readonly kind: 'up';
      readonly runtime: Runtime;
      readonly member: StoreMember;
      readonly services: ReturnType<typeof servicesOf>;
      readonly server: SimulatedServer;
    };

export class SimulatedMember {
  readonly name: string;
  readonly machine: Machine;
  readonly #options: SimulatedMemberOptions;
  readonly #prng: Prng;
  readonly #log: Logger;
  #homes: Map<string, MemoryPagesHome> = new Map();
  /** A self-healing member changes its directory, and an earlier one may return. */
  readonly #homesByIncarnation = new Map<string, Map<string, MemoryPagesHome>>();
  #selfHeals: boolean;
  /** The runtime of the current or the starting process. */
  #runtime: Runtime | undefined;
  #life: Life = { kind: 'down' };
  #open: Set<() => void> = new Set();
  #mourners: Set<(exit: ProcessExit) => void> = new Set();
  /** The injected faults for which the member may end itself or refuse to start. Any other reason is a violation. */
  readonly #excused: { failures: boolean; damage: boolean; removal: boolean } = {
    failures: false,
    damage: false,
    removal: false,
  };
  #id: bigint | undefined;
  #lost = false;
  /** The storage names of the states that were damaged since the last restart on them. */
  readonly #rotten = new Set<string>();

  constructor(options: SimulatedMemberOptions) {
    this.name = options.machine.name;
    this.machine = options.machine;
    this.#options = options;
    this.#prng = options.prng;
    this.#selfHeals = options.selfHealing?.from === 'first-start';
    this.#log = countingLogger(options.coverage, options.log);
  }

  get state(): Life['kind'] {
    return this.#life.kind;
  }

  /** Why a self-healing member has no store yet. */
  get waitsFor(): string | undefined {
    return this.#life.kind === 'preparing' ? this.#life.why : undefined;
  }

  get up(): boolean {
    return this.#life.kind === 'up';
  }

  get member(): StoreMember | undefined {
    return this.#life.kind === 'up' ? this.#life.member : undefined;
  }

  /** The current process, if there is one. */
  get process(): ProcessIdentity | undefined {
    return this.#runtime?.processes.self;
  }

  /** Calls back when the current process ends, and returns a function that cancels this. */
  onceEnded(callback: (exit: ProcessExit) => void): () => void {
    this.#mourners.add(callback);
    return () => void this.#mourners.delete(callback);
  }

  get leads(): boolean {
    return this.leadsGroup('default');
  }

  leadsGroup(name: GroupName): boolean {
    return this.group(name)?.status.role === 'leader';
  }

  /** Returns a core group, or this member's replica of a shard. */
  group(name: GroupName): Group | undefined {
    return this.member?.group(name) ?? [...(this.member?.replicas ?? [])].find((replica) => replica.name === name);
  }

  /** The member refuses its damaged disk, and stays down for the rest of the run. */
  get lost(): boolean {
    return this.#lost;
  }

  /** @param change It overrides the member's options for this process only. @param failure what it has to heal */
  start(change: Partial<MemberOptions> = {}, failure?: StartError): void {
    if (this.#life.kind !== 'down' || this.#lost) return;
    this.#options.coverage.starts++;
    const runtime: Runtime = this.machine.boot({
      log: this.#log,
      onFatal: (reason, cause) => {
        this.#options.traces?.fatal(runtime, { reason, bootId: this.member?.bootId ?? '' });
        if (!(this.#excused.failures && cause instanceof DiskError)) this.#fatal('fatal error', `${reason}: ${String(cause)}`);
      },
      onEnd: (exit) => this.#ended(exit),
    });
    this.#runtime = runtime;
    this.#options.onLife?.('up');
    const options = { ...this.#memberOptions(), ...change };
    this.#starting(() => {
      if (this.#selfHeals) this.#prepare(runtime, options, failure);
      else if (mustJoin(runtime, options)) this.#join(runtime, options);
      else this.#recover(runtime, options);
    });
  }

  #prepare(runtime: Runtime, given: MemberOptions, failure: StartError | undefined): void {
    this.#life = { kind: 'preparing' };
    const options = { ...given, ...recordedBootstrap(runtime, given.dataDirectory, this.name), selfHeals: true };
    const done = (outcome: MemberOptions | StartError): void => {
      if (outcome instanceof StartError) this.#giveUp(outcome);
      else this.#starting(() => this.#begin(runtime, outcome));
    };
    prepareDirectory(runtime, options, {
      members: this.#options.selfHealing!.members(),
      failure,
      waiting: (why) => {
        this.#life = { kind: 'preparing', why };
      },
      done,
    });
  }

  #join(runtime: Runtime, options: MemberOptions): void {
    this.#life = { kind: 'preparing' };
    joinCluster(runtime, options, (error) => this.#goOn(runtime, options, error));
  }

  /** An unsafe recovery that was ordered is carried out before the member starts. */
  #recover(runtime: Runtime, options: MemberOptions): void {
    this.#life = { kind: 'preparing' };
    carryOutRecovery(runtime, options, (error) => this.#goOn(runtime, options, error));
  }

  #goOn(runtime: Runtime, options: MemberOptions, error: StartError | undefined): void {
    if (error === undefined) this.#starting(() => this.#begin(runtime, options));
    else this.#refused(error);
  }

  #begin(runtime: Runtime, options: MemberOptions): void {
    const passwords = simulatedPasswords(runtime.clock);
    const member = new StoreMember(
      runtime,
      { ...options, passwords },
      { ready: () => undefined, failed: (error) => this.#refused(error) },
    );
    this.#id = member.self.id;
    const { identity, genesis } = member.directory;
    if (this.#selfHeals) this.#homes = this.#homesByIncarnation.get(identity.incarnation) ?? new Map();
    if (this.#selfHeals && genesis === undefined) recordBootstrap(runtime, options, identity.incarnation);
    this.#homesByIncarnation.set(identity.incarnation, this.#homes);
    this.#life = { kind: 'up', runtime, member, services: servicesOf(member), server: new SimulatedServer(runtime.clock) };
    member.start((error) => {
      if (error === undefined) this.#options.traces?.serves(runtime);
      else this.#refused(error);
    });
  }

  #starting(begin: () => void): void {
    try {
      begin();
    } catch (error) {
      if (error instanceof StartError) this.#refused(error);
      else if (this.#excused.failures && error instanceof DiskError) this.#log.log('warn', 'the disk failed at the start', {});
      else if (!(error instanceof ProcessEndedError)) this.#fatal('exception', `at its start: ${String(error)}`);
      this.machine.kill();
    }
  }

  /** Ends the process like kill -9: what was handed to the kernel survives. */
  kill(): void {
    this.machine.kill();
  }

  /** Ends the process like a power loss: only what was synced survives. */
  crash(peers: PeersSee = this.#prng.chance(0.5) ? 'silent' : 'ended'): void {
    this.machine.crash(peers);
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.machine.crash();
    this.machine.disk.wipe();
    this.forgetPages();
  }

  /** Takes a snapshot of the volume. The returned function cuts the power, and makes the volume go back to it. */
  takeSnapshot(): () => void {
    const [homes, kept] = [this.#homes, [...this.#homes].map(([name, home]) => ({ name, home, goBack: home.takeSnapshot() }))];
    const restoreFiles = this.machine.disk.takeSnapshot();
    return () => {
      this.crash();
      restoreFiles();
      homes.clear();
      for (const { name, home, goBack } of kept) {
        goBack();
        homes.set(name, home);
      }
    };
  }

  /** Drops the state's pages, because the data directory that held them is gone. */
  forgetPages(): void {
    this.#homes.clear();
    this.#rotten.clear();
  }

  /** Flips a bit in a stored row of a group. Returns false if the member has no such row. */
  rotState(table: 'records' | 'index', prng: Prng = this.#prng, group: GroupName = 'default'): boolean {
    const storageName = group.includes('/') ? `replica-${this.group(group)?.id}` : group;
    const flipped = this.#homes.get(storageName)?.damage('flip', table, (below) => prng.below(below)) === true;
    if (flipped) this.#rotten.add(storageName);
    return flipped;
  }

  /** Flips a bit in a stored row of one of the member's replicas. */
  rotReplica(prng: Prng): void {
    const replicas = [...(this.member?.replicas ?? [])];
    if (replicas.length === 0) return;
    this.#home(`replica-${replicas[prng.below(replicas.length)]!.id}`).damage('flip', 'records', (below) => prng.below(below));
  }

  /** The ids of the replicas that have a directory. */
  get replicaDirectories(): readonly number[] {
    const disk = this.#runtime?.disk;
    return disk?.exists(REPLICAS) ? disk.list(REPLICAS).map((name) => Number(name.slice('replica-'.length))) : [];
  }

  /** If the state was damaged, this kills the member and hides a row. The next start must rebuild the state or refuse it. */
  restartOnRottenState(): void {
    if (this.#rotten.size === 0) return;
    this.kill();
    for (const name of this.#rotten) this.#homes.get(name)?.damage('hide', 'index', (below) => this.#prng.below(below));
    this.#rotten.clear();
    this.start();
  }

  /** From now on the member may end because of disk errors. */
  excuseFailures(): void {
    this.#excused.failures = true;
  }

  /** From now on the member may find lost or changed data on its disk. */
  excuseDamage(): void {
    this.#excused.damage = true;
  }

  /** From now on the member may learn that it was removed or never added. */
  excuseRemoval(): void {
    this.#excused.removal = true;
  }

  /** The member's id in its cluster, or undefined before its first start. */
  get id(): bigint | undefined {
    return this.#id;
  }

  /** The same id, as consensus and the shard table write it. */
  get nodeId(): string | undefined {
    return this.#id?.toString(16).padStart(16, '0');
  }

  get failureDomain(): string {
    return this.#options.shards?.placement?.domain ?? this.name;
  }

  /** Ends the effects of all faults on this member. */
  restore(): void {
    this.machine.disk.mend();
    this.machine.resume();
    this.restartOnRottenState();
    this.start();
  }

  /**
   * Returns a function that cancels the call, or undefined if nothing listens. In that case the request was certainly not
   * received.
   */
  call(
    path: string,
    request: Uint8Array,
    keyspace: string,
    answer: (response: Uint8Array | Failure) => void,
    reset: () => void,
    timeout?: Millis,
    metadata: UnaryRequest['metadata'] = {},
  ): (() => void) | undefined {
    const life = this.#life;
    if (life.kind !== 'up') return undefined;
    const method = life.services.get(path);
    if (method?.kind !== 'unary') throw new Error(`no unary method ${path}`);
    this.#open.add(reset);
    let call: Call | undefined;
    const settle = (response: Uint8Array | Failure): void => {
      if (this.#open.delete(reset)) answer(response);
    };
    this.machine.arrive(() => {
      call = life.server.serve(method, { message: request, keyspace, timeout, metadata }, settle);
    });
    return () => {
      if (this.#open.delete(reset)) this.machine.arrive(() => call?.abandoned());
    };
  }

  /** Accepts a stream, which breaks when the process ends. */
  accept(path: string, stream: SimulatedStream): void {
    const life = this.#life;
    if (life.kind !== 'up') return stream.reset();
    const method = life.services.get(path);
    if (method?.kind !== 'bidirectional') throw new Error(`no bidirectional method ${path}`);
    this.#open.add(() => stream.reset());
    this.machine.arrive(() => stream.begin(method.handle));
  }

  /** A real member heals within its process. Here the process ends, and the next one is told the failure. */
  #refused(error: StartError): void {
    this.#selfHeals ||= this.#options.selfHealing !== undefined && this.#excused.damage && DAMAGE_CODES.has(error.code);
    if (!this.#selfHeals || !mayHeal(error)) return this.#giveUp(error);
    this.machine.kill();
    this.#options.selfHealing!.later(() => this.start({}, error));
  }

  #giveUp(error: StartError): void {
    if (this.#options.traces?.refused(this.#runtime!, error) === 'expected')
      return this.machine.find(this.process!)?.end({ code: REFUSED_EXIT_CODE, signal: undefined }, 'ended');
    if (this.#excused.failures && error.code === 'data-directory-unusable') return this.#selfHeals ? this.kill() : undefined;
    const damaged = this.#excused.damage && DAMAGE_CODES.has(error.code);
    if (damaged || (this.#excused.removal && REMOVAL_CODES.has(error.code))) {
      this.#lost = true;
      this.#log.log('warn', 'a member is out', { cause: error.message });
      return this.machine.kill();
    }
    this.#fatal('refused start', `${error.code}: ${error.message}`);
  }

  #fatal(rule: Violation['rule'], detail: string): void {
    this.#options.onFatal({ rule, detail: `${this.name}: ${detail}` });
  }

  #memberOptions(): MemberOptions {
    return {
      ...MEMBER_DEFAULTS,
      ...this.#options.plan,
      name: this.name,
      // The protocol flag matters only when the cluster is created.
      ...(this.#options.state === 'new' ? { protocol: this.#options.protocol } : {}),
      dataDirectory: '/data',
      initialCluster:
        this.#options.selfHealing?.from === 'first-start' ? this.#options.selfHealing.members() : this.#options.cluster,
      initialClusterState: this.#options.state,
      secret: CLUSTER_SECRET,
      listenPeers: [`${this.name}:2380`],
      advertiseClientUrls: [`http://${this.name}:2379`],
      ...(this.#options.observer && { observer: this.#options.observer }),
      scrubEvery: this.#options.scrubEvery,
      ...this.#options.shards,
      pagesHome: (name, directory) => {
        if (name.startsWith('replica-')) this.#runtime?.disk.makeDirectory(directory);
        return this.#home(name);
      },
      forgetPages: (name) => void this.#homes.delete(name),
    };
  }

  #home(keyspace: string): MemoryPagesHome {
    const known = this.#homes.get(keyspace);
    if (known !== undefined) return known;
    const home = memoryPagesHome({
      schedule: (run) => {
        this.#options.coverage.pageWrites++;
        this.#runtime?.clock.after(PAGE_WRITE_MS, run);
      },
    });
    this.#homes.set(keyspace, home);
    return home;
  }

  #ended(exit: ProcessExit): void {
    this.#life = { kind: 'down' };
    this.#runtime = undefined;
    this.#options.onLife?.('down');
    for (const home of this.#homes.values()) home.crash((writes) => this.#prng.below(writes.length + 1));
    const open = this.#open;
    this.#open = new Set();
    for (const reset of open) reset();
    const mourners = this.#mourners;
    this.#mourners = new Set();
    for (const told of mourners) told(exit);
  }
}
