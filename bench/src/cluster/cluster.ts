// A cluster is three real processes of one system on loopback, without a supervisor. A killed member stays dead until `start`.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ZooKeeperControl } from '../zookeeper/control.js';
import { Control } from './control.js';
import type { MemberControl, MemberStatus } from './member-control.js';
import { freePorts } from './ports.js';
import { cpuSeconds, residentMegabytes, waitedSeconds } from './proc.js';
import type { MemberPlace, System } from './systems.js';

const MEMBERS = 3;
/** A member has a port for clients, one for peers, and one for ZooKeeper's elections. */
const PORTS_OF_MEMBER = 3;
const READY_WITHIN_MS = 60_000;
const POLL_MS = 20;
/** A timed start is polled at this interval. */
const READY_POLL_MS = 5;
const STOP_GRACE_MS = 10_000;
/** A member that lags by at most this many entries counts as caught up while writes continue. */
const LAG_MAX = 64n;
/** This many lines hold the message and the stack of an uncaught error. */
const LAST_LINES = 30;

export interface MemberProcess {
  readonly place: MemberPlace;
  child: ChildProcess | undefined;
}

export interface Resources {
  /** The processor time of all members together. */
  readonly cpuSeconds: number;
  readonly residentMegabytes: number;
}

/** These processes are killed when this one ends, however it ends. */
const children = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

export class Cluster {
  readonly system: System;
  readonly #members: MemberProcess[] = [];
  readonly #directory: string;

  private constructor(system: System, directory: string, ports: readonly number[]) {
    this.system = system;
    this.#directory = directory;
    for (let at = 0; at < ports.length; at += PORTS_OF_MEMBER) this.#place(ports.slice(at, at + PORTS_OF_MEMBER));
  }

  get members(): readonly MemberProcess[] {
    return this.#members;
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
    mkdirSync(directory, { recursive: true });
    const cluster = new Cluster(system, directory, await freePorts(PORTS_OF_MEMBER * members));
    for (const { place } of cluster.members) system.prepare(place, cluster.#places);
    return cluster;
  }

  /** Returns a further member, which the caller must add to the running cluster and start. */
  async planMember(): Promise<MemberProcess> {
    return this.#place(await freePorts(PORTS_OF_MEMBER));
  }

  #place(ports: readonly number[]): MemberProcess {
    const name = `n${this.#members.length + 1}`;
    const [clientPort, peerPort, electionPort] = ports as [number, number, number];
    const member = {
      place: { name, directory: join(this.#directory, name), clientPort, peerPort, electionPort },
      child: undefined,
    };
    this.#members.push(member);
    return member;
  }

  /** @param more flags beyond the system's own */
  start(member: MemberProcess, more: readonly string[] = []): void {
    const { name } = member.place;
    const log = openSync(join(this.#directory, `${name}.log`), 'a');
    const words = [...this.system.words(member.place, this.#places), ...more];
    const child = spawn(this.system.file, words, { stdio: ['ignore', log, log], cwd: this.#directory });
    closeSync(log);
    children.add(child);
    child.once('exit', () => children.delete(child));
    member.child = child;
  }

  /** Returns when the kernel has taken the signal. */
  kill(member: MemberProcess): void {
    member.child?.kill('SIGKILL');
  }

  /** Makes the member hang: its sockets stay open, and nothing is answered. */
  pause(member: MemberProcess): void {
    member.child?.kill('SIGSTOP');
  }

  resume(member: MemberProcess): void {
    member.child?.kill('SIGCONT');
  }

  async ended(member: MemberProcess): Promise<void> {
    const { child } = member;
    if (child !== undefined && child.exitCode === null && child.signalCode === null) await once(child, 'exit');
    member.child = undefined;
  }

  /** Ends all members and removes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => this.#stopMember(member)));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** Resolves to the leader when all members follow it, have applied as much as it, and a write was accepted. */
  async whole(): Promise<MemberProcess> {
    const deadline = performance.now() + READY_WITHIN_MS;
    for (;;) {
      const leader = await this.#agreedLeader();
      if (leader !== undefined) return leader;
      this.expectAllRunning();
      if (performance.now() > deadline) {
        const logs = this.members.map((member) => `\n${member.place.name}: ${this.lastWords(member)}`).join('');
        throw new Error(`${this.system.name} is not whole after ${READY_WITHIN_MS} ms${logs}`);
      }
      await sleep(POLL_MS);
    }
  }

  expectAllRunning(): void {
    const dead = this.members.find(({ child }) => child === undefined || child.exitCode !== null);
    if (dead !== undefined)
      throw new Error(`${this.system.name}: member ${dead.place.name} ended by itself: ${this.lastWords(dead)}`);
  }

  /** Resolves when a write through this very member was accepted. */
  async serves(member: MemberProcess): Promise<void> {
    const deadline = performance.now() + READY_WITHIN_MS;
    while (!(await this.#accepts(member))) {
      if (performance.now() > deadline) throw new Error(`${member.place.name} accepts no write after ${READY_WITHIN_MS} ms`);
      await sleep(READY_POLL_MS);
    }
  }

  async status(member: MemberProcess): Promise<MemberStatus> {
    return this.with(member, (control) => control.status());
  }

  async with<T>(member: MemberProcess, ask: (control: MemberControl) => Promise<T>): Promise<T> {
    const { clientPort } = member.place;
    const control = this.system.dialect === 'zookeeper' ? new ZooKeeperControl(clientPort) : new Control(clientPort);
    try {
      return await ask(control);
    } finally {
      control.close();
    }
  }

  resources(): Resources {
    const pids = this.members.flatMap(({ child }) => (child?.pid === undefined ? [] : [child.pid]));
    return {
      cpuSeconds: pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0),
      residentMegabytes: pids.reduce((sum, pid) => sum + residentMegabytes(pid), 0),
    };
  }

  lastWords({ place }: MemberProcess): string {
    return readFileSync(join(this.#directory, `${place.name}.log`), 'utf8')
      .trimEnd()
      .split('\n')
      .slice(-LAST_LINES)
      .join('\n');
  }

  get #places(): readonly MemberPlace[] {
    return this.members.map(({ place }) => place);
  }

  /** Returns the time that each member's main thread has waited for a processor so far. */
  waitedSeconds(): readonly number[] {
    return this.members.map(({ child }) => (child?.pid === undefined ? 0 : waitedSeconds(child.pid)));
  }

  async #agreedLeader(): Promise<MemberProcess | undefined> {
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

  #accepts(member: MemberProcess): Promise<boolean> {
    return this.with(member, (control) => control.put(Buffer.from('/bench/whole'), Buffer.from('yes'))).then(
      () => true,
      () => false,
    );
  }

  /** Asks the member to stop before killing it, because a profile is written at the exit. */
  async #stopMember(member: MemberProcess): Promise<void> {
    const { child } = member;
    child?.kill('SIGTERM');
    child?.kill('SIGCONT');
    const timer = setTimeout(() => child?.kill('SIGKILL'), STOP_GRACE_MS);
    await this.ended(member);
    clearTimeout(timer);
  }
}

const isFollowing = (status: MemberStatus, leader: MemberStatus): boolean =>
  status.leader === 'untold' || (status.leader === leader.memberId && status.term === leader.term);
