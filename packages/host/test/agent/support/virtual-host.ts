// The components of a reknit.yaml under the real engine, driver and detectors, in virtual time. The test says how they answer.
import { combineDrivers, ProcessDriver, type ProcessPlatform } from '@reknit/drivers';
import {
  Detectors,
  type Driver,
  Engine,
  type Instruments,
  Journal,
  NO_STORE,
  type ProbeAnswer,
  type ProbeSpec,
} from '@reknit/recovery';
import { type Clock, type ProcessExit, type ProcessIdentity, type Runtime, sleep } from '@reknit/runtime';
import { createWorld } from '@reknit/runtime/simulated';
import { ManualClock } from '../../../../recovery/test/support/manual-clock.js';
import { parseReknitFile } from '../../../src/components.js';

export interface Reply extends ProbeAnswer {
  readonly afterMs: number;
}

export const GOOD: Reply = { outcome: 'good', detail: '200 OK', afterMs: 1 };
export const BAD: Reply = { outcome: 'bad', detail: '503 Service Unavailable', afterMs: 1 };
export const NEVER: Reply = { ...GOOD, afterMs: Number.POSITIVE_INFINITY };

export class VirtualHost {
  readonly clock: ManualClock = new ManualClock();
  readonly engine: Engine;
  readonly told: string[] = [];
  /** The commands of all processes so far; the pid is the index plus one. */
  readonly started: string[] = [];
  readonly stopped: Set<number> = new Set();
  reply: (probe: ProbeSpec) => Reply = () => GOOD;
  metrics: () => string = () => '';
  exitWhenSignalled: Partial<ProcessExit> = { signal: 'SIGKILL' };
  /** Of the living processes, by pid. */
  readonly #onExit: Map<number, (exit: ProcessExit) => void> = new Map();

  /** @param components by name, the fields of each beside its driver and its command */
  constructor(components: Readonly<Record<string, string>>, wrap?: (driver: Driver, clock: Clock) => Driver) {
    const lines = Object.entries(components).map(([name, rest]) => `  ${name}: { driver: process, command: ${name}, ${rest} }`);
    const read = parseReknitFile(['components:', ...lines].join('\n'), '/');
    if (!read.ok) throw new Error(JSON.stringify(read.problems));
    const runtime = this.#runtime();
    const instruments = this.#instruments();
    const driver = new ProcessDriver({
      runtime,
      instruments,
      components: read.file.components,
      directory: '/agent/components',
      detectors: new Detectors({ runtime, instruments }),
      platform: this.#platform(),
    });
    const journal = Journal.open(runtime, '/agent');
    this.engine = new Engine({
      runtime,
      driver:
        wrap?.(
          combineDrivers(() => [driver]),
          this.clock,
        ) ?? driver,
      journal,
      store: NO_STORE,
      observer: 'test',
      onEvent: ({ text }) => this.told.push(text),
    });
  }

  async start(): Promise<this> {
    void this.engine.start();
    await this.clock.advance(20_000);
    return this;
  }

  /** @returns the virtual milliseconds until the next process is started */
  async untilRestart(): Promise<number> {
    const [since, before] = [this.clock.now(), this.started.length];
    await this.clock.until(() => this.started.length > before, 120_000);
    return this.clock.now() - since;
  }

  /** @returns whether the process was there */
  exit(pid: number, { code, signal }: Partial<ProcessExit>): boolean {
    const onExit = this.#onExit.get(pid);
    if (onExit !== undefined) this.clock.soon(() => onExit({ code, signal }));
    return this.#onExit.delete(pid);
  }

  #runtime(): Runtime {
    const base = createWorld({ seed: 'virtual host' }).machine('a').boot();
    const processes: Runtime['processes'] = {
      self: base.processes.self,
      spawn: ({ command }, onExit) => {
        const pid = this.started.push(command);
        this.#onExit.set(pid, onExit);
        return { pid, startTime: 1 };
      },
      identify: (pid) => (this.#onExit.has(pid) ? { pid, startTime: 1 } : undefined),
      state: ({ pid }) => (this.#onExit.has(pid) ? (this.stopped.has(pid) ? 'stopped' : 'running') : 'gone'),
      signal: (process) => this.#end(process),
      watch: () => () => undefined,
    };
    return { ...base, clock: this.clock, processes };
  }

  #end({ pid }: ProcessIdentity): boolean {
    return this.exit(pid, this.exitWhenSignalled);
  }

  #platform(): ProcessPlatform {
    return {
      groups: {
        isAlive: ({ leader }) => this.#onExit.has(leader.pid),
        signal: ({ leader }) => this.#end(leader),
        marked: () => new Map(),
        variableOf: () => undefined,
      },
      modifiedAt: () => 0,
      endOf: () => undefined,
      rotate: () => undefined,
      readEffort: () => ({ ranMs: 0, queuedMs: 0 }),
      lookAt: () => [],
    };
  }

  #instruments(): Instruments {
    return {
      ask: async (probe, timeoutMs) => {
        // The kernel accepts connections whatever the program does.
        const { afterMs, ...answer } = probe.kind === 'tcp' ? GOOD : this.reply(probe);
        await sleep(this.clock, Math.min(afterMs, timeoutMs));
        return afterMs <= timeoutMs ? answer : { outcome: 'silent', detail: `no answer within ${timeoutMs} ms` };
      },
      scrape: async () => ({ kind: 'page', text: this.metrics() }),
      tail: () => ({ read: () => ({ lines: [], skippedBytes: 0, position: undefined }), close: () => undefined }),
      room: async () => undefined,
    };
  }
}
