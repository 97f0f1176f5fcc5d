// Three production agents in virtual time, with a watcher that counts the processes of each instance. `orders` must not run twice, and
// the three instances of `web` may.
import { askAgent } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { drainHost, type MovesOptions, type MovesOutcome, rebalance, undrainHost } from '@reknit/operations/moves';
import { createWorld } from '@reknit/runtime/simulated';
import { VirtualWorld } from '../truth/virtual/virtual-world.js';
import { HOSTS, type Host, instancesOf, type Plan } from '../truth/world.js';

export const SINGLETON = 'orders-1';
const ALL = [SINGLETON, ...instancesOf('web')];
/** A process takes longer than this to start or to stop. */
const LOOK_EVERY_MS = 250;
const BY = { by: 'operator' };

export class MovingFleet {
  readonly world: VirtualWorld;
  /** The instances that had two processes at some moment, and those that had none that served. */
  readonly doubled: Set<string> = new Set();
  readonly interrupted: Set<string> = new Set();

  private constructor(world: VirtualWorld) {
    this.world = world;
  }

  static async run<Result>(plan: Partial<Plan>, scenario: (fleet: MovingFleet) => Promise<Result>): Promise<Result> {
    // With MOVES_LOG set, the logs of all agents are printed.
    const log = process.env.MOVES_LOG === undefined ? undefined : console.log;
    const world = new VirtualWorld({ seed: 1, hosts: HOSTS, store: 'members', workload: 'programs', steps: [], ...plan }, log);
    const fleet = new MovingFleet(world);
    const run = async (): Promise<Result> => {
      await world.start();
      await world.wait(12_000);
      for (const host of HOSTS) world.machineOn(host).stopMs = 2000;
      void fleet.#watch();
      return await scenario(fleet);
    };
    try {
      return await world.time.during(run());
    } finally {
      await world.time.during(world.close());
    }
  }

  hostsOf(subject: string): readonly Host[] {
    return HOSTS.filter((host) => this.servingOn(host).includes(subject));
  }

  servingOn(host: Host): readonly string[] {
    return this.world
      .machineOn(host)
      .serving.map(({ subject }) => subject)
      .sort();
  }

  /** Lists the instances that do not serve on exactly one host. */
  misplaced(): readonly string[] {
    return ALL.filter((subject) => this.hostsOf(subject).length !== 1);
  }

  drain(host: Host, options: Partial<MovesOptions> = {}): Promise<MovesOutcome> {
    return this.world.runOn('c', () => drainHost(host, { ...BY, ...options }));
  }

  async undrain(host: Host): Promise<void> {
    await this.world.runOn('c', () => undrainHost(host, BY));
  }

  rebalance(): Promise<MovesOutcome> {
    return this.world.runOn('c', () => rebalance(BY));
  }

  ask<Answer>(host: Host, ask: Parameters<typeof askAgent<Answer>>[2]): Promise<Answer> {
    return this.world.runOn(host, () => askAgent(undefined, undefined, ask));
  }

  async #watch(): Promise<void> {
    for (; ; await this.world.wait(LOOK_EVERY_MS))
      for (const subject of ALL) {
        if (HOSTS.filter((host) => this.world.machineOn(host).runs(subject)).length > 1) this.doubled.add(subject);
        if (this.hostsOf(subject).length === 0) this.interrupted.add(subject);
      }
  }
}

/** Drains or stops host `a`, with one fault at a random moment. Returns the promise that was broken, if any. */
export function moveThroughFault(seed: number): Promise<string | undefined> {
  const random = createWorld({ seed }).prng('moves');
  const pick = <Each>(all: readonly Each[]): Each => all[Math.floor(random.next() * all.length)]!;
  const [cause, fault] = [pick(['drain', 'drain', 'stop']), pick(['kill-agent', 'lose-hosts', 'cut-off'] as const)];
  const [host, afterMs, forMs] = [pick(HOSTS), Math.round(random.next() * pick([5000, 16_000])), pick([500, 4000, 25_000])];
  const broken = pick<readonly Host[]>([[], [], ['b']]);
  const story = `seed ${seed}: ${cause} of a, ${fault} ${host} after ${afterMs} ms for ${forMs} ms, broken on [${broken}]`;
  return MovingFleet.run({ seed, store: 'external' }, async (fleet) => {
    const { world } = fleet;
    for (const each of broken) for (const subject of fleet.servingOn('a')) world.machineOn(each).setProgram(subject, 'crash');
    const command = cause === 'drain' ? fleet.drain('a') : fleet.ask('a', (agent) => agent.stopAll());
    const ended = command.catch((error: unknown) => (error instanceof OperationError ? undefined : Promise.reject(error)));
    await world.wait(100 + afterMs);
    await world.apply(fault === 'lose-hosts' ? { kind: fault, hosts: [host] } : { kind: fault, host });
    await world.wait(forMs);
    for (const each of broken) for (const subject of ALL) world.machineOn(each).setProgram(subject, 'sound');
    await world.apply(fault === 'cut-off' ? { kind: 'reconnect' } : { kind: 'start-hosts', hosts: [host] });
    await ended;
    await world.wait(40_000);
    if (fleet.doubled.has(SINGLETON)) return `${story}: ${SINGLETON} ran twice`;
    if (host !== 'a' && world.machineOn('a').cutShort.has(SINGLETON))
      return `${story}: ${SINGLETON} was killed in its grace period`;
    const isPaged = cause === 'stop' && world.pages().some(({ text }) => text.includes('could not move'));
    const mayBeStranded = cause === 'stop' && (broken.length > 0 || (host === 'a' && fault === 'cut-off'));
    const misplaced = fleet.misplaced().filter((each) => !mayBeStranded || (each === SINGLETON && !isPaged));
    if (misplaced.length > 0) return `${story}: ${misplaced} do not serve on exactly one host`;
    if (cause === 'drain' && fault !== 'lose-hosts' && fleet.interrupted.has('web-1')) return `${story}: web-1 was interrupted`;
    const isStuck = cause === 'drain' && broken.length === 0 && fleet.servingOn('a').length > 0;
    return isStuck ? `${story}: ${fleet.servingOn('a')} are still on a` : undefined;
  });
}
