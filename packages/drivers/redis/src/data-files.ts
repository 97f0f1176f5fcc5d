// Finds out whether the files of Redis hold anything and how old that is, without a server. A file that is not understood counts as data.
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

/** The header of a snapshot and its auxiliary fields take about 200 bytes. */
const EMPTY_BYTES_MAX = 1024;
const HEADER_BYTES = 9;
const AUXILIARY_FIELD = 0xfa;
const END_OF_FILE = 0xff;
const CHECKSUM_BYTES = 8;
const INTEGER_OF_4_BYTES = 0xc2;
/** A snapshot holds its time in whole seconds. A file that was created much later is a copy. */
const CREATED_WITHIN_MS = 2000;
/** This takes its place on a file system that keeps no time of creation. */
const SAVED_WITHIN_MS = 600_000;

export interface DataFile {
  readonly path: string;
  /** Two names of one file have the same. */
  readonly identity: string;
  readonly holdsData: boolean;
  readonly writtenAt: number;
  /** A snapshot has all writes before this time. */
  readonly begunAt: number | undefined;
  /** It is a snapshot that was copied without its time, and so the files beside it may be too. */
  readonly hasTimeOfCopy: boolean;
}

/** @param path a snapshot, or a part of the append-only file */
export async function examine(path: string): Promise<DataFile> {
  const file = await fs.promises.open(path);
  const reading = Promise.all([file.read(Buffer.alloc(EMPTY_BYTES_MAX), 0, EMPTY_BYTES_MAX, 0), file.stat()]);
  const [{ buffer, bytesRead }, { dev, ino, birthtimeMs, mtimeMs }] = await reading.finally(() => file.close());
  const head = buffer.subarray(0, bytesRead);
  const common = { path, identity: `${dev}/${ino}`, holdsData: bytesRead > 0 && !isEmptySnapshot(head), writtenAt: mtimeMs };
  const savedAt = timeIn(head);
  if (savedAt === undefined) return { ...common, begunAt: undefined, hasTimeOfCopy: false };
  if (birthtimeMs === 0 || birthtimeMs > mtimeMs)
    return { ...common, begunAt: savedAt, hasTimeOfCopy: mtimeMs > savedAt + SAVED_WITHIN_MS };
  return { ...common, begunAt: birthtimeMs, hasTimeOfCopy: birthtimeMs > savedAt + CREATED_WITHIN_MS };
}

const isSnapshot = (bytes: Buffer): boolean => /^(REDIS|VALKEY)/.test(bytes.toString('latin1', 0, HEADER_BYTES));

/** Returns the memory that the server used when it wrote this snapshot, or 0 if it does not say. */
export async function memoryNeededBy(path: string): Promise<number> {
  return auxiliaryNumber(await readHead(path), 'used-mem') || 0;
}

export interface SnapshotHeader {
  readonly savedAt: number | undefined;
  /** Only a snapshot of a server that replicates has these two. */
  readonly replicationId: string | undefined;
  readonly offset: number | undefined;
}

export async function readHeader(path: string): Promise<SnapshotHeader> {
  const head = await readHead(path);
  return { savedAt: timeIn(head), replicationId: auxiliaryField(head, 'repl-id'), offset: auxiliaryNumber(head, 'repl-offset') };
}

async function readHead(path: string): Promise<Buffer> {
  const file = await fs.promises.open(path);
  return (await file.read(Buffer.alloc(EMPTY_BYTES_MAX), 0, EMPTY_BYTES_MAX, 0).finally(() => file.close())).buffer;
}

function timeIn(bytes: Buffer): number | undefined {
  const seconds = auxiliaryNumber(bytes, 'ctime');
  return seconds === undefined ? undefined : 1000 * seconds;
}

function auxiliaryNumber(bytes: Buffer, name: string): number | undefined {
  const text = auxiliaryField(bytes, name);
  return text === undefined ? undefined : Number(text);
}

function auxiliaryField(bytes: Buffer, name: string): string | undefined {
  if (!isSnapshot(bytes)) return undefined;
  for (let at = HEADER_BYTES; bytes[at] === AUXILIARY_FIELD;) {
    const value = afterString(bytes, at + 1);
    const end = afterString(bytes, value);
    if (bytes.toString('latin1', at + 2, value) === name && end < bytes.length)
      return bytes[value]! >= 0xc0 && bytes[value]! <= INTEGER_OF_4_BYTES
        ? `${bytes.readIntLE(value + 1, end - value - 1)}`
        : bytes.toString('latin1', value + 1, end);
    at = end;
  }
  return undefined;
}

function isEmptySnapshot(bytes: Buffer): boolean {
  if (!isSnapshot(bytes)) return false;
  let at = HEADER_BYTES;
  while (bytes[at] === AUXILIARY_FIELD) at = afterString(bytes, afterString(bytes, at + 1));
  return bytes[at] === END_OF_FILE && bytes.length === at + 1 + CHECKSUM_BYTES;
}

/** It knows short strings, integers of 1, 2 and 4 bytes, and short compressed strings. */
function afterString(bytes: Buffer, at: number): number {
  const [first = 0xff, compressedBytes = 0xff, plainBytes = 0xff] = bytes.subarray(at);
  if (first < 0x40) return at + 1 + first;
  if (first >= 0xc0 && first <= INTEGER_OF_4_BYTES) return at + 1 + 2 ** (first - 0xc0);
  return first === 0xc3 && compressedBytes < 0x40 && plainBytes < 0x40 ? at + 3 + compressedBytes : bytes.length;
}
