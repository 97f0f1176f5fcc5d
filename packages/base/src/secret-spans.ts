// Finds the values in a text that are secret by the name before them, as in `DB_PASSWORD=x`, or by their shape. Each name is
// scanned once. A single expression for name and value would rescan a long name from each of its characters.

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** These words mark a secret wherever they stand in a name. */
const WORDS =
  /passw(?:or)?d|passphrase|requirepass|(?:master|primary|rediscli_)auth|secret|token|credential|(?:api|private|access|encryption|signing|master|licen[cs]e|app|auth)[_-]?key/;
/** These do so only at its end, because `passed` and `passive` are no secrets. Neither are `bypass` and nginx's `proxy_pass`. */
const ABBREVIATIONS = /(?<!by|com|sur|(?:proxy|cgi|wsgi|grpc)_)pass|pwd|(?<=[_.-]|db|root)pw/;
const TELLING = new RegExp(`${WORDS.source}|(?:${ABBREVIATIONS.source})\\d*(?![\\w-])`, 'gi');
const ENDS_TELLINGLY = new RegExp(`(?:${WORDS.source}|${ABBREVIATIONS.source}|_key|_pin)\\d*$`, 'i');
/** The shell's working directories. */
const DIRECTORY_VARIABLE = /^(?:OLD)?PWD$/;

/** True for `DB_PASSWORD`, and false for `PASSWORD_LENGTH`. */
export const namesSecret = (name: string): boolean => ENDS_TELLINGLY.test(name) && !DIRECTORY_VARIABLE.test(name);

const REST_OF_NAME = /[\w.-]*/y;
const NAME_CHARACTER = /[\w.-]/;
/** A name that ends in "file" holds a path, which is no secret. */
const OF_FILE = /file$/i;
/** A lone "pass" before a colon is the verdict of a test, or the round of an algorithm. */
const OF_PASSWORD = /(?:passw(?:or)?d|[_.-](?:pass|pwd|pw))$/i;

interface Name {
  readonly text: string;
  readonly isQuoted: boolean;
  /** Whether the name is a flag, as in `--api-token`. */
  readonly isFlag: boolean;
}

interface Form {
  readonly fits: (name: Name) => boolean;
  /** The separator between name and value. */
  readonly between: RegExp;
  readonly value: RegExp;
}

const isOfSecret = ({ text }: Name): boolean => !OF_FILE.test(text) && !DIRECTORY_VARIABLE.test(text);

const FORMS: readonly Form[] = [
  // This is the form of JSON, also when it is nested in a JSON string.
  { fits: (name) => name.isQuoted && isOfSecret(name), between: /\\*"\s*:\s*\\*"/y, value: /[^"\\]+/y },
  { fits: (name) => name.isFlag && isOfSecret(name), between: /["']?,?\s+["']?/y, value: /[^\s"',\\]+/y },
  // A quoted value may have spaces and punctuation.
  { fits: isOfSecret, between: /\s*=\s*'/y, value: /[^'\n]{1,200}(?=')/y },
  { fits: isOfSecret, between: /\s*=\s*\\*"(?![,:}\]])/y, value: /[^"\\\n]{1,200}(?=\\*")/y },
  { fits: isOfSecret, between: /\s*=\s*["']?/y, value: /[^\s"',;&\\]+/y },
  // This is the form in which programs print objects and people write settings.
  { fits: isOfSecret, between: /'?\s*:\s*'/y, value: /[^']+/y },
  // MySQL says in this form whether a client has sent a password at all.
  {
    fits: ({ text }) => OF_PASSWORD.test(text),
    between: /\s*:\s*/y,
    value: /(?!(?<=\(using password: )(?:YES|NO)\))[^\s"',;]+/y,
  },
];

/** Yields the spans in text order. */
export function* namedSecrets(text: string): Generator<Span> {
  let end = 0;
  TELLING.lastIndex = 0;
  for (let found = TELLING.exec(text); found !== null; found = TELLING.exec(text)) {
    let start = found.index;
    while (start > end && NAME_CHARACTER.test(text[start - 1]!)) start--;
    end = endOf(REST_OF_NAME, text, found.index) ?? found.index;
    const name = {
      text: text.slice(start, end),
      isQuoted: text[start - 1] === '"',
      isFlag: isFlag(text.slice(start, end)),
    };
    const value = valueBehind(text, name, end);
    if (value !== undefined) {
      yield value;
      end = value.to;
    }
    TELLING.lastIndex = end;
  }
}

function isFlag(name: string): boolean {
  const dashes = name.indexOf('--');
  return dashes >= 0 && name.slice(dashes).search(TELLING) >= 0;
}

function valueBehind(text: string, name: Name, at: number): Span | undefined {
  for (const { fits, between, value } of FORMS) {
    const from = fits(name) ? endOf(between, text, at) : undefined;
    const to = from === undefined ? undefined : endOf(value, text, from);
    if (from !== undefined && to !== undefined) return { from, to };
  }
  return undefined;
}

/** @param pattern a sticky expression */
function endOf(pattern: RegExp, text: string, at: number): number | undefined {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}

const PART_OF_TOKEN = /[\w-]+/g;
const TOKEN_BEGINS = /\beyJ[\w-]/;

/** JSON Web Tokens: three parts with dots between them, the first two of which are JSON objects in base64. */
export function* webTokens(text: string): Generator<Span> {
  let head: RegExpExecArray | undefined;
  let payload: RegExpExecArray | undefined;
  PART_OF_TOKEN.lastIndex = 0;
  for (let part = PART_OF_TOKEN.exec(text); part !== null; part = PART_OF_TOKEN.exec(text)) {
    const begins = head !== undefined && isObject(payload) && areJoined(head, payload, part) ? head[0].search(TOKEN_BEGINS) : -1;
    if (head !== undefined && begins >= 0) yield { from: head.index + begins, to: part.index + part[0].length };
    [head, payload] = begins >= 0 ? [undefined, undefined] : [payload, part];
  }
}

const isObject = (part: RegExpExecArray | undefined): part is RegExpExecArray => part !== undefined && /^eyJ[\w-]/.test(part[0]);

const areJoined = (head: RegExpExecArray, payload: RegExpExecArray, signature: RegExpExecArray): boolean =>
  [head, payload].every(({ index, 0: part, input }, at) => {
    const next = [payload, signature][at]!;
    return next.index === index + part.length + 1 && input[next.index - 1] === '.';
  });
