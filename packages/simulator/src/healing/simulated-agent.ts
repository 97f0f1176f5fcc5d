// A simulated agent runs the production engine and members' driver across restarts, with its journal on its machine's disk.
// After a kill its init system starts it again, later or never.
//
// On other machines it acts through a process there. Several members under one agent stand for members on one host, but each has
// its own disk and links, so that a fault can hit one alone.

import type { Millis } from '@reknit/base';
import { createAgentCore, type Engine, type EngineEvent, type EngineSettings } from '@reknit/engine';
import { combineDrivers } from '@reknit/kinds';
import { LAUNCH_VARIABLE } from '@reknit/linux';
import { createEtcdStoreClient, createNodeDriver, type NodeSpec } from '@reknit/members';
import type { Clock, Runtime } from '@reknit/runtime';
import type { Machine, Prng, World } from '@reknit/runtime/simulated';
import { lastResortOf } from '@reknit/store';
import { CLUSTER_SECRET } from '../cluster/simulated-member.js';
import type { ActionLog } from './action-log.js';
import { endpointOf } from './agent-context.js';
import { AgentLifetime } from './agent-lifetime.js';
import { memberPlatform } from './member-platform.js';
import { type MemberAccess, oneHost } from './one-host.js';
import type { SampleServices } from './sample-services/sample-services.js';
import { sampleServicesDriver } from './sample-services/sample-services-driver.js';
import { DATA_DIRECTORY, LOG_FILE, type SupervisedMember } from './supervised-member.js';

export interface SimulatedAgentOptions {
  readonly name: string;
  readonly world: World;
  readonly prng: Prng;
  readonly machine: Machine;
  readonly supervised: readonly SupervisedMember[];
  readonly supervisedMembers: readonly SupervisedMember[];
  /** The sample services on this agent's machine, which it supervises too. */
  readonly sampleServices: SampleServices | undefined;
  readonly actions: ActionLog;
  readonly settings: Partial<EngineSettings>;
  readonly onActivity: () => void;
  readonly onEvent: (event: EngineEvent, agent: string) => void;
}

/** The planned death of an agent, and its restart. */
export interface PlannedDeath {
  /** The number of the first effect that does not happen, counted from 1 since the agent's start, or since `afterEvent`. */
  readonly atEffect: number;
  /** It matches the text of one of the agent's events. The death then keeps its place when earlier effects are added. */
  readonly afterEvent?: RegExp;
  /** The agent is never restarted if this is undefined. */
  readonly againAfter: Millis | undefined;
}

const IMMORTAL: PlannedDeath = { atEffect: Number.POSITIVE_INFINITY, againAfter: undefined };

export class SimulatedAgent {
  readonly name: string;
  readonly #options: SimulatedAgentOptions;
  readonly #runtimes: Map<string, Runtime> = new Map();
  #life: AgentLifetime | undefined;
  #engine: Engine | undefined;
  #lives = 0;

