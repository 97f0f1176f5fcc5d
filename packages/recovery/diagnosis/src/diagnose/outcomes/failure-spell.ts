// Decides whether the failures among some requests have lasted, or were a stray error, a deploy or one client's doing. Pure.
import type { Millis } from '@reknit/base';
import type { Route } from './routes.js';

/** nginx logs this status for a client that has closed its connection before the answer. */
export const CLIENT_GAVE_UP = 499;
const GATEWAY_TIMEOUT = 504;

export const isTimeout = (status: number | undefined): boolean => status === CLIENT_GAVE_UP || status === GATEWAY_TIMEOUT;

/** A deploy may fail every request for this long. Only the failures outside the worst such span count. */
const DEPLOY_MS: Millis = 15_000;
/** This many must have failed outside that span. A smaller share needs more, because chance can bring a few together. */
const FAILURES_MIN = { ofMost: 3, ofSome: 6 };
/** This many successes in a row, over this time, separate two spells of failures. So does a long time without a failure. */
const CALM = { successes: 12, ms: 10_000, silentMs: 5 * 60_000 };
/** The share is taken of the last minute, or at low traffic of this many requests. */
const RECENT = { ms: 60_000, requests: 30 };
/** Timeouts of a single route may be those of a few long polls, unless there are this many in a minute. */
const TIMEOUTS_MIN = 10;
const OTHER_CLIENTS_SUCCESSES_MIN = 3;
/** A recovery is shown by requests over this time, of which about three would have failed. */
const RECOVERY = { ms: 5000, expectedFailures: 3, requestsMax: 30 };

/** The outcome of one request on a route that has succeeded. */
export interface Outcome {
  readonly at: number;
  readonly route: Route;
  /** It is undefined for a success. */
  readonly failure: number | undefined;
  /** A hash of its client. */
  readonly client: number;
  /** The number of requests that it stands for, if only a sample of its log was read. */
  readonly weight: number;
}

export interface FailureSpell {
  readonly since: number;
  /** Its recent part, which has at least one failure. */
  readonly outcomes: readonly Outcome[];
}

export const hasFailed = ({ failure }: Outcome): boolean => failure !== undefined;
const weightOf = (outcomes: readonly Outcome[]): number => outcomes.reduce((sum, { weight }) => sum + weight, 0);
export const failedShareOf = (outcomes: readonly Outcome[]): number =>
  outcomes.length === 0 ? 0 : weightOf(outcomes.filter(hasFailed)) / weightOf(outcomes);

/** @param outcomes in the order of their times */
export function lastingSpell(outcomes: readonly Outcome[], shareMin: number, now: number): FailureSpell | undefined {
  const start = startOfSpell(outcomes, now);
  if (start === undefined) return undefined;
  const from = Math.min(now - RECENT.ms, outcomes.at(-RECENT.requests)?.at ?? Number.NEGATIVE_INFINITY);
  const recent = outcomes.slice(start).filter(({ at }) => at >= from);
  const rest = withoutWorstSpan(recent);
  const share = failedShareOf(rest);
  const needed = share >= 0.5 ? FAILURES_MIN.ofMost : FAILURES_MIN.ofSome;
  if (share < shareMin || rest.filter(hasFailed).length < needed) return undefined;
  if (isOneClientsDoing(recent) || mayBePolls(recent, now)) return undefined;
  return { since: recent.find(hasFailed)!.at, outcomes: recent };
}

/** Returns the index of the first failure of the spell that is under way. */
function startOfSpell(outcomes: readonly Outcome[], now: number): number | undefined {
  let next = { index: outcomes.length, at: now };
  for (let index = outcomes.length - 1; index >= 0; index--) {
    const { at, failure } = outcomes[index]!;
    if (failure === undefined) continue;
    const calmMs = next.at - at;
    if (calmMs > CALM.silentMs || (calmMs >= CALM.ms && next.index - index > CALM.successes)) break;
    next = { index, at };
  }
  return next.index === outcomes.length ? undefined : next.index;
}

function withoutWorstSpan(outcomes: readonly Outcome[]): readonly Outcome[] {
  const failures = outcomes.filter(hasFailed);
  let worst = { from: 0, weight: 0 };
  let [first, weight] = [0, 0];
  for (const failure of failures) {
    weight += failure.weight;
    while (failure.at - failures[first]!.at > DEPLOY_MS) weight -= failures[first++]!.weight;
    if (weight > worst.weight) worst = { from: failures[first]!.at, weight };
  }
  return outcomes.filter(({ at }) => at < worst.from || at > worst.from + DEPLOY_MS);
}

/** One client fails where the others succeed, as a scanner does that tries ids, or a crawler that has reached its rate limit. */
function isOneClientsDoing(outcomes: readonly Outcome[]): boolean {
  const failures = outcomes.filter(hasFailed);
  const [{ client }] = failures as [Outcome];
  if (failures.some((each) => each.client !== client)) return false;
  const routes = new Set(failures.map(({ route }) => route));
  return outcomes.filter((each) => each.client !== client && routes.has(each.route)).length >= OTHER_CLIENTS_SUCCESSES_MIN;
}

function mayBePolls(outcomes: readonly Outcome[], now: number): boolean {
  const failures = outcomes.filter(hasFailed);
  const areTimeouts = failures.every(({ failure, route }) => isTimeout(failure) && route === failures[0]!.route);
  return areTimeouts && failures.filter(({ at }) => now - at <= RECENT.ms).length < TIMEOUTS_MIN;
}

/** @param outcomes those of the routes that have failed, in the order of their times */
export function hasRecovered(outcomes: readonly Outcome[], { share, shareMin }: { share: number; shareMin: number }): boolean {
  const count = Math.min(RECOVERY.requestsMax, Math.ceil(RECOVERY.expectedFailures / share));
  const last = outcomes.at(-1);
  if (last === undefined || hasFailed(last)) return false;
  const from = Math.min(
    outcomes.length - count,
    outcomes.findLastIndex(({ at }) => last.at - at >= RECOVERY.ms),
  );
  return from >= 0 && failedShareOf(outcomes.slice(from)) < shareMin / 2;
}
