// Reads `every`, `timeout`, `failures` and `slow` of a probe in `detect:`.
import { type Millis, parseLenientDuration } from '@reknit/base';
import type { ProbeTiming } from '@reknit/recovery';
import type { ProbeKind } from './probes.js';
import { parseShare } from './units.js';
import type { Field, Fields } from './yaml-reader.js';

export const EVERY_MS: Millis = 1000;
/** A busy program answers within seconds. An exit or a stop is told by the kernel, and does not wait for this. */
export const TIMEOUT_MS: Millis = 5000;
const SLOW_MS: Millis = 500;
/** A process is started for each question. */
const COMMAND_EVERY_MS: Millis = 10_000;
const COMMAND_SLOW_MS: Millis = 2000;

/**
 * The default is eight of ten. Probed once a second, a program that fails one answer in ten at random reaches that about
 * once a month.
 */
const SHARE = 0.8;
const WINDOW_ANSWERS = 10;
/** A probe that is asked seldom must not take minutes to fail. */
const WINDOW_DEFAULT_MS_MAX: Millis = 30_000;
/** Every answer within the window is kept. */
const WINDOW_MS_MAX: Millis = 600_000;
const FAILURES_MIN = 3;

export function readProbeTiming(kind: ProbeKind, fields: Fields): ProbeTiming {
  const everyMs = fields.get('every').duration({ minMs: 50 }) ?? (kind === 'command' ? COMMAND_EVERY_MS : EVERY_MS);
  const timeoutMs = fields.get('timeout').duration({ minMs: 10 }) ?? TIMEOUT_MS;
  const slowMs = fields.get('slow').duration({ minMs: 10 }) ?? (kind === 'command' ? COMMAND_SLOW_MS : SLOW_MS);
  const window = { share: SHARE, overMs: Math.min(WINDOW_ANSWERS * everyMs, WINDOW_DEFAULT_MS_MAX) };
  return { everyMs, timeoutMs, slowMs, ...(readFailures(fields.get('failures')) ?? { failures: FAILURES_MIN, window }) };
}

function readFailures(field: Field): Pick<ProbeTiming, 'failures' | 'window'> | undefined {
  if (field.source?.includes('%') !== true) {
    const failures = field.whole(1, 100);
    return failures === undefined ? undefined : { failures };
  }
  const [amount = '', time = '', ...rest] = field.source.split(' over ');
  const share = parseShare(amount.trim()) ?? 0;
  const overMs = parseLenientDuration(time.trim()) ?? 0;
  if (share > 0 && share <= 1 && overMs > 0 && overMs <= WINDOW_MS_MAX && rest.length === 0)
    return { failures: FAILURES_MIN, window: { share, overMs } };
  return field.wrong('a share of a time up to 10m, such as 50% over 30s, or a number of bad answers in a row');
}
