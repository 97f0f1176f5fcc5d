// Tracks the current process of each instance, from its start to its exit. A process that an
// earlier agent started is found on first use, by that agent's record or else by the mark in its environment.
//
// The mark is inherited, so a daemon of a dead incarnation carries it too. The record tells the two apart. Without a
// record the oldest group leader is taken. The leftovers of a dead incarnation are killed before the next one begins.

import type { MarkedProcess, ProcessGroups } from '@reknit/linux';
import { KILL_GRACE_MS, LAUNCH_VARIABLE } from '@reknit/linux';
import type { Processes, ProcessIdentity } from '@reknit/runtime';
import type { InstanceGroup } from './end-process.js';
import { OWNER_VARIABLE, ownerMark, SETTINGS_VARIABLE } from './owner-variables.js';
import type { ProcessTrees } from './process-trees.js';
import type { Tree } from './tree-processes.js';

export interface Incarnation {
  readonly process: ProcessIdentity;
  /** The token that it was launched with. */
  readonly bootId: string;
  /** The digest of the settings that it was started with (see `ChangeHistory`), or undefined if they are unknown. */
  readonly way: string | undefined;
}

export interface IncarnationsOptions {
  /** The agent's directory, which is unique on this machine. */
  readonly scope: string;
  /** Whether the driver looks after this subject. */
  readonly isHeld: (subject: string) => boolean;
  readonly trees: ProcessTrees | undefined;
  /** Called for a process that an earlier agent started and that is no longer declared. */
  readonly onStray: (subject: string, pid: number) => void;
}

export class InstanceProcesses {
  readonly #processes: Processes;
  readonly #groups: ProcessGroups;
  readonly #scope: string;
  readonly #isHeld: (subject: string) => boolean;
  readonly #onStray: (subject: string, pid: number) => void;
  readonly #known: Map<string, Incarnation> = new Map();
  readonly #trees: ProcessTrees | undefined;
  readonly #clearing: Map<string, Promise<unknown>> = new Map();
  #hasLooked = false;

  constructor(processes: Processes, groups: ProcessGroups, { scope, isHeld, trees, onStray }: IncarnationsOptions) {
    this.#trees = trees;
    this.#processes = processes;
    this.#groups = groups;
    this.#scope = scope;
    this.#isHeld = isHeld;
    this.#onStray = onStray;
  }

  /** Returns the subject's value of OWNER_VARIABLE. */
  ownerOf(subject: string): string {
    return `${subject}@${this.#scope}`;
  }

