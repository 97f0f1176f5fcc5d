// Tracks everything that an instance starts, including daemons that leave its process group, and ends it. A cgroup does this exactly.
// Where none can be created, the program inherits a marker descriptor and new processes are looked at once a second.
// The container of a `docker run` counts as part of its tree.
//
// In an orderly stop a process is not signalled while its parent lives. PostgreSQL, for one, stops its own children in a
// particular order, and the same signal means something else to them.
import { basename, join } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import type { Limits, StopSignal } from '@reknit/config';
import {
  cgroupOf,
  entryOf,
  goneWithin,
  hadOomKill,
  hasKillPending,
  hasMemoryLimit,
  isLiving,
  listPids,
  type ProcessEntry,
  pidsIn,
  removeAbandonedCgroups,
  removeCgroup,
} from '@reknit/linux';
import { type ProcessIdentity, type Runtime, type SpawnOptions, sleep, type Timer, untilMultiple } from '@reknit/runtime';
import { noteProcessOfThisBoot } from '@reknit/runtime/proc';
import { StartedContainers } from '../docker-run/started-containers.js';
import { InstanceCgroups } from './instance-cgroups.js';
import { ownerMark } from './owner-variables.js';
import { findTreeProcesses, ownerTag, type Tree, treeName, withDescendants } from './tree-processes.js';
import { readTrees, writeTree } from './tree-records.js';

/** A census costs one listing of /proc, and one read for each tracked process and each new one. */
const CENSUS_EVERY_MS: Millis = 1000;
/** A pid is not given out again, made a session leader and ended within this time. */
const JUST_SEEN_MS: Millis = 3000;
/** Each look reads all of /proc. */
const STOP_POLL_MS: Millis = 50;

export type TreesRuntime = Pick<Runtime, 'clock' | 'disk' | 'log'>;

export class ProcessTrees {
  readonly containers: StartedContainers;
  readonly #runtime: TreesRuntime;
  readonly #directory: string;
  /** The tree of each subject's latest incarnation, until all of its processes have ended. */
  readonly #trees: Map<string, Tree>;
  readonly #leaderSeenAt: Map<string, Millis> = new Map();
  /** The last incarnation that had an OOM kill. It is kept when its cgroups are removed. */
  readonly #oomKilled: Map<string, ProcessIdentity> = new Map();
  #counted: ReadonlySet<number> = new Set();
  #timer: Timer | undefined;

