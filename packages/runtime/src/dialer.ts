// Dials an address until one attempt is answered. Attempts overlap, because TCP repeats a lost packet at doubling intervals: an
// attempt made during a cut hangs long after the cut has healed, while a new one gets through at once.
import { type Millis, nextBackOffMs } from '@reknit/base';
import type { Timer } from './clock.js';
import type { Session, SessionHandlers } from './network.js';
import type { Runtime } from './runtime.js';

/** A healed network goes unnoticed for at most this long. It costs five packets a second for each unreachable address. */
const DIAL_EVERY: Millis = 200;
/** The interval after an attempt that has connected. The network works, and more attempts would fill a stalled process's backlog. */
const DIAL_EVERY_CONNECTED: Millis = 800;
/** An attempt is closed after this long without progress, which bounds the attempts under way to about ten. */
const ATTEMPT_TIMEOUT: Millis = 2000;
/** The pause after all attempts have failed doubles between these. A restarting process is back within a second. */
const PAUSE_MS = { first: 20, max: 500 };

export class Dialer {
  /** Where the next attempt goes. */
  address: string;
  readonly #runtime: Pick<Runtime, 'clock' | 'network' | 'random'>;
  readonly #greet: (session: Session) => SessionHandlers;
  /** The attempts under way, each with its time-out. */
  readonly #attempts: Map<Session, Timer> = new Map();
  /** The last attempt that connected or was hastened. */
  #promising: Session | undefined;
  #next: Timer | undefined;
  #pause: Millis = PAUSE_MS.first;

  /** @param greet gives the handlers of each attempt; they stay those of the session that is kept */
  constructor(
    runtime: Pick<Runtime, 'clock' | 'network' | 'random'>,
    address: string,
    greet: (session: Session) => SessionHandlers,
  ) {
    this.#runtime = runtime;
    this.address = address;
    this.#greet = greet;
  }

  get dialling(): boolean {
    return this.#next !== undefined;
  }

  /** Makes an attempt now, and further ones until `keep` or `stop` is called. */
  dial(): void {
    const connected = (): void => {
      this.#promising = session;
      this.#progressed(session);
      this.#dialAfter(DIAL_EVERY_CONNECTED);
    };
    const session = this.#runtime.network.connect(this.address, {
      onHandshake: connected,
      onOpen: () => {
        connected();
        handlers.onOpen?.();
      },
      onFrame: (frame) => {
        this.#progressed(session);
        handlers.onFrame(frame);
      },
      onClose: (reason) => {
        if (this.#forget(session) && this.#attempts.size === 0) this.dialAfterPause();
        handlers.onClose(reason);
      },
    });
    const handlers = this.#greet(session);
    this.#startTimeout(session);
    this.#dialAfter(DIAL_EVERY);
  }

  /** The other end has shown that it is there: makes the next attempt now, unless one has connected or was hastened already. */
  hasten(): void {
    if (!this.dialling || (this.#promising !== undefined && this.#attempts.has(this.#promising))) return;
    this.dial();
    this.#promising = [...this.#attempts.keys()].at(-1);
  }

  /** Like `dial`, after a pause that grows until a session is kept. */
  dialAfterPause(): void {
    this.#dialAfter(this.#pause * (0.5 + this.#runtime.random.next() / 2));
    this.#pause = nextBackOffMs(PAUSE_MS, this.#pause);
  }

  /** Makes the next pause the longest: the other end has answered that it does not want a session. */
  slowDown(): void {
    this.#pause = PAUSE_MS.max;
  }

  /** Closes all attempts but this one. Dialling goes on, since it may still fail. */
  closeOthers(session: Session): void {
    for (const other of this.#attempts.keys()) if (other !== session) this.#close(other);
  }

  /** Stops dialling and hands this attempt over to the caller, who has to close it. */
  keep(session: Session): void {
    this.#forget(session);
    this.stop();
  }

  stop(): void {
    this.#next?.cancel();
    this.#next = undefined;
    this.#pause = PAUSE_MS.first;
    for (const session of this.#attempts.keys()) this.#close(session);
  }

  #startTimeout(session: Session): void {
    const timeout = this.#runtime.clock.after(ATTEMPT_TIMEOUT, () => session.close());
    this.#attempts.set(session, timeout);
  }

  /** With TLS a greeting takes five round trips, and a distant peer would need more than one time-out for them. */
  #progressed(session: Session): void {
    const timeout = this.#attempts.get(session);
    if (timeout === undefined) return;
    timeout.cancel();
    this.#startTimeout(session);
  }

  #dialAfter(delay: Millis): void {
    this.#next?.cancel();
    this.#next = this.#runtime.clock.after(delay, () => this.dial());
  }

  #close(session: Session): void {
    this.#forget(session);
    session.close();
  }

  /** @returns whether it was still an attempt */
  #forget(session: Session): boolean {
    this.#attempts.get(session)?.cancel();
    return this.#attempts.delete(session);
  }
}
