// One seed: a sandbox under loss, repetition, reordering, broken links, partitions, stalled disks and crashes that take
// unsynced stores with them, then healed. The invariants are checked after each turn; at the end progress must be made.
import type { NodeId, Protocol } from '../../src/index.js';
import { drawLimits, FaultRun, TICK_MS } from './fault-run.js';
import { Sandbox } from './sandbox.js';

/** mulberry32: small, seeded, good enough to shuffle faults. */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
  };
}

const HEAL_ROUNDS_MAX = 4_000;

export function randomRun<Message>(protocol: Protocol<Message>, seed: number, steps: number) {
  return new RandomRun(protocol, seed).run(steps);
}

class RandomRun<Message> extends FaultRun<Sandbox<Message>> {
  constructor(protocol: Protocol<Message>, seed: number) {
    const random = seeded(seed);
    const voters = random() < 0.7 ? ['n1', 'n2', 'n3'] : ['n1', 'n2', 'n3', 'n4', 'n5'];
    const learners = random() < 0.3 ? ['l1'] : [];
    super(random, new Sandbox({ protocol, voters, learners, limits: drawLimits(random), random, wire: 'codec' }));
  }

  run(steps: number) {
    for (let step = 0; step < steps; step++) this.act();
    const decidedBefore = this.world.invariants.highestDecided;
    this.#heal();
    const { invariants } = this.world;
    if (invariants.highestDecided <= decidedBefore) throw new Error('nothing was decided after the faults had ended');
    return { ...this.counts(), leaders: invariants.leaders.size };
  }

  protected actRarely(chance: number): void {
    if (chance < 0.94) return this.propose();
    if (chance < 0.97) return void this.ask();
    if (chance < 0.975) return this.#compactOne();
    if (chance < 0.985) return this.installOne();
    if (chance < 0.986) return this.transfer();
    if (chance < 0.99) return this.#suspect();
    this.restartOne();
  }

  protected crash(id: NodeId): void {
    this.world.crash(id);
  }

  #compactOne(): void {
    const id = this.pick(this.ids);
    const { log, delivered } = this.world.member(id);
    const safe = Math.min(delivered, log.lastIndex, this.world.member(id).replica?.status().commit ?? 0);
    if (safe > log.base.index && this.world.member(id).pending.length === 0) this.world.compact(id, safe);
  }

  /** Rightly or wrongly; a suspicion that is wrong is withdrawn sooner or later. */
  #suspect(): void {
    const kind = this.random() < 0.6 ? 'peer-suspected' : 'peer-trusted';
    this.world.step(this.pick(this.ids), { kind, peer: this.pick(this.ids) });
  }

  /** All is well again: within bounded time a proposal is decided everywhere and a read is answered by everyone. */
  #heal(): void {
    const world = this.world;
    this.endFaults();
    let goal: number | undefined;
    for (let round = 0; round < HEAL_ROUNDS_MAX; round++) {
      for (const id of this.ids) world.tick(id, TICK_MS);
      this.calmRound();
      const leader = world.leaders().find(({ replica }) => replica!.status().ready);
      if (leader !== undefined && (goal === undefined || round % 500 === 0)) {
        const proposed = world.propose(leader.id, ['after']);
        if (proposed?.accepted === true) goal = proposed.last;
      }
      if (goal !== undefined && this.ids.every((id) => world.member(id).delivered >= goal!)) return this.readEverywhere(this.ids);
    }
    throw new Error(`no convergence: ${JSON.stringify([...world.members.values()].map(({ replica }) => replica?.status()))}`);
  }
}
