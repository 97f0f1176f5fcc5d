// A local file without a name. The kernel frees it when the process ends, so a killed process leaves no plain data behind.
import { randomBytes } from 'node:crypto';
import { constants, readSync } from 'node:fs';
import { type FileHandle, mkdir, open, statfs, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { BackupError, codeOf, messageOf } from './errors.js';
import type { Chunks } from './storage/storage.js';

export interface ScratchOptions {
  readonly scratchDirectory: string;
  /** This much of the disk stays free, because members may use it too. The default is 256 MiB. */
  readonly reserveBytes?: number | undefined;
}

const DEFAULT_RESERVE_BYTES = 256 * 1024 * 1024;
/** The free space is read again after this many bytes. */
const CHECK_BYTES = 16 * 1024 * 1024;
const CHUNK_BYTES = 1024 * 1024;
/** Node.js does not name this flag of Linux, which makes a file that is in no directory. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;

export async function demandRoom(
  { scratchDirectory, reserveBytes = DEFAULT_RESERVE_BYTES }: ScratchOptions,
  bytes: number,
): Promise<void> {
  const { bavail, bsize } = await statfs(scratchDirectory);
  if (bavail * bsize - bytes >= reserveBytes) return;
  const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
  throw new BackupError(
    'scratch-full',
    `The disk of ${scratchDirectory} has ${mib(bavail * bsize)} free, too little for a plain snapshot and a reserve of ${mib(reserveBytes)}. Make room there.`,
  );
}

/** Translates a system error, and returns any other as it is. */
export function explainLocal(directory: string, error: unknown): unknown {
  const code = codeOf(error);
  if (code === undefined || !/^E[A-Z]+$/.test(code)) return error;
  const cause = `A plain snapshot cannot be written in ${directory}: ${messageOf(error)}.`;
  return code === 'ENOSPC' || code === 'EDQUOT'
    ? new BackupError('scratch-full', `${cause} Make room there.`)
    : new BackupError('bad-setting', `${cause} Check the folder and its owner.`);
}

/** Returns undefined where the platform or the file system cannot do that. Any other error comes again with the other way. */
async function openUnnamed(directory: string): Promise<FileHandle | undefined> {
  if (process.platform !== 'linux') return undefined;
  return await open(directory, O_TMPFILE | constants.O_RDWR | constants.O_APPEND, 0o600).catch(() => undefined);
}

/** A process that is killed between the two steps leaves an empty file. */
async function openAndUnlink(directory: string): Promise<FileHandle> {
  const path = join(directory, `.reknit-scratch-${randomBytes(8).toString('hex')}`);
  const file = await open(path, 'ax+', 0o600);
  await unlink(path);
  return file;
}

export class ScratchFile {
  readonly #file: FileHandle;
  readonly #options: ScratchOptions;
  #size = 0;
  #checkedUpTo = 0;

  private constructor(file: FileHandle, options: ScratchOptions) {
    this.#file = file;
    this.#options = options;
  }

  static async create(options: ScratchOptions): Promise<ScratchFile> {
    const { scratchDirectory } = options;
    try {
      await mkdir(scratchDirectory, { recursive: true, mode: 0o700 });
      return new ScratchFile((await openUnnamed(scratchDirectory)) ?? (await openAndUnlink(scratchDirectory)), options);
    } catch (error) {
      throw explainLocal(scratchDirectory, error);
    }
  }

  get size(): number {
    return this.#size;
  }

  async append(bytes: Uint8Array): Promise<void> {
    try {
      if (this.#size >= this.#checkedUpTo) {
        await demandRoom(this.#options, bytes.length);
        this.#checkedUpTo = this.#size + CHECK_BYTES;
      }
      await this.#file.appendFile(bytes);
      this.#size += bytes.length;
    } catch (error) {
      throw explainLocal(this.#options.scratchDirectory, error);
    }
  }

  read(position: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(this.#file.fd, bytes, 0, length, position));
  }

  async *chunks(): Chunks {
    for (let position = 0; position < this.#size; position += CHUNK_BYTES) {
      const { buffer, bytesRead } = await this.#file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
      yield buffer.subarray(0, bytesRead);
    }
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
