// The types of flags, and how the text of each is parsed. The syntax is that of Go's flag package, on which scripts for etcd rely.
import { assert, parseDuration } from '@reknit/base';

/** The flags are wrong, and nothing has been changed. */
export class FlagError extends Error {
  override readonly name: string = 'FlagError';
}

export type FlagType =
  | { readonly kind: 'text' }
  | { readonly kind: 'list' }
  | { readonly kind: 'urls' }
  | { readonly kind: 'boolean' }
  | { readonly kind: 'duration' }
  | { readonly kind: 'number'; readonly min: number; readonly max: number; readonly unit: string }
  | { readonly kind: 'choice'; readonly choices: readonly string[] };

/** A duration is a number of milliseconds. */
export type FlagValue = string | number | boolean | readonly string[];

/** A URL to listen on or to advertise. */
export interface FlagUrl {
  readonly url: string;
  readonly secure: boolean;
  readonly transport: 'tcp' | 'unix';
  /** `host:port`, or the path of a Unix socket. */
  readonly address: string;
}

/** Throws FlagError. `origin` says where the text was found, as in `flag -name` or `variable ETCD_NAME`. */
export function parseValue(type: FlagType, text: string, origin: string): FlagValue {
  const invalid = (cure: string, part: string = text): FlagError =>
    new FlagError(`invalid value ${JSON.stringify(part)} for ${origin}: ${cure}`);
  switch (type.kind) {
    case 'text':
      return text;
    case 'list':
      return splitList(text);
    case 'urls':
      return splitList(text).map((url) => normalizeUrl(url, (cure) => invalid(cure, url)));
    case 'boolean':
      return parseBoolean(text) ?? raise(invalid('use true or false'));
    case 'duration':
      return parseDuration(text) ?? raise(invalid('a duration is needed, as 10m, 1m30s or 500ms'));
    case 'choice':
      return type.choices.includes(text) ? text : raise(invalid(`use ${type.choices.filter(Boolean).join(' or ')}`));
    case 'number': {
      const value = parseInteger(text) ?? raise(invalid(`a whole number of ${type.unit} is needed`));
      return value >= type.min && value <= type.max ? value : raise(invalid(`from ${type.min} to ${type.max} ${type.unit}`));
    }
  }
}

export function parseBoolean(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : undefined;
}

/** Accepts `1000`, `1_000`, `0x3e8` and `-1`. */
export function parseInteger(text: string): number | undefined {
  const match = /^([+-]?)(0[xob][\da-f][\da-f_]*|\d[\d_]*)$/i.exec(text);
  if (match === null) return undefined;
  const value = Number(match[2]!.replaceAll('_', ''));
  if (!Number.isSafeInteger(value)) return undefined;
  return match[1] === '-' ? -value : value;
}

/** Spaces around an item and empty items are dropped, so that a trailing comma does no harm. */
export const splitList = (text: string): string[] =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');

/** Returns the URL without a trailing slash, or throws the error that `invalid` makes. */
export function normalizeUrl(url: string, invalid: (cure: string) => FlagError): string {
  if (/^unixs?:\/\/./.test(url)) return url;
  const match = /^(https?):\/\/([^/\s]+)\/?$/.exec(url);
  if (match === null)
    throw invalid('a URL is http://HOST:PORT, https://HOST:PORT or unix://PATH, several are separated by commas');
  const port = /:(\d+)$/.exec(match[2]!);
  if (port === null || Number(port[1]) > 65_535) throw invalid('the URL needs a port up to 65535');
  return `${match[1]}://${match[2]}`;
}

/** Splits a URL that `normalizeUrl` has accepted. */
export function splitUrl(url: string): FlagUrl {
  const [, scheme, address] = /^(\w+):\/\/(.*)$/s.exec(url) ?? [];
  assert(scheme !== undefined && address !== undefined, 'a URL from a flag has a scheme');
  return { url, secure: scheme.endsWith('s'), transport: scheme.startsWith('unix') ? 'unix' : 'tcp', address };
}

function raise(error: FlagError): never {
  throw error;
}
