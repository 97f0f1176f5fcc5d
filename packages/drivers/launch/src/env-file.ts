// Reads an `envFile`. Errors name the file and the line, and never show a value.
import { statSync } from 'node:fs';
import { type Assignment, parseEnvFile, type Variables } from '@reknit/base';
import { UnsafePath } from '@reknit/linux';
import { readBytes } from '@reknit/linux/guarded-fs';

export type { Variables };

/** The kernel takes about twice as much for all arguments and variables together. */
const FILE_BYTES_MAX = 1024 * 1024;
/** The kernel's limit for one variable. Values that refer to each other could otherwise grow without end. */
const EXPANDED_CHARACTERS_MAX = 128 * 1024;

/** @throws when it cannot be read, or has a line that is no assignment */
export function readEnvFile(path: string, convert?: (assignment: Assignment) => string): Variables {
  try {
    return parseEnvFile(decode(readBounded(path)), 'program', convert);
  } catch (cause) {
    throw new Error(`envFile ${path} ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

/** This is `$${`, a reference with an optional default, or another use of `${`. */
const REFERENCE = /\$\$\{|\$\{(?:([A-Za-z_][\w.]*)(?::-([^{}]*))?\})?/g;

export const hasReference = ({ value, isSingleQuoted }: Assignment): boolean => !isSingleQuoted && /\$\{[A-Za-z_]/.test(value);

/**
 * Returns the conversion for all files of one instance. A reference sees `declared`, and else the assignments before it. It does not
 * see the agent's environment, which differs between a shell and a service.
 */
export function expanding(declared: Variables): (assignment: Assignment) => string {
  const earlier = new Map<string, string>();
  return ({ name, value, isSingleQuoted, fail }) => {
    let length = value.length;
    const replace = (whole: string, used: string | undefined, fallback: string | undefined): string => {
      if (whole === '$${') return '${';
      if (used === undefined) return fail(`only \${NAME} and \${NAME:-default} are expanded; write $\${ for \${ itself`);
      const found = Object.hasOwn(declared, used) ? declared[used] : earlier.get(used);
      const text = fallback === undefined ? found : found || fallback;
      // The name is not shown: it may be a part of a password that was not meant as a reference.
      if (text === undefined) return fail('it refers to a variable that neither  env:  nor an earlier line sets');
      length += text.length;
      return length > EXPANDED_CHARACTERS_MAX ? fail('the expanded value is longer than 128 KiB') : text;
    };
    earlier.set(name, isSingleQuoted ? value : value.replace(REFERENCE, replace));
    return earlier.get(name)!;
  };
}

function readBounded(path: string): Buffer {
  try {
    // Opening a named pipe would block the agent.
    const stats = statSync(path);
    if (stats.isFile() && stats.size <= FILE_BYTES_MAX) return readBytes(path);
  } catch (cause) {
    if (cause instanceof UnsafePath) throw new Error(`is refused, because ${cause.message}`, { cause });
    const { code } = cause as NodeJS.ErrnoException;
    const text =
      code === 'ENOENT' ? 'is not there: create it, or name another' : `cannot be read (${code}): let the agent read it`;
    throw new Error(text, { cause });
  }
  throw new Error('is not a regular file of 1 MiB or less: name a file with NAME=value lines');
}

/** Windows PowerShell writes UTF-16. The decoder drops a byte order mark. */
function decode(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  try {
    const text = new TextDecoder(mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8', { fatal: true }).decode(
      bytes,
    );
    if (!text.includes('\0')) return text;
  } catch {
    // The error is reported below.
  }
  throw new Error('is not UTF-8 text: save it as UTF-8');
}
