// Finds the time that a program has written into a line. Programs write to their logs directly, so Reknit adds none.

/** A later date is more likely part of the message. */
const HEAD_CHARACTERS = 80;
/** ISO 8601, and its variants of PostgreSQL, Python, Go and nginx's error log. */
const DATE_TIME = /(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))? ?(Z\b|UTC|GMT|[+-]\d\d:?\d\d)?/;
/** The access logs of Apache and nginx, and the log of Redis. */
const NAMED_MONTH = /(\d\d)[/ ]([A-Z][a-z]{2})[/ ](\d{4})[: ](\d\d:\d\d:\d\d(?:\.\d{3})?)( [+-]\d{4})?/;
/** A field of JSON, with a date or with seconds or milliseconds since 1970. */
const JSON_FIELD = /"(?:ts|time|@?timestamp)": ?(?:"([^"]{19,40})"|(\d{13}|\d{10}(?:\.\d{1,9})?)\b)/;

/** Returns milliseconds since 1970. A time without a zone is local. */
export function timeOfLine(line: string): number | undefined {
  const [, quoted, number] = (line.startsWith('{') ? JSON_FIELD.exec(line) : null) ?? [];
  if (number !== undefined) return Math.round(Number(number) * (/^\d{13}/.test(number) ? 1 : 1000));
  const time = timeIn(quoted ?? line.slice(0, HEAD_CHARACTERS));
  return Number.isNaN(time) ? undefined : time;
}

function timeIn(text: string): number {
  const [, year, month, day, clock, fraction = '0', zone = ''] = DATE_TIME.exec(text) ?? [];
  if (year !== undefined) return Date.parse(`${year}-${month}-${day}T${clock}.${fraction}${/^[A-Z]/.test(zone) ? 'Z' : zone}`);
  return Date.parse(NAMED_MONTH.exec(text)?.slice(1).join(' ') ?? '');
}
