// Reads the times of a certificate without `Date`, which pure packages may not use.
import type { Millis } from './brand.js';

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const DAYS_BEFORE_MONTH = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];

const leapYearsUntil = (year: number): number => Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);

/** Returns the Unix time of a text such as `Mar  1 09:30:00 2028 GMT`, or NaN for any other form. */
export function certificateTime(text: string): Millis {
  const [, name = '', ...numbers] = /^(\w{3}) +(\d+) (\d+):(\d+):(\d+)(?:\.\d+)? (\d+) GMT$/.exec(text) ?? [];
  const month = MONTHS.indexOf(name);
  if (month === -1) return Number.NaN;
  const [day, hour, minute, second, year] = numbers.map(Number) as [number, number, number, number, number];
  const leapDays = leapYearsUntil(month < 2 ? year - 1 : year) - leapYearsUntil(1969);
  const days = (year - 1970) * 365 + leapDays + DAYS_BEFORE_MONTH[month]! + day - 1;
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000;
}
