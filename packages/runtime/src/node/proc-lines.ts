// Reads the one-line files of /proc that an agent polls. Opening one costs several times as much as reading it, so they stay open.
// A descriptor belongs to its process, not to the pid: it fails once that process is gone.
import fs from 'node:fs';
import { setTimeout } from 'node:timers';

/** The longest line, that of `stat`, has 52 numbers and a name of at most 64 bytes. */
const LINE = Buffer.allocUnsafe(2048);
/** This leaves most of the lowest usual limit, 1024, to other uses. Further files are opened for each read. */
const OPEN_MAX = 384;
/** All are closed after this time, so that none stays open for a process that nobody asks about. */
const OPEN_MS = 10_000;

const files: Map<string, number> = new Map();
let closing: NodeJS.Timeout | undefined;

/** Returns undefined if there is no such process. */
export function readProcLine(pid: number, name: 'stat' | 'schedstat'): string | undefined {
  const path = `/proc/${pid}/${name}`;
  const known = files.get(path);
  let file = known;
  try {
    file ??= fs.openSync(path, 'r');
    const line = LINE.toString('latin1', 0, fs.readSync(file, LINE, 0, LINE.length, 0));
    if (known === undefined) keep(path, file);
    return line;
  } catch {
    if (file !== undefined) fs.closeSync(file);
    // Another process may have the pid by now.
    return files.delete(path) ? readProcLine(pid, name) : undefined;
  }
}

function keep(path: string, file: number): void {
  if (files.size >= OPEN_MAX) return fs.closeSync(file);
  files.set(path, file);
  if (closing === undefined) closing = setTimeout(closeAll, OPEN_MS).unref();
}

function closeAll(): void {
  for (const file of files.values()) fs.closeSync(file);
  files.clear();
  closing = undefined;
}
