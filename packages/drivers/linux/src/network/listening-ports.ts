// Looks at all ports at once. The kernel takes about 10 ms for each reading of its tables, so a declaration with many ports asks
// here first, and looks closely only at those that are taken.
import { readFileSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { listDirectory, readLink } from '../processes/proc-table.js';

/** It matches the local port and the inode of a socket in the state LISTEN. */
const LISTENER = /^ *\d+: \w+:(\w+) \S+ 0A(?: +\S+){5} +(\d+)/gm;

/** Returns the inodes of the listening TCP sockets of each port, at any address. */
export function listeningPorts(): ReadonlyMap<number, readonly string[]> {
  const ports = new Map<number, string[]>();
  for (const table of ['/proc/self/net/tcp', '/proc/self/net/tcp6'])
    for (const [, hex, inode] of (attempt(() => readFileSync(table, 'latin1')) ?? '').matchAll(LISTENER)) {
      const port = Number.parseInt(hex!, 16);
      ports.getOrInsert(port, []).push(inode!);
    }
  return ports;
}

/** Returns the inodes of the sockets that the chosen processes have open. */
export function socketsHeldBy(isChosen: (pid: number) => boolean): ReadonlySet<string> {
  const pids = listDirectory('/proc').map(Number).filter(Number.isInteger).filter(isChosen);
  const links = pids.flatMap((pid) => listDirectory(`/proc/${pid}/fd`).map((file) => readLink(`/proc/${pid}/fd/${file}`)));
  return new Set(links.flatMap((link) => /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? []));
}
