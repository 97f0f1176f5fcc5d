// Reads /proc/PID/stat, which an agent polls. Opening it costs more than reading it, so the files stay open.
// A descriptor belongs to its process, not to the pid: it fails once that process is gone.
import fs from 'node:fs';
import { setTimeout } from 'node:timers';

/** The line has 52 numbers and a name of at most 64 bytes. */
const LINE = Buffer.allocUnsafe(2048);
/** This leaves most of the lowest usual limit, 1024, to other uses. Further files are opened for each read. */
const OPEN_MAX = 256;
/** All are closed after this time, so that none stays open for a process that nobody asks about. */
const OPEN_MS = 10_000;

const files: Map<number, number> = new Map();
let closing: NodeJS.Timeout | undefined;

/** Returns undefined if there is no such process. */
export function readStatLine(pid: number): string | undefined {
  const known = files.get(pid);
  // An exception costs many times as much, and hundreds of processes may have ended at once.
  if (known === undefined && !fs.existsSync(`/proc/${pid}`)) return undefined;
  let file = known;
  try {
    file ??= fs.openSync(`/proc/${pid}/stat`, 'r');
    const line = LINE.toString('latin1', 0, fs.readSync(file, LINE, 0, LINE.length, 0));
    if (known === undefined) keep(pid, file);
    return line;
  } catch {
    if (file !== undefined) fs.closeSync(file);
    // Another process may have the pid by now.
    return files.delete(pid) ? readStatLine(pid) : undefined;
  }
}

function keep(pid: number, file: number): void {
  if (files.size >= OPEN_MAX) return fs.closeSync(file);
  files.set(pid, file);
  if (closing === undefined) closing = setTimeout(closeAll, OPEN_MS).unref();
}

function closeAll(): void {
  for (const file of files.values()) fs.closeSync(file);
  files.clear();
  closing = undefined;
}
