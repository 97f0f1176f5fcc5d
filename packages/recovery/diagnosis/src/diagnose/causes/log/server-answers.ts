// A database's error reaches the log of its client in the wrapping of a driver. Whatever it tells has happened in the server.
import type { ErrorBlock } from './error-blocks.js';

/** Both ends of a broken connection get these words from their own kernels. */
export const OF_CONNECTION: RegExp = /reset by peer|broken pipe|timed out|connection (?:refused|closed|aborted)/i;

/** MySQL numbers the errors of its clients from 2000 on, and SQLite has numbers below 100. */
const OF_MYSQL = String.raw`(?:1\d{2,3}|[34]\d{3})`;

/** Each pattern ends where the server's own words begin. */
const WRAPPINGS: readonly RegExp[] = [
  /\b(?:psycopg2?\.errors|asyncpg\.exceptions)\.(?!Connection|Interface)\w{1,60}[:)] /,
  /(?:PSQLException|PG::\w{1,60}): ERROR: +|\bpq: (?!SSL|unexpected|unknown)/,
  new RegExp(String.raw`SQLSTATE\[\w{5}\]: [\w<> -]{1,60}: (?:${OF_MYSQL} |7 ERROR: +)`),
  new RegExp(String.raw`Error\)?:? \(${OF_MYSQL}, ["']|\b${OF_MYSQL} \(\w{5}\): |\bER_[A-Z_]{1,60}: `),
  /(?:redis\.exceptions\.ResponseError|\bReplyError): /,
];

/** Returns the server's own words, if a driver has raised this error for its answer. */
export function serverAnswerIn({ headline }: Pick<ErrorBlock, 'headline'>): string | undefined {
  const found = WRAPPINGS.map((each) => each.exec(headline)).find((each) => each !== null);
  if (found === undefined) return undefined;
  const words = headline.slice(found.index + found[0].length);
  // Python closes its tuple, and PHP appends the place.
  return (/["']$/.test(found[0]) ? words.replace(/["']\)$/, '') : words.replace(/ in \/\S{1,300}:\d+\b.*$/, '')) || undefined;
}
