// Judges a program by the work that its log shows: errors that go on while its successes are missing, and output that has ceased.
// It has no clock and does no I/O.
import type { Millis } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import type { ClientEvidence, ClientsFailed } from '@reknit/model';
import type { Answers } from '../../detect/listeners/listener-look.js';
import { nameOfError } from '../causes/catalogue/deployment.js';
import { type ErrorBlock, isComplaint } from '../causes/log/error-blocks.js';
import { SERVER_ERROR, templateOf } from '../causes/log/lines.js';
import { type LostWork, lostWork, NO_CONNECTIONS_LEFT, pauseLimitOf, refusingSince } from './lasting-errors.js';
import type { RequestCounts } from './request-history.js';
import type { Silence } from './stalls.js';
import { Tally, type UsualOutput } from './tally.js';
import { FAILED_REQUEST, UnloggedSuccesses } from './unlogged-successes.js';
import { saysIdle, type WorkLine } from './work-lines.js';

/** The error that was seen longest ago gives way. */
const ERRORS_MAX = 32;
/** The errors that have not been seen before count together under this key, because a message may differ with each job. */
const UNSEEN = '';
/** Its waits are looked at after the first time, and count after the second. Both are at least this many of its usual pauses. */
const SILENCE = { lookMsMin: 9000, lookPauses: 2, waitMsMin: 19_000, waitPauses: 4 };
/** Heartbeats come more often than this. */
const WAKING_MS: Millis = 90_000;
/** Errors have stopped after this time without one. */
const QUIET_MS: Millis = 9000;
/** The work is back beside an error that goes on once it has this share of its former rate. */
const RETURNED_SHARE = 0.8;

/** A `worker` listens nowhere. What a `database` writes regularly is housekeeping, and no success of its clients. */
export type ProgramRole = 'server' | 'worker' | 'database';

/** What one reading of its logs has found. The counts are estimated where output was skipped. */
export interface WorkReading {
  readonly at: number;
  readonly lines: Readonly<Record<WorkLine, number>>;
  readonly requests: RequestCounts;
  readonly errors: readonly ErrorBlock[];
  readonly errorWeight: number;
}

interface CountedError {
  readonly tally: Tally;
  block: ErrorBlock;
}

interface ErrorFailure {
  readonly evidence: ClientsFailed;
  readonly errors: Tally;
  /** The successes that have fallen. A server that turns clients away needs none. */
  readonly lost?: { readonly successes: Tally; readonly usual: UsualOutput };
}

