// Knows the connections that this process makes. A service that answers only the agent's probes serves no client.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import type { Millis } from '@reknit/base';

const CHANNEL = 'net.client.socket';
/** The end of a connection is read from the kernel within this time. Later a client may get the same port. */
const REMEMBERED_MS: Millis = 15_000;

const keyOf = (clientPort = 0, serverPort = 0): number => 65_536 * clientPort + serverPort;

export class OwnConnections {
  /** When each is forgotten. */
  readonly #until: Map<number, Millis> = new Map();

  readonly #onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    socket.once('connect', () => {
      const key = keyOf(socket.localPort, socket.remotePort);
      this.#until.set(key, Number.POSITIVE_INFINITY);
      socket.once('close', () => this.#until.set(key, performance.now() + REMEMBERED_MS));
    });
  };

  begin(): void {
    subscribe(CHANNEL, this.#onSocket);
  }

  has(clientPort: number, serverPort: number): boolean {
    return this.#until.has(keyOf(clientPort, serverPort));
  }

  forgetClosed(): void {
    const now = performance.now();
    for (const [key, until] of this.#until) if (until < now) this.#until.delete(key);
  }

  end(): void {
    unsubscribe(CHANNEL, this.#onSocket);
  }
}
