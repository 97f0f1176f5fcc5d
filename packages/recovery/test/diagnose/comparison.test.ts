// A program is compared with itself before a restart, from samples that are written out.
import { expect, test } from 'vitest';
import { Comparison } from '../../src/diagnose/causes/comparison.js';

/** Returns what is found every 5 s during a minute. The restart was at 0. */
function follow(sampleAt: (seconds: number) => object): string {
  const comparison = new Comparison({ until: 0, probe: { tookMs: 20, status: 200 } });
  const found = Array.from({ length: 12 }, (_, round) => {
    const sample = { at: 5000 * (round + 1), readyAt: 1000, probe: { tookMs: 20, status: 200 }, errors: [], isHostSlow: false };
    comparison.add({ ...sample, ...sampleAt(sample.at / 1000) });
    const { regression } = comparison;
    return regression === undefined ? '.' : regression.isLasting ? '!' : '?';
  });
  return found.join('');
}

const probe = (tookMs: number, status = 200) => ({ probe: { tookMs, status } });
/** Two errors a second, from the second 2 until this one. */
const errorsUntil = (last: number, severity = 'trace') => ({
  errors: [{ severity, count: 2 * (last - 2), firstAt: 2000, lastAt: 1000 * last }],
});

test.each<[string, (seconds: number) => object, string]>([
  ['a probe that stays slow lasts after half a minute', () => probe(3000), '??????!!!!!!'],
  ['a program that warms up never lasts', (at) => probe(at <= 25 ? 3000 : 30), '?????.......'],
  ['a probe that is many times as slow, but still quick, is no regression', () => probe(600), '............'],
  ['a busy host excuses a slow probe', () => ({ ...probe(3000), isHostSlow: true }), '............'],
  ['a host that becomes busy cures nothing', (at) => ({ ...probe(3000), isHostSlow: at > 20 }), '??????!!!!!!'],
  ['a redirect in the place of a page is a regression', () => probe(20, 302), '??????!!!!!!'],
  ['another status of the same class is none', () => probe(20, 204), '............'],
  ['an error that goes on lasts after half a minute', (at) => errorsUntil(at), '??????!!!!!!'],
  ['errors of clients that reconnect are soon over', (at) => errorsUntil(Math.min(at, 8)), '??..........'],
  ['a new line that is no error does not count', (at) => errorsUntil(at, 'remark'), '............'],
])('%s', (_name, sampleAt, expected) => expect(follow(sampleAt)).toBe(expected));

test('a comparison ends after ten minutes, unless the program is still worse', () => {
  const comparison = new Comparison({ until: 0, probe: { tookMs: 20 } });
  const sample = { at: 590_000, readyAt: 0, errors: [], isHostSlow: false };
  comparison.add({ ...sample, ...probe(3000) });
  expect(comparison.isOver(700_000)).toBe(false);
  comparison.add({ ...sample, ...probe(20) });
  expect([comparison.isOver(595_000), comparison.isOver(700_000)]).toEqual([false, true]);
});
