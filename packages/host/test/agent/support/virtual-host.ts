// The components of a reknit.yaml under the production agent, in virtual time. The test says how they answer.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Instruments, ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import type { Engine } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { createNodePlatform } from '@reknit/members';
import { type ProcessPlatform, ReplicationDrivers } from '@reknit/programs';
import { type ProcessExit, type ProcessIdentity, type Runtime, sleep } from '@reknit/runtime';
import { createWorld } from '@reknit/runtime/simulated';
import { expect, onTestFinished } from 'vitest';
import { ManualClock } from '../../../../recovery/engine/test/support/manual-clock.js';
import { createAgent } from '../../../src/agent/create-agent.js';
import { parseReknitFile } from '../../../src/components.js';

export interface Reply extends ProbeAnswer {
  readonly afterMs: number;
}

export const GOOD: Reply = { outcome: 'good', detail: '200 OK', afterMs: 1 };
export const BAD: Reply = { outcome: 'bad', detail: '503 Service Unavailable', afterMs: 1 };
export const NEVER: Reply = { ...GOOD, afterMs: Number.POSITIVE_INFINITY };

export class VirtualHost {
  readonly clock: ManualClock = new ManualClock();
  engine!: Engine;
  readonly told: string[] = [];
  /** The commands of all processes so far; the pid is the index plus one. */
  readonly started: string[] = [];
  readonly stopped: Set<number> = new Set();
  reply: (probe: ProbeSpec) => Reply = () => GOOD;
  metrics: () => string = () => '';
  exitWhenSignalled: Partial<ProcessExit> = { signal: 'SIGKILL' };
  readonly #components: readonly ProcessComponent[];
  /** Of the living processes, by pid. */
  readonly #onExit: Map<number, (exit: ProcessExit) => void> = new Map();

  /** @param components by name, the fields of each beside its driver and its command */
  constructor(components: Readonly<Record<string, string>>) {
    const lines = Object.entries(components).map(([name, rest]) => `  ${name}: { driver: process, command: ${name}, ${rest} }`);
    const read = parseReknitFile(['components:', ...lines].join('\n'), '/');
    if (!read.ok) throw new Error(JSON.stringify(read.problems));
    this.#components = read.file.components;
  }

  async start(): Promise<this> {
    const dataDir = mkdtempSync(join(tmpdir(), 'reknit-virtual-'));
    onTestFinished(() => rmSync(dataDir, { recursive: true }));
    mkdirSync(join(dataDir, 'agent'));
    const config = { dataDir, components: this.#components, nodes: [], clientEndpoints: [], secretFile: '' };
    const undeclared = (): never => expect.unreachable('no fleet, backup or page is declared');
    const agent = createAgent(config, {
      runtime: this.#runtime(),
      hostName: 'a',
      secret: new Uint8Array(32),
      instruments: this.#instruments(),
      nodes: createNodePlatform(),
      processes: this.#platform(),
      createFencingWatchdog: () => ({ hold: undeclared, release: undeclared }),
      openDatabases: (processes) => new ReplicationDrivers(processes),
      launchBackup: undeclared,
      channelOf: undeclared,
    });
    await this.clock.advance(20_000);
    this.engine = (await agent).engine;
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
    const world = createWorld({ seed: 'virtual host' });
    const base = world.machine('a').boot({ log: { log: (_level, text) => void this.told.push(text) } });
    // The only event of this world opens the control socket.
    this.clock.after(10_000, () => world.step());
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
