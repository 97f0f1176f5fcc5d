// Reads the URL, the headers and the secret of a channel or a heartbeat from where they are kept. An error names the variable or the
// file with the cure, and never what it holds.
import { readFile, stat } from 'node:fs/promises';
import { type HeaderSources, isHeaderValue, isHeartbeat, isHttpUrl, type PageSpec, type ValueSource } from '@reknit/config';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Destination {
  readonly url: ValueSource;
  readonly headers?: HeaderSources | undefined;
  readonly secret?: ValueSource | undefined;
}

export interface ResolvedDestination {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
}

/** Servers refuse far shorter URLs and headers, so a longer file is the wrong one. */
const FILE_BYTES_MAX = 64 * 1024;
/** A network folder may hang for ever, and the other channels must still get the page. */
const READ_TIMEOUT_MS = 5000;
/** A read that hangs holds one of the few threads for files, so nobody starts a second one for the same path. */
const readsUnderWay: Map<string, Promise<string>> = new Map();

function destinationOf(spec: PageSpec): Partial<Destination> {
  if ('command' in spec) return {};
  if ('email' in spec) return { secret: spec.password };
  return { ...spec, url: isHeartbeat(spec) ? spec.heartbeat : spec.webhook };
}

/** @throws an Error with the cause and the cure */
export async function resolveDestination(
  { url, headers = {} }: Destination,
  environment: Environment,
): Promise<ResolvedDestination> {
  const resolved = { url: await urlFrom(url, environment), headers: {} as Record<string, string> };
  for (const [name, source] of Object.entries(headers)) resolved.headers[name] = await headerFrom(name, source, environment);
  return resolved;
}

/** Returns one sentence for each variable or file that cannot be used now. It contacts nobody. */
export async function findPageProblems(specs: readonly PageSpec[], environment: Environment): Promise<readonly string[]> {
  const problems = specs.flatMap((spec, at) => {
    const { url, headers = {}, secret = '' } = destinationOf(spec);
    const reads = [
      ...(url === undefined ? [] : [urlFrom(url, environment)]),
      textFrom(secret, environment),
      ...Object.entries(headers).map((header) => headerFrom(...header, environment)),
    ];
    return reads.map((read) => read.then(() => []).catch((error: Error) => [`pages[${at}] cannot be used: ${error.message}`]));
  });
  return (await Promise.all(problems)).flat();
}

const sourcesOf = (specs: readonly PageSpec[]): readonly ValueSource[] =>
  specs.map(destinationOf).flatMap(({ url, headers = {}, secret }) => [url ?? [], Object.values(headers), secret ?? []].flat());

/** Returns the names of the variables that the channels read. */
export const pageVariables = (specs: readonly PageSpec[]): readonly string[] =>
  sourcesOf(specs).flatMap((source) => (typeof source !== 'string' && 'env' in source ? source.env : []));

/** Returns what the variables and files hold now, so that it can be removed from a bundle. */
export async function pageSecrets(specs: readonly PageSpec[], environment: Environment): Promise<readonly string[]> {
  const values = sourcesOf(specs).map((source) =>
    typeof source === 'string' ? source : storedIn(source, environment).catch(() => []),
  );
  return (await Promise.all(values)).flat();
}

async function urlFrom(source: ValueSource, environment: Environment): Promise<URL> {
  const text = await textFrom(source, environment);
  if (isHttpUrl(text) && (typeof source === 'string' || !/\s/.test(text))) return new URL(text);
  throw new Error(`${placeOf(source)} is not a URL; write only the URL there, with http:// or https:// and without quotes`);
}

async function headerFrom(name: string, source: ValueSource, environment: Environment): Promise<string> {
  const text = await textFrom(source, environment);
  if (isHeaderValue(text)) return text;
  throw new Error(`${placeOf(source)} has a character that the header ${name} cannot carry; use printable ASCII only`);
}

function placeOf(source: ValueSource): string {
  if (typeof source === 'string') return 'the declared text';
  return 'env' in source ? `the variable ${source.env}` : `the file ${source.file}`;
}

export const textFrom = async (source: ValueSource, environment: Environment): Promise<string> =>
  typeof source === 'string' ? source : `${source.prefix ?? ''}${await storedIn(source, environment)}`;

async function storedIn(source: Exclude<ValueSource, string>, environment: Environment): Promise<string> {
  const text = ('env' in source ? environment[source.env] : await readShared(source.file))?.trim();
  if (!text && 'env' in source)
    throw new Error(
      `${placeOf(source)} is ${text === undefined ? 'not set' : 'empty'}; set it for  reknit up  and restart that, or use  { file: PATH }`,
    );
  if (!text) throw new Error(`${placeOf(source)} is empty; write the value into it`);
  if (/[\r\n]/.test(text)) throw new Error(`${placeOf(source)} has several lines; leave only the value there`);
  return text;
}

function readShared(path: string): Promise<string> {
  const reading = readsUnderWay.getOrInsertComputed(path, () => readText(path).finally(() => readsUnderWay.delete(path)));
  return new Promise((resolve, reject) => {
    const hung = (): void => reject(new Error(`the file ${path} is not read within ${READ_TIMEOUT_MS / 1000} s; check its disk`));
    const timer = setTimeout(hung, READ_TIMEOUT_MS);
    void reading.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

async function readText(path: string): Promise<string> {
  const unreadable = ({ code }: NodeJS.ErrnoException): never => {
    if (code === 'ENOENT') throw new Error(`the file ${path} does not exist; create it, or correct its path`);
    throw new Error(`the file ${path} cannot be read (${code}); let the user of the agent read it`);
  };
  // Opening a named pipe would block.
  const stats = await stat(path).catch(unreadable);
  if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
    throw new Error(
      `${path} is not a regular file of at most ${FILE_BYTES_MAX / 1024} KiB; name a file that holds only the value`,
    );
  const bytes = await readFile(path).catch(unreadable);
  // Windows PowerShell writes UTF-16. The decoder drops a byte order mark.
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  return new TextDecoder(encoding).decode(bytes);
}
