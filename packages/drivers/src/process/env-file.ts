// Reads an `envFile`. Errors name the file and the line, and never show a value.
import { readFileSync, statSync } from 'node:fs';
import { parseEnvFile, type Variables } from '@reknit/runtime/node';

export type { Variables };

/** The kernel takes about twice as much for all arguments and variables together. */
const FILE_BYTES_MAX = 1024 * 1024;

/** @throws when it cannot be read, or has a line that is no assignment */
export function readEnvFile(path: string): Variables {
  try {
    return parseEnvFile(readBounded(path), 'program');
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
