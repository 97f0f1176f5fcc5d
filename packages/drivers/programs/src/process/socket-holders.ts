// The processes of an instance that hold its listening socket. Behind a wrapper such as `sh -c` or `npm start` they are not the one
// that was started, and when they are stopped the kernel goes on accepting connections for them.
import type { Millis } from '@reknit/base';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';

/** Finding them reads much of /proc, so it is repeated only when none of the known ones runs, and no more often than this. */
const SEARCH_EVERY_MS: Millis = 10_000;

export class Servers {
  readonly #runtime: Pick<Runtime, 'clock' | 'processes'>;
  readonly #search: () => readonly ProcessIdentity[];
  #known: readonly ProcessIdentity[];
  #searchedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'clock' | 'processes'>, search: () => readonly ProcessIdentity[]) {
    this.#runtime = runtime;
    this.#search = search;
    this.#known = search();
  }

  /**
   * One running process is enough to serve. Returns false if none was found, as the port may be a container's or another
   * user's.
   */
  areStopped(): boolean {
    const { clock, processes } = this.#runtime;
    const states = this.#known.map((server) => processes.state(server));
    if (states.length === 0 || states.some((state) => state !== 'stopped' && state !== 'gone')) return false;
    if (clock.now() - this.#searchedAt < SEARCH_EVERY_MS) return states.includes('stopped');
    this.#searchedAt = clock.now();
    const found = this.#search();
    // A wrapper may be about to start the next one.
    if (found.length > 0) this.#known = found;
    return this.areStopped();
  }
}
