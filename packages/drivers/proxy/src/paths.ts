// Keeps track of the destinations that a proxy cannot connect to, and writes them into a file for its agent.
//
// Only the connection of a real client finds a closed path, because an unused one may be closed on purpose. The proxy then tries it by
// itself until one connection succeeds, so that the server sees at most one that sends nothing. A path that closes again
// and again is remembered while it is open.
import { overwrite } from './instance-list.js';
import { NODE_PLATFORM } from './node-platform.js';
import type { ProxyPlatform } from './platform.js';
import type { Address } from './route-protocol.js';

/** Names the file. */
export const PATHS_VARIABLE = 'REKNIT_PATHS';

export interface ClosedPaths {
  /** The wall-clock time of the last attempt. */
  readonly at: number;
  readonly closed: readonly PathRecord[];
  /** The paths that keep closing, with the number of times and the end of the last one. */
  readonly flapping?: readonly (PathRecord & { readonly count: number; readonly lastAt: number })[] | undefined;
}

interface PathRecord {
  readonly address: string;
  readonly error: string;
  readonly since: number;
  readonly routeOf?: string | undefined;
}

/** An instance, or the route at which an agent names the primary of a component. */
export interface Destination extends Address {
  readonly routeOf?: string | undefined;
}

export const NO_ANSWER = 'no answer';
const CHECK_EVERY_MS = 2000;
/** The kernel has sent the request three times by then, so the loss of one packet is no failure. */
const CHECK_WITHIN_MS = 4000;

/** A series of closures is over once the path has stayed open for this long. */
export const SERIES_GAP_MS = 60_000;
/** A shorter closure may be the restart of an instance whose agent has not told of it yet. */
const CLOSURE_MS_MIN = 3000;
/** A path flaps once several closures add up to this. Two brief ones are bad luck. */
const FLAPPING_MS = 20_000;

const textOf = ({ address, port }: Address): string => `${address.includes(':') ? `[${address}]` : address}:${port}`;

interface Closed {
  error: string;
  readonly since: number;
  readonly routeOf: string | undefined;
  cancel: () => void;
}

/** The closures of a path that have ended with a connection. */
interface Series extends Pick<Closed, 'error' | 'since'> {
  readonly count: number;
  readonly closedMs: number;
  readonly lastAt: number;
}

/** Returns the series with a closure that has lasted until now. A route is not needed all the time, so it has none. */
function withClosure(series: Series | undefined, { error, since, routeOf }: Closed, now: number): Series | undefined {
  const before = series !== undefined && since - series.lastAt < SERIES_GAP_MS ? series : undefined;
  if (routeOf !== undefined || now - since < CLOSURE_MS_MIN) return before;
  const { count = 0, closedMs = 0 } = before ?? {};
  return { error, since: before?.since ?? since, count: count + 1, closedMs: closedMs + now - since, lastAt: now };
}

export class Paths {
  readonly #platform: ProxyPlatform;
  readonly #file: string | undefined;
  readonly #closed: Map<string, Closed> = new Map();
  readonly #series: Map<string, Series> = new Map();
  #expected: ReadonlySet<string> = new Set();

  constructor(file: string | undefined, platform: ProxyPlatform = NODE_PLATFORM) {
    this.#platform = platform;
    this.#file = file;
    this.#write();
  }

  /** Only a destination that is said to serve can be unreachable. */
  expect(destinations: readonly Address[]): void {
    this.#expected = new Set(destinations.map(textOf));
    for (const address of [...this.#closed.keys(), ...this.#series.keys()])
      if (!this.#expected.has(address)) this.#reopen(address, undefined);
  }

  isClosed(destination: Address): boolean {
    return this.#closed.size > 0 && this.#closed.has(textOf(destination));
  }

  noteReached(destination: Address): void {
    if (!this.isClosed(destination)) return;
    const address = textOf(destination);
    this.#reopen(address, withClosure(this.#series.get(address), this.#closed.get(address)!, this.#platform.clock.wall()));
  }

  noteFailed(destination: Destination, error: string): void {
    const address = textOf(destination);
    if (!this.#expected.has(address) || this.#closed.has(address)) return;
    const path: Closed = { error, since: this.#platform.clock.wall(), routeOf: destination.routeOf, cancel: () => undefined };
    this.#closed.set(address, path);
    this.#checkLater(destination, path);
  }

  #checkLater(destination: Address, path: Closed): void {
    const pause = this.#platform.clock.after(CHECK_EVERY_MS, () => this.#check(destination, path));
    path.cancel = () => pause.cancel();
  }

  #check(destination: Address, path: Closed): void {
    const socket = this.#platform.connect(destination);
    const limit = this.#platform.clock.after(CHECK_WITHIN_MS, () => fail(NO_ANSWER));
    const fail = (error: string): void => {
      path.cancel();
      path.error = error;
      this.#write();
      this.#checkLater(destination, path);
    };
    path.cancel = () => {
      limit.cancel();
      socket.destroy();
    };
    socket.once('connect', () => this.noteReached(destination));
    socket.once('error', (error: NodeJS.ErrnoException) => fail(error.code ?? error.message));
  }

  #reopen(address: string, series: Series | undefined): void {
    if (series === undefined) this.#series.delete(address);
    else this.#series.set(address, series);
    this.#closed.get(address)?.cancel();
    this.#closed.delete(address);
    this.#write();
  }

  #write(): void {
    const at = this.#platform.clock.wall();
    const closed = [...this.#closed].map(([address, { error, since, routeOf }]) => ({ address, error, since, routeOf }));
    const flapping = [...this.#series].flatMap(([address, ended]) => {
      const present = this.#closed.get(address);
      const series = present === undefined ? ended : withClosure(ended, present, at);
      return series !== undefined && series.count > 1 && series.closedMs >= FLAPPING_MS ? { address, ...series } : [];
    });
    try {
      if (this.#file !== undefined) overwrite(this.#file, JSON.stringify({ at, closed, flapping } satisfies ClosedPaths));
    } catch {
      // The next check writes it again.
    }
  }
}
