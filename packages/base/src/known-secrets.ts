// The forms in which a known secret may appear in a text. Programs take URLs apart, and escape what they put into JSON or a URL.
import { attempt } from './errors.js';
import { namesSecret } from './secret-spans.js';

/** A value, or a variable with its value. The name of a variable is shown in place of its value. */
export type KnownSecret = string | readonly [variable: string, value: string];

/**
 * Most shorter values are words like "prod", whose removal would make every text unreadable. They are removed only if their name or their
 * place in a URL says that they are secret, and only where they stand as a word.
 */
export const FREE_LENGTH_MIN = 6;
/** The gaps that one or two characters leave would give them away. */
const LENGTH_MIN = 3;
/** Users and databases are often named `reknit`, and the others are the values of switches. Removing them would garble every text. */
const ORDINARY_WORD = /^(?:reknit|true|false|yes|off|none|null)$/;

/** Nobody puts a longer value into a URL. */
const URL_CHARACTERS_MAX = 2000;
const USER_AND_PASSWORD = /(?:^|(\w{1,20}):\/\/)([^\s:/@]*):(?!\/\/)([^\s,]+)@/g;
const LONE_USER = /:\/\/([^\s:/@]+)@/g;
const PARAMETER = /[?&;# ]([\w.-]{1,60})=([^\s&;#]+)/g;
const SECRET_NAME = /key$|sig|token|secret|pass|pwd|credential|auth$|appid|^code$/i;
/** A shorter part of a path is a name, such as that of a database. */
const TOKEN_LENGTH_MIN = 16;

const PATH_OR_ADDRESS = /^(?:\.?\/[a-z][\w./-]*|(?:\w+:\/\/)?[\w.-]+:\d+\/?|\w+:\/\/[\w.-]+\/?|localhost|[\d.]+\.\d+)$/;
const PIECE = /[\w-]{8,}/g;

export const isPathOrAddress = (value: string): boolean => PATH_OR_ADDRESS.test(value);

/** Words and numbers do not mix digits with letters, and have no capital inside. */
const looksRandom = (word: string): boolean => /\d[a-zA-Z]|[a-zA-Z]\d|[a-z][A-Z]/.test(word);

/** Returns the value itself, and the passwords and keys inside it, each also as JSON and Python spell it. */
export function formsOf(secret: KnownSecret): readonly string[] {
  const [name, value] = typeof secret === 'string' ? ['', secret] : secret;
  const parts = value.length > URL_CHARACTERS_MAX ? [] : secretParts(value);
  const decoded = parts.flatMap((part) => attempt(() => decodeURIComponent(part)) ?? []);
  const certain = namesSecret(name) ? [value] : value.length > URL_CHARACTERS_MAX ? [] : passwordsIn(value);
  const possible = [value, ...parts, ...decoded, ...piecesOf(value)];
  return [
    ...possible.flatMap(spellingsOf).filter(({ length }) => length >= FREE_LENGTH_MIN),
    ...certain.flatMap(spellingsOf).filter(({ length }) => length >= LENGTH_MIN),
  ].filter((form) => !ORDINARY_WORD.test(form));
}

const spellingsOf = (form: string): readonly string[] => [
  form,
  JSON.stringify(form).slice(1, -1),
  form.replaceAll('\\', '\\\\'),
  form.replace(/[\\']/g, '\\$&'),
];

/** A value may be a list of keys, a JSON document or a key of several lines, of which a program logs one. */
function piecesOf(value: string): readonly string[] {
  if (isPathOrAddress(value) || value.includes('://')) return [];
  return [
    ...(value.includes('\n') ? value.split('\n').map((line) => line.trim()) : []),
    ...(value.match(PIECE) ?? []).filter(looksRandom),
  ];
}

/** In postgres://postgres:postgres@db, hiding the password would garble every text, and the gaps would give it away. */
const passwordsIn = (value: string): readonly string[] =>
  [...value.matchAll(USER_AND_PASSWORD)].flatMap(([, scheme, user, word]) => (word === user || word === scheme ? [] : word!));

function secretParts(value: string): readonly string[] {
  const isToken = (part: string): boolean => part.length >= TOKEN_LENGTH_MIN && looksRandom(part);
  const parameters = [...value.matchAll(PARAMETER)].filter(([, name, part]) => SECRET_NAME.test(name!) || isToken(part!));
  const path = /^(?:http|ws)s?:\/\/[^/?#]*([^?#]*)/.exec(value)?.[1] ?? '';
  return [
    ...passwordsIn(value),
    ...parameters.map((found) => found[2]!),
    ...[...[...value.matchAll(LONE_USER)].map((found) => found[1]!), ...path.split('/')].filter(isToken),
  ];
}

/** Encoders differ in which characters they escape, so each may stand either way. Returns undefined if none would be escaped. */
export function urlEncodingsOf(value: string): RegExp | undefined {
  if (value.length > URL_CHARACTERS_MAX || !/[^\w.-]/.test(value)) return undefined;
  return new RegExp(value.replace(/\W/gu, eitherWay), 'gu');
}

/** Matches a value, also URL-encoded, unless it is a part of a longer word. An escape such as `\n` ends the word before it. */
export const asWord = (value: string): RegExp =>
  new RegExp(`(?<=^|[^A-Za-z\\d]|\\\\[nrt]|%[\\dA-F]{2})${value.replace(/\W/gu, eitherWay)}(?![A-Za-z\\d])`, 'u');

function eitherWay(character: string): string {
  const code = character.codePointAt(0)!;
  const hex = code.toString(16).toUpperCase();
  const escaped = code < 0x80 ? `%${hex.padStart(2, '0')}` : (attempt(() => encodeURIComponent(character)) ?? '%EF%BF%BD');
  const anyCase = escaped.replace(/[A-F]/g, (digit) => `[${digit}${digit.toLowerCase()}]`);
  return `(?:${anyCase}|\\u{${hex}}${character === ' ' ? '|\\+' : ''})`;
}
