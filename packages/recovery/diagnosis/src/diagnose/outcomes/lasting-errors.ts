// Decides whether an error costs a program its work. An error alone does not show that, because healthy programs log errors too,
// and neither does a lack of successes, because clients come and go. The two together do. Pure.
import type { Millis } from '@reknit/base';
import type { Reading, Tally, UsualOutput } from './tally.js';

/** The restart of a callee causes errors for a shorter time. A line may be read up to 5 s after it was written. */
const LASTING = { ms: 19_000, readings: 3, count: 4 };
/** An error goes on while its pauses are no longer than this, or than a few of the pauses between successes. */
const PAUSE = { msMin: 15_000, ofSuccesses: 4 };
/** An error is new if it was this many times as rare in the time before. */
const NEW = { factor: 10, beforeMsMin: 30_000 };
/** Successes have fallen if at most this share is left. */
const FALLEN_SHARE = 0.6;
/** Where some successes are left, errors must make up for this share of the missing ones. */
const REPLACED_SHARE = 0.25;
const EXPECTED_MIN = 3.5;
/** The onset is looked for among this many readings. */
const ONSETS_MAX = 24;
const REFUSALS = { readings: 4, pauseMsMax: 30_000 };

/** A server says with these words that it turns clients away. nginx only warns if it can still close an idle connection. */
export const NO_CONNECTIONS_LEFT: RegExp =
  /worker_connections are not enough(?!, reusing)|\baccept4?\b.{0,60}too many open files|too many (?:clients|connections)(?! from)|connection slots are reserved|max number of clients|max_client_conn/i;

export interface LostWork {
  readonly since: number;
  readonly usual: UsualOutput;
  readonly hasCeased: boolean;
}

export const pauseLimitOf = ({ pauseMs }: UsualOutput): Millis => Math.max(PAUSE.msMin, PAUSE.ofSuccesses * pauseMs);

const longestPauseOf = (readings: readonly Reading[]): Millis =>
  Math.max(...readings.slice(1).map(({ at }, index) => at - readings[index]!.at));
const hasLasted = (readings: readonly Reading[]): boolean =>
  readings.length >= LASTING.readings && readings.at(-1)!.at - readings[0]!.at >= LASTING.ms;

/** An error beside which the work went on at first is harmless, whatever becomes of the work later. */
function hasWorkGoneOn(successes: Tally, usual: UsualOutput, { since, now }: { since: number; now: number }): boolean {
  const spanMs = Math.min(now - since, pauseLimitOf(usual));
  const shareUntil = (end: number): number => successes.between(end - spanMs, end) / (usual.perMs * spanMs);
  return shareUntil(since + spanMs) > Math.min(FALLEN_SHARE, shareUntil(now) + FALLEN_SHARE / 2);
}

/**
 * Finds the moment since which this error goes on while the successes have ceased or fallen.
 * @param onset with `together` the successes must have gone on until the error began. A server without clients has no
 * successes, and any scanner can make it log errors then.
 */
export function lostWork(errors: Tally, successes: Tally, onset: 'together' | 'later-too'): LostWork | undefined {
  const readings = errors.readings.slice(-ONSETS_MAX);
  const now = errors.lastAt;
  for (const [index, { at: since }] of readings.entries()) {
    const spell = readings.slice(index);
    if (!hasLasted(spell)) return undefined;
    const usual = successes.usualBefore(since);
    if (usual === undefined) continue;
    const [limitMs, spanMs] = [pauseLimitOf(usual), now - since];
    if (longestPauseOf(spell) > limitMs || (onset === 'together' && since - usual.lastAt > limitMs)) continue;
    const [count, left, expected] = [errors.between(since, now), successes.between(since, now), usual.perMs * spanMs];
    const beforeMs = Math.max(NEW.beforeMsMin, 2 * limitMs);
    const countBefore = errors.between(since - beforeMs, since) - spell[0]!.count;
    if (count + spell[0]!.count < LASTING.count || count / spanMs < (NEW.factor * countBefore) / beforeMs) continue;
    if (expected < EXPECTED_MIN || left > FALLEN_SHARE * expected) continue;
    if (hasWorkGoneOn(successes, usual, { since, now })) continue;
    if (left > 0 && count < REPLACED_SHARE * (expected - left)) continue;
    return { since, usual, hasCeased: left === 0 };
  }
  return undefined;
}

/** Returns since when it has been turning clients away. That needs no past, because each such line is a client that has failed. */
export function refusingSince({ readings }: Tally): number | undefined {
  const start = readings.findLastIndex(({ at }, index) => index === 0 || at - readings[index - 1]!.at > REFUSALS.pauseMsMax);
  const spell = readings.slice(start);
  return spell.length >= REFUSALS.readings && hasLasted(spell) ? spell[0]!.at : undefined;
}
