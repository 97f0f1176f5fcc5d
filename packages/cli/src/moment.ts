// Reads a moment as people, psql, the log of PostgreSQL and pgBackRest write it.
import { parseLenientDuration } from '@reknit/base';
import { invalidError } from '@reknit/operations/common';

const DATE_AND_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,9}))?)? ?([A-Z][A-Za-z]{0,4}|[+-]\d\d(?::?\d\d)?)?$/;
const DAY_MS = 86_400_000;

/** The abbreviations that the time zone database has today. PostgreSQL logs the offset of a zone without one. */
const ZONES: Readonly<Record<string, string>> = {
  '-11': 'SST',
  '-10': 'HST',
  '-09': 'AKST HDT',
  '-08': 'AKDT PST',
  '-07': 'MST PDT',
  '-06': 'CST MDT',
  '-05': 'CDT CST EST',
  '-04': 'AST CDT EDT',
  '-03:30': 'NST',
  '-03': 'ADT',
  '-02:30': 'NDT',
  '+00': 'GMT UTC WET Z',
  '+01': 'BST CET IST WAT WEST',
  '+02': 'CAT CEST EET IST SAST',
  '+03': 'EAT EEST IDT MSK',
  '+05': 'PKT',
  '+05:30': 'IST',
  '+07': 'WIB',
  '+08': 'AWST CST HKT PST WITA',
  '+09': 'JST KST WIT',
  '+09:30': 'ACST',
  '+10': 'AEST ChST',
  '+10:30': 'ACDT',
  '+11': 'AEDT',
  '+12': 'NZST',
  '+13': 'NZDT',
};

const timeAt = (clock: string, offset: string): number =>
  Date.parse(clock + offset.replace(/(\d\d):?(\d\d)?/, (_, hours, minutes = '00') => `${hours}:${minutes}`));

function localOffset(time: number): string {
  const minutes = Math.round(-new Date(time).getTimezoneOffset());
  return (minutes < 0 ? '-' : '+') + new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
}

/** Returns the offsets that may be meant, and the reason in case that is not exactly one. */
function offsetsOf(clock: string, zone: string): readonly [readonly string[], string] {
  if (/^[+-]/.test(zone)) return [[zone], ''];
  if (zone !== '') {
    const named = Object.keys(ZONES).filter((offset) => ZONES[offset]!.split(' ').includes(zone));
    return [named, `${zone} is the name of ${named.length === 0 ? 'no known time zone' : 'several time zones'}`];
  }
  const near = [...new Set([-DAY_MS, DAY_MS].map((ms) => localOffset(timeAt(clock, 'Z') + ms)))];
  const fitting = near.filter((offset) => localOffset(timeAt(clock, offset)) === offset);
  return fitting.length === 0
    ? [near, 'the local clock has skipped that time']
    : [fitting, 'the local clock has shown that time twice'];
}

/** Returns NaN for any other text. */
function parseDateAndTime(flag: string, text: string): number {
  const [whole = '', day = '', minute, second = '', fraction = '', zone = ''] = DATE_AND_TIME.exec(text.trim()) ?? [];
  const clock = `${day}T${minute}${second}`;
  // Date.parse would take 30 February for a day in March.
  if (new Date(day).getUTCDate() !== Number(day.slice(-2)) || Number.isNaN(timeAt(clock, 'Z'))) return Number.NaN;
  const [offsets, doubt] = offsetsOf(clock, zone);
  if (offsets.length === 1) return timeAt(clock, offsets[0]!) + Number(fraction.padEnd(6, '0').slice(0, 6)) / 1000;
  const bare = whole.slice(0, whole.length - zone.length).trim();
  const choices = (offsets.length === 0 ? ['+01'] : offsets).map((offset) => `"${bare}${offset}"`);
  throw invalidError(
    `${flag} is ${JSON.stringify(text)}, and ${doubt}`,
    `give the offset from UTC, as in ${choices.join(' or ')}`,
  );
}

/** Parses a past time, or a duration before now, into milliseconds since 1970. Their fraction holds the microseconds. */
export function exactMoment(flag: string, text: string, now: number = Date.now()): number {
  const ago = /[a-z]/.test(text) ? parseLenientDuration(text.replace(/ ago$/, '')) : undefined;
  const time = ago === undefined ? parseDateAndTime(flag, text) : Math.floor(now - ago);
  if (time >= 0 && time <= now) return time;
  throw invalidError(
    `${flag} is ${JSON.stringify(text)}${time > now ? ', which is in the future' : ''}`,
    'use a past time such as 2030-01-31T14:05:00Z, "2030-01-31 15:05 CET", the local "2030-01-31 14:05", or 10m for ten minutes ago',
  );
}

/** Returns the text that `exactMoment` reads as this time. */
export function exactText(time: number): string {
  const micros = Math.round((time % 1) * 1000);
  return new Date(time).toISOString().replace('Z', micros === 0 ? 'Z' : `${`${micros}`.padStart(3, '0')}Z`);
}
