// nginx and Apache copy what a FastCGI application writes to its standard error into their own log.
import type { CauseFacts, LoggedError } from '../facts.js';
import { addressesIn } from './mentions.js';

const RELAYED = /FastCGI sent in stderr|AH01071: Got error/;
/** nginx appends the address of the application. */
const UPSTREAM = /,? upstream: "[^"]{0,300}"/;

export const isRelayed = ({ lines }: LoggedError): boolean => lines.some((line) => RELAYED.test(line));

/**
 * The application has written a relayed error about its own callees. Those of the proxy count only if that error names them.
 * A relative path in it begins at the application's directory, so the file that was found in that of the proxy is another one.
 */
export function asSeenByWriter(error: LoggedError, facts: CauseFacts): readonly [LoggedError, CauseFacts] {
  if (!isRelayed(error)) return [error, facts];
  const written = { ...error, lines: error.lines.map((line) => line.replace(UPSTREAM, '')) };
  const named = addressesIn(written);
  const peers = facts.peers.filter(({ address }) => named.includes(address));
  const dependencies = facts.dependencies.filter(({ addresses }) => addresses.some((address) => named.includes(address)));
  const paths = facts.paths.filter((path) => path.named.startsWith('/'));
  return [written, { ...facts, paths, peers, dependencies, traffic: facts.traffic && { ...facts.traffic, declared: [] } }];
}
