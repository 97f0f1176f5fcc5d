// The addresses by which the instances of a fleet find each other.
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { attempt } from '@reknit/base';
import { hostOf, onMachine, portOf } from '@reknit/diagnosis/causes';
import { machineBoot, readLink, readText } from '@reknit/linux';
import type { Descriptor, TcpSocket } from './descriptors.js';
import { addressAt, hostsNamed, type NameSource } from './host-names.js';

/** Each address of a listener travels in every report of its host. */
const INTERFACES_MAX = 4;
const LOOKUPS_MAX = 4;
const LOOKUP_MS = 500;

let machine: string | undefined;

/** Agents that share a loopback interface have the same. */
export const machineId = (): string =>
  (machine ??= createHash('sha256')
    .update(machineBoot() + readLink('/proc/self/ns/net'))
    .digest('hex')
    .slice(0, 6));

export const isWildcard = (address: string): boolean => ['0.0.0.0', '::'].includes(hostOf(address));

/** Docker gives its bridges the same addresses on every machine. */
const ownInterfaces = (): readonly { readonly address: string; readonly isBridge: boolean }[] =>
  Object.entries(attempt(networkInterfaces) ?? {}).flatMap(([name, all = []]) =>
    all.map(({ address }) => ({ address, isBridge: /^(?:docker\d|docker_gwbridge|br-[\da-f]{12})$/.test(name) })),
  );

/** Node.js leaves out a bridge without containers, although others reach the machine at its address. The routes have it. */
export function ownAddresses(): ReturnType<typeof ownInterfaces> {
  const routed = readText('/proc/self/net/fib_trie').matchAll(/-- ([\d.]+)\n +\/32 host LOCAL/g);
  return [...ownInterfaces(), ...routed.map(([, address]) => ({ address: address!, isBridge: false }))];
}

/** Returns the addresses at which a listener is reached. */
export function reachedAt(listener: string): readonly string[] {
  if (!isWildcard(listener)) return [onMachine(listener, machineId())];
  const hosts = ownInterfaces()
    .filter(({ address, isBridge }) => !isBridge && !/^(?:127\.|::1$|fe80:)/.test(address))
    .map(({ address }) => (isIP(address) === 6 ? `[${address}]` : address));
  return ['*', ...hosts.slice(0, INTERFACES_MAX)].map((host) => onMachine(`${host}:${portOf(listener)}`, machineId()));
}

export function unixListenersOf(descriptors: readonly Descriptor[]): readonly string[] {
  const held = new Set(descriptors.map(({ target }) => target));
  const listeners = readText('/proc/self/net/unix').matchAll(/ 00010000 \w+ \w+ +(\d+) (\/\S+)$/gm);
  return [...listeners].flatMap(([, inode, path]) => (held.has(`socket:[${inode}]`) ? path! : []));
}

/** @param declared must not come from a log */
export async function resolveNames(declared: readonly string[], source: NameSource): Promise<Readonly<Record<string, string>>> {
  const named = declared.filter((address) => !address.startsWith('/') && !isIP(hostOf(address))).slice(0, LOOKUPS_MAX);
  const pairs = named.map(async (address) => {
    const [host] = (await hostsNamed(hostOf(address), source, LOOKUP_MS)) ?? [];
    return host === undefined ? [] : [[address, addressAt(host, portOf(address))]];
  });
  return Object.fromEntries((await Promise.all(pairs)).flat());
}

/** A listener on all addresses serves this one only if it is an address of this host. */
export function listenerAt(address: string, sockets: readonly TcpSocket[]): TcpSocket | undefined {
  const host = address.slice(0, address.lastIndexOf(':') + 1);
  const isHere = host.startsWith('127.') || sockets.some(({ local }) => local.startsWith(host));
  return sockets.find(
    ({ state, local, localPort }) =>
      state === 'listening' && localPort === portOf(address) && (local === address || (isHere && isWildcard(local))),
  );
}
