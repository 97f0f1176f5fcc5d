// A fleet whose agents gossip, and a random walk through stalls of its store, cuts, restarts and a host that joins.

import type { FleetLink } from '@reknit/fleet';
import type { HostReport } from '@reknit/health';
import type { Policy } from '@reknit/model';
import { Prng } from '@reknit/runtime/simulated';
import { fleet, HOSTS, hostsOf } from './fleet.js';
import type { Agent, World } from './world.js';

const GOSSIP_EVERY_MS = 1000;

export class GossipingFleet {
  world!: World;
  agents: Map<string, Agent> = new Map();
  /** `a>b`: what a sends does not reach b. */
  readonly cuts: Set<string> = new Set();
  /** The hosts whose agents take no part in gossip, and so promise nothing. */
  readonly silent: Set<string> = new Set();
  delayMs: () => number = () => 1;
  readonly #heard: Map<string, { readonly at: number; readonly report: HostReport }> = new Map();

  async start(policy: () => Partial<Policy> = () => ({})): Promise<this> {
    const health = (host: string) => (this.silent.has(host) ? {} : { fleet: this.#link(host) });
    Object.assign(this, await fleet(policy, { health, actions: [] }));
    const gossip = (): void => {
      for (const host of this.agents.keys()) this.#send(host);
      this.world.clock.after(GOSSIP_EVERY_MS, gossip);
    };
    gossip();
    await this.world.clock.advance(15_000);
    return this;
  }

  /** Starts an agent on the host, in place of any other. */
  startAgent(host: string): Agent {
    this.agents.get(host)?.kill();
    this.agents.set(host, this.world.startAgent(host));
    return this.agents.get(host)!;
  }

  stall(): void {
    for (const host of HOSTS) this.world.cutOff.add(host);
  }

  get pids(): readonly number[] {
    return [...this.world.processes.keys()];
  }

  #link(host: string): FleetLink {
    return {
      announce: () => this.#send(host),
      hosts: () =>
        [...this.agents.keys()].flatMap((name) => {
          const heard = this.#heard.get(`${name}>${host}`);
          return heard === undefined ? [] : [{ name, report: heard.report, ageMs: this.world.clock.now() - heard.at }];
        }),
    };
  }

  #send(from: string): void {
    const agent = this.agents.get(from);
    const report = agent?.alive ? agent.engine.hostReport() : undefined;
    if (report === undefined) return;
    const { clock } = this.world;
    const at = clock.now();
    for (const to of this.agents.keys())
      if (to !== from && !this.cuts.has(`${from}>${to}`))
        clock.after(this.delayMs(), () => void this.#heard.set(`${from}>${to}`, { at, report }));
  }
}

/** Returns what has gone wrong, if anything. */
export async function walkThroughStalls(seed: number): Promise<string | undefined> {
  const random = new Prng(`stalls ${seed}`);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random.next() * items.length)]!;
  const all = new GossipingFleet();
  if (random.next() < 0.3) all.silent.add(pick(['c', 'd']));
  const { world, cuts } = await all.start();
  const host = (): string => pick([...all.agents.keys()]);
  const mend = (): void => {
    cuts.clear();
    all.delayMs = () => 1;
  };
  const steps = [
    () => all.stall(),
    () => world.cutOff.add(host()),
    () => world.cutOff.delete(host()),
    () => world.cutOff.clear(),
    () => cuts.add(`${host()}>${host()}`),
    () => (all.delayMs = () => pick([1, 1, 1, 3000, 14_000])),
    mend,
    () => all.startAgent(host()),
    () => all.startAgent('d'),
    () => all.agents.get(host())!.kill(),
    () => world.kill(pick(world.subjects)),
  ];
  world.cutOff.add(host());
  for (let left = 8; left > 0; left--) {
    await world.clock.advance(random.next() * pick([1000, 25_000, 25_000]));
    pick(steps)();
  }
  mend();
  world.cutOff.clear();
  for (const [name, { alive }] of all.agents) if (!alive) all.startAgent(name);
  await world.clock.advance(30_000);
  if (world.collisions > 0) return 'an instance was started while another process of it lived';
  const down = world.subjects.find((subject) => hostsOf(world, subject).length === 0);
  return down && `${down} runs nowhere although all is mended`;
}
