// Reads the kernel's tables of sockets for the calls in them. Unlike descriptors.ts it keeps the connections that are over.
import { execFile } from 'node:child_process';
import type { Millis } from '@reknit/base';
import { readText } from '@reknit/linux';
import { addressIn, readTableText } from '../descriptors.js';

const SS_MS_MAX: Millis = 2000;
const OUTPUT_BYTES_MAX: number = 8 * 2 ** 20;

export interface Connection {
  readonly local: string;
  readonly remote: string;
  /** Its local port is that of a listener. */
  readonly isIncoming: boolean;
  /** Its client on this machine has a socket of IPv6. */
  readonly isFromIpv6: boolean;
  /** The target of a descriptor that leads to it. It is absent once its process has closed it, for another minute. */
  readonly target: string | undefined;
}

/** @param tables the texts of `tcp` and `tcp6` of one network */
export function connectionsIn(tables: string): readonly Connection[] {
  const rows = [...tables.matchAll(/^ *\d+: (\w+:(\w+)) (\w+:\w+) (\w+)(?: +\S+){5} +(\d+)/gm)];
  const served = new Set(rows.flatMap(([, , port, , state]) => (state === '0A' ? port! : [])));
  // Thousands of closed connections may differ only in the port of the client.
  const keyOf = ([, local, port, remote, , inode]: RegExpExecArray): string =>
    inode !== '0' ? inode! : served.has(port!) ? `${local} ${remote!.slice(0, -5)}` : remote!;
  const distinct = new Map(rows.flatMap((row) => (row[4] === '0A' ? [] : [[keyOf(row), row] as const])));
  return [...distinct.values()].map(([, local, port, remote, , inode]) => ({
    local: addressIn(local!),
    remote: addressIn(remote!),
    isIncoming: served.has(port!),
    isFromIpv6: served.has(port!) ? /^0{24}01/.test(remote!) : remote!.length > 32,
    target: inode === '0' ? undefined : `socket:[${inode}]`,
  }));
}

export const readConnections = async (pid: number | 'self'): Promise<readonly Connection[]> =>
  connectionsIn((await readTableText(`/proc/${pid}/net/tcp`)) + (await readTableText(`/proc/${pid}/net/tcp6`)));

export interface UnixSocket {
  readonly target: string;
  readonly isListening: boolean;
  /** The server's end of a connection has the path of its listener, and is listed in the network of the client. */
  readonly path: string | undefined;
}

/** Returns the listeners and the ends of the connections of one network. */
export const readUnixSockets = (pid: number | 'self'): readonly UnixSocket[] =>
  [...readText(`/proc/${pid}/net/unix`).matchAll(/^\S+ \S+ \S+ (\w+) 0001 (\w+) +(\d+)(?: (.+))?$/gm)].flatMap(
    ([, flags, state, inode, path]) => {
      const isListening = flags === '00010000';
      // A connection that is not accepted yet is in the state 02.
      return isListening || state !== '01' ? { target: `socket:[${inode}]`, isListening, path } : [];
    },
  );

/** Reads the output of `ss -Hxn`, and returns the path that each client's socket leads to. */
export const unixClientsIn = (output: string): ReadonlyMap<string, string> =>
  new Map([...output.matchAll(/ (\/\S+) +\d+ +\* +(\d+)/g)].map(([, path, peer]) => [`socket:[${peer}]`, path!]));

/** /proc does not say which two ends belong together. Without `ss` the result is empty. */
export function readUnixClients(): Promise<ReadonlyMap<string, string>> {
  const options = { cwd: '/', env: { PATH: '/usr/bin:/usr/sbin:/bin:/sbin' }, timeout: SS_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX };
  return new Promise<string>((done) => execFile('ss', ['-Hxn'], options, (_, output) => done(output))).then(
    unixClientsIn,
    () => new Map(),
  );
}

/** Counts the TCP connections that a network has opened and accepted. */
export function countOpens(pid: number | 'self'): number {
  const [, active = 0, passive = 0] = /^Tcp:(?: -?\d+){4} (\d+) (\d+)/m.exec(readText(`/proc/${pid}/net/snmp`)) ?? [];
  return Number(active) + Number(passive);
}

/** Counts the packets that have left a network. A health check stays on its loopback. */
export const countPackets = (pid: number): number =>
  readText(`/proc/${pid}/net/dev`)
    .matchAll(/^ *(?! |lo:)[\w.-]+: *(?:\d+ +){9}(\d+)/gm)
    .reduce((sum, [, packets]) => sum + Number(packets), 0);
