// Reads the lines that are appended to a log, and follows rotation. After a rename it reads the old file to its end and
// then the new one from its beginning. A file that has shrunk is read from its beginning.
//
// Each read takes a bounded amount, and later reads catch up with a burst. What it cannot catch up with, it skips and reports.
// Reads are synchronous, because logs lie on local disks. A truncation goes unnoticed if the file has grown beyond the
// old position before the next read.

import { closeSync, fstatSync, readSync, statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import type { LogTail, TailChunk, TailPosition } from '@reknit/diagnosis';
import { guardedFs } from '../files/guarded-fs.js';

/** This is about twenty thousand lines, which are judged in a few milliseconds. */
const READ_BYTES_MAX = 2 * 1024 * 1024;
/** At four reads a second, a match is up to 4 s late. */
const BACKLOG_BYTES_MAX = 16 * READ_BYTES_MAX;
/** An older `.1` is not the copy that was made when the log was emptied. */
const COPY_AGE_MS_MAX = 5000;
/** A longer line is cut to this length. */
const LINE_BYTES_MAX = 64 * 1024;
const NEWLINE = 0x0a;

interface Open {
  readonly descriptor: number;
  readonly file: number;
  offset: number;
  /** The bytes of the last line, while it has no newline yet. */
  partial: Buffer;
  /** True if the beginning of the current line was skipped or has already been delivered. */
  isMidLine: boolean;
}

export function createLogTail(path: string, from: TailPosition | 'end'): LogTail {
  return new FileTail(path, from);
}

class FileTail implements LogTail {
  readonly #path: string;
  #open: Open | undefined;

  constructor(path: string, from: TailPosition | 'end') {
    this.#path = path;
    this.#open = openLog(path);
    if (this.#open === undefined) return;
    const size = fstatSync(this.#open.descriptor).size;
    this.#open.offset = placeIn(this.#open.file, size, from);
  }

  read(): TailChunk {
    this.#open ??= openLog(this.#path);
    if (this.#open === undefined) return { lines: [], skippedBytes: 0, position: undefined };
    this.#open = this.#copyIfEmptied(this.#open) ?? this.#open;
    // This is checked before the old file is read: a program that writes to the new file has finished with the old one.
    const wasReplaced = this.#wasReplaced(this.#open);
    const first = readNew(this.#open);
    if (!wasReplaced || (first.lines.length > 0 && this.#open.offset < sizeOf(this.#open)))
      return { ...first, position: positionOf(this.#open) };
    const { partial, isMidLine } = this.#open;
    this.close();
    this.#open = openLog(this.#path);
    const second = this.#open === undefined ? NOTHING : readNew(this.#open);
    return {
      lines: [...first.lines, ...(partial.length > 0 && !isMidLine ? [partial.toString()] : []), ...second.lines],
      skippedBytes: first.skippedBytes + second.skippedBytes,
      position: this.#open === undefined ? undefined : positionOf(this.#open),
    };
  }

  close(): void {
    if (this.#open !== undefined) closeSync(this.#open.descriptor);
    this.#open = undefined;
  }

  /** Rotation copies a log to `.1` and empties it. The lines that were not read by then are read from the copy. */
  #copyIfEmptied(open: Open): Open | undefined {
    if (sizeOf(open) >= open.offset) return undefined;
    const stats = attempt(() => statSync(`${this.#path}.1`));
    const holdsRest = stats !== undefined && stats.size > open.offset && Date.now() - stats.mtimeMs < COPY_AGE_MS_MAX;
    const copy = holdsRest ? openLog(`${this.#path}.1`) : undefined;
    if (copy !== undefined) closeSync(open.descriptor);
    return copy && { ...open, descriptor: copy.descriptor, file: copy.file };
  }

  /**
   * The file counts as replaced only once the new one is written to, because a program keeps writing to the renamed file
   * until it is told to reopen.
   */
  #wasReplaced({ file }: Open): boolean {
    const now = attempt(() => statSync(this.#path));
    return now?.isFile() === true && now.ino !== file && now.size > 0;
  }
}

interface NewLines {
  readonly lines: readonly string[];
  readonly skippedBytes: number;
}

const NOTHING: NewLines = { lines: [], skippedBytes: 0 };

const sizeOf = ({ descriptor, offset }: Open): number => attempt(() => fstatSync(descriptor).size) ?? offset;

const positionOf = ({ file, offset, partial }: Open): TailPosition => ({ file, offset: offset - partial.length });

/** Returns the offset at which to begin in an existing file. */
function placeIn(file: number, size: number, from: TailPosition | 'end'): number {
  if (from === 'end') return size;
  return from.file === file && from.offset <= size ? from.offset : 0;
}

/** Opens only regular files, because reading a pipe would take its lines away from others. */
function openLog(path: string): Open | undefined {
  try {
    const descriptor = guardedFs.openSync(path);
    const stats = fstatSync(descriptor);
    if (stats.isFile()) return { descriptor, file: stats.ino, offset: 0, partial: Buffer.alloc(0), isMidLine: false };
    closeSync(descriptor);
  } catch {
    // The file does not exist yet or is unreadable, so the next read tries again.
  }
  return undefined;
}

/** After a read error the same bytes are tried again next time. */
function readNew(open: Open): NewLines {
  try {
    const size = fstatSync(open.descriptor).size;
    if (size < open.offset) beginAt(open, 0, false);
    const chunk = Buffer.alloc(Math.min(size - open.offset, READ_BYTES_MAX));
    const length = chunk.length === 0 ? 0 : readSync(open.descriptor, chunk, 0, chunk.length, open.offset);
    open.offset += length;
    const lines = takeLines(open, chunk.subarray(0, length));
    // The beginning of a flood is read first, because it tends to give the reason.
    const skippedBytes = Math.max(0, size - open.offset - BACKLOG_BYTES_MAX);
    if (skippedBytes > 0) beginAt(open, open.offset + skippedBytes, true);
    return { lines, skippedBytes };
  } catch {
    return NOTHING;
  }
}

function beginAt(open: Open, offset: number, isMidLine: boolean): void {
  open.offset = offset;
  open.partial = Buffer.alloc(0);
  open.isMidLine = isMidLine;
}

function takeLines(open: Open, chunk: Buffer): readonly string[] {
  const bytes = open.partial.length === 0 ? chunk : Buffer.concat([open.partial, chunk]);
  const lines: string[] = [];
  let start = 0;
  for (let end = bytes.indexOf(NEWLINE); end !== -1; end = bytes.indexOf(NEWLINE, start)) {
    if (!open.isMidLine) lines.push(bytes.toString('utf8', start, Math.min(end, start + LINE_BYTES_MAX)));
    open.isMidLine = false;
    start = end + 1;
  }
  open.partial = Buffer.from(bytes.subarray(start));
  if (open.partial.length <= LINE_BYTES_MAX) return lines;
  if (!open.isMidLine) lines.push(open.partial.toString('utf8', 0, LINE_BYTES_MAX));
  open.partial = Buffer.alloc(0);
  open.isMidLine = true;
  return lines;
}
