// Finds out how far a part of an append-only file holds whole commands. Redis's own checker cannot do that job: up to version 7.2 it
// takes a file for a manifest if a key begins with "file", and it does not say whether commands follow the damage.
import type { FileHandle } from 'node:fs/promises';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

/** The commands of one window are parsed without a pause, which takes a few milliseconds. */
const WINDOW_BYTES: number = 256 * 1024;
/** This holds the line with a count or a length, an annotation, and the name of a command that matters here. */
const LINE_BYTES_MAX = 64;
const [COUNT, LENGTH, ANNOTATION, CR, LF, ZERO] = [...Buffer.from('*$#\r\n0')] as [
  number,
  number,
  number,
  number,
  number,
  number,
];

export interface LogReading {
  /** The end of the last whole command outside a transaction. A server loads no more than that. */
  readonly wholeBytes: number;
  /** Something unreadable comes before a whole command, so the file was not merely cut off. */
  readonly hasCommandsBehindDamage: boolean;
}

interface Command {
  readonly end: number;
  readonly name: string;
}

export async function readLog(path: string): Promise<LogReading> {
  await using file = await fs.promises.open(path);
  const log = new Log(file, (await file.stat()).size);
  let [at, wholeBytes, isInTransaction] = [0, 0, false];
  for (let command = await log.entryAt(at); command !== undefined; command = await log.entryAt(at)) {
    at = command.end;
    isInTransaction = command.name === 'MULTI' || (isInTransaction && command.name !== 'EXEC');
    if (!isInTransaction) wholeBytes = at;
  }
  return { wholeBytes, hasCommandsBehindDamage: await log.hasCommandFrom(at) };
}

/** It reads two bytes, so it is cheap enough for every start. */
export async function endsWithLineBreak(path: string, bytes: number): Promise<boolean> {
  const file = await fs.promises.open(path);
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, Math.max(0, bytes - 2)).finally(() => file.close());
  return buffer[0] === CR && buffer[1] === LF;
}

/** Reads through a window, so neither a large file nor a large value has to fit into memory. */
class Log {
  readonly #file: FileHandle;
  readonly #size: number;
  readonly #buffer: Buffer = Buffer.alloc(WINDOW_BYTES);
  #window: Buffer = Buffer.alloc(0);
  #start = 0;

  constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** Returns the whole command or annotation that begins here. */
  async entryAt(start: number): Promise<Command | undefined> {
    if (!this.#covers(start)) await this.#moveTo(start);
    if (this.#byteAt(start) === ANNOTATION) return this.#annotationAt(start);
    const count = this.#numberAt(start, COUNT);
    if (count === undefined || count.value === 0) return undefined;
    let [at, name] = [count.end, ''];
    for (let word = 0; word < count.value; word++) {
      if (!this.#covers(at)) await this.#moveTo(at);
      const length = this.#numberAt(at, LENGTH);
      if (length === undefined || length.end + length.value + 2 > this.#size) return undefined;
      at = length.end + length.value;
      if (count.value === 1) name = this.#window.toString('latin1', length.end - this.#start, at - this.#start).toUpperCase();
      if (!this.#covers(at)) await this.#moveTo(at);
      if (!this.#isLineBreak(at)) return undefined;
      at += 2;
    }
    return { end: at, name };
  }

  async hasCommandFrom(from: number): Promise<boolean> {
    for (let at = from; at < this.#size;) {
      if (!this.#covers(at)) await this.#moveTo(at);
      const found = this.#window.indexOf(COUNT, at - this.#start);
      at = this.#start + (found < 0 ? this.#window.length : found);
      if (found >= 0 && (await this.entryAt(at++)) !== undefined) return true;
    }
    return false;
  }

  #annotationAt(start: number): Command | undefined {
    const line = /^#[ -~]*\r\n/.exec(this.#window.toString('latin1', start - this.#start, start - this.#start + LINE_BYTES_MAX));
    return line === null ? undefined : { end: start + line[0].length, name: '' };
  }

  #numberAt(start: number, prefix: number): { readonly value: number; readonly end: number } | undefined {
    if (this.#byteAt(start) !== prefix) return undefined;
    let [at, value] = [start + 1, 0];
    for (let digit = this.#byteAt(at) - ZERO; digit >= 0 && digit <= 9; digit = this.#byteAt(++at) - ZERO)
      value = 10 * value + digit;
    return at > start + 1 && this.#isLineBreak(at) ? { value, end: at + 2 } : undefined;
  }

  #isLineBreak(at: number): boolean {
    return this.#byteAt(at) === CR && this.#byteAt(at + 1) === LF;
  }

  #byteAt(at: number): number {
    return this.#window[at - this.#start] ?? -1;
  }

  #covers(at: number): boolean {
    return at >= this.#start && Math.min(at + LINE_BYTES_MAX, this.#size) <= this.#start + this.#window.length;
  }

  async #moveTo(at: number): Promise<void> {
    const wanted = Math.min(WINDOW_BYTES, this.#size - at);
    const { bytesRead } = await this.#file.read(this.#buffer, 0, wanted, at);
    if (bytesRead < wanted) throw new Error('the append-only file became shorter while it was read');
    [this.#start, this.#window] = [at, this.#buffer.subarray(0, bytesRead)];
  }
}
