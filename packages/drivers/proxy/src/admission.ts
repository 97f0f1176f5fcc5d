// Decides how many connections a proxy or a sentinel can hold, and says so when it refuses one. Without a free descriptor, Node.js closes each new
// connection and reports nothing.
import { readFileSync } from 'node:fs';
import { attempt } from '@reknit/base';

/** These stay free for Node.js itself, the listeners, the list of instances and the routes of the agents. */
const RESERVED_FILES = 64;
const REPORT_EVERY_MS = 10_000;
/** `prlimit` may change the limit of a running process. */
const READ_EVERY_MS = 1000;

function ownFileLimit(): number | undefined {
  const [, soft] = /^Max open files +(\d+)/m.exec(attempt(() => readFileSync('/proc/self/limits', 'utf8')) ?? '') ?? [];
  return soft === undefined ? undefined : Number(soft);
}

export class Admission {
  readonly #filesEach: number;
  readonly #log: (line: string) => void;
  /** The refusals that wait for the next report, by their reason. */
  readonly #unreported: Map<string, number> = new Map();
  #filesMax: number = Number.POSITIVE_INFINITY;
  #readAt: number = Number.NEGATIVE_INFINITY;

  /** @param filesEach the descriptors that one connection takes */
  constructor(filesEach: number, log: (line: string) => void) {
    this.#filesEach = filesEach;
    this.#log = log;
  }

  /** Whether there is room for one more beside these. */
  admits(connections: number): boolean {
    const now = performance.now();
    if (now - this.#readAt > READ_EVERY_MS) [this.#filesMax, this.#readAt] = [ownFileLimit() ?? this.#filesMax, now];
    if (this.#filesEach * (connections + 1) <= this.#filesMax - Math.min(RESERVED_FILES, this.#filesMax / 2)) return true;
    this.noteRefusal(
      `too many open files for its limit of ${this.#filesMax}; ` +
        `raise that now with  prlimit --pid ${process.pid} --nofile=N , and for the next start with  ulimit -n  or LimitNOFILE=`,
    );
    return false;
  }

  /** The first is logged at once, and the following ones as a count. */
  noteRefusal(reason: string): void {
    const count = this.#unreported.get(reason);
    if (count === undefined) this.#report(reason, 1);
    else this.#unreported.set(reason, count + 1);
  }

  #report(reason: string, count: number): void {
    if (count === 0) return void this.#unreported.delete(reason);
    this.#log(`error: refused ${count} ${count === 1 ? 'connection' : 'connections'}: ${reason}`);
    this.#unreported.set(reason, 0);
    setTimeout(() => this.#report(reason, this.#unreported.get(reason) ?? 0), REPORT_EVERY_MS).unref();
  }
}
