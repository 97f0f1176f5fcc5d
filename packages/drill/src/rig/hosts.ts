// Several hosts on this machine. A host is a set of processes that can be frozen or killed at once: those of a network namespace, or
// else those that inherit a variable. The variable needs no root, but PostgreSQL and Redis overwrite theirs with a process title.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { appendFileSync, closeSync, openSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { clock, sleep } from '../platform.js';
import type { RoutedHost, Undo } from './network.js';
import { commandLineOf, findProcesses, killQuietly } from './processes.js';
import { type Ended, Running } from './running.js';

const MARK = 'RIG_HOST';
/** It ends a command that hangs. */
const COMMAND_MS = 120_000;

export interface HostsOptions<Name> {
  /** Programs run in it, and it holds the logs. */
  readonly directory: string;
  /** The words before those of each command. */
  readonly command?: readonly string[];
  readonly namespaceOf?: (host: Name) => RoutedHost;
  readonly variablesOf?: (host: Name) => NodeJS.ProcessEnv;
}

export class Hosts<Name extends string = string> {
  readonly #options: HostsOptions<Name>;
  readonly #used = new Set<Name>();

  constructor(options: HostsOptions<Name>) {
    this.#options = options;
  }

  path(...parts: readonly string[]): string {
    return join(this.#options.directory, ...parts);
  }

  /** Appends a line to harness.log, whose times are those of the other logs. */
  note(text: string): void {
    appendFileSync(this.path('harness.log'), `${new Date(clock.wall()).toISOString()} ${text}\n`);
  }

  /** Starts a program in the background. Its output goes to HOST.log. */
  start(host: Name, words: readonly string[]): ChildProcess {
    const log = openSync(this.path(`${host}.log`), 'a');
    const child = this.#spawn(host, words, { stdio: ['ignore', log, log] });
    closeSync(log);
    return child;
  }

  /** Runs a program to its end, and notes the result in commands.log. After a signal the code is -1. */
  async run(host: Name, words: readonly string[], withinMs: number = COMMAND_MS): Promise<Ended & { readonly code: number }> {
    const child = this.#spawn(host, words, { stdio: ['ignore', 'pipe', 'pipe'], timeout: withinMs, killSignal: 'SIGKILL' });
    const { code, output, errors } = await new Running(child).ended();
    const line = `${new Date(clock.wall()).toISOString()} ${host}: ${words.join(' ')}: exit code ${code}`;
    appendFileSync(this.path('commands.log'), `${line}\n${output}${errors}`);
    return { code: code ?? -1, output, errors };
  }

  /** The processes of a host whose command line matches. */
  pids(host: Name, command: RegExp = /./): number[] {
    const holder = this.#options.namespaceOf?.(host).pid;
    const isThere = (pid: number): boolean =>
      holder === undefined
        ? readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`${MARK}=${this.path(host)}\0`)
        : pid !== holder && readlinkSync(`/proc/${pid}/ns/net`) === readlinkSync(`/proc/${holder}/ns/net`);
    return findProcesses((pid) => isThere(pid) && command.test(commandLineOf(pid)));
  }

  freeze(host: Name, command?: RegExp): Undo {
    const frozen: number[] = [];
    // A process may fork until it is stopped.
    for (let pids = this.pids(host, command); pids.length > 0;) {
      for (const pid of pids) killQuietly(pid, 'SIGSTOP');
      frozen.push(...pids);
      pids = this.pids(host, command).filter((pid) => !frozen.includes(pid));
    }
    return () => {
      for (const pid of frozen) killQuietly(pid, 'SIGCONT');
    };
  }

  /** Kills the matching processes once, and leaves their successors alone. */
  kill(host: Name, command: RegExp): void {
    for (const pid of this.pids(host, command)) killQuietly(pid);
  }

  /** Kills these hosts, or all. The processes are stopped first, so that none sees another one die. */
  async powerOff(hosts: readonly Name[] = [...this.#used]): Promise<void> {
    for (; hosts.some((host) => this.pids(host).length > 0); await sleep(20)) {
      for (const host of hosts) this.freeze(host);
      for (const host of hosts) this.kill(host, /./);
    }
  }

  #spawn(host: Name, words: readonly string[], options: SpawnOptions): ChildProcess {
    const { directory, command = [], namespaceOf, variablesOf } = this.#options;
    const [program, ...rest] = [...(namespaceOf?.(host).wrapper ?? []), ...command, ...words];
    // Control groups would outlive the hosts.
    const own = { [MARK]: this.path(host), REKNIT_CGROUPS: 'off', XDG_STATE_HOME: this.path('state', host) };
    const env = { PATH: process.env.PATH, ...own, ...variablesOf?.(host) };
    this.#used.add(host);
    return spawn(program!, rest, { ...options, cwd: directory, env, detached: true });
  }
}
