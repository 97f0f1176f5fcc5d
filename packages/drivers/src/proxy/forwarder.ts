// Joins each client's connection with one to the primary. Nothing is read from a client until that one stands, so a client that
// arrives during a failover only waits.
import { connect, type Socket } from 'node:net';
import type { PrimaryAddress } from './route-protocol.js';

/** Each of them holds a file descriptor. */
const WAITING_MAX = 10_000;
const REDIAL_MS = { first: 25, max: 400 };
/** Keep-alive packets end the connections of a peer that has vanished. */
export const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 } as const;

interface Waiting {
  readonly deadline: NodeJS.Timeout;
  redialMs: number;
  /** Ends the attempt that is under way, or the pause after it. */
  cancel?: () => void;
}

export class Forwarder {
  readonly #holdMs: number;
  readonly #waiting: Map<Socket, Waiting> = new Map();
  readonly #joined: Set<Socket> = new Set();
  #destination: PrimaryAddress | undefined;

  constructor(holdMs: number) {
    this.#holdMs = holdMs;
  }

  accept(client: Socket): void {
    if (this.#waiting.size >= WAITING_MAX) return void client.destroy();
    const waiting: Waiting = { deadline: setTimeout(() => client.destroy(), this.#holdMs), redialMs: REDIAL_MS.first };
    this.#waiting.set(client, waiting);
    client.on('error', () => undefined).once('close', () => this.#endWait(client)?.cancel?.());
    this.#dial(client, waiting);
  }

  /** Sets where new and waiting connections go. Without a destination they are held. */
  sendTo(destination: PrimaryAddress | undefined): void {
    if (destination === this.#destination) return;
    this.#destination = destination;
    for (const [client, waiting] of this.#waiting) this.#dial(client, waiting);
  }

  closeJoined(): void {
    for (const socket of this.#joined) socket.destroy();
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

  #dial(client: Socket, waiting: Waiting): void {
    waiting.cancel?.();
    if (this.#destination === undefined) return;
    const server = connect({ host: this.#destination.address, port: this.#destination.port, ...SOCKET_OPTIONS });
    const redial = (): void => {
      const pause = setTimeout(() => this.#dial(client, waiting), waiting.redialMs);
      waiting.redialMs = Math.min(2 * waiting.redialMs, REDIAL_MS.max);
      waiting.cancel = () => clearTimeout(pause);
    };
    waiting.cancel = () => server.off('error', redial).destroy();
    server.on('error', () => undefined).once('error', redial);
    server.once('connect', () => {
      server.off('error', redial);
      if (client.destroyed) return void server.destroy();
      this.#endWait(client);
      this.#forward(client, server);
      this.#forward(server, client);
    });
  }

  /** `pipe` passes on back-pressure and the end of one direction. A socket closes by itself once both have ended. */
  #forward(from: Socket, to: Socket): void {
    this.#joined.add(from);
    from.once('error', () => to.destroy()).once('close', () => this.#joined.delete(from));
    from.pipe(to);
  }
}
