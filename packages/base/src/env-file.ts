// Parses a file of `NAME=value` lines. Errors name the line, and never show a value.
//
// `parseEnv` of Node.js will not do: it makes an indented comment or a line without `=` part of the next name, and says nothing.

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
    unquote: (quoted) => (quoted.startsWith('"') ? quoted.replaceAll('\\n', '\n') : quoted).slice(1, -1),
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

export interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly isSingleQuoted: boolean;
  /** Throws the error for this line. */
  readonly fail: Fail;
}

/**
 * @param convert gives the value of each assignment, in the order of the file
 * @throws EnvFileError
 */
export function parseEnvFile(
  content: string,
  mode: EnvFileMode,
  convert: (assignment: Assignment) => string = ({ value }) => value,
): Variables {
  const text = content.replace(/\r\n?/g, '\n');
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
    const value = quoted === undefined ? grammar.bare(take(REST_OF_LINE)![0], fail) : grammar.unquote(quoted);
    variables.set(name, convert({ name, value, isSingleQuoted: quoted?.startsWith("'") === true, fail }));
  }
  return Object.fromEntries(variables);
}

/** Windows PowerShell writes UTF-16. @throws EnvFileError */
export const parseCredentials = (bytes: ArrayLike<number> & { toString(encoding: 'utf16le' | 'utf8'): string }): Variables =>
  parseEnvFile(bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf16le' : 'utf8'), 'credentials');
