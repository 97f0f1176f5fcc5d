// The machines of one site. A machine is a network namespace with all processes in it, because both databases overwrite their
// environment. This process is on a machine of its own, which no cut separates from any other.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { appendFileSync, closeSync, mkdirSync, openSync, readdirSync, readFileSync, readlinkSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { routedHosts } from '../../scripts/routed-hosts.mjs';

export const HOSTS = ['a', 'b', 'c'] as const;
export type Host = (typeof HOSTS)[number];
export const MACHINES = [...HOSTS, 'store'] as const;
export type Machine = (typeof MACHINES)[number];
export type Undo = () => void;

/** It ends a command that hangs. */
const COMMAND_MS = 120_000;

export interface Ended {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
}

interface Network {
  readonly hosts: readonly { readonly address: string; readonly pid: number; readonly wrapper: readonly string[] }[];
  drop(selectors: readonly string[]): Undo;
}

export class Machines {
  readonly directory: string;
  readonly #network: Network;
  /** Each cut has a priority of its own, because two cuts at once may have the same rule. */
  #cuts = 0;

  static async create(directory: string): Promise<Machines> {
    // A killed PostgreSQL leaves files there.
    mount('-t', 'tmpfs', 'tmpfs', '/dev/shm');
    return new Machines(directory, await routedHosts(MACHINES.length));
  }

  private constructor(directory: string, network: Network) {
    this.directory = directory;
    this.#network = network;
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  addressOf(machine: Machine): string {
    return this.#placeOf(machine).address;
  }

  /** Appends a line to harness.log, whose times are those of the other logs. */
  note(text: string): void {
    appendFileSync(this.path('harness.log'), `${new Date().toISOString()} ${text}\n`);
  }

  /** Starts a program in the background. Its output goes to MACHINE.log. */
  start(machine: Machine, words: readonly string[]): ChildProcess {
    const log = openSync(this.path(`${machine}.log`), 'a');
    const child = this.#spawn(machine, words, log);
    closeSync(log);
    return child;
  }

  /** Runs a program to its end. */
  run(machine: Machine, words: readonly string[], withinMs: number = COMMAND_MS): Promise<Ended> {
    const child = this.#spawn(machine, words, 'pipe');
    const timer = setTimeout(() => child.kill('SIGKILL'), withinMs);
    let [output, errors] = ['', ''];
    child.stdout!.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr!.setEncoding('utf8').on('data', (text: string) => (errors += text));
    return new Promise((resolve, reject) => {
      child.once('error', reject).once('close', (code) => {
        clearTimeout(timer);
        resolve({ code: code ?? -1, output, errors });
      });
    });
  }

  /** The processes of a machine whose command line matches. */
  pids(machine: Machine, command: RegExp = /./): number[] {
    const holder = this.#placeOf(machine).pid;
    const namespace = readlinkSync(`/proc/${holder}/ns/net`);
    const isMatch = (pid: number): boolean => {
      try {
        if (readlinkSync(`/proc/${pid}/ns/net`) !== namespace) return false;
        return command.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' '));
      } catch {
        // It has just exited.
        return false;
      }
    };
    return readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 0 && pid !== holder && isMatch(pid));
  }

  freeze(machine: Machine, command?: RegExp): Undo {
    const frozen = new Set<number>();
    // A process may fork until it is stopped.
    for (let pids = this.pids(machine, command); pids.length > 0; ) {
      for (const pid of pids) frozen.add(signal(pid, 'SIGSTOP'));
      pids = this.pids(machine, command).filter((pid) => !frozen.has(pid));
    }
    return () => {
      for (const pid of frozen) signal(pid, 'SIGCONT');
    };
  }

  /** Kills the matching processes once, and leaves their successors alone. */
  kill(machine: Machine, command: RegExp): void {
    for (const pid of this.pids(machine, command)) signal(pid, 'SIGKILL');
  }

  /** All processes are stopped first, so that none sees another one die. */
  async powerOff(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) this.freeze(machine);
    while (machines.some((machine) => this.pids(machine).length > 0)) {
      for (const machine of machines) this.kill(machine, /./);
      await sleep(20);
    }
  }

  /** Drops the packets in one direction, without telling anybody. @param only more words of an `ip rule` selector */
  drop(from: readonly Machine[], to: readonly Machine[], only: string = ''): Undo {
    const rest = `${only} priority ${++this.#cuts}`;
    return this.#network.drop(
      from.flatMap((one) => to.map((other) => `from ${this.addressOf(one)} to ${this.addressOf(other)} ${rest}`)),
    );
  }

  isolate(machine: Machine, from: readonly Machine[] = othersOf(machine)): Undo {
    return both(this.drop([machine], from), this.drop(from, [machine]));
  }

  /** The directory that holds a host's database. Its name is that of the instance. */
  diskOf(host: Host): string {
    return this.path('disks', `db-${HOSTS.indexOf(host) + 1}`);
  }

  /** @param megabytes the size of a file system in memory; without it the disk is a plain directory, and cannot be filled */
  createDisks(owner: string, megabytes: number | undefined): void {
    for (const disk of HOSTS.map((host) => this.diskOf(host))) {
      mkdirSync(disk, { recursive: true });
      if (megabytes !== undefined) mount('-t', 'tmpfs', '-o', `size=${megabytes}m,mode=755`, 'tmpfs', disk);
      execFileSync('chown', [`${owner}:`, disk]);
    }
  }

  /** Shrinks the file system to what it holds. */
  fillDisk(host: Host): Undo {
    const disk = this.diskOf(host);
    const resize = (blocks: number): void => mount('-o', `remount,nr_blocks=${blocks}`, disk);
    const { blocks } = statfsSync(disk);
    for (let attempt = 1; ; attempt++)
      try {
        resize(Math.max(1, blocks - statfsSync(disk).bfree));
        return () => resize(blocks);
      } catch (error) {
        // The database has written more in between.
        if (attempt === 20) throw error;
      }
  }

  #placeOf(machine: Machine): Network['hosts'][number] {
    return this.#network.hosts[MACHINES.indexOf(machine) + 1]!;
  }

  #spawn(machine: Machine, words: readonly string[], output: number | 'pipe'): ChildProcess {
    const [program, ...rest] = [...this.#placeOf(machine).wrapper, ...words];
    // Control groups would outlive the site.
    const env = { PATH: process.env.PATH, REKNIT_CGROUPS: 'off', XDG_STATE_HOME: this.path('state', machine) };
    return spawn(program!, rest, { cwd: this.directory, env, detached: true, stdio: ['ignore', output, output] });
  }
}

export const othersOf = (machine: Machine): Machine[] => MACHINES.filter((other) => other !== machine);

export const both =
  (first: Undo, second: Undo): Undo =>
  () => {
    first();
    second();
  };

function mount(...words: readonly string[]): void {
  execFileSync('mount', words, { stdio: 'pipe' });
}

function signal(pid: number, name: NodeJS.Signals): number {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
  return pid;
}
