// Receives the vitals that one member sends by itself. The stream only ever says that the member runs: whenever it is silent or has
// ended, the engine probes, and the probe finds out why. An answered probe opens the stream again.
import { type Millis, nextBackOffMs } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import type { LineHandlers } from './http-lines.js';
import { type NodeVitals, parseVitalsLine, type VitalsLine } from './node-vitals.js';

export interface VitalsStreamOptions {
  readonly clock: Pick<Clock, 'now'>;
  readonly everyMs: Millis;
  /** Returns a function that closes the connection. */
  readonly connect: (handlers: LineHandlers) => () => void;
  /** @param askedAt when a probe with this answer would have been sent */
  readonly onVitals: (said: NodeVitals, askedAt: Millis) => void;
}

/** The pause between two attempts doubles while the streams do not last. */
const RETRY_MS = { first: 2000, max: 60_000 };

interface Connection {
  readonly askedAt: Millis;
  readonly close: () => void;
  /** The time from the request to the first line. It bounds the error of all times that are derived from `sinceMs`. */
  roundTrip?: Millis;
  heardAt: Millis;
  said?: NodeVitals | undefined;
}

export class VitalsStream {
  readonly #options: VitalsStreamOptions;
  #connection: Connection | undefined;
  #retryAt: Millis = Number.NEGATIVE_INFINITY;
  #pause: Millis = RETRY_MS.first;

  constructor(options: VitalsStreamOptions) {
    this.#options = options;
  }

  /** Call this when the member has answered a probe and offers the stream. It replaces a connection that has fallen silent. */
  openIfDue(): void {
    const { clock, everyMs, connect } = this.#options;
    const now = clock.now();
    const isAlive = this.#connection !== undefined && now - this.#connection.heardAt < everyMs + RETRY_MS.first;
    if (isAlive || now < this.#retryAt) return;
    this.close();
    this.#retryAt = now + this.#pause;
    this.#pause = nextBackOffMs(RETRY_MS, this.#pause);
    const close = connect({
      onLines: (lines) => this.#connection === connection && this.#receive(connection, lines),
      onEnd: () => this.#connection === connection && this.close(),
    });
    const connection: Connection = { askedAt: now, heardAt: now, close };
    this.#connection = connection;
  }

  close(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
  }

  #receive(connection: Connection, lines: readonly string[]): void {
    const { clock, everyMs, onVitals } = this.#options;
    const now = clock.now();
    let last: VitalsLine | undefined;
    for (const line of lines) {
      last = parseVitalsLine(line);
      if (last === undefined) break;
      connection.said = last.said ?? connection.said;
    }
    connection.roundTrip ??= now - connection.askedAt;
    const { askedAt, roundTrip, said } = connection;
    if (last === undefined || said === undefined || roundTrip > everyMs) return this.close();
    // A line that has waited through a stall of this process is no sign of life now.
    const waited = now - (askedAt + roundTrip + last.sinceMs);
    if (Math.abs(waited) > everyMs) return;
    connection.heardAt = now;
    if (last.sinceMs > RETRY_MS.max) this.#pause = RETRY_MS.first;
    onVitals({ ...said, wall: last.wall + waited }, now - roundTrip);
  }
}
