// A client that pings more often than allowed is disconnected by the rules of grpc-go. Its clients know the text of the GOAWAY,
// and ping half as often after it.
import type { Millis } from '@reknit/base';
import { ErrorCode, Http2Error } from './protocol.js';

/** So many early pings are forgiven. */
const STRIKES_MAX = 2;

export class PingLimit {
  readonly #minTime: Millis;
  readonly #now: () => Millis;
  #lastPingAt: Millis = Number.NEGATIVE_INFINITY;
  #strikes = 0;

  constructor(minTime: Millis, now: () => Millis) {
    this.#minTime = minTime;
    this.#now = now;
  }

  /** @param sinceLast whether the server has answered a call since the last ping; clients ping after answers to size their windows */
  count(sinceLast: 'answered' | 'quiet'): void {
    const now = this.#now();
    if (sinceLast === 'answered') this.#strikes = 0;
    else if (now - this.#lastPingAt < this.#minTime) this.#strikes++;
    this.#lastPingAt = now;
    if (this.#strikes > STRIKES_MAX) throw new Http2Error(ErrorCode.enhanceYourCalm, 'too_many_pings');
  }
}
