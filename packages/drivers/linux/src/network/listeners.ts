// The listening TCP sockets of a port, by inode. A socket that is older than a program cannot be that program's.

import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { listDirectory, readLink } from '../processes/proc-table.js';

const LISTEN = '0A';

const readTables = () => ['/proc/self/net/tcp', '/proc/self/net/tcp6'].map((table) => attempt(() => listeningRows(table)) ?? []);

export const listeningSockets = (): readonly string[] =>
  readTables().flatMap((rows) => rows.flatMap((fields) => fields[9] ?? []));

/** @param address as `host:port`; listeners at other IPv4 addresses then do not count */
export function listenersOn(port: number, address: string = ''): readonly string[] {
  const octets = /^(\d+)\.(\d+)\.(\d+)\.(\d+):/.exec(address)?.slice(1).map(Number);
  // The table shows an address as a number in the machine's byte order.
  const own = octets && new Uint32Array(Uint8Array.from(octets).buffer)[0];
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const [v4 = [], v6 = []] = readTables();
  const isAtAddress = (fields: readonly string[]): boolean =>
    own === undefined || [0, own].includes(Number.parseInt(fields[1]!, 16));
  return [...v4.filter(isAtAddress), ...v6].flatMap((fields) => (fields[1]?.endsWith(suffix) ? (fields[9] ?? []) : []));
}

/** Returns false if the table of sockets cannot be read, as in some sandboxes. @param address as `host:port` */
export const lacksListener = (port: number, address: string): boolean =>
  listenersOn(port, address).length === 0 && attempt(() => listeningRows('/proc/self/net/tcp')) !== undefined;

export interface Holder {
  readonly pid: number;
  readonly name: string;
}

export const holderOf = (port: number, address?: string): Holder | undefined => holderOfSockets(listenersOn(port, address));

/** Searches /proc as far as this user may read it. Returns undefined if the holder is not visible. */
export function holderOfSockets(inodes: readonly string[]): Holder | undefined {
  const pids = inodes.length === 0 ? [] : listDirectory('/proc').map(Number).filter(Number.isInteger);
  const pid = pids.sort((a, b) => a - b).find((each) => holdsSocket(each, inodes));
  return pid === undefined ? undefined : { pid, name: commandOf(pid) };
}

export function describeTakenPort(port: number, address?: string): string {
  const holder = holderOf(port, address);
  return `port ${port} is already in use${holder === undefined ? '' : ` by ${holder.name} (pid ${holder.pid})`}`;
}

function commandOf(pid: number): string {
  const textOf = (path: string): string => attempt(() => readFileSync(path, 'utf8')) ?? '';
  const words = textOf(`/proc/${pid}/cmdline`).split('\0');
  const name = words[0]?.split('/').at(-1) ?? '';
  if (name !== 'node') return name === '' ? textOf(`/proc/${pid}/comm`).trim() : name;
  const script = words.slice(1).find((word) => !word.startsWith('-'));
  return /\/reknit(\.mjs)?$|\/(cli\/dist|dist\/package)\/main\.js$/.test(script ?? '') ? 'reknit' : name;
}

/** Whether the process has one of these sockets open. */
export function holdsSocket(pid: number, inodes: readonly string[]): boolean {
  const links = new Set(inodes.map((inode) => `socket:[${inode}]`));
  return listDirectory(`/proc/${pid}/fd`).some((file) => links.has(readLink(`/proc/${pid}/fd/${file}`)));
}

/** The kernel lists listeners first. The connections after them, of which a busy host has very many, are not read. */
function listeningRows(table: string): readonly (readonly string[])[] {
  const file = openSync(table, 'r');
  const chunk = Buffer.alloc(4096);
  const rows: string[][] = [];
  let rest = '';
  try {
    for (let length = readSync(file, chunk); length > 0; length = readSync(file, chunk)) {
      const lines = (rest + chunk.toString('latin1', 0, length)).split('\n');
      rest = lines.pop() ?? '';
      for (const fields of lines.map((line) => line.trim().split(/\s+/))) {
        if (fields[3] === LISTEN) rows.push(fields);
        else if (fields[0] !== 'sl') return rows;
      }
    }
    return rows;
  } finally {
    closeSync(file);
  }
}
