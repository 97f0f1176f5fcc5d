// Prepares single log lines: bounds them, unpacks JSON, removes what a client has chosen, and reduces them to templates.
// Every pattern here and in the catalogue has bounded gaps, so that its time is linear in the length of a line.
import { crc32c, parseJson, utf8Encode } from '@reknit/base';

/** A longer line is a dump, and its message is at the beginning. */
const LINE_CHARACTERS_MAX = 1000;
/** A JSON line holds a whole stack trace. */
const JSON_CHARACTERS_MAX = 32_768;
const JSON_DEPTH_MAX = 4;
const TEMPLATE_CHARACTERS_MAX = 160;

// biome-ignore lint/suspicious/noControlCharactersInRegex: they mark binary output
const BINARY = /[\u0000-\u0006\u000e-\u001a]|\ufffd.{0,8}\ufffd.{0,8}\ufffd/;
/** MySQL and MariaDB log the login that Reknit's probe attempts. The whole beginning must fit, or a client could hide a line. */
const OF_OWN_PROBE = /^[\dTZ:.+ -]{0,60}(?:\[[\w-]{1,20}\] ){1,3}Access denied for user 'reknit-probe'@/;
const REQUEST = /\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) {1,8}"?(\/[^\s"]*)/;
const STATUS = /(?:^|[\s=])([1-5]\d\d)(?=$|[\s,])(?! ?ms)/;
const ERROR_LEVEL = /\b(?:error|fatal|crit|critical|alert|emerg|severe|exception|failed)\b/i;
const CLIENT_FIELDS =
  /(?:, )?\b(?:request|referr?er|user.?agent|ua|query|uri)(?:: |=)"[^"]*"|\buser.?agent[:=].*|, host: "[^"]*"|, client: [^,]*|\[client [^\]]{1,60}\] ?|, referer: [^"].*/gi;
/** Django, Flask and gunicorn name the path of a failed request without its method. */
const FAILED_PATH = /\b(Internal Server Error:|Bad Gateway:|Service Unavailable:|Exception on|Error handling request) \/\S*/;
const QUERY = /(\/[^\s/"'?]{0,100})\?[\w%.[\]-]{1,60}=[^\s"']*/g;
const MESSAGE_KEY =
  /^(?:msg|message|event|e|err|errors?|exc_info|exception|stack(?:_?trace)?|cause|reason|details?|error\.\w+)$/i;
const PROPERTY_KEY = /^(?:code|errno|sqlstate|path|address|port|host|hostname)$/i;

export const isKeptProperty = (key: string): boolean => PROPERTY_KEY.test(key);

/** Returns the path of the HTTP request that the line is about. */
export const requestIn = (line: string): string | undefined => REQUEST.exec(line)?.[1];

/** Returns the lines that a raw line stands for: none if it is binary, and several if it is JSON with a stack trace. */
export function unpack(raw: string): readonly string[] {
  const record = raw.startsWith('{"') && raw.length <= JSON_CHARACTERS_MAX ? parseJson(raw) : undefined;
  const lines = record === undefined ? [raw] : linesOfRecord(record as Record<string, unknown>);
  return lines.map(bounded).filter((line) => line !== '' && !BINARY.test(line) && !OF_OWN_PROBE.test(line));
}

function bounded(line: string): string {
  if (line.length <= LINE_CHARACTERS_MAX) return line.trimEnd();
  return line.slice(0, Math.max(0, line.lastIndexOf(' ', LINE_CHARACTERS_MAX))).trimEnd();
}

function linesOfRecord(record: Record<string, unknown>): readonly string[] {
  const level = record.level ?? record.severity ?? record.levelname ?? record['log.level'];
  // pino and bunyan number their levels.
  const name = typeof level === 'number' ? (['info', 'warn'][Math.max(0, Math.floor(level / 10) - 3)] ?? 'error') : level;
  const [first, second, ...rest] = [...new Set(messagesIn(record, 0))];
  if (first === undefined) return [];
  const isJoined = second !== undefined && !/^\s|^Traceback/.test(second);
  const head = `${typeof name === 'string' ? `${name.toUpperCase()} ` : ''}${first}${isJoined ? `: ${second}` : ''}`;
  const more = isJoined || second === undefined ? rest : [second, ...rest];
  return [head, ...(more.some((line) => line.startsWith('Traceback')) ? more : more.map((line) => ` ${line}`))];
}

function messagesIn(value: unknown, depth: number): readonly string[] {
  if (typeof value === 'string') return value.split('\n');
  if (typeof value !== 'object' || value === null || depth > JSON_DEPTH_MAX) return [];
  return Object.entries(value).flatMap(([key, each]) => {
    if (MESSAGE_KEY.test(key) || Array.isArray(value)) return messagesIn(each, depth + 1);
    return (depth > 0 || key === 'code') && isKeptProperty(key) ? [` ${key}: ${JSON.stringify(each)}`] : [];
  });
}

export const SERVER_ERROR = 'requests fail with status';

/** Removes what a client has chosen from a line that is known to be a part of an error. */
export const withoutRequest = (line: string): string =>
  line
    .replace(CLIENT_FIELDS, '')
    .replace(/(upstream: "\w+:\/\/(?!unix:)[^/"]*)[^"]*/, '$1')
    .replace(REQUEST, 'a request')
    .replace(QUERY, '$1');

/** Of an access log only a server error's status is kept, because URLs and headers are a stranger's text. */
export function withoutClientText(line: string): string {
  const request = REQUEST.exec(line);
  if (request === null) return line.replace(CLIENT_FIELDS, '').replace(FAILED_PATH, '$1 a request').replace(QUERY, '$1');
  const [before, after] = [line.slice(0, request.index), line.slice(request.index + request[0].length)];
  const isAccessLine = / HTTP\/\d| [1-5]\d\d$/.test(after);
  const hasReason =
    request[0].endsWith(':') || /^ (?:(?:-> )?5\d\d:? )?(?:failed|- Uncaught|[\w.]{0,60}(?:error|exception))\b/i.test(after);
  const isMessage = ERROR_LEVEL.test(before) || (hasReason && !isAccessLine);
  if (isMessage) return withoutRequest(line);
  const status = (STATUS.exec(after) ?? STATUS.exec(before))?.[1];
  return status?.startsWith('5') ? `${SERVER_ERROR} ${status}` : '';
}

/** Masks what differs between two occurrences of one message: quoted text, paths, dates, and words with digits. */
export const templateOf = (line: string): string =>
  line
    .slice(0, 2 * TEMPLATE_CHARACTERS_MAX)
    .replace(/"[^"\s]{0,200}"|'[^'\s]{0,200}'/g, '*')
    .replace(/[\w./-]+/g, (word) => (VARYING.test(word) ? '*' : word))
    .replace(/\*[\s*:,+]*/g, '* ')
    .trim()
    .slice(0, TEMPLATE_CHARACTERS_MAX);

export const checksumOfTemplate = (template: string): number => crc32c(utf8Encode(template));

const VARYING = /[\d/]|^(?:[a-f]{6,}|Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)$/;
