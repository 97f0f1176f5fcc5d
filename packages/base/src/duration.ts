// Durations in Go's notation: `10m`, `1m30s`, `500ms`. A number without a unit is refused because it is ambiguous.
import type { Millis } from './brand.js';

const MS_PER_UNIT: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1, us: 1e-3, µs: 1e-3, ns: 1e-6 };
const PART = /(\d+(?:\.\d*)?|\.\d+)(h|ms|m|s|us|µs|ns)/g;
/** This is enough for all units with twenty digits each. */
const CHARACTERS_MAX = 200;

/** Returns undefined if the text is not a duration or is longer than 200 characters. */
export function parseDuration(text: string): Millis | undefined {
  if (text === '0') return 0;
  if (text.length > CHARACTERS_MAX) return undefined;
  const parts = [...text.matchAll(PART)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return undefined;
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * MS_PER_UNIT[unit!]!, 0);
}

/** Uses the largest unit that gives a whole number. */
export function formatDuration(milliseconds: Millis): string {
  const unit = ['h', 'm', 's'].find((each) => milliseconds % MS_PER_UNIT[each]! === 0) ?? 'ms';
  return `${milliseconds / MS_PER_UNIT[unit]!}${unit}`;
}

const UNIT_SPELLINGS: readonly (readonly [spelling: RegExp, ms: Millis])[] = [
  [/^(?:ms|msecs?|milliseconds?)$/i, 1],
  [/^(?:s|secs?|seconds?)$/i, 1000],
  [/^(?:mins?|minutes?)$/i, 60_000],
  [/^(?:h|hrs?|hours?)$/i, 3_600_000],
  [/^(?:d|days?)$/i, 86_400_000],
];
const SPACED_PART = /\s*(\d+(?:\.\d*)?|\.\d+)\s*([A-Za-zµ]+)\s*/gy;

/** Like `parseDuration`, and also `30 s`, `5min` or `1 hour 30 minutes`. A capital `M` is refused, because it may mean months. */
export function parseLenientDuration(text: string): Millis | undefined {
  if (text === '0') return 0;
  if (text.length > CHARACTERS_MAX) return undefined;
  const parts = [...text.matchAll(SPACED_PART)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return undefined;
  let sum = 0;
  for (const [, amount, unit = ''] of parts) {
    const factor = parseDuration(`1${unit}`) ?? UNIT_SPELLINGS.find(([spelling]) => spelling.test(unit))?.[1];
    if (factor === undefined) return undefined;
    sum += Number(amount) * factor;
  }
  return sum;
}