  groupOf(subject: string, leader: ProcessIdentity): InstanceGroup {
    return { subject, leader, mark: ownerMark(subject, this.#scope) };
  }

  /** Adopts a subject that was added after the first scan, because an earlier agent may have left it running. */
  adoptRecorded(subject: string): void {
    const leader = this.#trees?.known.get(subject)?.leader;
    if (leader !== undefined && this.#processes.state(leader) !== 'gone') this.adopt(subject, leader);
  }

  begin(subject: string, incarnation: Incarnation): void {
    this.#known.set(subject, incarnation);
  }

  /** Takes this process as the subject's incarnation, on the caller's word. */
  adopt(subject: string, process: ProcessIdentity): Incarnation {
    const known = this.#known.get(subject);
    if (known?.process.pid === process.pid && known.process.startTime === process.startTime) return known;
    // A process that carries no token was started by somebody else: then pid and start time name the boot.
    const tree = this.#trees?.known.get(subject);
    const isRecorded = tree?.leader.pid === process.pid && tree.leader.startTime === process.startTime;
    const token = isRecorded ? tree.token : this.#groups.variableOf(process.pid, LAUNCH_VARIABLE);
    const way = this.#groups.variableOf(process.pid, SETTINGS_VARIABLE);
    const incarnation = { process, bootId: token ?? `${process.pid}-${process.startTime}`, way };
    this.#known.set(subject, incarnation);
    return incarnation;
  }

  /** Returns the newest incarnation, whether it is alive or not. */
  last(subject: string): Incarnation | undefined {
    this.#look();
    return this.#known.get(subject);
  }

  /** Returns the newest incarnation only while it is alive. */
  current(subject: string): Incarnation | undefined {
    const incarnation = this.last(subject);
    return incarnation === undefined || this.#processes.state(incarnation.process) === 'gone' ? undefined : incarnation;
  }

  /**
   * Kills what an ended incarnation has left behind, because it may hold the port or do the work twice.
   * @returns the pids that were found
   */
  killLeftovers(subject: string, { process, bootId }: Pick<Incarnation, 'process' | 'bootId'>): readonly number[] {
    if (this.#trees === undefined) {
      const entries = this.#groups.marked(LAUNCH_VARIABLE).get(bootId) ?? [];
      this.#endGroups(subject, new Set(entries.map(({ group }) => group)));
      return entries.map(({ pid }) => pid);
    }
    const left = this.#trees.processesOf(subject, process).map(({ pid }) => pid);
    if (left.length > 0 || this.#trees.containers.has(subject))
      this.#clear(subject, this.#trees.kill(subject, process, KILL_GRACE_MS));
    return left;
  }

  /** Resolves when the processes that `killLeftovers` killed are gone, or stuck in the kernel. Undefined if there are none. */
  clearing(subject: string): Promise<unknown> | undefined {
    this.#look();
    return this.#clearing.get(subject);
  }

  /** Finds the living process that was launched with this token. Its children have inherited the token too. */
  launched(subject: string, token: string): ProcessIdentity | undefined {
    const tree = this.#trees?.known.get(subject);
    if (tree?.token === token) return this.#processes.state(tree.leader) === 'gone' ? undefined : tree.leader;
    const leader = this.#groups
      .marked(LAUNCH_VARIABLE)
      .get(token)
      ?.find(({ pid, group }) => pid === group);
    const identity = leader === undefined ? undefined : this.#processes.identify(leader.pid);
    return identity === undefined || this.#processes.state(identity) === 'gone' ? undefined : identity;
  }

  #look(): void {
    if (this.#hasLooked) return;
    this.#hasLooked = true;
    const recorded = new Set([...(this.#trees?.known ?? [])].flatMap(([subject, tree]) => this.#recorded(subject, tree)));
    for (const [subject, marked] of markedIn(this.#groups, this.#scope))
      this.#found(
        subject,
        marked.filter(({ pid }) => !recorded.has(pid)),
      );
    // A container may be left without any process, as after a reboot.
    const containers = this.#trees?.containers;
    for (const subject of containers?.abandoned ?? [])
      if (!this.#clearing.has(subject)) this.#clear(subject, containers!.end(subject));
  }

  #clear(subject: string, work: Promise<unknown>): void {
    this.#clearing.set(
      subject,
      work.then(() => this.#clearing.delete(subject)),
    );
  }

  /** @returns the pids that this record accounts for */
  #recorded(subject: string, { leader, token }: Tree): readonly number[] {
    if (this.#processes.state(leader) === 'gone') return this.killLeftovers(subject, { process: leader, bootId: token });
    if (this.#isHeld(subject)) {
      if (!this.#known.has(subject)) this.adopt(subject, leader);
      // Its other processes are left alone anyway. A search of /proc for each of hundreds of instances would outlast a lease.
      return [leader.pid];
    }
    this.#onStray(subject, leader.pid);
    return this.#trees?.processesOf(subject, leader).map(({ pid }) => pid) ?? [];
  }

  #found(subject: string, entries: readonly MarkedProcess[]): void {
    const leaders = entries.filter(({ pid, group }) => pid === group).map(({ pid }) => pid);
    if (!this.#isHeld(subject)) {
      for (const pid of leaders) this.#onStray(subject, pid);
      return;
    }
    // The daemons of a living instance are at work, and end with it.
    if (this.#known.has(subject)) return;
    const leader = oldestLeader(this.#processes, entries);
    if (leader !== undefined) this.adopt(subject, leader);
    else this.#endGroups(subject, new Set(entries.map(({ group }) => group)));
  }

  #endGroups(subject: string, groups: ReadonlySet<number>): void {
    for (const pid of groups) this.#groups.signal(this.groupOf(subject, { pid, startTime: 0 }), 'SIGKILL');
  }
}

/** Lists, by subject, the processes whose environment names this agent. */
export const markedIn = (groups: ProcessGroups, scope: string): readonly (readonly [string, readonly MarkedProcess[]])[] =>
  [...groups.marked(OWNER_VARIABLE)].flatMap(([owner, entries]) => {
    const [subject, ...rest] = owner.split('@');
    const own = rest.join('@') === scope ? entries.filter(({ pid }) => groups.meansOtherFile?.(pid, scope) !== true) : [];
    return subject !== undefined && own.length > 0 ? [[subject, own] as const] : [];
  });

export const oldestLeader = (processes: Processes, entries: readonly MarkedProcess[]): ProcessIdentity | undefined =>
  entries
    .flatMap(({ pid, group }) => (pid === group ? (processes.identify(pid) ?? []) : []))
    .toSorted((a, b) => a.startTime - b.startTime)[0];
