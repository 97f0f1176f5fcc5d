// Reads bounded pieces of one log. Only a log in the agent's own directory is read on the event loop.
import { attempt } from '@reknit/base';
import type { TailPosition } from '@reknit/diagnosis';
import type { Mount } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

const NEWLINE = 0x0a;

export interface Piece {
  /** Whole lines only. A line without its beginning may have lost the word by which a secret is known. */
  readonly text: string;
  readonly skippedBytes: number;
  readonly hasMore: boolean;
}

export class LogSource {
  readonly path: string;
  /** The file's modification time at the last read, in milliseconds since 1970. */
  writtenAt = 0;
  /** The inode that the path led to at the last read. */
  file: number | undefined;
  readonly mount: Mount | undefined;
  #position: TailPosition | undefined;
  readonly #startedAt: number = Number.POSITIVE_INFINITY;
  #isMidLine = false;
  #backBytes = 0;

  /**
   * @param from by default the end of the file at the first read. A file that was created after `startedAt` is read from its
   * beginning, because a program may open its log only for the first error.
   */
  constructor(path: string, mount: Mount | undefined, from?: TailPosition | { readonly startedAt: number }) {
    this.path = path;
    this.mount = mount;
    if (from !== undefined && 'startedAt' in from) this.#startedAt = from.startedAt;
    else this.#position = from;
  }

  get position(): TailPosition | undefined {
    return this.#position;
  }

  /** Lets the first read begin this far before the end. */
  startingBack(bytes: number): this {
    this.#backBytes = bytes;
    return this;
  }

  /** Reads on from the last piece, but from no further back than `backlogBytes` before the end. Calls must not overlap. */
  async next(bytesMax: number, backlogBytes: number): Promise<Piece | undefined> {
    const end = await this.#end();
    if (end === undefined) return undefined;
    this.#isMidLine ||= this.#position === undefined && this.#backBytes > 0;
    const known = offsetIn(end, (this.#position ??= { ...end, offset: Math.max(0, end.offset - this.#backBytes) }));
    const from = Math.max(known, end.offset - backlogBytes);
    const bytes = from === end.offset ? undefined : await this.#read(from, Math.min(bytesMax, end.offset - from));
    if (bytes === undefined) return undefined;
    const start = from > known || (this.#isMidLine && from > 0) ? bytes.indexOf(NEWLINE) + 1 : 0;
    const whole = bytes.lastIndexOf(NEWLINE) + 1;
    this.#isMidLine = whole === 0 && (this.#isMidLine || from > known || bytes.length === bytesMax);
    this.#position = { file: end.file, offset: from + (this.#isMidLine ? bytes.length : whole) };
    return { text: textOf(bytes.subarray(start, whole)), skippedBytes: from - known, hasMore: from + bytesMax < end.offset };
  }

  /** Returns the end of the output between two positions, with a last line that has no newline. */
  async endBetween(from: TailPosition | undefined, to: TailPosition | undefined, bytesMax: number): Promise<string> {
    const end = await this.#end();
    if (end === undefined) return '';
    const last = to?.file === end.file ? Math.min(to.offset, end.offset) : end.offset;
    const first = from === undefined ? 0 : offsetIn({ ...end, offset: last }, from);
    const start = Math.max(first, last - bytesMax);
    const bytes = (await this.#read(start, last - start)) ?? Buffer.alloc(0);
    return textOf(start === first ? bytes : bytes.subarray(bytes.indexOf(NEWLINE) + 1 || bytes.length));
  }

  /** Returns the whole lines of a piece that begins this far before the end, or at the beginning of a shorter file. */
  async pieceBack(backBytes: number, bytesMax: number): Promise<{ readonly text: string; readonly isFirst: boolean }> {
    const size = (await this.#end())?.offset ?? 0;
    const from = Math.max(0, size - backBytes);
    const bytes = (size === 0 ? undefined : await this.#read(from, Math.min(bytesMax, size - from))) ?? Buffer.alloc(0);
    const lines = bytes.subarray(from === 0 ? 0 : bytes.indexOf(NEWLINE) + 1, bytes.lastIndexOf(NEWLINE) + 1);
    return { text: textOf(lines), isFirst: from === 0 };
  }

  async #end(): Promise<TailPosition | undefined> {
    const mount = this.mount;
    const stats =
      mount === undefined
        ? attempt(() => fs.statSync(this.path))
        : await mount.lane.run(mount.path, () => fs.promises.stat(this.path));
    this.file = stats?.ino;
    if (!stats?.isFile()) return undefined;
    this.writtenAt = stats.mtimeMs;
    if (stats.birthtimeMs > this.#startedAt) this.#position ??= { file: stats.ino, offset: 0 };
    return { file: stats.ino, offset: stats.size };
  }

  async #read(offset: number, length: number): Promise<Buffer | undefined> {
    const bytes = Buffer.allocUnsafe(length);
    if (this.mount !== undefined)
      return await this.mount.lane.run(this.mount.path, async () => {
        const file = await fs.promises.open(this.path);
        return bytes.subarray(0, (await file.read(bytes, 0, length, offset).finally(() => file.close())).bytesRead);
      });
    const file = attempt(() => fs.openSync(this.path));
    if (file === undefined) return undefined;
    const read = attempt(() => fs.readSync(file, bytes, 0, length, offset));
    fs.closeSync(file);
    return bytes.subarray(0, read ?? 0);
  }
}

/** A file that was replaced or has shrunk is read from its beginning. */
const offsetIn = (end: TailPosition, { file, offset }: TailPosition): number =>
  file === end.file && offset <= end.offset ? offset : 0;

export const withoutColours = (text: string): string => text.replace(COLOUR, '');
const textOf = (bytes: Buffer): string => withoutColours(bytes.toString());

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour begins with an escape
const COLOUR = /\u001b\[[\d;]{0,32}[a-zA-Z]/g;
