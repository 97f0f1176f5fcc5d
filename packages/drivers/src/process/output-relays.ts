// Gives a program a pipe as its output, and starts a relay that appends what arrives to the log.
//
// The program does not depend on the agent. The relay is a shell in a session of its own, which ends when the last
// writer has closed the pipe, and drops what a full disk refuses. The program holds the pipe open for reading too, so it gets no SIGPIPE
// if the relay is killed. The agent then starts another one.
import { closeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { attempt, type Millis, messageOf } from '@reknit/base';
import type { ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import { guardedFs } from '../files/guarded-fs.js';
import { isOutputPipe, makePipe, openPipe } from '../files/pipes.js';
import { goneWithin } from '../gone-within.js';
import { listPids, readLink } from './proc-table.js';

/** A relay ends right after its program, unless a process that has escaped the instance still holds the pipe. */
const DRAINED_WITHIN_MS: Millis = 1000;

/**
 * `cat` fails on a full disk, and the line that is read after it keeps the loop from spinning. A shell exits when it cannot fork, and
 * then goes on with its own commands.
 */
const SCRIPT = `trap '' HUP INT TERM
exec 2> /dev/null
copy_line() { IFS= read -r line || return; printf '%s\\n' "$line" || :; }
trap 'while copy_line; do :; done' EXIT
until command -p cat; do copy_line || exit; done`;

/** The log of one instance. */
export interface RelayedLog {
  readonly subject: string;
  /** Calls `use` with the path to append to, and with the user who writes. */
  withOpen<Result>(use: (path: string, ids: SpawnOptions['ids']) => Result): Result;
}

interface Output {
  /** The pid of the instance that it belongs to. */
  readonly leader: number;
  /** It is undefined if the instance writes to its log directly. */
  readonly relay: ProcessIdentity | undefined;
}

export class OutputRelays {
  readonly #runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly #directory: string;
  readonly #outputs: Map<string, Output> = new Map();

  /** @param directory where a pipe is made, for a moment */
  constructor(runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>, directory: string) {
    this.#runtime = runtime;
    this.#directory = directory;
  }

  /** Calls `spawn` with the descriptor of a pipe to the log. Returns undefined without calling it if there can be none. */
  start(log: RelayedLog, spawn: (output: number) => ProcessIdentity): ProcessIdentity | undefined {
    const pipe = attempt(() => makePipe(this.#directory)) ?? this.#orWarn(log, () => makePipe(tmpdir()));
    if (pipe === undefined) return undefined;
    try {
      // If the user is refused, the start of the program says why.
      const relay = attempt(() => this.#spawnRelay(log, pipe));
      if (relay === undefined) return undefined;
      const leader = spawn(pipe);
      this.#outputs.set(log.subject, { leader: leader.pid, relay });
      return leader;
    } finally {
      closeSync(pipe);
    }
  }

  /** Resolves once the last output of an ended instance is in its log. It is undefined if there is nothing to wait for. */
  drained(subject: string, ended: ProcessIdentity): Promise<unknown> | undefined {
    const { leader, relay } = this.#outputs.get(subject) ?? {};
    if (leader !== ended.pid) return undefined;
    this.#outputs.delete(subject);
    if (relay === undefined || this.#isGone(relay)) return undefined;
    return goneWithin(this.#runtime.clock, DRAINED_WITHIN_MS, () => this.#isGone(relay));
  }

  /** Finds the relays that an earlier agent has started, and replaces those that were killed. @returns the pid of each, by subject */
  review(running: readonly (RelayedLog & { readonly leader: number })[]): ReadonlyMap<string, number> {
    let readers: ReadonlyMap<string, number> | undefined;
    for (const each of running) {
      const { subject, leader } = each;
      const known = this.#outputs.get(subject);
      if (known?.leader === leader && (known.relay === undefined || !this.#isGone(known.relay))) continue;
      const path = [1, 2].map((stream) => `/proc/${leader}/fd/${stream}`).find((link) => isOutputPipe(readLink(link)));
      if (path === undefined) {
        this.#outputs.set(subject, { leader, relay: undefined });
        continue;
      }
      readers ??= new Map(listPids().map((pid) => [readLink(`/proc/${pid}/fd/0`), pid]));
      const reader = readers.get(readLink(path));
      const relay = reader === undefined ? this.#replace(each, path) : this.#runtime.processes.identify(reader);
      if (relay !== undefined) this.#outputs.set(subject, { leader, relay });
    }
    return new Map([...this.#outputs].flatMap(([subject, { relay }]) => (relay === undefined ? [] : [[subject, relay.pid]])));
  }

  #replace(log: RelayedLog, path: string): ProcessIdentity | undefined {
    const pipe = attempt(() => openPipe(path, 'read and write'));
    if (pipe === undefined) return undefined;
    try {
      const { subject } = log;
      this.#runtime.log.log('warn', `the process that writes the log of ${subject} has exited; starting another`, { subject });
      return attempt(() => this.#spawnRelay(log, pipe));
    } finally {
      closeSync(pipe);
    }
  }

  #spawnRelay(log: RelayedLog, pipe: number): ProcessIdentity {
    const input = openPipe(`/proc/self/fd/${pipe}`, 'read');
    try {
      return log.withOpen((logFile, ids) => {
        // Only its owner can open it again as /dev/stderr.
        if (ids !== undefined) guardedFs.fchownSync(pipe, ids.uid, ids.gid);
        const args = ['-c', 'eval "$REKNIT_RELAY_SCRIPT"', 'log writer'];
        const options = {
          command: '/bin/sh',
          args,
          cwd: '/',
          env: { REKNIT_RELAY_SCRIPT: SCRIPT },
          logFile,
          ...(ids && { ids }),
        };
        return this.#runtime.processes.spawn({ ...options, descriptors: { input } }, () => undefined);
      });
    } finally {
      closeSync(input);
    }
  }

  #orWarn({ subject }: RelayedLog, make: () => number): number | undefined {
    try {
      return make();
    } catch (error) {
      const text = `${subject} gets no pipe for its output (${messageOf(error)}), so  > /dev/stderr  would empty its log; write  >&2`;
      this.#runtime.log.log('warn', text, { subject });
      return undefined;
    }
  }

  #isGone(process: ProcessIdentity): boolean {
    return this.#runtime.processes.state(process) === 'gone';
  }
}
