// Says what the end of an access log proves without a watch. The log itself often holds the healthy past. Pure.
import type { Millis } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import type { ClientEvidence } from '@reknit/model';
import { describeSpan } from '../causes/cause-entry.js';
import { CLIENT_GAVE_UP } from './failure-spell.js';
import { commonest, type DatedRequest, isServerError, RequestHistory } from './request-history.js';

/** Older requests tell nothing about the present. */
const PRESENT_MS: Millis = 5 * 60_000;
/** The fact is about this many requests at most. */
const TOLD_MAX = 100;

export interface RequestsLook {
  readonly evidence?: ClientEvidence | undefined;
  /** Requests have failed lately, but that proves no outage: there were few, or their paths were never seen to succeed. */
  readonly fact?: Said | undefined;
}

export function lookAtRequests(requests: readonly DatedRequest[], now: number): RequestsLook {
  const history = new RequestHistory();
  const ordered = requests.toSorted((a, b) => a.at - b.at);
  const present = ordered.filter(({ at }) => now - at <= PRESENT_MS);
  for (const [log, past] of Map.groupBy(ordered.slice(0, ordered.length - present.length), (each) => each.log))
    history.learn(past, log);
  history.add(present);
  const evidence = history.judge(now);
  if (evidence !== undefined && evidence.treatment !== 'serves') return { evidence };
  const last = present.slice(-TOLD_MAX);
  const failures = last.filter((each) => isServerError(each) || each.status === CLIENT_GAVE_UP);
  if (failures.length === 0) return { evidence };
  const figures = { count: failures.length, total: last.length, age: describeSpan(Math.max(1000, now - failures.at(-1)!.at)) };
  const fact = say('clients.failed-lately', { ...figures, status: commonest(failures.map(({ status }) => status)) });
  // Without a healthy past, the failures since the last success may be an outage.
  return { evidence: failures.at(-1) === last.at(-1) ? undefined : evidence, fact };
}
