// One host below its agent: the processes that run on it, how they answer, and what the drivers can find out about them.
import type { Millis } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import { LAUNCH_VARIABLE, type MarkedProcess } from '@reknit/linux';
import type { FencingWatchdog } from '@reknit/model';
import type { ProcessPlatform } from '@reknit/programs';
import type { Clock, ProcessExit, Processes, ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import type { Machine, SimulatedProcess, World } from '@reknit/runtime/simulated';
import { BREAKAGES, type Breakage, HOSTS, type Host, JOB, UNMIGRATED } from '../world.js';

/** These stand in place of the name of an instance. */
export const MEMBER = 'member';
const HOOK = 'hook';
/** The time from the start of a process until it listens, or crashes. */
export const START_MS: Millis = 300;
const KILLED: ProcessExit = { code: undefined, signal: 'SIGKILL' };

/** Short of CPU, the processes wait for the first time and then run for the second. */
const STARVED = { waitMs: 400, runMs: 100 };

export interface Running {
  readonly process: SimulatedProcess;
  readonly subject: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  listens: boolean;
  /** A process that has this hangs only if it ran when its program broke. */
  onHang?: (hangs: boolean) => void;
  hangs?: boolean;
}

/** They run what a database or a member has inside. */
interface Guests {
  onSpawned(running: Running): void;
  onListening(running: Running, runtime: Runtime): void;
  /** Returns undefined if this host cannot reach that one at this port. */
  reach(host: Host, port: number): HostMachine | undefined;
}

export class HostMachine {
  readonly name: Host;
  readonly machine: Machine;
  /** The versions whose migration has finished here. */
  readonly migrated: string[] = [];
  /** The version of each run of the migration that has begun here. A test may give all machines one list. */
  jobRuns: string[] = [];
  /** The arguments of each hook or other command that has run here. */
  readonly commands: string[] = [];
  /** The time that a program takes to exit after SIGTERM. */
  stopMs: Millis = 0;
  /** The programs that got SIGKILL during that time. */
  readonly cutShort: Set<string> = new Set();
  readonly #stopping: Set<number> = new Set();
  /** The time that a job works. */
  jobMs: Millis = 0;
  readonly #world: World;
  readonly #guests: Guests;
  readonly #running: Map<number, Running> = new Map();
  readonly #broken: Map<string, Breakage> = new Map();
  /** The latest deadline of each fencing watchdog, by its name. */
  readonly #fences: Map<string, object> = new Map();
  readonly #startingCommands: ((runtime: Runtime) => void)[] = [];
  #isStarved = false;

  constructor(world: World, name: Host, guests: Guests) {
    this.name = name;
    this.machine = world.machine(name);
    this.#world = world;
    this.#guests = guests;
    world.program(`program on ${name}`, (runtime) => void runtime.clock.after(START_MS, () => this.#started(runtime)));
    world.program(`reknit on ${name}`, (runtime, [at]) => this.#startingCommands[Number(at)]!(runtime));
  }

  powerOn(): void {
    if (this.machine.powered) return;
    this.machine.boot();
    this.machine.kill();
  }

  /** Starts the process of a command that an operator types. */
  startCommand(): Promise<{ readonly runtime: Runtime; readonly process: SimulatedProcess }> {
    return new Promise((resolve) => {
      const process = this.machine.spawn(`reknit on ${this.name}`, [`${this.#startingCommands.length}`]);
      this.#startingCommands.push((runtime) => resolve({ runtime, process }));
    });
  }

  /** The member's process, once it listens. */
  get member(): ProcessIdentity | undefined {
    for (const { subject, listens, process } of this.#running.values())
      if (subject === MEMBER && listens) return process.identity;
    return undefined;
  }

  /** The instances that answer as they should. */
  get serving(): readonly Running[] {
    return [...this.#running.values()].filter(
      (each) => each.listens && each.subject !== MEMBER && this.#breakageOf(each) === undefined,
    );
  }

  /** The process that listens on a port. */
  serverAt(port: number): Running | undefined {
    return [...this.#running.values()].find(({ env, listens }) => listens && env.PORT === `${port}`);
  }

  runs(instance: string): boolean {
    return [...this.#running.values()].some(({ subject }) => subject === instance);
  }

  setProgram(instance: string, how: Breakage | 'sound'): void {
    const running = [...this.#running.values()].find(({ subject, listens }) => subject === instance && listens);
    if (how === 'sound') this.#broken.delete(instance);
    else this.#broken.set(instance, how);
    if (running === undefined) return;
    running.hangs = how === 'hang';
    running.onHang?.(running.hangs);
    if (how === 'crash') exit(running, 1);
  }

  kill(instance: string): void {
    for (const { subject, process } of [...this.#running.values()]) if (subject === instance) process.end(KILLED, 'ended');
  }

  setCpu(cpu: 'starve' | 'relieve'): void {
    this.#isStarved = cpu === 'starve';
    const stall = (): void => {
      if (!this.#isStarved) return;
      this.machine.pause(STARVED.waitMs);
      this.#world.after(STARVED.waitMs + STARVED.runMs, stall);
    };
    stall();
  }

  /** Returns undefined if the probe gets no answer. */
  answer(probe: ProbeSpec): ProbeAnswer | undefined {
    const address = probe.kind === 'http' ? probe.url : probe.kind === 'tcp' ? probe.address : '';
    const other = HOSTS.find((host) => host !== this.name && address.startsWith(`${host}:`));
    if (other !== undefined) return this.#guests.reach(other, Number(address.split(':')[1]))?.answer(probe);
    const server = [...this.#running.values()].find(
      ({ subject, env, listens }) =>
        listens && (probe.kind === 'driver' ? probe.target?.subject === subject : address.includes(`:${env.PORT}`)),
    );
    if (server === undefined) return { outcome: 'refused', detail: 'connection refused' };
    if (probe.kind === 'tcp') return { outcome: 'good', detail: 'accepted' };
    const how = this.#breakageOf(server);
    if (how === 'hang') return undefined;
    return how === '503' ? { outcome: 'bad', detail: '503 Service Unavailable' } : { outcome: 'good', detail: '200 OK' };
  }

  /** Returns an agent's processes, with the machine keeping track of those that it starts. */
  tracking(processes: Processes): Processes {
    return {
      self: processes.self,
      spawn: (options, onExit) =>
        this.#track(processes.spawn({ ...options, command: `program on ${this.name}` }, onExit), options),
      identify: (pid) => processes.identify(pid),
      // A process that waits for the CPU is not stopped.
      state: (process) => (processes.state(process) === 'gone' ? 'gone' : 'running'),
      signal: (process, signal) => processes.signal(process, signal),
      watch: (process, onGone) => processes.watch(process, onGone),
    };
  }

  launchedWith(token: string): number | undefined {
    return this.#marked(LAUNCH_VARIABLE).get(token)?.[0]?.pid;
  }

  /** A program has no children and writes no log, and every signal but SIGCONT ends it. */
  processPlatform(): ProcessPlatform {
    return {
      groups: {
        isAlive: ({ leader }) => this.#running.has(leader.pid),
        signal: ({ leader }, signal) => {
          const running = this.#running.get(leader.pid);
          const end = (): void => this.#running.get(leader.pid)?.process.end({ code: undefined, signal }, 'ended');
          if (running !== undefined && signal === 'SIGTERM' && this.stopMs > 0) {
            running.listens = false;
            this.#stopping.add(leader.pid);
            this.#world.after(this.stopMs, end);
          } else if (signal !== 'SIGCONT') end();
          if (running !== undefined && signal === 'SIGKILL' && this.#stopping.has(leader.pid)) this.cutShort.add(running.subject);
          return running !== undefined;
        },
        marked: (name) => this.#marked(name),
        variableOf: (pid, name) => this.#running.get(pid)?.env[name],
      },
      modifiedAt: () => 0,
      endOf: () => undefined,
      rotate: () => undefined,
      readEffort: () => ({ ranMs: 0, queuedMs: 0 }),
      lookAt: () => [],
    };
  }

  /** As the real one, it outlives the agent whose clock this is. */
  fencingWatchdog(clock: Clock, name = 'singletons'): FencingWatchdog {
    return {
      hold: (subjects, until) => {
        const fence = { subjects, at: this.#world.now + until - clock.now() };
        this.#fences.set(name, fence);
        if (subjects.length === 0) return;
        this.#world.after(fence.at - this.#world.now, () => {
          if (this.#fences.get(name) === fence) for (const subject of subjects) this.kill(subject);
        });
      },
      release: () => void this.#fences.delete(name),
    };
  }

  #track(identity: ProcessIdentity, { command, args, env = {} }: SpawnOptions): ProcessIdentity {
    const subject = env.REKNIT_INSTANCE?.split('@')[0] ?? (command === globalThis.process.execPath ? MEMBER : HOOK);
    const process = this.machine.find(identity)!;
    this.#running.set(identity.pid, { process, subject, args, env, listens: false });
    process.onEnd(() => this.#running.delete(identity.pid));
    this.#guests.onSpawned(this.#running.get(identity.pid)!);
    return identity;
  }

  #started(runtime: Runtime): void {
    const running = this.#running.get(runtime.processes.self.pid)!;
    const { subject } = running;
    if (subject === HOOK) this.commands.push(running.args.join(' '));
    if (subject === HOOK) return exit(running, 0);
    if (subject.startsWith(JOB)) this.jobRuns.push(running.env.VERSION!);
    if (subject.startsWith(JOB))
      return this.jobMs === 0 ? this.#finishJob(running) : void runtime.clock.after(this.jobMs, () => this.#finishJob(running));
    if (this.#breakageOf(running) === 'crash') return exit(running, 1);
    running.listens = true;
    this.#guests.onListening(running, runtime);
  }

  #finishJob(running: Running): void {
    const version = running.env.VERSION!;
    if (version !== UNMIGRATED) this.migrated.push(version);
    exit(running, version === UNMIGRATED ? 1 : 0);
  }

  #breakageOf({ subject, env, onHang, hangs }: Running): Breakage | undefined {
    const how = this.#broken.get(subject) ?? BREAKAGES.find((each) => each === env.VERSION);
    return how === 'hang' && onHang !== undefined && !hangs ? undefined : how;
  }

  #marked(name: string): ReadonlyMap<string, readonly MarkedProcess[]> {
    const found = new Map<string, MarkedProcess[]>();
    for (const [pid, { env }] of this.#running) {
      const value = env[name];
      if (value !== undefined) found.set(value, [...(found.get(value) ?? []), { pid, group: pid }]);
    }
    return found;
  }
}

const exit = ({ process }: Running, code: number): void => process.end({ code, signal: undefined }, 'ended');
