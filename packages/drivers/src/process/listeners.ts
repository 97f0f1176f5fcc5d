// The listening TCP sockets of a port, by inode. A socket that is older than a program cannot be that program's.

import { closeSync, openSync, readSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { listDirectory, readLink } from './proc-table.js';

const LISTEN = '0A';

export function listenersOn(port: number): readonly string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return ['/proc/net/tcp', '/proc/net/tcp6']
    .flatMap((table) => attempt(() => listeningRows(table)) ?? [])
    .flatMap((fields) => (fields[1]?.endsWith(suffix) ? (fields[9] ?? []) : []));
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
