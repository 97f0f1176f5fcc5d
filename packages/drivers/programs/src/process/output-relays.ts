// Gives a program a pipe as its output, and starts a relay that appends what arrives to the log.
//
// The program does not depend on the agent. The relay replaces its `cat`, ends when the last writer has closed the pipe, and drops what a full
// disk refuses. If both its processes are killed, the program waits when the pipe is full, until an agent starts another relay. It
// holds the pipe open for reading too, so it gets no SIGPIPE. An open of /dev/stderr would empty a file, and fail for a socket.
import { closeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { attempt, type Millis, messageOf } from '@reknit/base';
import { environmentOf, goneWithin, isOutputPipe, listPids, makePipe, openPipe, readLink, readText } from '@reknit/linux';
import { guardedFs } from '@reknit/linux/guarded-fs';
import type { ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import { RELAY_COMMAND, RELAY_TITLE, runsOtherScript } from './relay-script.js';

/** A relay ends right after its program, unless a process that has escaped the instance still holds the pipe. */
const DRAINED_WITHIN_MS: Millis = 1000;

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
  /** The exit of a child is known sooner than by polling, and the restart of its program waits for it. */
  readonly #onExit: WeakMap<ProcessIdentity, (result?: unknown) => void> = new WeakMap();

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
    const exited = new Promise((resolve) => this.#onExit.set(relay, resolve));
    return Promise.race([exited, goneWithin(this.#runtime.clock, DRAINED_WITHIN_MS, () => this.#isGone(relay))]);
  }

  /** Finds the relays that an earlier agent has started, and replaces those that were killed or are outdated. @returns their pids by subject */
  review(running: readonly (RelayedLog & { readonly leader: number })[]): ReadonlyMap<string, number> {
    let readers: readonly (readonly [input: string, pid: number])[] | undefined;
    for (const each of running) {
      const { subject, leader } = each;
      const known = this.#outputs.get(subject);
      if (known?.leader === leader && (known.relay === undefined || !this.#isGone(known.relay))) continue;
      const path = [1, 2].map((stream) => `/proc/${leader}/fd/${stream}`).find((link) => isOutputPipe(readLink(link)));
      if (path === undefined) {
        this.#outputs.set(subject, { leader, relay: undefined });
        continue;
      }
      readers ??= listPids().map((pid) => [readLink(`/proc/${pid}/fd/0`), pid]);
      const pipe = readLink(path);
      const relay = this.#findOrReplace(
        each,
        path,
        readers.flatMap(([input, pid]) => (input === pipe ? pid : [])),
      );
      if (relay !== undefined) this.#outputs.set(subject, { leader, relay });
    }
    return new Map([...this.#outputs].flatMap(([subject, { relay }]) => (relay === undefined ? [] : [[subject, relay.pid]])));
  }

  #findOrReplace(log: RelayedLog, path: string, readers: readonly number[]): ProcessIdentity | undefined {
    const { processes } = this.#runtime;
    const endingIn = (word: string): readonly number[] =>
      readers.filter((pid) => readText(`/proc/${pid}/cmdline`).split('\0').at(-2) === word);
    const identify = (pids: readonly number[]): readonly ProcessIdentity[] =>
      pids.flatMap((pid) => processes.identify(pid) ?? []);
    const outdated = identify(readers.filter((pid) => runsOtherScript(environmentOf(pid))));
    const [shell] = identify(endingIn(RELAY_TITLE));
    if (shell !== undefined && outdated.length === 0) return shell;
    const replaced = outdated.length > 0 ? outdated : identify(endingIn('cat'));
    const relay = this.#replace(log, path, outdated.length > 0 ? 'outdated' : 'exited');
    if (relay === undefined) return undefined;
    // Two readers would mix up the lines. All stop first, because a shell would start its killed child again.
    for (const signal of ['SIGSTOP', 'SIGKILL'] as const) for (const each of replaced) processes.signal(each, signal);
    return relay;
  }

  #replace(log: RelayedLog, path: string, why: 'exited' | 'outdated'): ProcessIdentity | undefined {
    const pipe = attempt(() => openPipe(path, 'read and write'));
    if (pipe === undefined) return undefined;
    try {
      const { subject } = log;
      const [level, news] = why === 'exited' ? (['warn', 'has exited'] as const) : (['info', 'is of another version'] as const);
      this.#runtime.log.log(level, `the process that writes the log of ${subject} ${news}; starting another`, { subject });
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
        const options = { ...RELAY_COMMAND, cwd: '/', logFile, ...(ids && { ids }) };
        const relay: ProcessIdentity = this.#runtime.processes.spawn({ ...options, descriptors: { input } }, () =>
          this.#onExit.get(relay)?.(),
        );
        return relay;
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
