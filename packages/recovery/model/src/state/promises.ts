// How a lease outlasts a stall of the store. The primary of a database and the hold of a host follow the same rules:
//
// 1. The holder's record names its *guarantors*, and only they may declare the lease expired.
// 2. While renewals fail, the holder asks each of them by gossip not to do so for the lease's time T. A request that all of them have
//    answered counts as a renewal. A majority would not do, because that of the store may lie elsewhere.
// 3. A guarantor declares the expiry once the leased key is gone and its last promise has run out. An agent that starts assumes that
//    it has just promised.
// 4. Once the holder's deadline has passed, no promise revives it.
//
// All times are shares of T, counted from sending the last answered renewal or request.
import type { Millis } from '@reknit/base';
import type { Name } from '../report-fields.js';

export const AGENT_KILLS_AT = 0.7;
/** The fencing watchdog kills if the agent cannot. */
export const WATCHDOG_KILLS_AT = 0.85;
/** A renewal that hangs must not use up the time of the promises. */
export const STORE_LOST_AT = 0.25;
const ASK_EVERY = 0.1;

/** A holder's request not to be replaced. `at` is its own monotonic time, and only it reads that. A promise repeats the request. */
export interface Ask {
  readonly term: Name;
  readonly at: Millis;
  readonly forMs: Millis;
}

export const sameAsk = (ask: Ask, other: Ask | undefined): boolean => ask.term === other?.term && ask.at === other.at;

/** Keeps the last request until the next one is due. */
export const nextAsk = (last: Ask | undefined, next: Ask): Ask =>
  last?.term === next.term && next.at - last.at < ASK_EVERY * next.forMs ? last : next;

/** Returns when the last request was sent that all have answered. @param answers the last promise of each guarantor */
export function promisedByAllAt(ask: Ask, answers: readonly (Ask | undefined)[]): Millis {
  const promisedAt = answers.map((answer) => (answer?.term === ask.term ? answer.at : Number.NEGATIVE_INFINITY));
  return Math.min(ask.at, ...promisedAt);
}