export class WorkHistory {
  readonly #lines: Readonly<Record<WorkLine | 'any', Tally>> = {
    done: new Tally(),
    plain: new Tally(),
    idle: new Tally(),
    busy: new Tally(),
    any: new Tally(),
  };
  readonly #requests: Readonly<Record<keyof RequestCounts, Tally>> = {
    successes: new Tally(),
    rejected: new Tally(),
    failed: new Tally(),
  };
  readonly #unlogged: UnloggedSuccesses = new UnloggedSuccesses();
  readonly #errors: Map<string, CountedError> = new Map();
  readonly #refusals: Tally = new Tally();
  #readAt = 0;
  #failure: ErrorFailure | undefined;
  #recoveredAt: number | undefined;

  /** When it last wrote a message after a long silence, as it does at the start of a job. */
  get wokeAt(): number {
    const { readings } = this.#lines.any;
    return (
      readings.findLast(({ at }, index) => at - (readings[index - 1]?.at ?? at) >= WAKING_MS)?.at ?? Number.NEGATIVE_INFINITY
    );
  }

  add({ at, lines, requests, errors, errorWeight }: WorkReading): void {
    this.#readAt = at;
    for (const [kind, count] of Object.entries(lines)) {
      this.#lines[kind as WorkLine].add(count, at);
      this.#lines.any.add(count, at);
    }
    for (const [kind, count] of Object.entries(requests)) this.#requests[kind as keyof RequestCounts].add(count, at);
    const reported = errorWeight * errors.filter((block) => FAILED_REQUEST.test(block.lines[0] ?? '')).length;
    this.#unlogged.addFailures(Math.max(reported, requests.failed));
    for (const block of errors) {
      if (block.lines.some((line) => NO_CONNECTIONS_LEFT.test(line))) this.#refusals.add(errorWeight, at);
      // The access log is judged by its routes.
      if (!isComplaint(block) || block.headline.startsWith(SERVER_ERROR) || saysIdle(block.headline)) continue;
      const key = templateOf(block.headline);
      if (!this.#errors.has(key)) this.#count(UNSEEN, block, errorWeight);
      this.#count(key, block, errorWeight);
    }
  }

  addAnswers(answers: Answers, at: number): void {
    this.#unlogged.addAnswers(answers, at);
  }

  /** Call it after each reading. Its reason quotes an error, which is not redacted yet. */
  judgeErrors(role: ProgramRole): ClientEvidence | undefined {
    this.#failure = this.#failure === undefined ? (this.#refusing(role) ?? this.#losingWork(role)) : this.#follow(this.#failure);
    if (this.#failure !== undefined) return this.#failure.evidence;
    return this.#recoveredAt === undefined ? undefined : { source: 'errors', treatment: 'serves', at: this.#recoveredAt };
  }

  /** Returns when it last reported finished work, if it does so regularly. */
  get finishedAt(): number | undefined {
    return this.#lines.done.usualBefore(this.#readAt + 1)?.lastAt;
  }

  /** Returns since when its regular output has ceased, unless it has said since that it has nothing to do. */
  silence(now: number): (Silence & { hasEnded(): boolean }) | undefined {
    const { done, plain, idle, any } = this.#lines;
    if (now - this.#requests.successes.lastAt < SILENCE.waitMsMin) return undefined;
    for (const tally of [any, done.usualBefore(now + 1) === undefined ? plain : done]) {
      const { lastAt = now, pauseMs = 0 } = tally.usualBefore(now + 1) ?? {};
      if (now - lastAt < Math.max(SILENCE.lookMsMin, SILENCE.lookPauses * pauseMs) || idle.lastAt > lastAt) continue;
      const waitMsMin = Math.max(SILENCE.waitMsMin, SILENCE.waitPauses * pauseMs);
      return { since: lastAt, waitMsMin, hasEnded: () => Math.max(tally.lastAt, idle.lastAt) > lastAt };
    }
    return undefined;
  }

  #count(key: string, block: ErrorBlock, weight: number): void {
    const counted = this.#errors.get(key) ?? { tally: new Tally(), block };
    counted.block = block;
    counted.tally.add(weight, this.#readAt);
    this.#errors.delete(key);
    this.#errors.set(key, counted);
    if (this.#errors.size > ERRORS_MAX) this.#errors.delete(this.#errors.keys().next().value!);
  }

  #evidence(reason: Said, since: number): ClientsFailed {
    return { source: 'errors', treatment: 'fails-some', reason, since, at: this.#readAt };
  }

  /** A worker has no clients to turn away, so the same words in its log are an error like any other. */
  #refusing(role: ProgramRole): ErrorFailure | undefined {
    const since = role !== 'worker' && this.#refusals.lastAt === this.#readAt ? refusingSince(this.#refusals) : undefined;
    return since === undefined ? undefined : { evidence: this.#evidence(say('clients.refused'), since), errors: this.#refusals };
  }

  #losingWork(role: ProgramRole): ErrorFailure | undefined {
    const current = [...this.#errors.values()].filter(({ tally }) => tally.lastAt === this.#readAt);
    if (current.length === 0 || role === 'database') return undefined;
    const { done, plain } = this.#lines;
    const served = this.#requests.successes;
    const logged = [served, done, plain].find((tally) => tally.usualBefore(this.#readAt) !== undefined);
    // A message with a stack trace says most.
    current.sort((a, b) => Number(b.block.severity === 'trace') - Number(a.block.severity === 'trace'));
    for (const successes of logged === served ? [served] : [logged ?? [], this.#unlogged.tally].flat())
      for (const { tally, block } of current) {
        const found = lostWork(tally, successes, role === 'worker' && successes === done ? 'later-too' : 'together');
        if (found === undefined || !this.#provesFailure(successes, found)) continue;
        const { since, usual, hasCeased } = found;
        const reason = say(hasCeased ? 'clients.errors-only' : 'clients.errors-mostly', { error: nameOfError(block) });
        return { evidence: this.#evidence(reason, since), errors: tally, lost: { successes, usual } };
      }
    return undefined;
  }

  #provesFailure(successes: Tally, { since, usual }: LostWork): boolean {
    const now = this.#readAt;
    if (successes === this.#unlogged.tally) return this.#unlogged.haveFailed(usual.perMs, since, now);
    // Otherwise the errors belong to requests that the access log has, and it knows whether those are a scanner's.
    return this.#requests.failed.between(since, now) <= this.#requests.rejected.between(since, now);
  }

  #follow(failure: ErrorFailure): ErrorFailure | undefined {
    const { evidence, errors, lost } = failure;
    const now = this.#readAt;
    const successes = lost === undefined ? [this.#requests.successes, this.#lines.done] : [lost.successes];
    const isQuiet = now - errors.lastAt >= Math.max(QUIET_MS, 2 * (lost?.usual.pauseMs ?? 0));
    const isServedSince = isQuiet && successes.some(({ lastAt }) => lastAt > errors.lastAt);
    const spanMs = lost === undefined ? 0 : 2 * pauseLimitOf(lost.usual);
    const isBack = lost !== undefined && lost.successes.between(now - spanMs, now) > RETURNED_SHARE * lost.usual.perMs * spanMs;
    if (isServedSince || (isBack && now - evidence.since >= spanMs)) {
      this.#recoveredAt = now;
      for (const each of [errors, this.#refusals]) each.clear();
      return undefined;
    }
    return { ...failure, evidence: { ...evidence, at: Math.max(evidence.at, errors.lastAt) } };
  }
}
