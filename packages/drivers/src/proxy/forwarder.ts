// Joins each client's connection with one to a destination. Nothing is read from a client until that one stands, so a client that
// arrives during a failover only waits, and one whose destination refuses it goes to another.
import { connect, type Socket } from 'node:net';
import { type Address, isSameAddress } from './route-protocol.js';

/** Each of them holds a file descriptor. */
const WAITING_MAX = 10_000;
const REDIAL_MS = { first: 25, max: 400 };
/** A host without power refuses nothing. This limit applies only while another destination is left to try. */
const CONNECT_WITHIN_MS = 1500;
/** A destination that has failed is tried last for this long, so that few clients pay for finding that out. */
const AVOID_FOR_MS = 5000;
/** Keep-alive packets end the connections of a peer that has vanished. */
export const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 } as const;

interface Waiting {
  readonly deadline: NodeJS.Timeout;
  redialMs: number;
  /** Ends the attempt that is under way, or the pause after it. */
  cancel?: () => void;
}

export class Forwarder {
  /** How long a new connection may wait. */
  holdMs: number;
  readonly #onClosed: (() => void) | undefined;
  readonly #waiting: Map<Socket, Waiting> = new Map();
  /** Both sockets of each connection, with its destination. */
  readonly #joined: Map<Socket, Address> = new Map();
  readonly #failedAt: WeakMap<Address, number> = new WeakMap();
  #destinations: readonly Address[] = [];
  #turn = 0;

  /** @param onClosed it is called when a socket of a joined connection has closed */
  constructor(holdMs: number, onClosed?: () => void) {
    this.holdMs = holdMs;
    this.#onClosed = onClosed;
  }

  accept(client: Socket): void {
    if (this.#waiting.size >= WAITING_MAX) return void client.destroy();
    const waiting: Waiting = { deadline: setTimeout(() => client.destroy(), this.holdMs), redialMs: REDIAL_MS.first };
    this.#waiting.set(client, waiting);
    client.on('error', () => undefined).once('close', () => this.#endWait(client)?.cancel?.());
    this.#dial(client, waiting);
  }

  /** Sets where new and waiting connections go, in turn. Without a destination they are held. */
  sendTo(destinations: readonly Address[]): void {
    const before = this.#destinations;
    if (destinations.length === before.length && destinations.every((each, at) => each === before[at])) return;
    this.#destinations = destinations;
    for (const [client, waiting] of this.#waiting) this.#dial(client, waiting);
  }

  /** Whether a connection leads to anything but these. */
  isJoinedBeyond(addresses: readonly Address[]): boolean {
    for (const destination of this.#joined.values()) if (!addresses.some((each) => isSameAddress(each, destination))) return true;
    return false;
  }

  closeJoined(): void {
    for (const socket of this.#joined.keys()) socket.destroy();
  }

  close(): void {
    this.closeJoined();
    for (const client of this.#waiting.keys()) client.destroy();
  }

  #endWait(client: Socket): Waiting | undefined {
    const waiting = this.#waiting.get(client);
    clearTimeout(waiting?.deadline);
    this.#waiting.delete(client);
    return waiting;
  }

  /** Returns all destinations, in the order in which the next connection tries them. */
  #nextOrder(): readonly Address[] {
    const now = performance.now();
    const isAvoided = (each: Address): boolean => now - (this.#failedAt.get(each) ?? Number.NEGATIVE_INFINITY) < AVOID_FOR_MS;
    const turn = this.#turn++;
    const rotated = (all: readonly Address[]): readonly Address[] => all.map((_, at) => all[(turn + at) % all.length]!);
    return [...rotated(this.#destinations.filter((each) => !isAvoided(each))), ...rotated(this.#destinations.filter(isAvoided))];
  }

  #dial(client: Socket, waiting: Waiting, [destination, ...rest]: readonly Address[] = this.#nextOrder()): void {
    waiting.cancel?.();
    if (destination === undefined) return;
    const server = connect({ host: destination.address, port: destination.port, ...SOCKET_OPTIONS });
    const redial = (): void => {
      this.#failedAt.set(destination, performance.now());
      if (rest.length > 0) return this.#dial(client, waiting, rest);
      const pause = setTimeout(() => this.#dial(client, waiting), waiting.redialMs);
      waiting.redialMs = Math.min(2 * waiting.redialMs, REDIAL_MS.max);
      waiting.cancel = () => clearTimeout(pause);
    };
    const limit = rest.length === 0 ? undefined : setTimeout(redial, CONNECT_WITHIN_MS);
    const endAttempt = (): Socket => {
      clearTimeout(limit);
      return server.off('error', redial);
    };
    waiting.cancel = () => endAttempt().destroy();
    server.on('error', () => undefined).once('error', redial);
    server.once('connect', () => {
      endAttempt();
      if (client.destroyed) return void server.destroy();
      this.#endWait(client);
      this.#forward(client, server, destination);
      this.#forward(server, client, destination);
    });
  }

  /** `pipe` passes on back-pressure and the end of one direction. A socket closes by itself once both have ended. */
  #forward(from: Socket, to: Socket, destination: Address): void {
    this.#joined.set(from, destination);
    from.once('error', () => to.destroy());
    from.once('close', () => {
      this.#joined.delete(from);
      this.#onClosed?.();
    });
    from.pipe(to);
  }
}
