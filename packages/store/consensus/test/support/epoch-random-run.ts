// One seed: a group that changes its voters and its protocol again and again under loss, repetition, reordering, broken links,
// stalled disks, disks that rot and crashes, then healed. The invariants are checked after each turn; at the end the last epoch must make
// progress, every member of it must have it all, and whoever is in it no more may leave.
import {
  type ConfigurationEpoch,
  decodeConfigurationEpoch,
  type Entry,
  type Index,
  type NodeId,
  type ProtocolName,
  type ReconfigurableReplica,
} from '../../src/index.js';
import { type EpochMember, EpochSandbox } from './epoch-sandbox.js';
import { joinStage, stageOf } from './epoch-script.js';
import { drawLimits, FaultRun, TICK_MS } from './fault-run.js';
import { seeded } from './random-run.js';

const HEAL_ROUNDS_MAX = 6_000;
const MEMBERS_MAX = 6;
/** One seed in so many has a disk that rots; of draws of their own, so that the others stay what they were. */
const ROT_EVERY = 5;
const ROTS = 'n1' as NodeId;

export const epochRandomRun = (names: readonly ProtocolName[], seed: number, steps: number) =>
  new EpochRandomRun(names, seed).run(steps);

class EpochRandomRun extends FaultRun<EpochSandbox> {
  readonly #names: readonly ProtocolName[];
  readonly #gone = new Set<NodeId>();
  /** Decides how much the disk has written when its member crashes. */
  readonly #disk: () => number;
  readonly #rot: { readonly chance: number; readonly random: () => number };
  #members = 3;
  #rotten = 0;
  #plans = 0;

  constructor(names: readonly ProtocolName[], seed: number) {
    const random = seeded(seed);
    const limits = drawLimits(random);
    const stage = { ...stageOf(1, [names[Math.floor(random() * names.length)]!, 'n1', 'n2', 'n3']), plan: '' };
    super(random, new EpochSandbox({ stage, limits, random, wire: 'codec' }));
    this.#rot = { chance: seed % ROT_EVERY === 1 ? 0.02 : 0, random: seeded(seed + 0.5) };
    this.#disk = seeded(~seed);
    this.#names = names;
  }

