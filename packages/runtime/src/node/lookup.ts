// Resolves host names to addresses.
import { type LookupAddress, lookup } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { sharedLookup } from '@reknit/base';

const LOOPBACK: readonly LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

const lookupShared: LookupFunction = sharedLookup(lookup as LookupFunction, process.nextTick);

/**
 * Resolves `localhost` without the resolver, which shares its threads with the disk: a stalled name server must not delay a
 * sync.
 */
export const lookupLocalFirst: LookupFunction = (hostname, options, callback) => {
  if (hostname === 'localhost' && options.all === true) process.nextTick(callback, null, [...LOOPBACK]);
  else lookupShared(hostname, options, callback);
};

/**
 * Finds all addresses to bind for a host; '' stays '', which binds every interface. It calls back synchronously if no lookup
 * is needed.
 */
export function resolveAll(host: string, done: (error: Error | undefined, addresses: readonly string[]) => void): void {
  if (host === '') done(undefined, [host]);
  else if (host === 'localhost') done(undefined, namesOf(LOOPBACK));
  else lookup(host, { all: true }, (error, addresses) => done(error ?? undefined, namesOf(addresses ?? [])));
}

const namesOf = (addresses: readonly LookupAddress[]): readonly string[] => [...new Set(addresses.map(({ address }) => address))];
