// The context of one fault event: its possible victims, its random generator, and what must be undone afterwards. Each event has
// its own generator, so that skipping one event does not change the others.
import type { Millis } from '@reknit/base';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { GroupName } from '@reknit/store';
import type { SimulatedMember } from '../cluster/simulated-member.js';
import type { FigureEight } from './figure-eight.js';
import type { ShortReigns } from './short-reigns.js';

export type ConfigurationChange =
  'protocolSwitches' | 'membersAdded' | 'membersRemoved' | 'learnersPromoted' | 'membersReplaced' | 'plansCancelled';

/** The state that all events of a run share. */
export interface FaultEnvironment {
  readonly world: World;
  readonly members: readonly SimulatedMember[];
  /** The groups that a fault may aim at: `default`, and the shards that clients use. */
  readonly groups: readonly GroupName[];
  readonly electionTimeout: Millis;
  readonly reigns: ShortReigns;
  readonly figureEight: FigureEight;
  /**
   * Data damage may hit only this member during a run, so that a majority keeps a good copy of everything acknowledged. It is
   * undefined if the cluster cannot spare a member.
   */
  readonly expendable: SimulatedMember | undefined;
  /** Returns a machine that may join, or undefined if the run has reached its limit. */
  recruit(): SimulatedMember | undefined;
  /** Reports that a configuration change took effect. */
  onChanged(what: ConfigurationChange): void;
  /** Reports that the cluster called this plan cancelled, so it must never take effect. */
  onCancelled(plan: string): void;
  /** It becomes false when the faults end, and scheduled steps are then skipped. */
  readonly running: boolean;
}

/** A fault carries out one event of its kind. It returns 'missed' if it found nothing to hit. */
export type Fault = (context: FaultContext) => unknown;

export class FaultContext {
  readonly environment: FaultEnvironment;
  readonly prng: Prng;
  /** The default victim and duration that were drawn for this event. */
  readonly victim: SimulatedMember;
  readonly duration: Millis;
  /** The group whose leader or state this event aims at. */
  readonly group: GroupName;

  constructor(environment: FaultEnvironment, prng: Prng) {
    this.environment = environment;
    this.prng = prng;
    this.victim = environment.members[prng.below(environment.members.length)]!;
    this.duration = 50 + prng.tail(1500);
    this.group = environment.groups[prng.fork('group').below(environment.groups.length)]!;
  }

  get world(): World {
    return this.environment.world;
  }

  get members(): readonly SimulatedMember[] {
    return this.environment.members;
  }

  get electionTimeout(): Millis {
    return this.environment.electionTimeout;
  }

  get leader(): SimulatedMember | undefined {
    return this.members.find((member) => member.leadsGroup(this.group));
  }

  get leaderOrVictim(): SimulatedMember {
    return this.leader ?? this.victim;
  }

  othersThan(member: SimulatedMember): readonly SimulatedMember[] {
    return this.members.filter((other) => other !== member);
  }

  /** In a cluster of one, this returns the member itself. */
  anyOtherThan(member: SimulatedMember): SimulatedMember {
    const others = this.othersThan(member);
    return others[this.prng.below(others.length)] ?? member;
  }

  /** Schedules an action, which is skipped if the faults have ended by then. */
  after(pause: Millis, action: () => void): void {
    this.world.after(pause, () => {
      if (this.environment.running) action();
    });
  }

  healAfter(duration: Millis): void {
    this.world.after(duration, () => this.world.heal());
  }
}
