// Values of the tables `records` and `index`, each with a CRC-32C that also covers where it stands and a salt of the
// keyspace: a page that went astray is as visible as a flipped bit. Checked on every read.
//
//   records  flags u8, create u64, version u64, lease u64, key length u32, key, value, crc u32   (little-endian)
//   index    flags u8, create u64, version u64, lease u64, crc u32
import { CARRIED_BYTES_MIN, carriedCrc32c, crc32c, crc32cOf, endsWithCrc32c, reseededCrc32c } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { INDEX, isLong, LONG, mainOfIndex, RECORDS, REVISION_BYTES, recordKey, subOfIndex } from './page-keys.js';

const DELETED = 1;
const HEAD_BYTES = 25;
export const RECORD_HEADER_BYTES: number = HEAD_BYTES + 4;
const CRC_BYTES = 4;
const INDEX_VALUE_BYTES = HEAD_BYTES + CRC_BYTES;
const TWO_32 = 0x1_0000_0000;

export interface Version {
  readonly main: number;
  readonly sub: number;
}

/** The metadata of one version of a key, without its value. */
export interface Head extends Version {
  readonly create: number;
  readonly version: number;
  readonly lease: bigint;
  readonly deleted: boolean;
}

export const recordBytes = (keyBytes: number, valueBytes: number): number =>
  RECORD_HEADER_BYTES + keyBytes + valueBytes + CRC_BYTES;

