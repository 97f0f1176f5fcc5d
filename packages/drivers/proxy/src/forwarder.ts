// Joins each client's connection with one to a destination. Nothing is read from a client until that one stands, so a client that
// arrives during a failover only waits, and one whose destination refuses it goes to another.
import type { Socket } from 'node:net';
import type { Timer } from '@reknit/runtime';
import { Admission } from './admission.js';
import { reset } from './join.js';
import { NO_ANSWER, type Paths } from './paths.js';
import type { ProxyPlatform } from './platform.js';
import { type Address, isSameAddress } from './route-protocol.js';

/** Each of them holds memory, and is dialled again at every change of the destinations. */
const WAITING_MAX = 10_000;
const REDIAL_MS = { first: 25, max: 400 };
/** A host without power refuses nothing. After this time the next destination is tried, if one is left. */
const CONNECT_WITHIN_MS = 1500;
/** A destination that has failed is tried last for this long, so that few clients pay for finding that out. */
const AVOID_FOR_MS = 5000;

interface Waiting {
  readonly deadline: Timer;
  redialMs: number;
  /** Ends the attempt that is under way, or the pause after it. */
  cancel?: () => void;
}

export class Forwarder {
  /** How long a new connection may wait. */
  holdMs: number;
  readonly #platform: ProxyPlatform;
  readonly #admission: Admission;
  readonly #paths: Paths;
  readonly #onClosed: (() => void) | undefined;
  readonly #waiting: Map<Socket, Waiting> = new Map();
  /** Both sockets of each connection, with its destination. */
  readonly #joined: Map<Socket, Address> = new Map();
  readonly #failedAt: WeakMap<Address, number> = new WeakMap();
  #destinations: readonly Address[] = [];
  #turn = 0;

  /** @param onClosed it is called when a socket of a joined connection has closed */
  constructor(platform: ProxyPlatform, holdMs: number, log: (line: string) => void, paths: Paths, onClosed?: () => void) {
    this.#platform = platform;
    this.holdMs = holdMs;
    this.#admission = new Admission(2, log);
    this.#paths = paths;
    this.#onClosed = onClosed;
  }

  accept(client: Socket): void {
    client.on('error', () => undefined);
    if (this.#waiting.size >= WAITING_MAX) return this.#refuse(client, `${WAITING_MAX} already wait for an instance`);
    if (!this.#admission.admits(this.#waiting.size + this.#joined.size / 2)) return reset(client);
    const waiting: Waiting = {
      deadline: this.#platform.clock.after(this.holdMs, () => this.#refuse(client, 'no instance has accepted in time')),
      redialMs: REDIAL_MS.first,
    };
    this.#waiting.set(client, waiting);
    client.once('close', () => this.#endWait(client)?.cancel?.());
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

  /** A FIN would pass for an empty answer. */
  #refuse(client: Socket, reason: string): void {
    this.#admission.noteRefusal(`${reason}; see  reknit status`);
    reset(client);
  }

  #endWait(client: Socket): Waiting | undefined {
    const waiting = this.#waiting.get(client);
    waiting?.deadline.cancel();
    this.#waiting.delete(client);
    return waiting;
  }

  /** Returns all destinations, in the order in which the next connection tries them. */
  #nextOrder(): readonly Address[] {
    const now = this.#platform.clock.now();
    const isAvoided = (each: Address): boolean =>
      this.#paths.isClosed(each) || now - (this.#failedAt.get(each) ?? Number.NEGATIVE_INFINITY) < AVOID_FOR_MS;
    const turn = this.#turn++;
    const rotated = (all: readonly Address[]): readonly Address[] => all.map((_, at) => all[(turn + at) % all.length]!);
    return [...rotated(this.#destinations.filter((each) => !isAvoided(each))), ...rotated(this.#destinations.filter(isAvoided))];
  }

  #dial(client: Socket, waiting: Waiting, [destination, ...rest]: readonly Address[] = this.#nextOrder()): void {
    waiting.cancel?.();
    if (destination === undefined) return;
    const { clock, connect, join } = this.#platform;
    const server = connect(destination);
    const redial = (error?: NodeJS.ErrnoException): void => {
      this.#paths.noteFailed(destination, error?.code ?? NO_ANSWER);
      this.#failedAt.set(destination, clock.now());
      if (rest.length > 0) return this.#dial(client, waiting, rest);
      const pause = clock.after(waiting.redialMs, () => this.#dial(client, waiting));
      waiting.redialMs = Math.min(2 * waiting.redialMs, REDIAL_MS.max);
      waiting.cancel = () => pause.cancel();
    };
    const limit = clock.after(CONNECT_WITHIN_MS, () =>
      rest.length > 0 ? redial() : this.#paths.noteFailed(destination, NO_ANSWER),
    );
    const endAttempt = (): Socket => {
      limit.cancel();
      return server.off('error', redial);
    };
    waiting.cancel = () => endAttempt().destroy();
    server.on('error', () => limit.cancel()).once('error', redial);
    server.once('connect', () => {
      endAttempt();
      this.#paths.noteReached(destination);
      if (client.destroyed) return void server.destroy();
      this.#endWait(client);
      this.#track(client, destination);
      this.#track(server, destination);
      join(client, server);
    });
  }

  #track(socket: Socket, destination: Address): void {
    this.#joined.set(socket, destination);
    socket.once('close', () => {
      this.#joined.delete(socket);
      this.#onClosed?.();
    });
  }
}
