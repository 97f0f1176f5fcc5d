// A program is compared with itself before a change, from measures that are written out.
import { expect, test } from 'vitest';
import { isOver, withSample, worstOf } from '../src/diagnose/causes/comparison.js';

const BASELINE = { spanMs: 60_000, probes: { p: { tookMs: 20, status: 200 } }, errors: { usual: 60 }, exits: 0, load: 0.2 };

interface Course {
  readonly tookMs?: (second: number) => number;
  readonly status?: number;
  /** How many errors it has logged in the five seconds until then. */
  readonly errors?: (second: number) => number;
  readonly key?: string;
  readonly exits?: readonly number[];
  readonly load?: number;
  readonly othersMs?: (second: number) => number;
  readonly baseline?: object;
}

/** Returns the comparison after each sample. They come every 5 s, and the change was at 0. */
function follow({ tookMs, status = 200, errors, key = 'new', exits = [], load = 0.2, othersMs, baseline }: Course, rounds = 12) {
  let comparison = { change: 2, baseline: { ...BASELINE, ...baseline }, endsAt: 600_000, findings: {} };
  const seconds = Array.from({ length: rounds }, (_, round) => 5 * (round + 1));
  return seconds.map((now) => {
    const [at, past] = [1000 * now, seconds.filter((each) => each <= now)];
    const answers = past.map((second) => ({ at: 1000 * second, tookMs: tookMs?.(second) ?? 20, status }));
    const readings = past.map((second) => ({ from: 1000 * second - 3000, at: 1000 * second, count: errors?.(second) ?? 0 }));
    const error = { key, name: 'KeyError', line: 'KeyError: amount', readings: readings.filter(({ count }) => count > 0) };
    return (comparison = withSample(comparison, {
      at,
      settledAt: 0,
      measures: { readyAt: 0, readAt: at, probes: { p: answers }, errors: [error], load },
      exits: exits.filter((second) => second <= now).map((second) => ({ at: 1000 * second, weight: 1 })),
      unchanged: () => (othersMs === undefined ? [] : [{ nowMs: othersMs(now), usualMs: 5 }]),
    }));
  });
}

const marks = (course: Course): string =>
  follow(course)
    .map(worstOf)
    .map((finding) => (finding === undefined ? '.' : finding.isLasting ? '!' : '?'))
    .join('');

const slow = () => 3000;

test.each<[string, Course, string]>([
  ['a probe that stays slow lasts after half a minute', { tookMs: slow }, '.?????!!!!!!'],
  ['one slow answer is nothing', { tookMs: (at) => (at === 5 ? 3000 : 20) }, '............'],
  ['one quick answer cures nothing', { tookMs: (at) => (at === 45 ? 20 : 3000) }, '.?????!!!!!!'],
  ['two quick answers end it', { tookMs: (at) => (at >= 45 ? 20 : 3000) }, '.?????!!!...'],
  ['a program that warms up never lasts', { tookMs: (at) => (at <= 25 ? 3000 : 30) }, '.????.......'],
  ['a probe that is many times as slow, but still quick, is no regression', { tookMs: () => 600 }, '............'],
  ['unchanged programs that slow down alike excuse it', { tookMs: () => 1100, othersMs: () => 400 }, '............'],
  ['a little delay of unchanged programs does not', { tookMs: slow, othersMs: () => 100 }, '.?????!!!!!!'],
  ['the time of a busy spell does not count', { tookMs: slow, othersMs: (at) => (at <= 40 ? 2000 : 5) }, '.........???'],
  ['a host that becomes busy cures nothing', { tookMs: slow, othersMs: (at) => (at > 40 ? 2000 : 5) }, '.?????!!!!!!'],
  [
    'a high load excuses as much',
    { tookMs: () => 1500, load: 8, baseline: { probes: { p: { tookMs: 100, status: 200 } } } },
    '............',
  ],
  ['a changed probe has no measure', { tookMs: slow, baseline: { probes: {} } }, '............'],
  ['a redirect in the place of a page is a regression', { status: 302 }, '.?????!!!!!!'],
  ['another status of the same class is none', { status: 204 }, '............'],
  ['an error that goes on lasts after half a minute', { errors: () => 10 }, '.?????!!!!!!'],
  ['errors of clients that reconnect are soon over', { errors: (at) => (at <= 10 ? 10 : 0) }, '.????.......'],
  ['two bursts of errors do not last', { errors: (at) => (at === 5 || at === 40 ? 10 : 0) }, '.......?????'],
  ['an error that was as frequent is none', { errors: () => 10, key: 'usual' }, '............'],
  ['an error that is five times as frequent is one', { errors: () => 30, key: 'usual' }, '.?????!!!!!!'],
  [
    'an error that is too rare for a short baseline is none',
    { errors: (at) => Number(at % 15 === 0), baseline: { spanMs: 12_000 } },
    '............',
  ],
  ['exits that go on last', { exits: [15, 30, 45] }, '.....???!!!!'],
  ['one exit is nothing', { exits: [15] }, '............'],
  ['exits in quick succession are one stumble', { exits: [2, 3, 5] }, '????????????'],
  ['as many exits as before are nothing', { exits: [15, 30, 45], baseline: { exits: 4 } }, '............'],
])('%s', (_name, course, expected) => expect(marks(course)).toBe(expected));

test.each<[Course, string]>([
  [{ tookMs: slow }, 'its probe takes 3 s, and took 20 ms before'],
  [{ errors: () => 30, key: 'usual' }, 'it has logged KeyError 360 times in 58 s, against 58 before'],
  [{ exits: [15, 30, 45] }, 'it has exited 3 times in 60 s, against 0 before'],
])('a finding has both figures: %#', (course, text) => expect(worstOf(follow(course).at(-1)!)?.summary.text).toBe(text));

test('a comparison ends after ten minutes, unless the program is still worse', () => {
  const isOverAfter = (course: Course): boolean => isOver(follow(course, 140).at(-1)!, 700_000);
  expect(isOverAfter({ tookMs: slow })).toBe(false);
  expect(isOverAfter({ errors: () => 10 })).toBe(false);
  expect(isOverAfter({ tookMs: (at) => (at < 650 ? 3000 : 20) })).toBe(true);
  expect(isOverAfter({ tookMs: (at) => (at > 620 ? 3000 : 20) })).toBe(true);
  expect(isOverAfter({ exits: [15, 30, 45] })).toBe(true);
});
