// Reads the lines of one log across its rotated files, and follows it. A rotation copies the log to `FILE.1` and empties it in place,
// so a follower notices it by the bytes before its position, and finds the rest of what it was reading in the copy.
import { closeSync, fstatSync, readSync, statSync } from 'node:fs';
import { UnsafePath } from '@reknit/linux';
import { guardedFs } from '@reknit/linux/guarded-fs';
import { orElse } from '../common/files.js';
import { hasCode, OperationError, systemReason } from '../common/operation-error.js';

const SLICE_BYTES = 64 * 1024;
/** A longer line is split, so that output without line ends cannot fill the memory. */
const LINE_BYTES_MAX = 1024 * 1024;
/** This many bytes before the position identify the content that was read. */
const MARK_BYTES = 256;
const NEWLINE = 0x0a;

interface Part {
  readonly descriptor: number;
  readonly size: number;
  readonly modifiedAt: number;
}

export interface RawLine {
  readonly text: string;
  /** The last change of its file. The line was written no later. */
  readonly modifiedAt: number;
}

export class LogFile {
  readonly #path: string;
  #position = 0;
  #mark: Buffer = Buffer.alloc(0);
  /** The beginning of a line whose end is not written yet. */
  #pending: Buffer = Buffer.alloc(0);
  #wasEmptied = false;

  constructor(path: string) {
    this.#path = path;
  }

  /** Yields the last `count` lines, oldest first. Files that were last changed before `since` are left out. */
  *past(count: number, since: number): Generator<RawLine> {
    const current = openPart(this.#path);
    const parts = [...this.#openRotated().toReversed(), ...(current === undefined ? [] : [current])];
    try {
      if (current !== undefined) this.#moveTo(current, current.size);
      const recent = parts.filter(({ modifiedAt }) => modifiedAt >= since);
      const start = startOfLast(recent, count);
      for (const [at, part] of recent.entries())
        if (at >= start.part) yield* this.#linesOf(part, at === start.part ? start.offset : 0);
    } finally {
      for (const { descriptor } of parts) closeSync(descriptor);
    }
  }

  /** Yields the lines that were completed since the last call. */
  *fresh(): Generator<RawLine> {
    if (this.#wasEmptied) yield* this.#restOfRotated();
    const current = openPart(this.#path);
    try {
      // The rotation appends the last bytes to the copy after it has emptied the log, so the copy is read by the next call.
      this.#wasEmptied = this.#position > 0 && (current === undefined || !this.#continuesIn(current));
      if (current === undefined || this.#wasEmptied) return;
      yield* this.#linesOf(current, this.#position);
      this.#moveTo(current, current.size);
    } finally {
      if (current !== undefined) closeSync(current.descriptor);
    }
  }

  /** Yields the last line if it has no end. */
  *unfinished(): Generator<RawLine> {
    const modifiedAt = orElse(() => statSync(this.#path).mtimeMs, Date.now());
    if (this.#pending.length > 0) yield { text: this.#pending.toString(), modifiedAt };
    this.#pending = Buffer.alloc(0);
  }

  *#restOfRotated(): Generator<RawLine> {
    const parts = this.#openRotated();
    try {
      const left = parts.slice(0, parts.findIndex((part) => this.#continuesIn(part)) + 1).toReversed();
      for (const [at, part] of left.entries()) yield* this.#linesOf(part, at === 0 ? this.#position : 0);
    } finally {
      for (const { descriptor } of parts) closeSync(descriptor);
    }
    this.#position = 0;
    this.#mark = Buffer.alloc(0);
  }

  *#linesOf(part: Part, from: number): Generator<RawLine> {
    for (let offset = from; offset < part.size; offset += SLICE_BYTES) {
      const bytes = Buffer.concat([this.#pending, read(part, offset, Math.min(offset + SLICE_BYTES, part.size))]);
      const end = bytes.lastIndexOf(NEWLINE);
      const isTooLong = end < 0 && bytes.length > LINE_BYTES_MAX;
      this.#pending = bytes.subarray(isTooLong ? bytes.length : end + 1);
      if (end < 0 && !isTooLong) continue;
      for (const text of bytes.toString('utf8', 0, isTooLong ? bytes.length : end).split('\n'))
        yield { text: text.endsWith('\r') ? text.slice(0, -1) : text, modifiedAt: part.modifiedAt };
    }
  }

  #moveTo(part: Part, position: number): void {
    if (position === this.#position) return;
    const mark = read(part, Math.max(0, position - MARK_BYTES), position);
    // If it was emptied at this very moment, zeros stand in for the mark, and the next call notices the rotation.
    this.#mark = Buffer.concat([mark], Math.min(position, MARK_BYTES));
    this.#position = position;
  }

  #continuesIn(part: Part): boolean {
    return read(part, this.#position - this.#mark.length, this.#position).equals(this.#mark);
  }

  /** The newest comes first. */
  #openRotated(): readonly Part[] {
    const parts: Part[] = [];
    for (let part = openPart(`${this.#path}.1`); part !== undefined; part = openPart(`${this.#path}.${parts.length + 1}`))
      parts.push(part);
    return parts;
  }
}

/** Returns undefined unless it is a regular file: opening a named pipe would block. */
function openPart(path: string): Part | undefined {
  try {
    if (!statSync(path).isFile()) return undefined;
    const descriptor = guardedFs.openSync(path, 'r');
    const { size, mtimeMs } = fstatSync(descriptor);
    return { descriptor, size, modifiedAt: mtimeMs };
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    if (error instanceof UnsafePath) throw new OperationError(`cannot read ${path}`, error.message);
    throw new OperationError(`cannot read ${path}: ${systemReason(error)}`, 'run this as the user of the agent');
  }
}

function read({ descriptor }: Part, from: number, to: number): Buffer {
  const bytes = Buffer.allocUnsafe(to - from);
  return bytes.subarray(0, readSync(descriptor, bytes, 0, bytes.length, from));
}

/** Reads backwards, so that the cost depends on the count and not on the size of the log. */
function startOfLast(parts: readonly Part[], count: number): { readonly part: number; readonly offset: number } {
  if (count === 0) return { part: parts.length, offset: 0 };
  let left = count;
  let isLastByte = true;
  for (let part = Number.isFinite(count) ? parts.length - 1 : -1; part >= 0; part--)
    for (let end = parts[part]!.size; end > 0; end -= SLICE_BYTES) {
      const from = Math.max(0, end - SLICE_BYTES);
      const bytes = read(parts[part]!, from, end);
      for (let at = bytes.length - 1; at >= 0; at--) {
        if (bytes[at] === NEWLINE && !isLastByte && --left === 0) return { part, offset: from + at + 1 };
        isLastByte = false;
      }
    }
  return { part: 0, offset: 0 };
}
