// Pings a session when a call went unanswered, and regularly while streams are open. Nothing else shows that a silent server has
// gone, because a half-open connection looks alive for many minutes.
import type { ClientHttp2Session } from 'node:http2';
import type { Timer } from '../transport.js';
import { after } from './timer.js';

/** If nothing arrives for this long after a ping, the connection is given up. */
const PING_TIMEOUT_MS = 2000;
/** etcd ends connections whose pings come more often than every 5 s. */
const PING_EVERY_MS = 6000;

export class SessionPings {
  readonly #session: ClientHttp2Session;
  #streams = 0;
  #regular: NodeJS.Timeout | undefined;
  /** It is set while a ping is under way. */
  #timeout: Timer | undefined;

  constructor(session: ClientHttp2Session) {
    this.#session = session;
    session.once('close', () => this.#timeout?.cancel());
  }

  streamOpened(): void {
    if (this.#streams++ === 0) this.#regular = setInterval(() => this.ping(), PING_EVERY_MS);
  }

  streamClosed(): void {
    if (--this.#streams === 0) clearInterval(this.#regular);
  }

  ping(): void {
    const session = this.#session;
    if (this.#timeout !== undefined || session.destroyed) return;
    this.#awaitAnswer();
    session.ping(() => {
      this.#timeout?.cancel();
      this.#timeout = undefined;
    });
  }

  /** On a slow link the answer waits behind megabytes that the server has sent before. */
  #awaitAnswer(): void {
    const session = this.#session;
    const before = session.socket.bytesRead;
    this.#timeout = after(PING_TIMEOUT_MS, () => {
      if (session.destroyed || session.socket.bytesRead === before) session.destroy();
      else this.#awaitAnswer();
    });
  }
}
