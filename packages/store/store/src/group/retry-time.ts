// Reads and lease questions are asked again if no answer comes, because a message may be lost. Each attempt waits twice as long as
// the one before, so that one outlasts the round trip of a slow link.
import { type Millis, nextBackOffMs } from '@reknit/base';

/** This is etcd's readIndexRetryTime. */
export const FIRST_RETRY_AFTER: Millis = 500;
const RETRY_AFTER = { first: FIRST_RETRY_AFTER, max: 4000 };

export interface Retried {
  retryAfter: Millis;
}

/** Requests that were sent together wait as long as the most patient one. */
export function isOverdue(requests: readonly Retried[], waited: Millis): boolean {
  return waited >= FIRST_RETRY_AFTER && requests.every(({ retryAfter }) => waited >= retryAfter);
}

export function backOff(requests: readonly Retried[]): void {
  for (const request of requests) request.retryAfter = nextBackOffMs(RETRY_AFTER, request.retryAfter);
}
