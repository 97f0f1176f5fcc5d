// Reads an `envFile`. Errors name the file and the line, and never show a value.
//
// `parseEnv` of Node.js gets one checked value at a time. Given a whole file it makes a byte order mark, an indented
// comment or a line without `=` part of the next name, and says nothing.
import { readFileSync, statSync } from 'node:fs';
import { parseEnv } from 'node:util';

/** The kernel takes about twice as much for all arguments and variables together. */
const FILE_BYTES_MAX = 1024 * 1024;
const BLANK = /[^\S\n]*(?:#[^\n]*)?(?:\n|$)/y;
const NAME = /[^\S\n]*(?:export[ \t]+)?([A-Za-z_][\w.-]*)[ \t]*=/y;
const QUOTED = /[ \t]*("[^"]*"|'[^']*')/y;
const BARE = /[^\n]*/y;

export type Variables = Readonly<Record<string, string>>;

/** @throws when it cannot be read, or has a line that is no assignment */
export function readEnvFile(path: string): Variables {
  try {
    return parseEnvFile(decode(readBounded(path)));
  } catch (cause) {
    throw new Error(`envFile ${path} ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

function readBounded(path: string): Buffer {
  try {
    // Opening a named pipe would block the agent.
    const stats = statSync(path);
    if (stats.isFile() && stats.size <= FILE_BYTES_MAX) return readFileSync(path);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const text =
      code === 'ENOENT' ? 'is not there: create it, or name another' : `cannot be read (${code}): let the agent read it`;
    throw new Error(text, { cause });
  }
  throw new Error('is no regular file of 1 MiB or less: name a file with NAME=value lines');
}

/** Windows PowerShell writes UTF-16. The decoder drops a byte order mark. */
function decode(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  try {
    const text = new TextDecoder(mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8', { fatal: true }).decode(
      bytes,
    );
    if (!text.includes('\0')) return text.replace(/\r\n?/g, '\n');
  } catch {
    // The error is reported below.
  }
  throw new Error('is not UTF-8 text: save it as UTF-8');
}

function parseEnvFile(text: string): Variables {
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
    const fail = (problem: string): never => {
      throw new Error(`has a mistake in line ${text.slice(0, start).split('\n').length}: ${problem}`);
    };
    const name = take(NAME)?.[1] ?? fail('expected NAME=value, or a comment that begins with #');
    const quoted = take(QUOTED)?.[1];
    if (quoted !== undefined && take(BLANK) === null)
      fail('the value goes on after its closing quote; put a value that contains " between single quotes, and the reverse');
    variables.set(
      name,
      quoted === undefined ? bareValue(take(BARE)?.[0] ?? '', fail) : (parseEnv(`V=${quoted}`) as Variables).V!,
    );
  }
  return Object.fromEntries(variables);
}

function bareValue(rest: string, fail: (problem: string) => never): string {
  const comment = rest.search(/[ \t]#/);
  const value = (comment === -1 ? rest : rest.slice(0, comment)).trim();
  if (/^["']/.test(value)) fail('a quote is not closed');
  if (/^[“”‘’„]/.test(value)) fail('the value begins with a typographic quote; write " or \'');
  // A shell keeps such a #, while Node.js and dotenv drop it with all that follows.
  if (value.includes('#')) fail('a # within a value may or may not begin a comment; put the value in quotes');
  return value;
}
