// Further steps for runs in which disks go back, with which a test chooses who forks, and in which group.
import { EMPTY_BYTES } from '@reknit/base';
import type { Group } from '@reknit/store';
import { Comparison } from '../../../store/store/src/forks/comparison.js';
import { Operation } from '../../../store/store/src/group/envelope.js';
import { type ForkOptions, type ForkReport, ForkRun } from '../../src/cluster/fork-run.js';
import type { SimulatedMember } from '../../src/cluster/simulated-member.js';

/** A member that starts again knows of a decision only once its state has been flushed. */
const FLUSHED_AFTER_MS = 6000;
const IGNORED = { applied: () => undefined, failed: () => undefined };

type Cut = (member: SimulatedMember, group: string) => boolean;
export type Script = (run: ForkScript, members: readonly SimulatedMember[]) => void;

export class ForkScript extends ForkRun {
  /** Each is `MEMBER MESSAGE FIELDS`, since the disks have gone back. */
  readonly lines: string[];
  #isCutOff: Cut | undefined;

  constructor(options: ForkOptions) {
    const lines: string[] = [];
    const log = (member: string) => ({
      log: (_level: string, text: string, fields?: object) => void lines.push(`${member} ${text} ${JSON.stringify(fields)}`),
    });
    super({ ...options, log });
    this.lines = lines;
  }

  get members(): readonly SimulatedMember[] {
    return this.cluster.members;
  }

  play(script: Script): ForkReport {
    const { hears, onReport } = Comparison.prototype;
    const passes = (comparison: Comparison, from: string): boolean => this.#passes(comparison, from);
    Comparison.prototype.hears = function (this: Comparison, from) {
      return passes(this, from) && hears.call(this, from);
    };
    Comparison.prototype.onReport = function (this: Comparison, from, reader) {
      if (passes(this, from)) onReport.call(this, from, reader);
    };
    try {
      return this.run(() => {
        script(this, this.members);
        this.heal();
      });
    } finally {
      Object.assign(Comparison.prototype, { hears, onReport });
    }
  }

  #passes(comparison: Comparison, from: string): boolean {
    const isCutOff = this.#isCutOff;
    if (isCutOff === undefined) return true;
    return this.members.every((member) => {
      const group = groupsOf(member).find((each) => each.comparison === comparison);
      const ends = this.members.filter((each) => each === member || each.nodeId === from);
      return group === undefined || !ends.some((each) => isCutOff(each, group.name));
    });
  }

  /** Meanwhile these replicas neither hear nor are heard, as if only their messages were slow. */
  whileCutOff(isCutOff: Cut, steps: () => void): void {
    this.#isCutOff = isCutOff;
    steps();
    this.#isCutOff = undefined;
    // A real link loses no report unnoticed.
    for (const member of this.members)
      if (member.up) member.machine.arrive(() => groupsOf(member).forEach(({ comparison }) => void comparison.askAll()));
  }

  untilLogged(line: RegExp): void {
    this.cluster.until(() => (this.lines.some((each) => line.test(each)) ? undefined : `nobody logs ${line}`));
  }

  /** Stops the load, and lets all replicas catch up. */
  rest(): void {
    this.cluster.isLoaded = false;
    this.cluster.pass(500);
  }

  override goBack(others?: Parameters<ForkRun['goBack']>[0]): void {
    this.lines.length = 0;
    super.goBack(others);
  }

  start(members: readonly SimulatedMember[], watchMs: number = 0): void {
    for (const member of members) member.start();
    this.watchFor(watchMs);
  }

  /** The members that hold a replica of the shard, and the others. */
  holdersOf(shard: string): readonly [readonly SimulatedMember[], readonly SimulatedMember[]] {
    const holds = (member: SimulatedMember): boolean => member.group(shard) !== undefined;
    return [this.members.filter(holds), this.members.filter((member) => !holds(member))];
  }

  /** Waits until that member has applied a new entry of the group. */
  writeTo(name: string, witness: SimulatedMember): void {
    const applied = (): number => witness.group(name)?.space.applied.index ?? 0;
    this.cluster.until(() => (this.members.some((each) => each.leadsGroup(name)) ? undefined : `${name} has no leader`));
    const before = applied();
    this.cluster.until(() => {
      const leader = this.members.find((each) => each.leadsGroup(name) && !this.#isCutOff?.(each, name));
      if (applied() > before + 1) return undefined;
      leader?.machine.arrive(() => leader.group(name)?.write(Operation.txn, EMPTY_BYTES, IGNORED));
      return `${name} takes no write`;
    });
  }

  /** A sleeping shard would not notice that its leader is cut off. */
  #moveLeadersTo(member: SimulatedMember): void {
    this.cluster.until(() => {
      const names = groupsOf(member).flatMap(({ name }) => (member.leadsGroup(name) ? [] : name));
      for (const leader of this.members)
        for (const name of names.filter((each) => leader.leadsGroup(each)))
          leader.machine.arrive(() => leader.group(name)?.transfer(member.member!.self.nodeId));
      return names.length === 0 ? undefined : `${member.name} does not lead ${names}`;
    });
  }

  /** Of three members, the second and the third each keep writes of their groups, in which the other two decide others. */
  crossForks(ofSecond: readonly string[], ofThird: readonly string[]): void {
    const [first, second, third] = this.members as [SimulatedMember, SimulatedMember, SimulatedMember];
    const forksIn: Cut = (member, group) => (member === second ? ofSecond : member === third ? ofThird : []).includes(group);
    this.rest();
    this.#moveLeadersTo(first);
    this.rest();
    this.takeSnapshots(first);
    this.whileCutOff(
      (member, group) => member !== first && !forksIn(member, group) && [...ofSecond, ...ofThird].includes(group),
      () => {
        for (const group of ofSecond) this.writeTo(group, second);
        for (const group of ofThird) this.writeTo(group, third);
        this.cluster.pass(FLUSHED_AFTER_MS);
        this.goBack();
      },
    );
    this.whileCutOff(forksIn, () => {
      this.start(this.members);
      for (const group of [...ofSecond, ...ofThird]) this.writeTo(group, first);
    });
  }
}

const groupsOf = ({ member }: SimulatedMember): readonly Group[] =>
  member === undefined ? [] : [...member.groups, ...member.replicas];
