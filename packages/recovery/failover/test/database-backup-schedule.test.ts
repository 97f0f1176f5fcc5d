import { expect, test } from 'vitest';
import { keptSince, objectionToTimes } from '../src/backup/schedule.js';

const DAY_MS = 86_400_000;
const SETTINGS = { to: '/mnt/db', everyMs: DAY_MS, keepMs: 5 * DAY_MS, verifyEveryMs: DAY_MS };
const DAILY = [1, 2, 3, 4, 5, 6, 7, 8, 9];

const surveyOf = (days: readonly number[]) => ({
  ranges: [],
  backups: days.map((day) => ({ id: `day-${day}`, kind: 'full' as const, time: day * DAY_MS, bytes: 1 })),
});

test.each([
  ['with daily backups', DAILY, 9.5, 4.5],
  ['after the clock has jumped a year', DAILY, 374, 6],
  ['after a backup under that clock', [...DAILY, 374], 374, 6],
  ['after the clock was set back', [...DAILY, 374], 10, 5],
])('five days of backups are kept %s', (_, days, today, oldest) => {
  expect(keptSince({ survey: surveyOf(days), settings: SETTINGS, wall: today * DAY_MS })).toBe(oldest * DAY_MS);
});

test('a backup from the future is named', () => {
  expect(objectionToTimes(surveyOf(DAILY), 9 * DAY_MS - 1000)).toBeUndefined();
  expect(objectionToTimes(surveyOf([...DAILY, 374]), 10 * DAY_MS)?.message).toMatch(/day-374 .* correct the clock/);
});
