// Reads the URL, the headers and the secret of a channel or a heartbeat from where they are kept. An error names the variable or the
// file with the cure, and never what it holds.
import {
  type Environment,
  type HeaderSources,
  isHeaderValue,
  isHeartbeat,
  isHttpUrl,
  type PageSpec,
  placeOf,
  storedIn,
  textFrom,
  type ValueSource,
} from '@reknit/config';

export interface Destination {
  readonly url: ValueSource;
  readonly headers?: HeaderSources | undefined;
  readonly secret?: ValueSource | undefined;
}

export interface ResolvedDestination {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
}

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
