import { expect, onTestFinished, test, vi } from 'vitest';
import { moment } from '../src/flag-values.js';
import { exactMoment, exactText } from '../src/moment.js';

const NOW = Date.UTC(2030, 5, 1);
const parse = moment('--to', () => NOW);

test.each([
  ['2030-01-31T14:05:00Z', Date.UTC(2030, 0, 31, 14, 5)],
  ['2030-01-31T14:05:00.250+02:00', Date.UTC(2030, 0, 31, 12, 5, 0, 250)],
  ['2030-01-31 14:05', new Date(2030, 0, 31, 14, 5).getTime()],
  [' 2030-01-31 14:05:00.149483+01', Date.UTC(2030, 0, 31, 13, 5, 0, 149)],
  ['2030-01-31 14:05:00.885 UTC', Date.UTC(2030, 0, 31, 14, 5, 0, 885)],
  ['2030-01-31 14:05:00 -0330', Date.UTC(2030, 0, 31, 17, 35)],
  ['2030-01-31 14:05:00.885 CET', Date.UTC(2030, 0, 31, 13, 5, 0, 885)],
  ['2029-10-28 02:30:00 CEST', Date.UTC(2029, 9, 28, 0, 30)],
  ['2030-01-31 14:05:00 NST', Date.UTC(2030, 0, 31, 17, 35)],
  ['2030-01-31 14:05:00 ChST', Date.UTC(2030, 0, 31, 4, 5)],
  ['2030-01-31 14:05:00.885 +04', Date.UTC(2030, 0, 31, 10, 5, 0, 885)],
  ['10m', NOW - 600_000],
  ['2 days ago', NOW - 172_800_000],
])('%s is a moment', (text, time) => {
  expect(parse(text)).toBe(time);
});

test.each(['', '0', '1234', '14:05', '2030-01-31', '2030-02-30 10:00', '2030-01-31 25:00', '2031-01-01T00:00Z', 'yesterday'])(
  '"%s" is refused',
  (text) => {
    expect(() => parse(text)).toThrow(/use a past time/);
  },
);

test.each([
  ['2030-01-31 14:05 CST', /several time zones.*14:05-06" or .*14:05-05" or .*14:05\+08"/s],
  ['2030-01-31 14:05:00.5 IST', /"2030-01-31 14:05:00.5\+05:30"/],
  ['2030-01-31 14:05 XYZ', /no known time zone.*give the offset/s],
  ['2029-10-28 02:30', /twice.*"2029-10-28 02:30\+02:00" or "2029-10-28 02:30\+01:00"/s],
  ['2030-03-31 02:30', /skipped.*give the offset/s],
])('in Berlin, %s needs an offset', (text, question) => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(() => parse(text)).toThrow(question);
  expect(parse('2029-10-28 03:00')).toBe(Date.UTC(2029, 9, 28, 2));
});

test.each(['149', '149001', '999999'])('the fraction .%s survives the approval of a plan', (fraction) => {
  expect(exactText(exactMoment('--to', `2030-01-31 14:05:00.${fraction}+01`, NOW))).toBe(`2030-01-31T13:05:00.${fraction}Z`);
});
