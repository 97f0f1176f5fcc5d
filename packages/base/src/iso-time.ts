// Formats a wall-clock time without `Date`, which deterministic code may not use.

const DAY_MS = 86_400_000;
/** The calendar repeats after this time. */
const CYCLE = { years: 400, days: 146_097 } as const;
const MONTH_DAYS = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

const leapDays = (year: number): number => Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
const daysIn = (year: number, month: number): number => MONTH_DAYS[month]! + (month === 1 ? leapDays(year) : 0);
const padded = (value: number, digits = 2): string => `${Math.floor(value)}`.padStart(digits, '0');

/** The form that commands take, such as `2030-01-31T14:05:00.000Z`. @param wall milliseconds since 1970 */
export function isoTime(wall: number): string {
  const [days, ms] = [Math.floor(wall / DAY_MS), wall % DAY_MS];
  let [year, month, day] = [1970 + Math.floor(days / CYCLE.days) * CYCLE.years, 0, days % CYCLE.days];
  while (day >= 365 + leapDays(year)) day -= 365 + leapDays(year++);
  while (day >= daysIn(year, month)) day -= daysIn(year, month++);
  const clock = [ms / 3_600_000, (ms / 60_000) % 60, (ms / 1000) % 60].map((part) => padded(part)).join(':');
  return `${year}-${padded(month + 1)}-${padded(day + 1)}T${clock}.${padded(ms % 1000, 3)}Z`;
}