  constructor(options: SimulatedAgentOptions) {
    this.name = options.name;
    this.#options = options;
    options.world.program(this.name, (runtime) => this.#begin(runtime));
    for (const { name } of options.supervised)
      options.world.program(this.#remoteProgramOn(name), (runtime) => void this.#runtimes.set(name, runtime));
  }

  get alive(): boolean {
    return this.#life?.alive ?? false;
  }

  /** The engine is undefined while the agent is dead. */
  get engine(): Engine | undefined {
    return this.alive ? this.#engine : undefined;
  }

  /** All subjects of this agent are healthy. */
  get content(): boolean {
    return this.engine?.status().subjects.every(({ state }) => state === 'living') ?? false;
  }

  get lives(): number {
    return this.#lives;
  }

  get effects(): number {
    return this.#life?.effects ?? 0;
  }

  caresFor(supervisedMember: SupervisedMember): boolean {
    return this.#options.supervised.includes(supervisedMember);
  }

  start(doom: PlannedDeath = IMMORTAL): void {
    const { machine, supervised, world } = this.#options;
    this.#lives++;
    this.#engine = undefined;
    const elsewhere = supervised.filter(({ member }) => member.machine !== machine);
    const remotes = elsewhere.map(({ name, member }) => member.machine.spawn(this.#remoteProgramOn(name), []));
    const process = machine.spawn(this.name, []);
    const all = [process, ...remotes];
    this.#life = new AgentLifetime(doom, () => {
      for (const each of all) each.end({ code: undefined, signal: 'SIGKILL' }, 'ended');
      if (doom.againAfter !== undefined) world.after(doom.againAfter, () => this.start());
    });
    process.onEnd(() => this.#life?.end());
  }

  kill(againAfter: Millis | undefined): void {
    if (this.#life?.alive !== true) return;
    this.#life.end();
    if (againAfter !== undefined) this.#options.world.after(againAfter, () => this.start());
  }

  #remoteProgramOn(name: string): string {
    return `${this.name} on ${name}`;
  }

  #begin(ofProcess: Runtime): void {
    const { world, supervised, supervisedMembers, sampleServices, actions, settings, onActivity, onEvent } = this.#options;
    const prng = this.#options.prng.fork(`life ${this.#lives}`);
    const life = this.#life!;
    const own: Runtime = { ...ofProcess, clock: notifyingClock(ofProcess.clock, onActivity) };
    const accesses = new Map(
      supervised.map((supervisedMember): [string, MemberAccess] => [
        supervisedMember.name,
        { supervisedMember, runtime: this.#runtimes.get(supervisedMember.name) ?? own },
      ]),
    );
    const now = (): Millis => world.now;
    const runtime = oneHost({ own, accesses, life, agent: this.name, actions, now, launchVariable: LAUNCH_VARIABLE });
    const platform = memberPlatform({ world, prng, supervisedMembers, life, onActivity });
    const nodes = supervised.map(specOf);
    const { transport } = platform;
    const otherEndpoints = supervisedMembers
      .filter((supervisedMember) => !supervised.includes(supervisedMember))
      .map(({ name }) => endpointOf(name));
    const drivers = [
      createNodeDriver({ runtime, nodes, secret: CLUSTER_SECRET, otherUrls: otherEndpoints, lastResort, platform }),
    ];
    const scope = { runtime: { ...runtime, processes: own.processes }, agent: this.name, world, prng, life, actions, onActivity };
    onActivity();
    const { engine, start } = createAgentCore({
      runtime,
      driver: combineDrivers([
        ...drivers,
        ...(sampleServices === undefined ? [] : [sampleServicesDriver({ ...scope, sampleServices })]),
      ]),
      store: createEtcdStoreClient(
        supervisedMembers.map(({ name }) => endpointOf(name)),
        { secret: CLUSTER_SECRET, ...(transport === undefined ? {} : { transport }) },
      ),
      journal: '/agent',
      observer: this.name,
      otherEndpoints,
      settings,
      // Events that the code of a dead agent still reports are dropped.
      onEvent: (event) => {
        if (!life.alive) return;
        life.onEvent(event.text);
        onEvent(event, this.name);
      },
    });
    this.#engine = engine;
    void start();
  }
}

const lastResort = lastResortOf(CLUSTER_SECRET);

const specOf = ({ name }: SupervisedMember): NodeSpec => ({
  name,
  command: 'reknit',
  args: ['--name', name, '--initial-advertise-peer-urls', `http://${name}:2380`],
  clientUrl: endpointOf(name),
  dataDir: `/${name}${DATA_DIRECTORY}`,
  logFile: `/${name}${LOG_FILE}`,
});

/** Reports each callback to the run, which then lets the agent's promises settle before the next event. */
function notifyingClock(clock: Clock, onActivity: () => void): Clock {
  const notifying = (callback: () => void) => () => {
    onActivity();
    callback();
  };
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    after: (delay, callback) => clock.after(delay, notifying(callback)),
    soon: (callback) => clock.soon(notifying(callback)),
  };
}
