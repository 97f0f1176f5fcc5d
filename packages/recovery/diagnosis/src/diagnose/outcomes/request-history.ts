// Judges a service by the requests in its access logs: it serves, or fails some or all of those that used to succeed.
// It has no clock and does no I/O.
import type { Millis } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import type { ClientEvidence, ClientsFailed } from '@reknit/model';
import type { ErrorBlock } from '../causes/log/error-blocks.js';
import type { LoggedRequest } from './access-lines.js';
import {
  CLIENT_GAVE_UP,
  type FailureSpell,
  failedShareOf,
  hasFailed,
  hasRecovered,
  isTimeout,
  lastingSpell,
  type Outcome,
} from './failure-spell.js';
import { countAbort, type Route, Routes } from './routes.js';

/** These are the shares of failures that count: among all requests, among those of one route, and for `fails-all`. */
const SHARE = { ofAll: 0.1, ofRoute: 0.5, down: 0.9 };
/** This holds over a minute, if each reading has `REQUESTS_PER_READING_MAX` requests. */
const OUTCOMES_MAX = 4000;
export const REQUESTS_PER_READING_MAX = 250;
const REMEMBERED_MS: Millis = 15 * 60_000;
/** A failing route may have been removed. Once nobody has asked for it for this long, the other routes decide. */
const ABANDONED_MS: Millis = 5 * 60_000;
/** After this many failures in a row it is not said to serve, although it is not yet said to fail. */
const DOUBTFUL_FAILURES = 3;
const PROVING_SUCCESSES = 12;
/** A 403 is the server's own failure while it logs that it may not read a file. Its two logs are read a few seconds apart. */
const DENIED = { words: /permission denied|\bEACCES\b/i, withinMs: 15_000 };
const SOURCE = 'access-log';

export interface DatedRequest extends LoggedRequest {
  readonly at: number;
  /** The name of its log. */
  readonly log: string;
  readonly weight: number;
}

/** The weighted counts of one reading, without health checks. */
export interface RequestCounts {
  readonly successes: number;
  /** A route that has succeeded has answered with 4xx. That may be the client's fault, so only the errors in the log can tell. */
  readonly rejected: number;
  /** All other failures, which this history judges by itself. */
  readonly failed: number;
}

/** A permanent redirect is given for any path, so it proves nothing. */
export const isSuccess = ({ status }: LoggedRequest): boolean => status < 400 && status !== 301 && status !== 308;
/** 501 and 505 say that the client has asked for something unknown. */
export const isServerError = ({ status }: LoggedRequest): boolean => status >= 500 && status !== 501 && status !== 505;

const isFailureOf = ({ isPoll }: Route, request: LoggedRequest): boolean =>
  isTimeout(request.status) ? !isPoll : isServerError(request);

function kindOf(request: LoggedRequest, route: Route | undefined): keyof RequestCounts | undefined {
  if (request.status < 400) return isSuccess(request) && !route?.isHealthCheck ? 'successes' : undefined;
  return route !== undefined && request.status < CLIENT_GAVE_UP ? 'rejected' : 'failed';
}

function hashOf(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash;
}

interface StandingFailure {
  readonly evidence: ClientsFailed;
  readonly routes: ReadonlySet<Route>;
  /** The share of failures on those routes. */
  readonly share: number;
}

export class RequestHistory {
  readonly #routes: Routes = new Routes();
  #outcomes: readonly Outcome[] = [];
  #servedAt: number | undefined;
  /** The past has ended with failures, for which an earlier agent may have paged. A few successes must not end that page. */
  #successesOwed = 0;
  #standing: StandingFailure | undefined;
  #deniedAt: number = Number.NEGATIVE_INFINITY;

  /** These requests are older than anything that is judged. They only tell which routes used to succeed. */
  learn(requests: readonly LoggedRequest[], log: string): void {
    for (const [index, request] of requests.entries()) {
      const route = isSuccess(request) ? this.#routes.noteSuccess(request, log, 0) : this.#noteFailure(request, log);
      const isRecent = index >= requests.length - PROVING_SUCCESSES;
      if (isRecent && route !== undefined && isFailureOf(route, request)) this.#successesOwed = PROVING_SUCCESSES;
    }
  }

