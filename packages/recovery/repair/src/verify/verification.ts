// Verifies a repair: identity, canary, zero lag, redundancy, equal hashes, a soak without recurrence, and the identity
// once more. Each check is repeated until it passes or the overall time limit is reached. The code that did the repair
// has no say.
//
// It does not watch for the subject's exit. The caller cancels it then, because the kernel's notice comes sooner.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { checksOf } from '@reknit/diagnosis';
import type { Answer, Check, Verdict } from '@reknit/model';
import { type Clock, sleep } from '@reknit/runtime';
import {
  type CheckContext,
  checkCanary,
  checkHashes,
  checkIdentity,
  checkLag,
  checkMetrics,
  checkOwn,
  checkProbe,
  checkRedundancy,
  good,
  type LagTargets,
} from './checks.js';

export interface VerificationOptions {
  /** The default is 3 s. A longer soak catches slower recurrences and delays `resolved`. */
  readonly soakMs: Millis;
  /**
   * The limit for all checks together, after which a human is paged. The default is 120 s, as other members may need that
   * long.
   */
  readonly timeoutMs: Millis;
  /** The pause between two tries of one check. The default is 50 ms. */
  readonly retryMs: Millis;
}

export const VERIFICATION_DEFAULTS: VerificationOptions = { soakMs: 3000, timeoutMs: 120_000, retryMs: 50 };

export type VerificationOutcome =
  | { readonly kind: 'verified' }
  | { readonly kind: 'failed'; readonly check: Check; readonly reason: string }
  | { readonly kind: 'cancelled' };

export interface VerificationWatcher {
  readonly cancelled: () => boolean;
  /** Called for a check's first answer, for each answer that differs from the one before, and for its last. */
  readonly onReading: (check: Check, answer: Answer) => void;
  /** Called when these subjects are proven to hold another state than the majority. */
  readonly onErrant?: (subjects: readonly string[], detail: string) => void;
}

/** Hashes may differ once if a member was caught in the middle of a batch. Three times is divergence. */
const WRONG_MAX = 3;

export async function verify(
  clock: Clock,
  { checks, context, options }: VerificationRequest,
  watcher: VerificationWatcher,
): Promise<VerificationOutcome> {
  const deadline = clock.now() + options.timeoutMs;
  const questions = questionsOf(clock, context, options);
  for (const check of checks) {
    const outcome = await repeat(
      clock,
      { check, ask: questions[check], subject: context.subject, deadline, retryMs: options.retryMs },
      watcher,
    );
    if (outcome !== undefined) return outcome;
  }
  return { kind: 'verified' };
}

export interface VerificationRequest {
  /** The checks run in this order, and one may appear more than once. */
  readonly checks: readonly Check[];
  readonly context: CheckContext;
  readonly options: VerificationOptions;
}

type Question = () => Promise<Answer>;

function questionsOf(clock: Clock, context: CheckContext, { soakMs }: VerificationOptions): Readonly<Record<Check, Question>> {
  const lagTargets: LagTargets = new Map();
  const redundancyTargets: LagTargets = new Map();
  return {
    identity: () => checkIdentity(context),
    canary: () => checkCanary(context),
    lag: () => checkLag(context, lagTargets),
    redundancy: () => checkRedundancy(context, redundancyTargets),
    hash: () => checkHashes(context),
    probe: () => checkProbe(context),
    own: () => checkOwn(context),
    metrics: () => checkMetrics(context),
    soak: () => soak(clock, soakMs),
  };
}

interface Repetition {
  readonly check: Check;
  readonly ask: Question;
  readonly subject: string;
  readonly deadline: number;
  readonly retryMs: Millis;
}

/** Returns undefined once the check passes. */
async function repeat(
  clock: Clock,
  { check, ask, subject, deadline, retryMs }: Repetition,
  watcher: VerificationWatcher,
): Promise<VerificationOutcome | undefined> {
  const since = clock.now();
  let last = '';
  let wrong = 0;
  for (;;) {
    if (watcher.cancelled()) return { kind: 'cancelled' };
    const answer = await ask().catch(asWaiting);
    if (watcher.cancelled()) return { kind: 'cancelled' };
    if (answer.detail !== last) watcher.onReading(check, answer);
    last = answer.detail;
    if (answer.kind === 'good') return undefined;
    if (answer.kind === 'wrong') wrong++;
    if (answer.kind === 'wrong' && wrong >= WRONG_MAX)
      return isAnothers(answer, subject, watcher) ? undefined : { kind: 'failed', check, reason: answer.detail };
    if (clock.now() >= deadline) return { kind: 'failed', check, reason: `timed out: ${answer.detail}` };
    await sleep(clock, pauseAfter(check, clock.now() - since, retryMs));
  }
}

/** A program's own verification may be costly, so it is repeated less and less often, down to this interval. */
const OWN_RETRY_MS_MAX: Millis = 2000;

const pauseAfter = (check: Check, failingMs: Millis, retryMs: Millis): Millis =>
  check === 'own' ? Math.max(retryMs, Math.min(OWN_RETRY_MS_MAX, Math.round(failingMs / 4))) : retryMs;

/** If another member differs and the subject agrees with the majority, that member is reported and the subject passes. */
function isAnothers(
  { errant = [], detail }: Extract<Answer, { kind: 'wrong' }>,
  subject: string,
  { onErrant }: VerificationWatcher,
): boolean {
  if (errant.length > 0) onErrant?.(errant, detail);
  return errant.length > 0 && !errant.includes(subject);
}

const asWaiting = (error: unknown): Answer => ({ kind: 'wait', detail: error instanceof Error ? error.message : String(error) });

async function soak(clock: Clock, soakMs: Millis): Promise<Answer> {
  await sleep(clock, soakMs);
  return good(say('check.soak', { ms: soakMs }));
}

// Selects the checks that a repair has to pass: those of the verdict's class that the driver finds sensible for the
// subject, and those that the subject declares itself.

/** Declared checks run in this order, before the soak and the last identity check. */
const DECLARED: readonly Check[] = ['probe', 'own'];
/** These run after the soak, because a metric needs a while to settle and an error a while to recur. */
const SETTLED: readonly Check[] = ['metrics'];

/** @param sensible undefined means all checks */
export function checksFor(verdict: Verdict | undefined, sensible: ReadonlySet<Check> | undefined): readonly Check[] {
  const makesSense = (check: Check): boolean => sensible === undefined || sensible.has(check);
  const ofClass = checksOf(verdict).filter(makesSense);
  const missing = (checks: readonly Check[]): readonly Check[] =>
    checks.filter((check) => sensible?.has(check) === true && !ofClass.includes(check));
  const soak = ofClass.indexOf('soak');
  if (soak < 0) return [...ofClass, ...missing(DECLARED), ...missing(SETTLED)];
  return [...ofClass.slice(0, soak), ...missing(DECLARED), 'soak', ...missing(SETTLED), ...ofClass.slice(soak + 1)];
}
