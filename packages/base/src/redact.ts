// Removes secrets from a text: values that are known to be secret, wherever they occur, and anything that looks like a secret. It
// is applied where texts are collected or packed, so that no reader can forget it.
import { attempt } from './errors.js';
import { formsOf, type KnownSecret, urlEncodingsOf } from './known-secrets.js';
import { namedSecrets, type Span, webTokens } from './secret-spans.js';
import { statementSecrets } from './statement-secrets.js';

/** Shorter values are words like "1" or "prod", whose removal would make every text unreadable. */
const KNOWN_LENGTH_MIN = 6;
/** Users and databases are often named so. Removing it would garble every command, and the gaps would give it away. */
const OWN_NAME = 'reknit';
export const LEFT_OUT = '(left out)';

/** Each pattern keeps its first group and replaces the rest with a marker. No text makes them scan the same part twice. */
const MARKED: readonly RegExp[] = [
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g,
  /(\b\w+:\/\/[^\s:/@]*:)[^\s/@]+(?=@)/g,
  /(\b(?:authorization|proxy-authorization|cookie|set-cookie)["']?\s*[:=]\s*["']?)[^\r\n"']+/gi,
  /((?<![\w-])(?:-u|--user)["', =]{1,4}[a-z][\w.@-]{0,64}:)(?:\(left out\)|(?!\/\/)[^\s"'\\]+)/g,
  /(\bbearer\s+)[\w.~+/-]+=*/gi,
];

/** These are secret by their shape alone: a user in a URL without a password, and the tokens of well-known services. */
const SHAPED: readonly RegExp[] = [
  /(\b\w+:\/\/)[^\s:/@]{20,}(?=@)/g,
  /()\b(?:gh[opsru]_\w{20,}|github_pat_\w{20,}|xox[a-z]-[\w-]{10,}|sk-[\w-]{20,}|A[KS]IA[A-Z0-9]{16})/g,
];

export interface Redactor {
  (text: string): string;
  /** Returns the number of secrets removed so far. */
  readonly taken: () => number;
}

type OnTaken = (secret: string) => void;

/** Returns what replaces each form, the longest form first. The parentheses keep a shell from running a command with such a gap. */
function markersFor(known: Iterable<KnownSecret>): readonly (readonly [form: string, marker: string])[] {
  const markers = new Map<string, string>();
  for (const each of known) {
    const [value, marker] = typeof each === 'string' ? [each, LEFT_OUT] : [each[1], `($${each[0]})`];
    for (const form of formsOf(value))
      if (form.length >= KNOWN_LENGTH_MIN && form !== OWN_NAME && !markers.has(form)) markers.set(form, marker);
  }
  return [...markers].sort(([a], [b]) => b.length - a.length);
}

/** @param onFound gets each secret that is recognised by its shape or by the words before it */
export function createRedactor(known: Iterable<KnownSecret>, onFound?: OnTaken): Redactor {
  const markers = markersFor(known);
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
      const parts = left.split(patterns[at] ?? form);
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
