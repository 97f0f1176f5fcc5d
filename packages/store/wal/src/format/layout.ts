// Sizes of the format, in one place. A sector is what a disk writes whole or not at all: a batch begins on a sector of
// its own, so that no later write ever touches the sector of an acknowledged byte. Padding costs space, not time.
import type { LogEntry } from '../types.js';

/** Smallest unit that a disk writes atomically. Disks with 4 KiB sectors are atomic in larger units, which is as good. */
export const SECTOR_BYTES: number = 512;

/** One sector, at the start of each segment. Batches follow. */
export const SEGMENT_HEADER_BYTES: number = 512;

/** Fixed fields of a batch header; checksums of the body's sectors fill the rest of its first sector. */
export const BATCH_FIXED_BYTES: number = 64;

export const ENTRY_HEADER_BYTES: number = 28;

/** An entry's header, then the ballot and a checksum of its own. */
export const SLOT_HEADER_BYTES: number = 40;

/** A larger segment would strain the format's 32-bit offsets and could not be read in one piece. */
export const SEGMENT_BYTES_MAX: number = 1024 * 1024 * 1024;

export const roundUpToSector = (bytes: number): number => Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;

/** A kind's number on disk is its position in this list, so only ever append to it. */
export const ENTRY_KINDS: readonly LogEntry['kind'][] = ['normal', 'noop', 'stop-sign'];

/**
 * Last byte of a batch's first and last sector. The space before a write is zero, so where it is missing the write did
 * not get that far, whatever else may be wrong with the sector.
 */
export const END_MARK: number = 0xff;

const SEGMENT_NAME = /^wal-([0-9a-f]{16})\.log$/;

export const segmentName = (sequence: number): string => `wal-${sequence.toString(16).padStart(16, '0')}.log`;

/** Returns undefined if the file is not a segment. */
export function segmentSequence(name: string): number | undefined {
  const match = SEGMENT_NAME.exec(name);
  return match === null ? undefined : Number.parseInt(match[1]!, 16);
}

/** A segment has this suffix until it is complete, so that a half-made one is never taken for a damaged one. */
export const UNFINISHED_SUFFIX: string = '.unfinished';

const TWO_32 = 0x1_0000_0000;

export function putU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % TWO_32, true);
  view.setUint32(at + 4, Math.floor(value / TWO_32), true);
}

export const getU64 = (view: DataView, at: number): number => view.getUint32(at + 4, true) * TWO_32 + view.getUint32(at, true);

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);

export function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++) if (bytes[at] !== 0) return false;
  return true;
}

/** End of the last sector from `from` on that holds anything; `from` when there is none. `from` is a sector's start. */
export function contentEnd(bytes: Uint8Array, from: number): number {
  const view = viewOf(bytes);
  let end = bytes.length;
  // Most of the newest segment is empty, so this passes up to its whole size.
  while (end - 4 >= from && view.getInt32(end - 4, true) === 0) end -= 4;
  while (end > from && bytes[end - 1] === 0) end--;
  return end === from ? from : Math.min(bytes.length, from + Math.ceil((end - from) / SECTOR_BYTES) * SECTOR_BYTES);
}