  /** @param errors those that the service has logged in the same reading */
  add(requests: readonly DatedRequest[], errors: readonly ErrorBlock[] = []): RequestCounts {
    this.#noteDenials(errors, requests.at(-1)?.at);
    const counts = { successes: 0, rejected: 0, failed: 0 };
    const added: Outcome[] = [];
    for (const request of requests.toSorted((a, b) => a.at - b.at)) {
      const { at, log, status, weight } = request;
      const route = isSuccess(request) ? this.#routes.noteSuccess(request, log, at) : this.#noteFailure(request, log);
      const kind = kindOf(request, route);
      if (kind !== undefined) counts[kind] += weight;
      if (kind === 'successes') this.#servedAt = at;
      if (route === undefined || !(isSuccess(request) || isFailureOf(route, request) || this.#isDenied(request))) continue;
      if (this.#successesOwed > 0) this.#successesOwed = isSuccess(request) ? this.#successesOwed - 1 : PROVING_SUCCESSES;
      const client = hashOf(request.address + request.agent);
      added.push({ at, weight, client, route, failure: isSuccess(request) ? undefined : status });
    }
    const from = (added.at(-1)?.at ?? 0) - REMEMBERED_MS;
    if (added.length > 0) this.#outcomes = [...this.#outcomes.filter(({ at }) => at >= from), ...added].slice(-OUTCOMES_MAX);
    return counts;
  }

  /** Call it after each reading. Once it has found a failure, it says `serves` only when the same routes succeed again. */
  judge(now: number): ClientEvidence | undefined {
    if (this.#standing !== undefined || this.#outcomes.some(hasFailed)) this.#standing = this.#follow(now);
    if (this.#standing !== undefined) return this.#standing.evidence;
    const last = this.#outcomes.slice(-DOUBTFUL_FAILURES);
    const isDoubtful = this.#successesOwed > 0 || (last.length === DOUBTFUL_FAILURES && last.every(hasFailed));
    return this.#servedAt === undefined || isDoubtful ? undefined : { source: SOURCE, treatment: 'serves', at: this.#servedAt };
  }

  #noteDenials(errors: readonly ErrorBlock[], at: number | undefined): void {
    if (at !== undefined && errors.some(({ headline }) => DENIED.words.test(headline))) this.#deniedAt = at;
  }

  #isDenied({ status, at }: DatedRequest): boolean {
    return status === 403 && at - this.#deniedAt <= DENIED.withinMs;
  }

  #noteFailure(request: LoggedRequest, log: string): Route | undefined {
    const route = this.#routes.find(request, log);
    if (route !== undefined && request.status === CLIENT_GAVE_UP) countAbort(route);
    return route;
  }

  #follow(now: number): StandingFailure | undefined {
    // Where clients often give up, that counts only while the route answers nobody.
    const outcomes = this.#outcomes.filter(
      ({ failure, route, at }) => failure !== CLIENT_GAVE_UP || route.isUsuallyAnswered || at > route.succeededAt,
    );
    const known = this.#standing;
    const standing = failureIn(outcomes, now, known) ?? known;
    if (standing === undefined) return undefined;
    const own = outcomes.filter(({ route }) => standing.routes.has(route));
    const at = Math.max(standing.evidence.at, own.findLast(hasFailed)?.at ?? 0);
    const isAbandoned = (this.#servedAt ?? at) - at >= ABANDONED_MS;
    if (!isAbandoned && !hasRecovered(own, { share: standing.share, shareMin: SHARE.ofAll }))
      return { ...standing, evidence: { ...standing.evidence, at } };
    this.#successesOwed = 0;
    this.#outcomes = this.#outcomes.filter((each) => !hasFailed(each) || !standing.routes.has(each.route));
    if (known !== undefined && !isAbandoned) this.#servedAt = Math.max(this.#servedAt ?? 0, own.at(-1)!.at);
    return undefined;
  }
}

/** A route that fails as a whole counts even if it is a small part of the traffic, as the checkout of a shop is. */
function failureIn(outcomes: readonly Outcome[], now: number, known: StandingFailure | undefined): StandingFailure | undefined {
  const ofClients = outcomes.filter(({ route }) => !route.isHealthCheck);
  const ofRoutes = (): readonly FailureSpell[] =>
    [...Map.groupBy(outcomes, ({ route }) => route).values()].flatMap((own) => lastingSpell(own, SHARE.ofRoute, now) ?? []);
  const spell = lastingSpell(ofClients, SHARE.ofAll, now) ?? ofRoutes()[0];
  if (spell === undefined) return undefined;
  const failures = spell.outcomes.filter(hasFailed);
  const routes = new Set(failures.map(({ route }) => route));
  const beside = ofClients.filter(({ at }) => at >= spell.since && at <= failures.at(-1)!.at);
  const share = failedShareOf(beside);
  const status = commonest(failures.map(({ failure }) => failure!));
  const evidence: ClientsFailed = {
    source: SOURCE,
    treatment: share >= SHARE.down ? 'fails-all' : 'fails-some',
    reason: describe(status, share),
    ...(isTimeout(status) && { manner: 'wait' }),
    since: known?.evidence.since ?? spell.since,
    at: failures.at(-1)!.at,
  };
  const own = spell.outcomes.filter(({ route, at }) => routes.has(route) && at <= evidence.at);
  return { evidence, routes, share: failedShareOf(own) };
}

export const commonest = (statuses: readonly number[]): number =>
  [...Map.groupBy(statuses, (status) => status)].reduce((most, each) => (each[1].length > most[1].length ? each : most))[0];

/** It names no path, because nothing tells a secret in one from a word. */
function describe(status: number, share: number): Said {
  const outcome = status === CLIENT_GAVE_UP ? say('clients.given-up') : say('clients.status', { status });
  if (share >= SHARE.down) return say('clients.requests-fail', { outcome });
  if (share < SHARE.ofAll) return say('clients.path-fails', { outcome });
  return say('clients.some-requests-fail', { percent: 10 * Math.round(10 * share), outcome });
}
