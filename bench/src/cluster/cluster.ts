// A cluster is three real processes of one system on loopback, without a supervisor. A killed member stays dead until `start`.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Member, Members } from '@reknit/drill/kit';
import { Control, type MemberStatus } from './control.js';
import { cpuSeconds, residentMegabytes } from './proc.js';
import type { System } from './systems.js';

const MEMBERS = 3;
const READY_WITHIN_MS = 60_000;
const POLL_MS = 20;
/** A timed start is polled at this interval. */
const READY_POLL_MS = 5;
const STOP_GRACE_MS = 10_000;
/** A member that lags by at most this many entries counts as caught up while writes continue. */
const LAG_MAX = 64n;

export interface Resources {
  /** The processor time of all members together. */
  readonly cpuSeconds: number;
  readonly residentMegabytes: number;
}

export class Cluster {
  readonly system: System;
  readonly members: readonly Member[];
  readonly #launcher: Members;

  private constructor(system: System, launcher: Members) {
    this.system = system;
    this.members = launcher.members;
    this.#launcher = launcher;
  }

  /** Starts in an empty directory, and resolves when all members agree on a leader and a write was accepted. */
  static async start(system: System, directory: string, members: number = MEMBERS): Promise<Cluster> {
    const cluster = await Cluster.prepare(system, directory, members);
    for (const member of cluster.members) cluster.start(member);
    try {
      await cluster.whole();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Creates the directory without starting a member. */
  static async prepare(system: System, directory: string, members: number): Promise<Cluster> {
    rmSync(directory, { recursive: true, force: true });
    return new Cluster(system, await Members.plan(members, { command: [system.file], directory }));
  }

  /** Returns a further member, which the caller must add to the running cluster and start. */
  planMember(): Promise<Member> {
    return this.#launcher.add();
  }

  /** @param more flags beyond the system's own */
  start(member: Member, more: readonly string[] = []): void {
    member.spawn([...this.system.words(member), ...more]);
  }

  /** Ends all members and removes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => this.#stopMember(member)));
    await this.#launcher.close();
  }

  async stopAfter<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
    try {
      return await use(this);
    } finally {
      await this.stop();
    }
  }

  /** Resolves to the leader when all members follow it, have applied as much as it, and a write was accepted. */
  async whole(): Promise<Member> {
    // More members share the processors for longer, and each look costs every one of them a connection.
    const factor = Math.ceil(this.members.length / MEMBERS) ** 2;
    const deadline = performance.now() + factor * READY_WITHIN_MS;
    for (;;) {
      const leader = await this.#agreedLeader();
      if (leader !== undefined) return leader;
      this.expectAllRunning();
      if (performance.now() > deadline) {
        const logs = this.members.map((member) => `\n${member.name}: ${member.lastLines}`).join('');
        throw new Error(`${this.system.name} is not whole after ${factor * READY_WITHIN_MS} ms${logs}`);
      }
      await sleep(factor * POLL_MS);
    }
  }

  expectAllRunning(): void {
    const dead = this.members.find(({ child }) => child?.exitCode !== null);
    if (dead !== undefined) throw new Error(`${this.system.name}: member ${dead.name} ended by itself: ${dead.lastLines}`);
  }

  /** Resolves when a write through this very member was accepted. */
  async serves(member: Member): Promise<void> {
    const deadline = performance.now() + READY_WITHIN_MS;
    while (!(await this.#accepts(member))) {
      if (performance.now() > deadline) throw new Error(`${member.name} accepts no write after ${READY_WITHIN_MS} ms`);
      await sleep(READY_POLL_MS);
    }
  }

  async status(member: Member): Promise<MemberStatus> {
    return this.with(member, (control) => control.status());
  }

  async with<T>(member: Member, ask: (control: Control) => Promise<T>): Promise<T> {
    const control = new Control(member.clientPort);
    try {
      return await ask(control);
    } finally {
      control.close();
    }
  }

  resources(): Resources {
    const pids = this.members.flatMap(({ isRunning, child }) => (isRunning ? [child!.pid!] : []));
    return {
      cpuSeconds: pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0),
      residentMegabytes: pids.reduce((sum, pid) => sum + residentMegabytes(pid), 0),
    };
  }

  async #agreedLeader(): Promise<Member | undefined> {
    const known = await Promise.all(this.members.map((member) => this.status(member).catch(() => undefined)));
    const leader = known.findIndex((status) => status !== undefined && status.leader === status.memberId);
    const status = known[leader];
    if (status === undefined) return undefined;
    const follows = known.every(
      (other) => other !== undefined && isFollowing(other, status) && other.applied >= status.applied - LAG_MAX,
    );
    if (!follows) return undefined;
    const member = this.members[leader]!;
    return (await this.#accepts(member)) ? member : undefined;
  }

  #accepts(member: Member): Promise<boolean> {
    return this.with(member, (control) => control.put(Buffer.from('/bench/whole'), Buffer.from('yes'))).then(
      () => true,
      () => false,
    );
  }

  /** Asks the member to stop before killing it, because a profile is written at the exit. */
  async #stopMember(member: Member): Promise<void> {
    member.signal('SIGTERM');
    member.signal('SIGCONT');
    const timer = setTimeout(() => member.signal('SIGKILL'), STOP_GRACE_MS);
    await member.exitCode;
    clearTimeout(timer);
  }
}

const isFollowing = (status: MemberStatus, leader: MemberStatus): boolean =>
  status.leader === leader.memberId && status.term === leader.term;
