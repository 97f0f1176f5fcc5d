// PostgreSQL has no setting that maps the directory of a CREATE TABLESPACE in the WAL. But a record with an empty path makes it use
// the entry that pg_tblspc already has. So the path is emptied in the scratch server's own copy of the segment.
import { endianness } from 'node:os';
import { join } from 'node:path';
import { crc32c } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { type Lineage, parseLsn } from '../timelines.js';
import { segmentAt } from './chains.js';

const PAGE_BYTES = 8192;
const PAGE_HEADER_BYTES = { first: 40, other: 24 } as const;
/** The header of a record begins with its length, and ends with its checksum. */
const RECORD = { headerBytes: 24, checksumAt: 20, bytesMax: 2048 } as const;
/** The ids that may follow that header, with the sizes of their parts. The last two announce the data, which then follow. */
const PART_BYTES: Readonly<Record<number, number>> = { 252: 5, 253: 3, 254: 5, 255: 2 };
const FIRST_ID_OF_DATA = 254;

interface Wal {
  readonly directory: string;
  readonly lineage: Lineage;
  readonly segmentBytes: number;
}

/** A part of a record that lies on one page. */
interface Piece {
  readonly segment: string;
  readonly position: number;
  readonly bytes: number;
}

/** Returns the offset of the CREATE TABLESPACE at which the server of this log has stopped. */
export function failedCreation(log: string): number | undefined {
  const lsn = /^CONTEXT: +WAL redo at (\w+\/\w+) for Tablespace\/CREATE/m.exec(log)?.[1];
  return lsn === undefined ? undefined : parseLsn(lsn);
}

function piecesOf({ lineage, segmentBytes }: Wal, offset: number, length: number): readonly Piece[] {
  const pieces: Piece[] = [];
  for (let [at, left] = [offset, length]; left > 0;) {
    if (at % PAGE_BYTES === 0) at += PAGE_HEADER_BYTES[at % segmentBytes === 0 ? 'first' : 'other'];
    const [position, bytes] = [at % segmentBytes, Math.min(left, PAGE_BYTES - (at % PAGE_BYTES))];
    pieces.push({ segment: segmentAt(lineage, at - position, segmentBytes), position, bytes });
    [at, left] = [at + bytes, left - bytes];
  }
  return pieces;
}

async function transfer({ directory }: Wal, pieces: readonly Piece[], record: Buffer, way: 'read' | 'write'): Promise<void> {
  let done = 0;
  for (const { segment, position, bytes } of pieces) {
    await using file = await fs.promises.open(join(directory, segment), 'r+');
    await (way === 'read' ? file.read(record, done, bytes, position) : file.write(record, done, bytes, position));
    await file.sync();
    done += bytes;
  }
}

const checksumOf = (record: Buffer): number =>
  crc32c(record.subarray(0, RECORD.checksumAt), crc32c(record.subarray(RECORD.headerBytes))) >>> 0;

/** @returns the tablespace and the changed segments, or undefined if no such record with a path lies there */
export async function emptyPathAt(
  wal: Wal,
  offset: number,
): Promise<{ readonly oid: number; readonly segments: readonly string[] } | undefined> {
  const isLittle = endianness() === 'LE';
  const buffer = Buffer.alloc(RECORD.bytesMax);
  const view = new DataView(buffer.buffer, buffer.byteOffset);
  await transfer(wal, piecesOf(wal, offset, 4), buffer, 'read');
  const record = buffer.subarray(0, view.getUint32(0, isLittle));
  const pieces = piecesOf(wal, offset, record.length);
  await transfer(wal, pieces, record, 'read');
  if (view.getUint32(RECORD.checksumAt, isLittle) !== checksumOf(record)) return undefined;
  let at = RECORD.headerBytes;
  for (let id = 0; id < FIRST_ID_OF_DATA; at += PART_BYTES[id]!) {
    id = record[at] ?? 0;
    if (PART_BYTES[id] === undefined) return undefined;
  }
  // The data are the tablespace's oid and its path.
  if (!record[at + 4]) return undefined;
  record[at + 4] = 0;
  view.setUint32(RECORD.checksumAt, checksumOf(record), isLittle);
  await transfer(wal, pieces, record, 'write');
  return { oid: view.getUint32(at, isLittle), segments: pieces.map(({ segment }) => segment) };
}
