// Writes to members without pause, and tells when the first one that was sent after a given moment was accepted.
import type { Member } from '@reknit/drill/kit';
import { connectRequests, type RequestLink, requestsOf } from '../load/calls-of.js';
import type { RequestSource } from '../load/requests.js';

/** Each member gets one write per tick, which is the resolution of the measurement. */
const TICK_MS = 2;
const DEADLINE = '1S';
const RECONNECT_MS = 5;

export class Prober {
  readonly #connections: RequestLink[];
  readonly #messages: RequestSource;
  readonly #timer: NodeJS.Timeout;
  #nextKey: number;
  #accepted = 0;
  #stopped = false;
  #waiting: { readonly since: number; readonly settle: (acceptedAt: number) => void } | undefined;

  constructor(members: readonly Member[], firstKey: number) {
    this.#messages = requestsOf('put');
    this.#nextKey = firstKey;
    this.#connections = members.map((member, at) => this.#connect(at, member.clientPort));
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  /** Reconnects when the member closes the connection. */
  #connect(at: number, port: number): RequestLink {
    const target = { kind: 'put', port, deadline: DEADLINE } as const;
    return connectRequests(target, {
      reply: (sentAt, bytes, now) => this.#reply(sentAt, bytes, now),
      turn: () => {},
      closed: () => {
        const again = (): void => {
          if (!this.#stopped) this.#connections[at] = this.#connect(at, port);
        };
        setTimeout(again, RECONNECT_MS);
      },
    });
  }

  /** The number of accepted writes so far. */
  get accepted(): number {
    return this.#accepted;
  }

  get nextKey(): number {
    return this.#nextKey;
  }

  /** Resolves to the time of the reply, or undefined after `withinMs`. */
  firstAcceptedSince(since: number, withinMs: number): Promise<number | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), withinMs);
      const settle = (acceptedAt: number): void => {
        clearTimeout(timer);
        this.#waiting = undefined;
        resolve(acceptedAt);
      };
      this.#waiting = { since, settle };
    });
  }

  stop(): void {
    this.#stopped = true;
    clearInterval(this.#timer);
    for (const connection of this.#connections) connection.close();
  }

  #tick(): void {
    for (const connection of this.#connections) {
      if (!connection.open || !connection.protocol.mayCall(this.#messages.length)) continue;
      connection.protocol.call(this.#messages.at(this.#nextKey++), performance.now());
      connection.flush();
    }
  }

  #reply(sentAt: number, bytes: number, now: number): void {
    if (bytes === 0) return;
    this.#accepted++;
    if (this.#waiting !== undefined && sentAt >= this.#waiting.since) this.#waiting.settle(now);
  }
}
