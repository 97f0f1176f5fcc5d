// Finds the process that has taken the place of an observed one, when no owner can be asked for it.
import type { DetectSpec } from '@reknit/diagnosis';
import { entryOf, holderOf, listPids, probedPort, readLink, readProcFile } from '@reknit/linux';
import type { ProcessIdentity } from '@reknit/runtime';

/** A search reads all of /proc. */
const SEARCH_EVERY_MS = 1000;

const kindOf = (pid: number): string => `${readLink(`/proc/${pid}/cwd`)}\0${readProcFile(pid, 'cmdline')}`;

export class Successor {
  readonly #kind: string;
  /** What ran beside the observed process is not its successor. */
  readonly #since: number;
  #searchedAt: number = Number.NEGATIVE_INFINITY;

  constructor(pid: number) {
    this.#kind = kindOf(pid);
    this.#since = entryOf(process.pid)?.startTime ?? 0;
  }

  /** It is the new process that listens on the probed port, or else the first new one with the same command and directory. */
  find(detect: readonly DetectSpec[]): ProcessIdentity | undefined {
    if (performance.now() - this.#searchedAt < SEARCH_EVERY_MS) return undefined;
    this.#searchedAt = performance.now();
    const port = probedPort(detect);
    const holder = port === undefined ? undefined : holderOf(port)?.pid;
    const [first] = (holder === undefined ? listPids() : [holder])
      .flatMap((pid) => entryOf(pid) ?? [])
      .filter(({ pid, startTime }) => startTime > this.#since && (pid === holder || kindOf(pid) === this.#kind))
      .sort((a, b) => a.startTime - b.startTime || a.pid - b.pid);
    return first && { pid: first.pid, startTime: first.startTime };
  }
}
