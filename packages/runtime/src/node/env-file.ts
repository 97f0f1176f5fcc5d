// Parses a file of `NAME=value` lines. Errors name the line, and never show a value.
//
// `parseEnv` of Node.js gets one checked value at a time. Given a whole file it makes a byte order mark, an indented
// comment or a line without `=` part of the next name, and says nothing.
import { parseEnv } from 'node:util';

export type Variables = Readonly<Record<string, string>>;

/**
 * `program` is for a component's `envFile`: a quoted value may span lines, and `A=b#c` is refused as ambiguous. `credentials` is for
 * that of the backup: a value is one line, and `A=b#c` keeps the `#`, which secrets often contain.
 */
export type EnvFileMode = 'program' | 'credentials';

export class EnvFileError extends Error {
  override readonly name: string = 'EnvFileError';
  readonly line: number;

  constructor(line: number, problem: string) {
    super(`has a mistake in line ${line}: ${problem}`);
    this.line = line;
  }
}

type Fail = (problem: string) => never;

interface Grammar {
  readonly name: RegExp;
  readonly quoted: RegExp;
  readonly afterQuote: RegExp;
  readonly unquote: (quoted: string) => string;
  readonly bare: (restOfLine: string, fail: Fail) => string;
}

const BLANK = /[^\S\n]*(?:#[^\n]*)?(?:\n|$)/y;
const REST_OF_LINE = /[^\n]*/y;

const GRAMMARS: Readonly<Record<EnvFileMode, Grammar>> = {
  program: {
    name: /[^\S\n]*(?:export[ \t]+)?([A-Za-z_][\w.-]*)[ \t]*=/y,
    quoted: /[ \t]*("[^"]*"|'[^']*')/y,
    afterQuote: BLANK,
    unquote: (quoted) => (parseEnv(`V=${quoted}`) as Variables).V!,
    bare: (rest, fail) => {
      const value = rest.split(/[ \t]#/, 1)[0]!.trim();
      if (/^["']/.test(value)) fail('a quote is not closed');
      if (/^[“”‘’„]/.test(value)) fail('the value begins with a typographic quote; write " or \'');
      // A shell keeps such a #, while Node.js and dotenv drop it with all that follows.
      return value.includes('#') ? fail('a # within a value may or may not begin a comment; put the value in quotes') : value;
    },
  },
  credentials: {
    name: /[^\S\n]*(?:export[^\S\n]+)?(\w+)[^\S\n]*=/y,
    quoted: /[^\S\n]*("[^"\n]*"|'[^'\n]*')/y,
    afterQuote: /(?:[^\S\n]+(?:#[^\n]*)?)?(?:\n|$)/y,
    unquote: (quoted) => quoted.slice(1, -1).replace(/\s+/g, ' '),
    bare: (rest, fail) =>
      (/^ ?([^ "']*)(?: #.*)?$/.exec(rest.trimEnd().replace(/\s+/g, ' ')) ?? fail('put a value with spaces in quotes'))[1]!,
  },
};

/** @throws EnvFileError, or Error if a `program` file is no text */
export function parseEnvFile(bytes: Buffer, mode: EnvFileMode): Variables {
  const text = decode(bytes, mode);
  const grammar = GRAMMARS[mode];
  const variables = new Map<string, string>();
  let at = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    if (found !== null) at = pattern.lastIndex;
    return found;
  };
  while (at < text.length) {
    if (take(BLANK) !== null) continue;
    const start = at;
    const fail: Fail = (problem) => {
      throw new EnvFileError(text.slice(0, start).split('\n').length, problem);
    };
    const name = take(grammar.name)?.[1] ?? fail('expected NAME=value, or a comment that begins with #');
    const quoted = take(grammar.quoted)?.[1];
    if (quoted !== undefined && take(grammar.afterQuote) === null)
      fail('the value goes on after its closing quote; put a value that contains " between single quotes, and the reverse');
    variables.set(name, quoted === undefined ? grammar.bare(take(REST_OF_LINE)![0], fail) : grammar.unquote(quoted));
  }
  return Object.fromEntries(variables);
}

/** Windows PowerShell writes UTF-16. The decoder drops a byte order mark. */
function decode(bytes: Buffer, mode: EnvFileMode): string {
  const mark = bytes.toString('hex', 0, 2);
  const fatal = mode === 'program';
  try {
    const text = new TextDecoder(mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8', { fatal }).decode(bytes);
    if (!(fatal && text.includes('\0'))) return text.replace(/\r\n?/g, '\n');
  } catch {
    // The error is reported below.
  }
  throw new Error('is not UTF-8 text: save it as UTF-8');
}
