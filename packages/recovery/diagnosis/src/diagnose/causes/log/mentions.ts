// Extracts the paths and addresses that an error mentions. They are a stranger's text until a collector has checked them.
import type { ErrorBlock } from './error-blocks.js';

type Lines = Pick<ErrorBlock, 'lines'>;

const MENTIONS_MAX = 4;
const PATH = /^[\w.@~+/-]{2,300}$/;
const FILE_NAME = /^[\w-]*(?:\.[\w-]+)?\.[a-z][a-z0-9]{1,9}$/;
/** These are the forms of Node.js, Python, Go, Java, C and PHP, in which even a bare word is a path. */
const OPERAND =
  /(?:, [a-z]{4,9}|\[Errno \d+\] [\w -]{1,40}:|path:|\(\)|file|directory|chdir to) ['"]([^'"]{1,300})['"]|\b(?:open|stat|mkdir|write|read|create) ['"`‘]?([^\s:'"`‘’]{1,300})['"`’]?: |(?:File\w{0,13}|AccessDenied)Exception: ([^\s:]{1,300})|\w\(([\w.@~+/-]{1,300})\): (?=[Ff]ailed to open|Permission denied|No such file)/g;
/** In a sentence such as "failed to open stream: …", the word after the verb only says what kind of thing it is. */
const KIND_OF_OPERAND = /\b(?:to|not|[Cc]an't|[Cc]ouldn't) (?:open|stat|write|read|create) [a-z]{1,20}(?=: )/g;

export function pathsIn({ lines }: Lines): readonly string[] {
  const operands = lines
    .flatMap((line) => [...line.replace(KIND_OF_OPERAND, (words) => words.replace(/\w+$/, '')).matchAll(OPERAND)])
    .map((found) => found[1] ?? found[2] ?? found[3] ?? found[4]!);
  const words = lines
    // A shell and Ruby begin with the script, and Perl ends with it.
    .map((line) => line.replace(/^\S+: ?(?:line )?\d+:| at \S+ line \d+/, ''))
    .flatMap((line) => line.split(/[\s'"`‘’()[\],;:=<>]+/))
    .map((word) => word.replace(/\.$/, ''))
    .filter((word) => PATH.test(word) && /[a-z]{2}/i.test(word) && !/^\/\/|^\d+\/|^HTTP\/|^Input\//.test(word))
    .filter((word) => word.includes('/') || FILE_NAME.test(word));
  return [...new Set(operands.length > 0 ? operands : words)].slice(0, MENTIONS_MAX);
}

/** True if the error names this file only as the place in the code where it was raised. */
export const isPlaceIn = ({ lines }: Lines, path: string): boolean =>
  lines.every((line) =>
    line
      .split(path)
      .slice(1)
      .every((rest) => /^(?::| on line )\d/.test(rest)),
  );

const HOST_AND_PORT =
  /(?<![\w.-])(\d{1,3}(?:\.\d{1,3}){3}|\[[\da-f:]{2,39}\]|::1|localhost|(?<=\/\/|@|tcp |to )[a-z][\w.-]{0,100}):(\d{2,5})\b(?!->)/gi;
const HOST_THEN_PORT =
  /(?:host[=:] ?|at |to |address: |\()['"]?([\w.-]{1,100})['"]?(?: \([\w.:]{1,40}\))?(?:,? port[=: ]{1,2}|(?<='), )(\d{2,5})\b/g;
const WEB_URL = /\b(https?):\/\/([\w.-]{1,100})(?![\w.:@-])/g;

/** Returns each as `host:port`. All names of the loopback become `127.0.0.1`. */
export function addressesIn({ lines }: Lines): readonly string[] {
  // A server names the client of a request that has failed.
  const text = lines.join(' ').replace(/\b(?:serving|error from|client:?) (?=[\d[])\S+/g, '');
  const found = [
    ...[...text.matchAll(HOST_AND_PORT), ...text.matchAll(HOST_THEN_PORT)].map(([, host, port]) => `${host}:${port}`),
    ...[...text.matchAll(WEB_URL)].map(([, scheme, host]) => `${host}:${scheme === 'https' ? 443 : 80}`),
  ];
  return [...new Set(found.map(canonicalAddress))].slice(0, MENTIONS_MAX);
}

export const canonicalAddress = (address: string): string => address.replace(/^(?:localhost|\[::1\]|::1):/, '127.0.0.1:');
export const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));
export const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');

/** Also finds the port of an address without a host, such as `:8080`, but not the minutes of a time. */
export const portsIn = (error: Lines): readonly number[] => [
  ...addressesIn(error).map(portOf),
  ...[...error.lines.join(' ').matchAll(/(?:[ :*\]]:|\bport:? )(\d{2,5})\b/gi)].map(([, port]) => Number(port)),
];

const UNRESOLVED =
  /(?:ENOTFOUND|EAI_AGAIN|\blookup|UnknownHostException:|resolve(?: host(?:name)?:?| address)?|host name|in upstream) ['"]?([a-z][\w.-]{1,100})/;

export const hostNameIn = (error: Lines): string | undefined =>
  UNRESOLVED.exec(error.lines.join(' '))?.[1] ??
  addressesIn(error)
    .map(hostOf)
    .find((host) => /^[a-z]/i.test(host));

/** Returns the paths of Unix sockets. */
export const socketsIn = ({ lines }: Lines): readonly string[] =>
  lines
    .flatMap((line) => line.split(/[^\w./-]+/))
    .filter((word) => word.startsWith('/') && /\.sock(?:et)?$|\.s\.PGSQL\.\d{1,5}$/.test(word))
    .slice(0, MENTIONS_MAX);
