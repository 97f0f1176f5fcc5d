// Reads a secret from the variable or the file in which it is kept. An error names that place with the cure, and never what it holds.
import { readFile, stat } from 'node:fs/promises';
import type { ValueSource } from './schema/pages.js';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Servers refuse far shorter URLs and headers, so a longer file is the wrong one. */
const FILE_BYTES_MAX = 64 * 1024;
/** A network folder may hang for ever, and the other channels must still get the page. */
const READ_TIMEOUT_MS = 5000;
/** A read that hangs holds one of the few threads for files, so nobody starts a second one for the same path. */
const readsUnderWay: Map<string, Promise<string>> = new Map();

export function placeOf(source: ValueSource): string {
  if (typeof source === 'string') return 'the declared text';
  return 'env' in source ? `the variable ${source.env}` : `the file ${source.file}`;
}

type ReadFile = (path: string) => Promise<Buffer>;

export const textFrom = async (source: ValueSource, environment: Environment, read: ReadFile = readFile): Promise<string> =>
  typeof source === 'string' ? source : `${source.prefix ?? ''}${await storedIn(source, environment, read)}`;

export async function storedIn(
  source: Exclude<ValueSource, string>,
  environment: Environment,
  read: ReadFile = readFile,
): Promise<string> {
  const text = ('env' in source ? environment[source.env] : await readShared(source.file, read))?.trim();
  if (!text && 'env' in source)
    throw new Error(
      `${placeOf(source)} is ${text === undefined ? 'not set' : 'empty'}; set it for  reknit up  and restart that, or use  { file: PATH }`,
    );
  if (!text) throw new Error(`${placeOf(source)} is empty; write the value into it`);
  if (/[\r\n]/.test(text)) throw new Error(`${placeOf(source)} has several lines; leave only the value there`);
  return text;
}

function readShared(path: string, read: ReadFile): Promise<string> {
  const reading = readsUnderWay.getOrInsertComputed(path, () => readText(path, read).finally(() => readsUnderWay.delete(path)));
  return new Promise((resolve, reject) => {
    const hung = (): void => reject(new Error(`the file ${path} is not read within ${READ_TIMEOUT_MS / 1000} s; check its disk`));
    const timer = setTimeout(hung, READ_TIMEOUT_MS);
    void reading.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

async function readText(path: string, read: ReadFile): Promise<string> {
  const unreadable = ({ code, message }: NodeJS.ErrnoException): never => {
    if (code === 'ENOENT') throw new Error(`the file ${path} does not exist; create it, or correct its path`);
    throw new Error(`the file ${path} cannot be read (${code ?? message}); let the user of the agent read it`);
  };
  // Opening a named pipe would block.
  const stats = await stat(path).catch(unreadable);
  if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
    throw new Error(
      `${path} is not a regular file of at most ${FILE_BYTES_MAX / 1024} KiB; name a file that holds only the value`,
    );
  const bytes = await read(path).catch(unreadable);
  // Windows PowerShell writes UTF-16. The decoder drops a byte order mark.
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  return new TextDecoder(encoding).decode(bytes);
}
