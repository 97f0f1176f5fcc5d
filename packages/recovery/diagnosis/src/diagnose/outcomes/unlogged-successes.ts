// Estimates the successes of a server that logs only its failed requests, as Caddy and Flask under gunicorn do by default.
// Its sockets count the answers, and those that its log does not report as failures have succeeded. Pure.
import type { Answers } from '../../detect/listeners/listener-look.js';
import { Tally } from './tally.js';

/** The logged failures must make up for this share of the missing successes. Otherwise the clients may have left. */
const EXPLAINED_SHARE = 0.5;
/** Clients that try again cause up to this many failures for each missing success. More of them beside successes are a scanner's. */
const RETRIES_MAX = 4;

/** A framework or a proxy writes these words once for each request that it fails. Any other error may be harmless. */
export const FAILED_REQUEST: RegExp =
  /\bException (?:on a request|in ASGI application)|\b(?:Internal Server Error:|Error handling request)|\bhttp: (?:panic serving|proxy error)|\bServlet\.service\(\) for servlet/;

export class UnloggedSuccesses {
  readonly tally: Tally = new Tally();
  readonly #failures: Tally = new Tally();
  /** The failures that were read since the last look at the sockets, which follows each reading. */
  #unmatched = 0;

  addFailures(count: number): void {
    this.#unmatched += count;
  }

  addAnswers({ count, isComplete }: Answers, at: number): void {
    // A sample of the answers may be smaller than the failures of a server that is well.
    const failures = isComplete ? this.#unmatched : 0;
    this.#unmatched = 0;
    this.#failures.add(failures, at);
    this.tally.add(count - failures, at);
  }

  /** True if failed requests have taken the place of the successes that came at this rate. */
  haveFailed(perMs: number, since: number, now: number): boolean {
    const [left, failures] = [this.tally.between(since, now), this.#failures.between(since, now)];
    const missing = perMs * (now - since) - left;
    const hasCeased = this.tally.lastAt < (since + now) / 2;
    return failures >= EXPLAINED_SHARE * missing && (hasCeased || failures <= RETRIES_MAX * missing);
  }
}
