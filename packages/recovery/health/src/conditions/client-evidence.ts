// Joins what all sources say of a subject's clients into the one fact that the judge reads. Pure.
//
// Clients that fail tend to go away, and then no source sees anything. That is no recovery, so a failure is remembered until
// clients are served again.
import type { Millis } from '@reknit/base';
import { joined, means, say } from '@reknit/base/codes';
import type { ClientEvidence, ClientsFailed, ClientsServed } from '@reknit/model';
import { type HealthCondition, reasonIn } from './condition.js';

/** A source sees a lasting failure more often than this. */
const FAILURE_FRESH_MS: Millis = 60_000;
/** A queue that stands still is seen again within this time. */
const SOCKETS_SEEN_MS: Millis = 15_000;
/** A service with a client every minute or so stays "serving" between them. */
const SERVING_FRESH_MS: Millis = 180_000;
/** A new process that gets no client cannot prove itself. After this time it is as unknown as any other without clients. */
const NEW_PROCESS_MS: Millis = 120_000;
const REMEMBERED_MS: Millis = 24 * 3_600_000;

export interface ClientsMoment {
  readonly now: number;
  /** Since when the present process has been ready. */
  readonly readySince: number;
  /** When its own checks last passed again after a failure. Checks that have noticed a failure also vouch for its end. */
  readonly recoveredAt?: number | undefined;
}

/** Returns the failures that stand after this evidence, at most one of each source. */
export function standingFailures(
  before: readonly ClientsFailed[],
  evidence: readonly ClientEvidence[],
  { now, readySince, recoveredAt = 0 }: ClientsMoment,
): readonly ClientsFailed[] {
  const seen = evidence.filter((each) => each.treatment !== 'serves');
  const served = evidence.filter((each) => each.treatment === 'serves');
  const continued = seen.map((failure) => {
    const earlier = before.find(({ source }) => source === failure.source);
    return { ...failure, since: Math.min(failure.since, earlier?.since ?? failure.since) };
  });
  const unseen = before.filter(({ source }) => !seen.some((each) => each.source === source));
  const isForgotten = ({ at }: ClientsFailed): boolean =>
    at <= recoveredAt || (at < readySince ? now - readySince >= NEW_PROCESS_MS : now - at >= REMEMBERED_MS);
  return [...continued, ...unseen].filter((failure) => !isForgotten(failure) && !served.some((each) => ends(each, failure)));
}

/** The sockets cannot tell an error from an answer, so of the other failures they end only errors that have long ceased. */
function ends(served: ClientsServed, failure: ClientsFailed): boolean {
  if (served.source === failure.source) return served.at > failure.at;
  if (failure.source === 'sockets') return served.source === 'access-log' && served.at - failure.at > SOCKETS_SEEN_MS;
  return failure.source === 'errors' && served.at - failure.at > FAILURE_FRESH_MS;
}

/** A failure outweighs any success of another source. Of several, the worst counts, and then the earliest. */
export function joinClientEvidence(
  failures: readonly ClientsFailed[],
  evidence: readonly ClientEvidence[],
  { now, readySince }: ClientsMoment,
): ClientEvidence | undefined {
  const isFresh = ({ at }: ClientsFailed): boolean => at >= readySince && now - at <= FAILURE_FRESH_MS;
  const weightOf = (each: ClientsFailed): number => 2 * Number(each.treatment === 'fails-all') + Number(isFresh(each));
  const [worst] = failures.toSorted((a, b) => weightOf(b) - weightOf(a) || a.since - b.since);
  if (worst === undefined)
    return evidence.find(({ treatment, at }) => treatment === 'serves' && at >= readySince && now - at <= SERVING_FRESH_MS);
  return isFresh(worst) ? worst : { ...worst, reason: joined([worst.reason, say('clients.none-served-since')]) };
}

/** True if failing clients have made this condition, or those of the callers that blame it. It then holds back no change. */
export function restsOnClients(condition: HealthCondition, all: readonly HealthCondition[]): boolean {
  const isOfClients = (each: HealthCondition): boolean => means(reasonIn(each), 'instance.fails-clients');
  if (condition.code !== 'component.fails-callers') return isOfClients(condition);
  return all.filter(({ causedBy }) => causedBy === condition.id).every(isOfClients);
}
