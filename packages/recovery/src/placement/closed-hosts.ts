// The records that say which hosts take no instances: those that are drained, and those that are stopping.
import { parseJson } from '@reknit/base';
import type { Availability, Drain } from './move-record.js';
import { PLACEMENT_PREFIX } from './place.js';

type Values = ReadonlyMap<string, { readonly value: string }>;

export const drainKey = (host: string): string => `${PLACEMENT_PREFIX}drains/${host}`;
export const availabilityKey = (host: string): string => `${PLACEMENT_PREFIX}availability/${host}`;

const below = (prefix: string, records: Values): readonly (readonly [string, string])[] =>
  [...records].flatMap(([key, { value }]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), value] as const] : []));

export function drainsAmong(records: Values): ReadonlyMap<string, Drain> {
  const all = below(drainKey(''), records).map(([host, value]): [string, Drain] => [host, Object(parseJson(value))]);
  return new Map(all.filter(([, { id, by }]) => typeof id === 'string' && typeof by === 'string'));
}

export const availabilitiesAmong = (records: Values): ReadonlyMap<string, Availability> =>
  new Map(below(availabilityKey(''), records).map(([host, value]) => [host, Object(parseJson(value)).state]));

export interface Closure {
  readonly host: string;
  readonly text: string;
  readonly next: string;
}

export const closuresAmong = (records: Values): readonly Closure[] => [
  ...[...drainsAmong(records)].map(([host, { by }]) => ({
    host,
    text: `host ${host} is drained by ${by}`,
    next: `reknit host undrain ${host}`,
  })),
  ...[...availabilitiesAmong(records)]
    .filter(([, state]) => state === 'stopping')
    .map(([host]) => ({ host, text: `host ${host} is stopping`, next: 'reknit status' })),
];
