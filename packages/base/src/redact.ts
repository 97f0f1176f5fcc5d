// Removes secrets from a text: values that are known to be secret, wherever they occur, and anything that looks like a secret. It
// is applied where texts are collected or packed, so that no reader can forget it.
import { attempt } from './errors.js';
import { asWord, FREE_LENGTH_MIN, formsOf, isPathOrAddress, type KnownSecret, urlEncodingsOf } from './known-secrets.js';
import { namedSecrets, type Span, webTokens } from './secret-spans.js';
import { statementSecrets } from './statement-secrets.js';

export const LEFT_OUT = '(left out)';

/** Each pattern keeps its first group and replaces the rest with a marker. No text makes them scan the same part twice. */
const MARKED: readonly RegExp[] = [
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g,
  /(\b\w+:\/\/[^\s:/@]*:)[^\s/@]+(?:@[^\s/@"',;]{1,100}){0,4}(?=@)/g,
  // Go's drivers write a connection without a scheme, and Oracle's put a slash before the password.
  /((?<![\w.-])[\w.-]{1,64}:)(?!\/\/)[^\s"']{1,200}?(?=@(?:tcp[46]?|unix)\()/g,
  /(\bjdbc:oracle:\w{1,8}:\w{1,128}\/)[^\s@]{1,200}(?=@)/g,
  // Signed URLs, and APIs that take their key in the query.
  /([?&](?:key|sig|(?:x-\w{1,8}-)?signature)=)[\w%.~+/=-]{16,}/gi,
  /(\b(?:authorization|proxy-authorization|cookie|set-cookie)["']?\s*[:=]\s*["']?)[^\r\n"']+/gi,
  /((?<![\w-])(?:-u|--user)["', =]{1,4}[a-z][\w.@-]{0,64}:)(?:\(left out\)|(?!\/\/)[^\s"'\\]+)/g,
  /(\bbearer\s+)[\w.~+/-]+=*/gi,
];

/** These are secret by their shape alone: a user in a URL without a password, and the tokens of well-known services. */
const SHAPED: readonly RegExp[] = [
  /(\b\w+:\/\/)[^\s:/@]{20,}(?=@)/g,
  /()\b(?:gh[opsru]_\w{20,}|github_pat_\w{20,}|xox[a-z]-[\w-]{10,}|sk-[\w-]{20,}|A[KS]IA[A-Z0-9]{16})/g,
  /()\b(?:[sr]k_(?:live|test)_\w{8,}|(?:whsec|npm|hf|shpat|do[opr]_v1)_[A-Za-z\d]{24,}|(?:glpat-|xapp-|pypi-AgE|AIza|hvs\.)[\w-]{20,})/g,
  /()\bSG\.[\w-]{16,32}\.[\w-]{16,}/g,
  // The webhooks of Slack, Telegram, Discord, Teams and Feishu. A request is often logged without its host.
  /(\bhooks\.slack\.com\/\w{1,20}\/|\/services\/(?=T\w{1,20}\/B\w{1,20}\/))[\w/]+/g,
  /(\/bot(?=\d)|(?<![\w:])(?=\d{5,16}:AA))\d{1,16}(?::|%3A)[\w-]{6,}/g,
  /(\/api\/(?:v\d{1,2}\/)?webhooks\/\d{1,24}\/|\/IncomingWebhook\/|\/open-apis\/bot\/v2\/hook\/)[\w/-]{16,}/g,
];

export interface Redactor {
  (text: string): string;
  /** Returns the number of secrets removed so far. */
  readonly taken: () => number;
}

type OnTaken = (secret: string) => void;

/** A variable such as `PGHOST=127.0.0.1` must not hide the address of every local listener. */
const LOCAL_ADDRESS = /^(?:127\.0\.0\.1|0\.0\.0\.0|\[?::1?\]?)$/;

/** Returns what replaces each form, the longest form first. The parentheses keep a shell from running a command with such a gap. */
function markersFor(known: Iterable<KnownSecret>): readonly (readonly [form: string, marker: string])[] {
  const markers = new Map<string, string>();
  for (const each of known) {
    if (LOCAL_ADDRESS.test(typeof each === 'string' ? each : each[1])) continue;
    const marker = typeof each === 'string' ? LEFT_OUT : `($${each[0]})`;
    for (const form of formsOf(each)) if (!markers.has(form)) markers.set(form, marker);
  }
  return [...markers].sort(([a], [b]) => b.length - a.length);
}

/** @param onFound gets each secret that is recognised by its shape or by the words before it */
export function createRedactor(known: Iterable<KnownSecret>, onFound?: OnTaken): Redactor {
  const markers = markersFor(known);
  const words = markers.map(([form]) => (form.length < FREE_LENGTH_MIN ? asWord(form) : undefined));
  let encodings: readonly (RegExp | undefined)[] | undefined;
  let taken = 0;
  const onTaken: OnTaken = (secret) => {
    taken++;
    onFound?.(secret);
  };
  const redact = (text: string): string => {
    let left = text;
    const patterns = /%[\da-f]{2}|\w\+\w/i.test(text) ? (encodings ??= markers.map(([form]) => urlEncodingsOf(form))) : [];
    for (const [at, [form, marker]] of markers.entries()) {
      const parts = left.split(words[at] ?? patterns[at] ?? form);
      taken += parts.length - 1;
      left = parts.join(marker);
    }
    left = withoutStatementSecrets(left, onTaken);
    left = withoutMatches(left, MARKED, onTaken);
    left = withoutSpans(left, namedSecrets(left), onTaken);
    left = withoutSpans(left, webTokens(left), onTaken);
    return withoutMatches(left, SHAPED, onTaken);
  };
  return Object.assign(redact, { taken: () => taken });
}

/** Returns the secrets that a command line shows by their flags or their shapes, for a program that logs one by itself. */
export function secretsInCommand(words: readonly string[]): readonly (readonly [name: string, value: string])[] {
  const found = new Set<string>();
  createRedactor([], (secret) => found.add(secret))(words.join(' '));
  return [...found]
    .filter((value) => !isPathOrAddress(value) && /^[^$-]/.test(value) && /\D/.test(value))
    .map((value) => ['ARGUMENT', value]);
}

/** A line that is a JSON object, or one member of an indented one. */
const JSON_LINE = /^(\[?\{".*[}\]]| +".*",?)$/m;
/** The closing quote is optional, so that a string without one is not searched again from each quote in it. */
const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"?/g;

/** A statement in JSON ends with its string, so each string is searched by itself, and the JSON stays valid. */
function withoutStatementSecrets(text: string, onTaken: OnTaken): string {
  const inText = (part: string): string => withoutSpans(part, statementSecrets(part), onTaken);
  const inString = (literal: string): string => {
    const value = attempt(() => JSON.parse(literal) as string);
    if (value === undefined) return inText(literal);
    const clean = inText(value);
    return clean === value ? literal : JSON.stringify(clean);
  };
  return text
    .split(JSON_LINE)
    .map((part, at) => (at % 2 === 0 ? inText(part) : part.replace(JSON_STRING, inString)))
    .join('');
}

const withoutMatches = (text: string, patterns: readonly RegExp[], onTaken: OnTaken): string =>
  patterns.reduce(
    (left, pattern) =>
      left.replace(pattern, (whole, kept: string) => {
        if (whole !== kept + LEFT_OUT) onTaken(whole.slice(kept.length));
        return kept + LEFT_OUT;
      }),
    text,
  );

function withoutSpans(text: string, spans: Iterable<Span>, onTaken: OnTaken): string {
  const parts: string[] = [];
  let end = 0;
  for (const { from, to } of spans) {
    const isLeftOut = text.startsWith(LEFT_OUT, from);
    if (!isLeftOut) onTaken(text.slice(from, to));
    parts.push(text.slice(end, from), LEFT_OUT);
    end = isLeftOut ? Math.max(to, from + LEFT_OUT.length) : to;
  }
  return parts.join('') + text.slice(end);
}
