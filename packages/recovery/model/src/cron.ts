// Turns a cron expression and a time zone into due times. It reads no clock.
//
// A job that runs in every hour follows real time through a change of summer time. Any other job has times of the day, and each of
// those is due once: at its first occurrence if the clock shows it twice, and at the end of the gap if the clock skips it. Croner
// would double or skip `0 */2 * * *`, so it counts those jobs in local time, and this file places the result.
import { attempt, isoTime, messageOf } from '@reknit/base';
import { Cron, CronPattern } from 'croner';
import type { NextDue, Schedule } from './schedule.js';

const DAY_MS = 86_400_000;
/** The first of January 2024. */
const SOME_LEAP_YEAR = 1_704_067_200_000;
/** `0/5` is what many schedulers write for a step. */
const SYNTAX = { mode: '5-or-6-parts', sloppyRanges: true } as const;
const NICKNAMES = ['@hourly', '@daily', '@midnight', '@weekly', '@monthly', '@yearly', '@annually'];
const LONG_NAME =
  /\b(?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|tues|thurs?|january|february|march|april|june|july|august|sept(?:ember)?|october|november|december)\b/gi;

const patternOf = (cron: string): string => cron.toLowerCase().replace(LONG_NAME, (name) => name.slice(0, 3));

/** @throws if the expression or the zone is wrong */
export function dueTimesOf({ cron, timeZone }: Pick<Schedule, 'cron' | 'timeZone'>): NextDue {
  const pattern = patternOf(cron);
  const counting = (zone: { timezone: string } | { utcOffset: 0 }): NextDue => {
    const times = new Cron(pattern, { ...SYNTAX, ...zone });
    return (after) => times.nextRun(isoTime(Math.max(0, after)))?.getTime() ?? Number.POSITIVE_INFINITY;
  };
  if (timeZone === 'UTC') return counting({ utcOffset: 0 });
  if (new CronPattern(pattern, undefined, SYNTAX).hour.every(Boolean)) return counting({ timezone: timeZone });
  const [nextLocal, offsetAt] = [counting({ utcOffset: 0 }), offsetsOf(timeZone)];
  return (after) => {
    for (let local = nextLocal(after + offsetAt(after)); Number.isFinite(local); local = nextLocal(local)) {
      const due = firstMomentOf(local, offsetAt);
      if (due > after) return due;
    }
    return Number.POSITIVE_INFINITY;
  };
}

/** Returns the first moment at which the zone's clock shows this time or a later one. */
function firstMomentOf(local: number, offsetAt: (at: number) => number): number {
  const offsets = [offsetAt(local - DAY_MS), offsetAt(local + DAY_MS)];
  let [early, late] = [local - Math.max(...offsets), local - Math.min(...offsets)];
  const hasCome = (at: number): boolean => at + offsetAt(at) >= local;
  if (hasCome(early)) return early;
  while (late - early > 1000) {
    const middle = early + Math.floor((late - early) / 2000) * 1000;
    if (hasCome(middle)) late = middle;
    else early = middle;
  }
  return late;
}

function offsetsOf(timeZone: string): (at: number) => number {
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  return (at) => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(at)) ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  };
}

export const isTimeZone = (name: string): boolean => name === 'UTC' || attempt(() => offsetsOf(name)) !== undefined;

const FIELDS = 'five fields, for the minute, hour, day, month and weekday, such as "30 3 * * mon-fri"';

/** A word that no field can be: it begins like a path, or has letters that name no weekday. */
const isOfCommand = (word: string): boolean =>
  /^[./~$]/.test(word) || /[a-z]{2}/.test(patternOf(word).replace(/sun|mon|tue|wed|thu|fri|sat/g, ''));

/** Completes "the expression …". Returns undefined if it has due times. */
export function objectionToCron(cron: string): string | undefined {
  const fields = cron.split(' ');
  if (cron === '@reboot') return 'names no time: for a job that runs at each start, write  oneShot: true  in place of  schedule:';
  if (/^(?:CRON_)?TZ=/.test(cron)) return 'begins with a time zone: write  { cron: "0 3 * * *", timeZone: Europe/Berlin }';
  if (NICKNAMES.includes(`@${cron}`)) return `lacks its @: expected "@${cron}"`;
  const times = fields.slice(0, NICKNAMES.includes(fields[0]!) ? 1 : 5);
  const rest = fields.slice(times.length);
  // A single word may be the misspelt weekday of six fields.
  const hasCommand = rest.some(isOfCommand) && (rest.length > 1 || times.length === 1 || /[./]/.test(rest[0]!));
  if (hasCommand && objectionToCron(times.join(' ')) === undefined)
    return `seems to be a whole line of a crontab: keep "${times.join(' ')}" here, and put what it runs under  command:`;
  if (cron.startsWith('@') && !NICKNAMES.includes(cron.toLowerCase()))
    return `is no known short form: expected ${NICKNAMES.join(', ')}, or fields such as "*/5 * * * *"`;
  if (!cron.startsWith('@') && (fields.length < 5 || fields.length > 6))
    return `has ${fields.length} ${fields.length === 1 ? 'field' : 'fields'}: expected ${FIELDS}, or six with the second first`;
  // Read with the second first, Amazon's form would run sixty times as often as it is meant to.
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?'))
    return `seems to end with a year, but six fields begin with the second: expected ${FIELDS}`;
  try {
    const isDue = Number.isFinite(dueTimesOf({ cron, timeZone: 'UTC' })(SOME_LEAP_YEAR));
    return isDue ? undefined : 'is never due, because its months have no such day: write L for the last day of a month';
  } catch (error) {
    return `is not valid (${messageOf(error).replace(/^\w+: |\.$/g, '')}): expected ${FIELDS}`;
  }
}
