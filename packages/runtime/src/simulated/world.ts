// A deterministic world: the same seed and the same calls give the same run, event for event, on every platform. All
// of it happens within `step` and `run`, in one thread and without promises. Virtual time costs nothing: only events do.
import { assert, type Millis } from '@reknit/base';
import { DEFAULT_DISK, DEFAULT_NETWORK, type DiskFaults, type NetworkFaults } from './faults.js';
import { Links } from './links.js';
import { Machine } from './machine.js';
import { type FrameListener, SimulatedNetwork } from './network.js';
import type { Prng } from './prng.js';
import type { Program } from './processes.js';
import { Timeline } from './timeline.js';
import type { TraceKind, TraceListener } from './trace.js';

export interface WorldOptions {
  readonly seed: number | string;
  readonly network?: Partial<NetworkFaults>;
  readonly disk?: Partial<DiskFaults>;
  /** Is told of every event as it happens. The digest does not need it. */
  readonly trace?: TraceListener;
  /** Is told of every frame that arrives between machines. */
  readonly frames?: FrameListener;
}

/** The direction in which a cut or clog between `a` and `b` lets nothing pass. */
export type Direction = 'both' | 'a-to-b' | 'b-to-a';

export interface World {
  readonly now: Millis;
  /** The number of scheduled events, including cancelled ones. */
  readonly pending: number;
  trace: TraceListener | undefined;
  /** Returns the machine with this host name, and creates it on first use. */
  machine(name: string): Machine;
  /** Registers a program that `processes.spawn` finds under this command on every machine. */
  program(name: string, start: Program): void;
  /** Runs the next event. Returns false if none is left. */
  step(): boolean;
  /** Runs all events up to and including this instant. */
  run(until: Millis): void;
  /** Sets a timer for fault injectors and workloads that run outside all machines. */
  after(delay: Millis, action: () => void): void;
  /** Returns a generator whose draws do not affect any other. */
  prng(purpose: string): Prng;
  networkFaults(change: Partial<NetworkFaults>): void;
  cut(a: string, b: string, options?: { readonly direction?: Direction }): void;
  /** Only machines of the same group reach each other. Machines in no group reach no machine that is in one. */
  partition(groups: readonly (readonly string[])[]): void;
  /** Holds back everything on the link for this long, and then delivers it. */
  clog(a: string, b: string, duration: Millis, options?: { readonly direction?: Direction }): void;
  /** Ends every cut and clog, or those between these two machines. */
  heal(a?: string, b?: string): void;
  /** The digests of two runs are equal exactly if the same events happened in both. */
  traceDigest(): string;
  /** How often each kind of event has happened so far. */
  traceCounts(): Readonly<Record<TraceKind, number>>;
}

export const createWorld = (options: WorldOptions): World => new SimulatedWorld(options);

class SimulatedWorld implements World {
  readonly #timeline: Timeline;
  readonly #links: Links;
  readonly #network: SimulatedNetwork;
  readonly #diskFaults: DiskFaults;
  readonly #programs: Map<string, Program> = new Map();
  readonly #machines: Map<string, Machine> = new Map();

  constructor(options: WorldOptions) {
    this.#timeline = new Timeline(options.seed);
    this.#timeline.trace.listener = options.trace;
    this.#links = new Links({ ...DEFAULT_NETWORK, ...options.network }, this.#timeline.prng('network'));
    this.#network = new SimulatedNetwork(this.#timeline, this.#links, (name) => this.#machines.get(name));
    this.#network.onFrame = options.frames;
    this.#diskFaults = { ...DEFAULT_DISK, ...options.disk };
  }

  get now(): Millis {
    return this.#timeline.now;
  }

  get pending(): number {
    return this.#timeline.pending;
  }

  get trace(): TraceListener | undefined {
    return this.#timeline.trace.listener;
  }

  set trace(listener: TraceListener | undefined) {
    this.#timeline.trace.listener = listener;
  }

  machine(name: string): Machine {
    const known = this.#machines.get(name);
    if (known !== undefined) return known;
    const shared = { timeline: this.#timeline, network: this.#network, programs: this.#programs, diskFaults: this.#diskFaults };
    const machine = new Machine(shared, name, this.#machines.size);
    this.#machines.set(name, machine);
    return machine;
  }

  program(name: string, start: Program): void {
    this.#programs.set(name, start);
  }

  step(): boolean {
    return this.#timeline.step();
  }

  run(until: Millis): void {
    this.#timeline.run(until);
  }

  after(delay: Millis, action: () => void): void {
    this.#timeline.callAt(this.now + delay, action);
  }

  prng(purpose: string): Prng {
    return this.#timeline.prng(`world ${purpose}`);
  }

  networkFaults(change: Partial<NetworkFaults>): void {
    this.#links.faults = { ...this.#links.faults, ...change };
  }

  cut(a: string, b: string, options: { readonly direction?: Direction } = {}): void {
    for (const [from, to] of this.#directed(a, b, options.direction)) this.#cut(from, to);
  }

  partition(groups: readonly (readonly string[])[]): void {
    const groupOf = new Map(groups.flatMap((names, group) => names.map((name) => [name, group] as const)));
    for (const from of this.#machines.values()) {
      for (const to of this.#machines.values()) {
        if (from !== to && groupOf.get(from.name) !== groupOf.get(to.name)) this.#cut(from, to);
      }
    }
  }

  clog(a: string, b: string, duration: Millis, options: { readonly direction?: Direction } = {}): void {
    for (const [from, to] of this.#directed(a, b, options.direction)) {
      this.#network.clog(this.#links.link(from, to), from, duration);
    }
  }

  heal(a?: string, b?: string): void {
    if (a === undefined || b === undefined) {
      for (const machine of this.#machines.values()) this.#record(machine, 'heal');
      for (const link of this.#links) link.heal();
      return;
    }
    for (const [from, to] of this.#directed(a, b)) {
      this.#record(from, 'heal', to.index);
      this.#links.link(from, to).heal();
    }
  }

  traceDigest(): string {
    return this.#timeline.trace.digest();
  }

  traceCounts(): Readonly<Record<TraceKind, number>> {
    return this.#timeline.trace.counts();
  }

  #cut(from: Machine, to: Machine): void {
    this.#record(from, 'cut', to.index);
    this.#links.link(from, to).cut = true;
  }

  #directed(a: string, b: string, direction: Direction = 'both'): readonly (readonly [Machine, Machine])[] {
    assert(a !== b, 'a link leads from one machine to another', () => a);
    const left = this.machine(a);
    const right = this.machine(b);
    if (direction === 'a-to-b') return [[left, right]];
    if (direction === 'b-to-a') return [[right, left]];
    return [
      [left, right],
      [right, left],
    ];
  }

  #record(machine: Machine, kind: 'cut' | 'heal', detail: number = 0): void {
    this.#timeline.trace.record(this.now, machine, kind, detail);
  }
}
