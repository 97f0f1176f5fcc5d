// The session on which an agent sends to one other. The receiver answers each message with an empty frame, its receipt. When
// receipts stay away, the address is dialled anew beside the old session, and whichever answers first is used.
import type { ClusterSecret } from '@reknit/base';
import { type CloseReason, Dialer, type Runtime, type Session, type SessionHandlers, type Timer } from '@reknit/runtime';
import { NONCE_BYTES, Sealer } from './seal.js';

export interface OutgoingOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'network' | 'random'>;
  readonly secret: ClusterSecret;
  /** Called when a session is up again after messages to this address may have been lost. */
  readonly onReconnected?: (address: string) => void;
}

/** This holds some seconds of messages. A larger buffer would not help a receiver that does not read. */
const BUFFERED_BYTES_MAX = 256 * 1024;
/** While there is no session, this many of the newest messages wait, each for at most `WAITING_MS_MAX`. */
const WAITING_MAX = 16;
const WAITING_MS_MAX = 2000;
/** An address that refuses is not asked again at once. */
const REDIAL_AFTER_MS = 500;
/** Without a receipt for this long the address is dialled anew. */
const SILENT_AFTER_MS = 500;
/** Dialling ends when nothing was to be sent for this long, as to an agent that has left. */
const UNUSED_AFTER_MS = 60_000;

interface Established {
  readonly session: Session;
  readonly sealer: Sealer;
  /** This timer runs while a receipt is awaited. */
  silence: Timer | undefined;
}

export class OutgoingSession {
  readonly #options: OutgoingOptions;
  readonly #dialer: Dialer;
  #established: Established | undefined;
  #waiting: { readonly payload: Uint8Array; readonly at: number }[] = [];
  #attempts = 0;
  #usedAt = 0;
  #dialNotBefore = Number.NEGATIVE_INFINITY;

  constructor(options: OutgoingOptions, address: string) {
    this.#options = options;
    this.#dialer = new Dialer(options.runtime, address, (session) => this.#greet(session));
  }

  send(payload: Uint8Array): void {
    const now = this.#options.runtime.clock.now();
    this.#usedAt = now;
    if (this.#established !== undefined) return this.#transmit(this.#established, payload);
    if (now < this.#dialNotBefore) return;
    this.#waiting = [...this.#waiting, { payload, at: now }].slice(-WAITING_MAX);
    this.dial();
  }

  /** Dials a new session and keeps the current one meanwhile. */
  dial(): void {
    if (!this.#dialer.dialling) this.#dialer.dial();
  }

  /** The other agent was heard, so it is worth dialling without delay. */
  hasten(): void {
    this.#dialNotBefore = Number.NEGATIVE_INFINITY;
    this.#dialer.hasten();
  }

  close(): void {
    this.#dialer.stop();
    this.#endEstablished();
    this.#waiting = [];
  }

  #transmit(established: Established, payload: Uint8Array): void {
    const { session, sealer } = established;
    if (session.bufferedBytes <= BUFFERED_BYTES_MAX) session.send(sealer.seal(payload));
    established.silence ??= this.#options.runtime.clock.after(SILENT_AFTER_MS, () => this.dial());
  }

  #greet(session: Session): SessionHandlers {
    const nonce = this.#options.runtime.random.bytes(NONCE_BYTES);
    this.#attempts++;
    session.send([nonce]);
    return {
      onFrame: (frame) => {
        if (this.#established?.session === session) this.#onReceipt(this.#established);
        else if (frame.length !== NONCE_BYTES) this.#pause();
        else this.#establish(session, new Sealer(this.#options.secret, { dialler: nonce, listener: frame.slice() }, 'dialler'));
      },
      onClose: (reason) => this.#onClose(session, reason),
    };
  }

  #onReceipt(established: Established): void {
    established.silence?.cancel();
    established.silence = undefined;
    this.#dialer.stop();
  }

  #establish(session: Session, sealer: Sealer): void {
    this.#dialer.keep(session);
    this.#endEstablished();
    this.#established = { session, sealer, silence: undefined };
    const oldest = this.#options.runtime.clock.now() - WAITING_MS_MAX;
    for (const { payload, at } of this.#waiting.splice(0)) if (at >= oldest) this.#transmit(this.#established, payload);
    if (this.#attempts > 1) this.#options.onReconnected?.(this.#dialer.address);
  }

  #onClose(session: Session, reason: CloseReason): void {
    const wasEstablished = this.#established?.session === session;
    if (wasEstablished) this.#endEstablished();
    const wasAnswered = reason !== 'failed' && reason !== 'closed-here';
    const isUnused = this.#options.runtime.clock.now() - this.#usedAt > UNUSED_AFTER_MS;
    if (isUnused || (wasEstablished ? !this.#dialer.dialling : wasAnswered)) this.#pause();
  }

  /** Nothing is dialled until a later message asks for it. */
  #pause(): void {
    this.close();
    this.#dialNotBefore = this.#options.runtime.clock.now() + REDIAL_AFTER_MS;
  }

  #endEstablished(): void {
    this.#established?.silence?.cancel();
    this.#established?.session.close();
    this.#established = undefined;
  }
}
