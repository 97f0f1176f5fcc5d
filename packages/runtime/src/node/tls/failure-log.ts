// Logs failed handshakes without flooding the log: a peer with a bad certificate dials several times a second.
import type { Millis } from '@reknit/base';
import type { Logger } from '../../logger.js';

const WINDOW: Millis = 10_000;
/** At most this many different failures are logged in a window, each of them once. */
const LINES_MAX = 10;

export class FailureLog {
  readonly #log: Logger;
  readonly #logged = new Set<string>();
  #windowEnd: Millis = 0;
  #suppressed = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The field `suppressed` counts the failures that were left out since the previous line. */
  report(message: string, remoteAddress: string, error: string, now: Millis = performance.now()): void {
    if (now >= this.#windowEnd) {
      this.#windowEnd = now + WINDOW;
      this.#logged.clear();
    }
    const key = `${message} ${remoteAddress.replace(/:\d+$/, '')} ${error}`;
    if (this.#logged.has(key) || this.#logged.size >= LINES_MAX) {
      this.#suppressed++;
      return;
    }
    this.#logged.add(key);
    const suppressed = this.#suppressed === 0 ? {} : { suppressed: this.#suppressed };
    this.#suppressed = 0;
    this.#log.log('warn', message, { 'remote-addr': remoteAddress, error, ...suppressed });
  }
}