  run(steps: number) {
    for (let step = 0; step < steps; step++) {
      this.act();
      if (this.#rot.random() < this.#rot.chance) this.#rotOne();
    }
    this.#heal();
    const stages = this.world.invariants.ends.size + 1;
    return { ...this.counts(), rotten: this.#rotten, stages, changes: this.#changes(), left: this.#gone.size };
  }

  protected override get ids(): readonly NodeId[] {
    return super.ids.filter((id) => !this.#gone.has(id));
  }

  protected actRarely(chance: number): void {
    if (chance < 0.93) return this.propose();
    if (chance < 0.95) return this.#change();
    if (chance < 0.97) return this.ask();
    if (chance < 0.975) return this.world.compact(this.pick(this.ids));
    if (chance < 0.985) return this.installOne();
    if (chance < 0.986) return this.transfer();
    if (chance < 0.987) return this.#join();
    if (chance < 0.99) return this.#leave();
    this.restartOne();
  }

  /** A leader goes on with what it prepares, or begins something new. */
  #change(): void {
    const leaders = this.world.leaders();
    if (leaders.length === 0) return;
    const { id, replica } = this.pick(leaders);
    const { preflight } = replica!.status();
    if (preflight === undefined || this.random() < 0.1) return this.world.prepare(id, this.#nextStage(id));
    if (preflight.ready) this.world.stop(id, preflight.stage);
  }

  #nextStage(id: NodeId): ConfigurationEpoch {
    const { stage } = this.world.member(id).replica!.status();
    const others = stage.learners.filter((learner) => this.ids.includes(learner));
    const voters = new Set(stage.voters);
    if (voters.size > 1 && this.random() < 0.4) voters.delete(this.pick(stage.voters));
    if (others.length > 0 && (voters.size < 3 || this.random() < 0.5)) voters.add(this.pick(others));
    const chosen = [...voters].sort();
    return {
      epoch: (stage.epoch + 1) as never,
      protocol: this.pick(this.#names),
      voters: chosen,
      learners: stage.learners.filter((learner) => !voters.has(learner) && this.random() < 0.8),
      plan: `plan-${++this.#plans}`,
      preferred: this.random() < 0.7 ? this.pick(chosen) : undefined,
    };
  }

  #join(): void {
    const leaders = this.world.leaders();
    if (leaders.length === 0 || this.ids.length >= MEMBERS_MAX) return;
    joinStage(this.world, `n${++this.#members}` as NodeId, this.pick(leaders).id);
  }

  /** Takes members out for good. */
  #leave(): void {
    for (const { id, replica } of this.world.members.values()) {
      if (replica !== undefined && mayLeave(replica)) {
        this.world.crash(id);
        this.#gone.add(id);
      }
    }
  }

  /** Something that was decided and that others hold, too. A start would refuse the whole log: not of those that are down. */
  #rotOne(): void {
    const world = this.world;
    const { log, replica, delivered } = world.member(ROTS);
    const index = (delivered + 1 + Math.floor(this.#rot.random() * 3)) as Index;
    if (replica === undefined || !world.invariants.decided.has(index) || log.roundAt(index) === undefined) return;
    const holders = this.ids.filter((id) => id !== ROTS && holds(world.member(id), log, index));
    if (holders.length < 2) return;
    log.whole.rotten.add(index);
    this.#rotten++;
  }

  protected crash(id: NodeId): void {
    this.world.crashWriting(id, Math.floor(this.#disk() * 3), Math.floor(this.#disk() * 4));
    this.world.member(id).log.whole.rotten.clear();
  }

  /** All is well again: within bounded time the last epoch decides, everybody in it has it all, and the others may go. */
  #heal(): void {
    const world = this.world;
    this.endFaults();
    let goal: Index | undefined;
    for (let round = 0; round < HEAL_ROUNDS_MAX; round++) {
      for (const id of this.ids) world.tick(id, TICK_MS);
      this.#tellLearners();
      this.calmRound();
      const leader = world.leaders().find(({ replica }) => replica!.status().ready);
      if (leader !== undefined && (goal === undefined || round % 500 === 0)) goal = this.#finalGoal(leader) ?? goal;
      if (leader !== undefined && goal !== undefined && this.#converged(leader, goal))
        return this.readEverywhere(leader.log.stage.voters);
    }
    const states = [...world.members.values()].map(({ id, replica }) => [id, replica?.status()]);
    throw new Error(`no convergence: ${JSON.stringify(states)}`);
  }

  /** Decided entries reach whoever was away when the learners changed. */
  #tellLearners(): void {
    const stages = [...this.world.members.values()].map(({ log }) => log.stage);
    for (const id of this.ids) {
      const { log } = this.world.member(id);
      const same = stages.filter(
        ({ epoch, learners }) => epoch === log.stage.epoch && learners.length > log.stage.learners.length,
      );
      if (same[0] !== undefined) this.world.learn(id, same[0].learners);
    }
  }

  #finalGoal({ id }: EpochMember): Index | undefined {
    const proposed = this.world.propose(id, ['after']);
    return proposed?.accepted === true ? proposed.last : undefined;
  }

  #converged({ log: { stage } }: EpochMember, goal: Index): boolean {
    return this.ids.every((id) => {
      const { delivered, replica } = this.world.member(id);
      const follows = replica!.status().leader !== undefined;
      return stage.voters.includes(id)
        ? delivered >= goal && follows
        : stage.learners.includes(id) || mayLeave(replica!) || this.#isForgotten(replica!);
    });
  }

  /** All that it knew of the next epoch have left for good: nobody can tell it any more that it may. */
  #isForgotten(replica: ReconfigurableReplica): boolean {
    const { handOver } = replica.status();
    return handOver.kind === 'retired' && handOver.end.next.voters.every((id) => this.#gone.has(id));
  }

  /** The changes of protocol, such as `raft→zab`. */
  #changes(): readonly string[] {
    const { invariants, options } = this.world;
    let from = options.stage.protocol;
    return [...invariants.ends.values()].map((index) => {
      const to = protocolAfter(invariants.decided.get(index)!.entry);
      const change = `${from}→${to}`;
      from = to;
      return change;
    });
  }
}

const holds = ({ log }: EpochMember, like: EpochMember['log'], index: Index): boolean =>
  log.base.index >= index || (log.roundAt(index) === like.roundAt(index) && log.epochAt(index) === like.epochAt(index));

const protocolAfter = ({ payload }: Entry): ProtocolName => decodeConfigurationEpoch(payload).protocol;

function mayLeave(replica: ReconfigurableReplica): boolean {
  const { handOver } = replica.status();
  return handOver.kind === 'retired' && handOver.mayLeave;
}
