// The names and headers of the files in pg_wal.
import { endianness } from 'node:os';
import { segmentStart } from '../timelines.js';

export const HEADER_BYTES = 32;

export const isSegment = (name: string): boolean => /^[0-9A-F]{24}$/.test(name);

export const isArchivable = (name: string): boolean =>
  /^[0-9A-F]{8}(\.history|[0-9A-F]{16}(\.partial|\.[0-9A-F]{8}\.backup)?)$/.test(name);

/** No recovery reads partial segments or the notes of base backups. */
export const isNeededForRecovery = (name: string): boolean => isSegment(name) || name.endsWith('.history');

export const timelineOf = (name: string): number => Number.parseInt(name.slice(0, 8), 16);

export const segmentName = (timeline: number, start: number, segmentBytes: number): string =>
  [timeline, Math.floor(start / 2 ** 32), Math.floor((start % 2 ** 32) / segmentBytes)]
    .map((part) => part.toString(16).toUpperCase().padStart(8, '0'))
    .join('');

/** Returns the system identifier from the start of a file, unless that is not the header of this segment. */
export function datasetInHeader(bytes: Buffer, name: string, segmentBytes: number): string | undefined {
  const read = (at: number): bigint => (endianness() === 'LE' ? bytes.readBigUInt64LE(at) : bytes.readBigUInt64BE(at));
  const fits = isSegment(name) && bytes.length >= HEADER_BYTES && read(8) === BigInt(segmentStart(name, segmentBytes));
  return fits ? `${read(24)}` : undefined;
}
