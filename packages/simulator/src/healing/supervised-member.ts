// This is a member as its agent sees it: a process that is started with flags, and leaves a log and an exit record as `reknit
// node` does. Faults (wrong flags, an exit at each start, a busy loop) are properties of the process, which agents observe only
// from outside.
import { type Millis, utf8Encode } from '@reknit/base';
import { DiskError, type ProcessExit, type ProcessIdentity, type ProcessState, type Runtime } from '@reknit/runtime';
import type { World } from '@reknit/runtime/simulated';
import type { MemberOptions, StartError } from '@reknit/store';
import type { SimulatedMember, Traces } from '../cluster/simulated-member.js';

export const LOG_FILE = '/log';
export const DATA_DIRECTORY = '/data';
const EXIT_FILE = `${DATA_DIRECTORY}/exit.json`;

/** A serving member uses this share of a processor. */
const SHARE_AT_WORK = 0.03;
/** A program that fails at its start runs this long, because it reads its configuration first. */
const ENDS_AFTER_MS = 40;
const PROGRAM_THAT_ENDS = 'ends at its start';
const GONE_AT_ONCE: ProcessIdentity = { pid: 0, startTime: 0 };

type Pace = 'at work' | 'computing' | 'stopped';
const SHARES: Readonly<Record<Pace, number>> = { 'at work': SHARE_AT_WORK, computing: 1, stopped: 0 };

export class SupervisedMember {
  /** How often an agent has asked for its vitals. */
  probes = 0;
  readonly member: SimulatedMember;
  readonly #world: World;
  /** The wrong flags that a fault has set, until somebody corrects them. */
  flags: Partial<MemberOptions> = {};
  /** If it is set, each start exits at once with this code. */
  exitsWith: number | undefined;
  /** The launch token of a process survives the agent that started it. */
  #launched: { readonly token: string; readonly process: ProcessIdentity } | undefined;
  #pace: Pace = 'at work';
  #ranMs = 0;
  #paceSince: Millis = 0;

  constructor(world: World, member: SimulatedMember) {
    this.#world = world;
    this.member = member;
    world.program(PROGRAM_THAT_ENDS, () => undefined);
  }

  get name(): string {
    return this.member.name;
  }

  start(token: string, flags: Partial<MemberOptions>, onEnd: (exit: ProcessExit) => void): ProcessIdentity {
    const process = this.exitsWith === undefined ? this.#startMember(flags, onEnd) : this.#startInVain(this.exitsWith, onEnd);
    this.#launched = { token, process };
    return process;
  }

  #startMember(flags: Partial<MemberOptions>, onEnd: (exit: ProcessExit) => void): ProcessIdentity {
    this.#setPace('at work');
    this.#ranMs = 0;
    this.member.onceEnded(onEnd);
    this.member.start({ ...flags, ...this.flags });
    return this.member.process ?? GONE_AT_ONCE;
  }

  #startInVain(code: number, onEnd: (exit: ProcessExit) => void): ProcessIdentity {
    const process = this.member.machine.spawn(PROGRAM_THAT_ENDS, []);
    process.onEnd(onEnd);
    this.#world.after(ENDS_AFTER_MS, () => process.end({ code, signal: undefined }, 'ended'));
    return process.identity;
  }

  /** Finds the process by the token in its environment. */
  launchedBy(token: string): ProcessIdentity | undefined {
    return this.#launched?.token === token ? this.#launched.process : undefined;
  }

  /** The kernel shows a process with a blocked event loop as running. */
  seen(state: ProcessState): ProcessState {
    return state === 'stopped' && this.#pace === 'computing' ? 'running' : state;
  }

  /** The processor time of the main thread. */
  get ranMs(): Millis {
    return this.#ranMs + SHARES[this.#pace] * (this.#world.now - this.#paceSince);
  }

  stop(): void {
    this.#hold('stopped');
  }

  compute(): void {
    this.#hold('computing');
  }

  /** Resumes the process if it is still alive. */
  goOn(process: ProcessIdentity): void {
    if (this.member.process !== process) return;
    this.#setPace('at work');
    this.member.machine.find(process)?.resume();
  }

  #hold(pace: Pace): void {
    const { process, machine } = this.member;
    if (process === undefined) return;
    this.#setPace(pace);
    machine.find(process)?.stop();
  }

  #setPace(pace: Pace): void {
    this.#ranMs = this.ranMs;
    this.#paceSince = this.#world.now;
    this.#pace = pace;
  }
}

/**
 * Writes the log line and the exit record as `reknit node` does. `mayRefuse` tells whether a fault justifies a refusal to
 * start.
 */
export const processTraces = (mayRefuse: () => boolean): Traces => ({
  serves: (runtime) => append(runtime, { level: 'info', ts: runtime.clock.wall(), msg: 'ready to serve client requests' }),
  refused: (runtime, { code, message }: StartError) => {
    append(runtime, { level: 'error', ts: runtime.clock.wall(), code, msg: message });
    return mayRefuse() ? 'expected' : 'unexpected';
  },
  fatal: (runtime, { reason, bootId }) => {
    append(runtime, { level: 'error', ts: runtime.clock.wall(), msg: reason });
    const record = {
      bootId,
      pid: runtime.processes.self.pid,
      at: runtime.clock.wall(),
      ending: 'fatal',
      reason: `fatal: ${reason}`,
    };
    write(runtime, EXIT_FILE, 'anew', record);
  },
});

const append = (runtime: Runtime, line: object): void => write(runtime, LOG_FILE, 'at its end', line);

/** Errors are ignored, because the disk may be the reason why this process ends. */
function write({ disk }: Runtime, path: string, where: 'anew' | 'at its end', record: object): void {
  try {
    const file = disk.open(path, disk.exists(path) ? 'write' : 'create');
    if (where === 'anew') file.truncate(0);
    file.write(file.size(), utf8Encode(`${JSON.stringify(record)}\n`));
    file.close();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