/** A buffer for records, with a DataView of the same bytes. */
export interface RecordSpace {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Writes a whole record at `at`, where there is room for `recordBytes`. */
export function writeRecord(
  out: RecordSpace,
  at: number,
  head: Head,
  key: string | Uint8Array,
  value: Uint8Array,
  salt: number,
): void {
  const { bytes, view } = out;
  writeHead(view, at, head);
  view.setUint32(at + HEAD_BYTES, key.length, true);
  const keyAt = at + RECORD_HEADER_BYTES;
  if (typeof key !== 'string') bytes.set(key, keyAt);
  else for (let from = 0; from < key.length; from++) bytes[keyAt + from] = key.charCodeAt(from);
  const valueAt = keyAt + key.length;
  bytes.set(value, valueAt);
  const end = valueAt + value.length;
  const seed = crc32c(recordKey(head.main, head.sub), salt);
  const checksum =
    value.length < CARRIED_BYTES_MIN ? crc32cOf(bytes, at, end, seed) : carriedCrc32c(value, crc32cOf(bytes, at, valueAt, seed));
  view.setUint32(end, checksum, true);
}

/** Throws CorruptRecordError unless the record is whole and belongs at this revision. */
export function checkRecord(main: number, sub: number, record: Uint8Array, salt: number): void {
  const whole = record.length >= recordBytes(0, 0) && endsWithCrc32c(record, crc32c(recordKey(main, sub), salt));
  if (!whole) throw new CorruptRecordError(RECORDS, recordKey(main, sub), 'a record with a wrong checksum');
}

/**
 * Continues a hash over records. It omits their checksums on purpose: a CRC over data followed by the data's CRC is the same for
 * all data.
 * @param record checked with this salt, so that the hash follows from its checksum
 */
export const hashRecord = (hash: number, record: Uint8Array, salt: number): number =>
  reseededCrc32c(readU32(record, record.length - CRC_BYTES), REVISION_BYTES + record.length - CRC_BYTES, salt, hash);

/** Views into a checked record. */
export const recordKeyView = (record: Uint8Array): Uint8Array =>
  record.subarray(RECORD_HEADER_BYTES, RECORD_HEADER_BYTES + readU32(record, HEAD_BYTES));
export const recordValueView = (record: Uint8Array): Uint8Array =>
  record.subarray(RECORD_HEADER_BYTES + readU32(record, HEAD_BYTES), record.length - CRC_BYTES);

export const recordKeyBytes = (record: Uint8Array): number => readU32(record, HEAD_BYTES);
/** It is negative only for a damaged record. */
export const recordValueBytes = (record: Uint8Array): number => record.length - recordBytes(recordKeyBytes(record), 0);

/** @param key a binary string */
export function isRecordOf(key: string, record: Uint8Array): boolean {
  if (readU32(record, HEAD_BYTES) !== key.length) return false;
  for (let at = 0; at < key.length; at++) if (record[RECORD_HEADER_BYTES + at] !== key.charCodeAt(at)) return false;
  return true;
}

export const recordDeleted = (record: Uint8Array): boolean => (record[0]! & DELETED) !== 0;

/** Index values share slabs: a buffer of its own costs more than the value. */
const INDEX_SLAB_BYTES = 256 * INDEX_VALUE_BYTES;
let indexSlab = newIndexSlab();
let indexSlabUsed = 0;

/**
 * Makes the value of a record's index entry. The returned bytes never change again.
 * @param at the entry's whole key
 */
export function encodeIndexValue(at: Uint8Array, record: Uint8Array, salt: number): Uint8Array {
  if (indexSlabUsed === INDEX_SLAB_BYTES) {
    indexSlab = newIndexSlab();
    indexSlabUsed = 0;
  }
  const from = indexSlabUsed;
  indexSlabUsed += INDEX_VALUE_BYTES;
  writeIndexValue(indexSlab, from, at, record, salt);
  return new Uint8Array(indexSlab.buffer, from, INDEX_VALUE_BYTES);
}

const indexScratch = newIndexSlab();
const indexScratchValue = indexScratch.bytes.subarray(0, INDEX_VALUE_BYTES);

/** Like `encodeIndexValue`, but the result is valid only until the next call. */
export function indexValueOfRecord(at: Uint8Array, record: Uint8Array, salt: number): Uint8Array {
  writeIndexValue(indexScratch, 0, at, record, salt);
  return indexScratchValue;
}

function writeIndexValue({ bytes, view }: RecordSpace, from: number, at: Uint8Array, record: Uint8Array, salt: number): void {
  for (let next = 0; next < HEAD_BYTES; next++) bytes[from + next] = record[next]!;
  view.setUint32(from + HEAD_BYTES, crc32cOf(record, 0, HEAD_BYTES, crc32c(at, salt)), true);
}

export const indexChecksumOf = (value: Uint8Array): number => readU32(value, HEAD_BYTES);

function newIndexSlab(): RecordSpace & { readonly buffer: ArrayBuffer } {
  const buffer = new ArrayBuffer(INDEX_SLAB_BYTES);
  return { buffer, bytes: new Uint8Array(buffer), view: new DataView(buffer) };
}

export function decodeIndexEntry(key: string, at: Uint8Array, value: Uint8Array, salt: number): Head {
  const whole =
    value.length === INDEX_VALUE_BYTES && readU32(value, HEAD_BYTES) === crc32cOf(value, 0, HEAD_BYTES, crc32c(at, salt));
  if (!whole) throw new CorruptRecordError(isLong(key) ? LONG : INDEX, at, 'an entry with a wrong checksum');
  return headOfRecord(mainOfIndex(at), subOfIndex(at), value);
}

/** Checks the checksum of an entry whose key and value are at these offsets of a page. */
export function isWholeIndexEntry(page: Uint8Array, keyAt: number, valueAt: number, end: number, salt: number): boolean {
  const checksumAt = valueAt + HEAD_BYTES;
  if (end - valueAt !== INDEX_VALUE_BYTES) return false;
  return readU32(page, checksumAt) === crc32cOf(page, valueAt, checksumAt, crc32cOf(page, keyAt, valueAt, salt));
}

/** @param bytes a checked record or index value: both begin alike */
export const headOfRecord = (main: number, sub: number, bytes: Uint8Array): Head => ({
  main,
  sub,
  create: readU64(bytes, 1),
  version: readU64(bytes, 9),
  lease: readLease(bytes, 17),
  deleted: (bytes[0]! & DELETED) !== 0,
});

function writeHead(out: DataView, at: number, head: Head): void {
  out.setUint8(at, head.deleted ? DELETED : 0);
  writeU64(out, at + 1, head.create);
  writeU64(out, at + 9, head.version);
  if (head.lease === 0n) writeU64(out, at + 17, 0);
  else out.setBigInt64(at + 17, head.lease, true);
}

function writeU64(out: DataView, at: number, value: number): void {
  out.setUint32(at, value % TWO_32, true);
  out.setUint32(at + 4, Math.floor(value / TWO_32), true);
}

const readU32 = (from: Uint8Array, at: number): number =>
  (from[at]! | (from[at + 1]! << 8) | (from[at + 2]! << 16) | (from[at + 3]! << 24)) >>> 0;

const readU64 = (from: Uint8Array, at: number): number => readU32(from, at) + readU32(from, at + 4) * TWO_32;

function readLease(from: Uint8Array, at: number): bigint {
  const low = readU32(from, at);
  const high = readU32(from, at + 4);
  return low === 0 && high === 0 ? 0n : BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low));
}