  constructor(runtime: TreesRuntime, directory: string) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.#trees = readTrees(runtime.disk, directory);
    this.containers = new StartedContainers(runtime, directory);
    removeAbandonedCgroups();
  }

  /** The trees by subject, including those that an earlier agent recorded. */
  get known(): ReadonlyMap<string, Tree> {
    return this.#trees;
  }

  /** @param spawn starts the leader, in a session of its own */
  start(
    subject: string,
    token: string,
    spawn: (options: Pick<SpawnOptions, 'markerFile'>) => ProcessIdentity,
    limits: Limits = {},
  ): ProcessIdentity {
    const mark = ownerMark(subject, this.#directory);
    const name = treeName({ mark, token });
    attempt(() => this.#runtime.disk.exists(this.#directory) || this.#runtime.disk.makeDirectory(this.#directory));
    const cgroups = new InstanceCgroups(name, limits);
    try {
      const leader = spawn(cgroups.unified === undefined ? { markerFile: join(this.#directory, name) } : {});
      for (const warning of cgroups.confine(leader)) this.#runtime.log.log('warn', `${subject}: ${warning}`, { subject });
      const { unified: cgroup, legacy: legacyCgroups } = cgroups;
      this.#track(subject, { mark, token, leader, cgroup, legacyCgroups, limits, seen: [] });
      return leader;
    } catch (error) {
      cgroups.abandon();
      throw error;
    }
  }

  /** Whether the kernel has killed a process of this incarnation for lack of memory. */
  hadOomKill(subject: string, leader: ProcessIdentity): boolean {
    if (this.containers.hadOomKill(subject, leader)) return true;
    const tree = this.#treeOf(subject, leader);
    if (tree !== undefined) return cgroupsOf(tree).some(hadOomKill);
    const killed = this.#oomKilled.get(subject);
    return killed?.pid === leader.pid && killed.startTime === leader.startTime;
  }

  /** Whether the kernel limits the memory of its present incarnation. Undefined if there is none. */
  hasMemoryLimit(subject: string): boolean | undefined {
    const tree = this.#trees.get(subject);
    return tree && cgroupsOf(tree).some(hasMemoryLimit);
  }

  /** Unlike `processesOf` it does not search /proc, so it may lack a process that is under a second old. */
  trackedPids(subject: string): readonly number[] {
    const tree = this.#trees.get(subject);
    if (tree === undefined) return [];
    const contained = [
      ...(tree.cgroup === undefined ? [] : pidsIn(tree.cgroup)),
      ...this.containers.pidsOf(subject, tree.leader),
    ];
    return [...new Set([...[tree.leader, ...tree.seen].filter(isLiving).map(({ pid }) => pid), ...contained])];
  }

  /** Tracks an incarnation that an earlier agent started. */
  adopt(subject: string, leader: ProcessIdentity, token: string): void {
    if (!isLiving(leader)) return;
    const mark = ownerMark(subject, this.#directory);
    const found = cgroupOf(leader.pid);
    const cgroup = basename(found ?? '').startsWith(ownerTag(mark)) ? found : undefined;
    this.#track(subject, this.#treeOf(subject, leader) ?? { mark, token, leader, cgroup, seen: [] });
    this.#counted = new Set();
  }

  /** The living processes of this incarnation. They are remembered, so that they are still found after their parent has ended. */
  processesOf(subject: string, leader: ProcessIdentity): readonly ProcessEntry[] {
    const tree = this.#treeOf(subject, leader);
    if (tree === undefined) return [];
    const unseenMs = this.#runtime.clock.now() - (this.#leaderSeenAt.get(subject) ?? Number.NEGATIVE_INFINITY);
    const inContainer = this.containers.pidsOf(subject, leader).flatMap((pid) => entryOf(pid) ?? []);
    const entries = findTreeProcesses(
      { ...tree, seen: [...tree.seen, ...inContainer] },
      unseenMs < JUST_SEEN_MS ? 'just seen' : 'unknown',
    );
    if (entries.length === 0) this.#forget(subject, tree);
    else this.#remember(subject, tree, entries);
    return entries;
  }

  /** Signals each process once, as soon as it has no parent in the tree. False if some still live after this time. */
  async stop(subject: string, leader: ProcessIdentity, signal: StopSignal | undefined, withinMs: Millis): Promise<boolean> {
    const { clock } = this.#runtime;
    const deadline = clock.now() + withinMs;
    const asked = new Set<number>();
    const hasContainer = this.containers.has(subject);
    if (hasContainer && !(await this.containers.stop(subject, signal, withinMs))) return false;
    for (let left = this.processesOf(subject, leader); left.length > 0; left = this.processesOf(subject, leader)) {
      if (clock.now() >= deadline) return false;
      const pids = new Set(left.map(({ pid }) => pid));
      for (const orphan of left.filter(({ pid, parent }) => !pids.has(parent) && !asked.has(pid))) {
        asked.add(orphan.pid);
        if (signal !== undefined) send(orphan, signal);
        send(orphan, 'SIGCONT');
      }
      await sleep(clock, STOP_POLL_MS);
    }
    if (hasContainer) await this.containers.end(subject);
    return this.containers.survivorOf(subject) === undefined;
  }

  /** False if a process or its container survives this time. */
  async kill(subject: string, leader: ProcessIdentity, withinMs: Millis): Promise<boolean> {
    const killed = this.#killProcesses(subject, leader, withinMs);
    if (!this.containers.has(subject)) return await killed;
    // The agent's user may lack the right to signal the container, so Docker is asked meanwhile.
    const { clock } = this.#runtime;
    let hasAsked = false;
    void goneWithin(clock, withinMs, () => !isLiving(leader))
      .then(() => this.containers.end(subject))
      .then(() => (hasAsked = true));
    const [isKilled] = await Promise.all([killed, goneWithin(clock, withinMs, () => hasAsked)]);
    return isKilled && this.containers.survivorOf(subject) === undefined;
  }

  /** Repeats until nobody is left, because a process may fork before the signal reaches it. */
  async #killProcesses(subject: string, leader: ProcessIdentity, withinMs: Millis): Promise<boolean> {
    const { clock } = this.#runtime;
    const deadline = clock.now() + withinMs;
    for (;;) {
      const left = this.processesOf(subject, leader);
      if (left.length === 0) return true;
      for (const entry of left) send(entry, 'SIGKILL');
      if (clock.now() >= deadline) return false;
      await goneWithin(clock, deadline - clock.now(), () => !left.some(isLiving));
    }
  }

  /** Whether some are left, and each has a kill pending. The second listing finds a child that was forked during the first. */
  isKilled(subject: string, leader: ProcessIdentity): boolean {
    if (isLiving(leader) && !hasKillPending(leader)) return false;
    const killed = this.processesOf(subject, leader)
      .filter(hasKillPending)
      .map(({ pid }) => pid);
    return killed.length > 0 && this.processesOf(subject, leader).every(({ pid }) => killed.includes(pid));
  }

  /** Stops tracking; the processes live on. */
  end(): void {
    this.#timer?.cancel();
    this.containers.close();
  }

  #treeOf(subject: string, { pid, startTime }: ProcessIdentity): Tree | undefined {
    const tree = this.#trees.get(subject);
    return tree?.leader.pid === pid && tree.leader.startTime === startTime ? tree : undefined;
  }

  #track(subject: string, tree: Tree): void {
    this.#write(subject, tree);
    this.#leaderSeenAt.set(subject, this.#runtime.clock.now());
    if (tree.cgroup === undefined) this.#timer ??= this.#runtime.clock.after(CENSUS_EVERY_MS, () => this.#census());
  }

  #census(): void {
    const { clock } = this.#runtime;
    const pids = listPids();
    const newcomers = pids.filter((pid) => !this.#counted.has(pid) && pid !== process.pid).flatMap((pid) => entryOf(pid) ?? []);
    this.#counted = new Set(pids);
    for (const [subject, tree] of this.#trees) {
      if (tree.cgroup !== undefined || !isLiving(tree.leader)) continue;
      this.#leaderSeenAt.set(subject, clock.now());
      this.#remember(subject, tree, withDescendants([tree.leader, ...tree.seen.filter(isLiving)], newcomers));
    }
    this.#timer = clock.after(untilMultiple(clock, CENSUS_EVERY_MS), () => this.#census());
  }

  #remember(subject: string, tree: Tree, entries: readonly ProcessIdentity[]): void {
    const before = new Map(tree.seen.map(({ pid, startTime }) => [pid, startTime]));
    const seen = entries.filter(({ pid }) => pid !== tree.leader.pid).map(({ pid, startTime }) => ({ pid, startTime }));
    // The census notices the end of each before its pid can be given out again.
    if (tree.cgroup === undefined) seen.forEach(noteProcessOfThisBoot);
    if (seen.some(({ pid, startTime }) => before.get(pid) !== startTime)) this.#write(subject, { ...tree, seen });
  }

  #write(subject: string, tree: Tree): void {
    this.#trees.set(subject, tree);
    writeTree(this.#runtime.disk, this.#directory, subject, tree);
  }

  #forget(subject: string, tree: Tree): void {
    if (cgroupsOf(tree).some(hadOomKill)) this.#oomKilled.set(subject, tree.leader);
    for (const cgroup of cgroupsOf(tree)) removeCgroup(cgroup);
    this.#trees.delete(subject);
    writeTree(this.#runtime.disk, this.#directory, subject, undefined);
  }
}

const cgroupsOf = ({ cgroup, legacyCgroups = [] }: Tree): readonly string[] =>
  cgroup === undefined ? legacyCgroups : [cgroup, ...legacyCgroups];

/** A process that may not be signalled shows up as a survivor. */
function send(entry: ProcessIdentity, signal: NodeJS.Signals): void {
  if (isLiving(entry)) attempt(() => process.kill(entry.pid, signal));
}
