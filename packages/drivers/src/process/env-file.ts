// Reads an `envFile`. Errors name the file and the line, and never show a value.
import { readFileSync, statSync } from 'node:fs';
import { parseEnvFile, type Variables } from '@reknit/base';

export type { Variables };

/** The kernel takes about twice as much for all arguments and variables together. */
const FILE_BYTES_MAX = 1024 * 1024;

/** @throws when it cannot be read, or has a line that is no assignment */
export function readEnvFile(path: string): Variables {
  try {
    return parseEnvFile(decode(readBounded(path)), 'program');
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
    if (!text.includes('\0')) return text;
  } catch {
    // The error is reported below.
  }
  throw new Error('is not UTF-8 text: save it as UTF-8');
}
