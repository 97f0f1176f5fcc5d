// Tells a session that carries nothing any more from one whose calls only take long. When no byte has come for a while, it sends an
// empty SETTINGS frame, which every HTTP/2 server acknowledges. A PING would not do: etcd allows one in five seconds.
import type { ClientHttp2Session } from 'node:http2';
import type { Timer } from '../transport.js';
import { after } from './timer.js';

/** A session with a call under way is probed after one check that found no new byte, and is silent after the next. */
const CHECK_EVERY_MS = 250;
/** Quiet is normal where only streams are open, so those are probed after this many checks. */
const QUIET_CHECKS_OF_STREAMS = 4;

/** A probe may take twice as long as the last one did, up to this. Otherwise a distant server would always seem silent. */
const PROBE_WAIT_MS_MAX = 2000;

export interface SilenceHandlers {
  /** Returns what is open on the session. */
  use(): 'calls' | 'streams' | 'none';
  /** It is called at each check while the session is silent and in use. */
  onSilent(): void;
  onHeardAgain(): void;
}

export class SilenceMonitor {
  readonly #session: ClientHttp2Session;
  readonly #handlers: SilenceHandlers;
  #timer: Timer | undefined;
  #bytesRead = 0;
  #quietChecks = 0;
  /** It is set while a probe is under way. */
  #probedAt: number | undefined;
  #probeWaitMs = 0;
  #silent = false;

  constructor(session: ClientHttp2Session, handlers: SilenceHandlers) {
    this.#session = session;
    this.#handlers = handlers;
    session.once('close', () => this.#timer?.cancel());
  }

  get silent(): boolean {
    return this.#silent;
  }

  /** Checks from now on, until the session is out of use. */
  start(): void {
    if (this.#timer !== undefined || this.#session.destroyed) return;
    this.#bytesRead = this.#session.socket.bytesRead;
    this.#timer = after(CHECK_EVERY_MS, () => this.#check());
  }

  #check(): void {
    this.#timer = undefined;
    const use = this.#handlers.use();
    if (use === 'none' || this.#session.destroyed) return;
    const hasRead = this.#session.socket.bytesRead !== this.#bytesRead;
    this.start();
    if (hasRead) this.#heard();
    else if (this.#probedAt !== undefined) {
      if (performance.now() - this.#probedAt < this.#probeWaitMs) return;
      this.#silent = true;
      this.#handlers.onSilent();
    } else if (use === 'calls' || ++this.#quietChecks >= QUIET_CHECKS_OF_STREAMS) this.#probe();
  }

  #probe(): void {
    const probedAt = performance.now();
    this.#probedAt = probedAt;
    this.#session.settings({}, () => {
      this.#probedAt = undefined;
      this.#probeWaitMs = Math.min(2 * (performance.now() - probedAt), PROBE_WAIT_MS_MAX);
      if (!this.#session.destroyed) this.#heard();
    });
  }

  #heard(): void {
    this.#quietChecks = 0;
    if (!this.#silent) return;
    this.#silent = false;
    this.#handlers.onHeardAgain();
  }
}
