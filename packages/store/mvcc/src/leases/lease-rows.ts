// Rows of the table `leases`: one for each lease, one for each key attached to it. Unlike versions of keys they change and
// go, and a crash may leave a prefix of a flush. So a change is a new row that carries the number of its flush; what it
// supersedes is removed by the next flush. Rows of a flush that never became the stored one are leftovers: not read.
//
//   key     lease id u64, ordinal u64, inverted number of the flush u64   (big-endian: a place's newest row comes first)
//   value   u8 0 (gone), or u8 1, index of the grant u64, TTL u64, or u8 2, key; then a CRC-32C that covers the key too
//
// Ordinal 0 is the lease itself, others are its keys: the user's keys may be longer than LMDB's.
import { ByteReader, ByteWriter, copyOf, crc32c, fromBinaryString, sharedCopyOf, toBinaryString } from '@reknit/base';
import { CorruptRecordError } from '../errors.js';
import { LEASES } from '../page-keys.js';
import type { PagesView, PageWrite } from '../pages.js';

export type LeaseContent =
  | { readonly kind: 'gone' }
  | { readonly kind: 'lease'; readonly granted: number; readonly ttl: number }
  | { readonly kind: 'key'; readonly key: string };

export interface LeaseRow {
  readonly id: bigint;
  readonly ordinal: number;
  readonly content: LeaseContent;
}

export interface StoredLeaseRow extends LeaseRow {
  readonly flush: number;
  /** The row's key in the table. */
  readonly at: Uint8Array;
}

export const LEASE_ITSELF = 0;
/** The flush number of rows that come from a snapshot. It precedes every real flush. */
export const INSTALLED = 0;

const GONE = 0;
const LEASE = 1;
const KEY = 2;
const KEY_BYTES = 24;
const CRC_BYTES = 4;
const INVERTED_FROM = 0xffff_ffff_ffff_ffffn;

/** Rows are encoded in reused buffers, because three buffers for each row would take more memory than its lease. */
const keyScratch = new Uint8Array(KEY_BYTES);
const keyView = new DataView(keyScratch.buffer);
const valueScratch = new ByteWriter();

export function leaseRowKey(id: bigint, ordinal: number, flush: number): Uint8Array {
  keyView.setBigInt64(0, id);
  keyView.setBigUint64(8, BigInt(ordinal));
  keyView.setBigUint64(16, INVERTED_FROM - BigInt(flush));
  return copyOf(keyScratch);
}

export function leaseRowWrite({ id, ordinal, content }: LeaseRow, flush: number, salt: number): PageWrite {
  const key = leaseRowKey(id, ordinal, flush);
  const out = valueScratch.reset();
  writeContent(out, content);
  const value = sharedCopyOf(out.u32(crc32c(out.view(), crc32c(key, salt))).view());
  return { table: LEASES, key, value };
}

/** Rows up to and including `flush`, in the order of their places, the newest of a place first. */
export function* storedLeaseRows(view: PagesView, flush: number, salt: number): Generator<StoredLeaseRow, undefined> {
  for (const [at, value] of view.range(LEASES, { verified: true })) {
    const row = decodeRow(at, value, salt);
    if (row.flush <= flush) yield row;
  }
}

/** Yields the newest row of each place, unless that row marks a removal. For every other row it yields 'skipped'. */
export function* liveLeaseRows(view: PagesView, flush: number, salt: number): Generator<LeaseRow | 'skipped', undefined> {
  let id: bigint | undefined;
  let ordinal = -1;
  for (const row of storedLeaseRows(view, flush, salt)) {
    const isNewest = row.id !== id || row.ordinal !== ordinal;
    id = row.id;
    ordinal = row.ordinal;
    yield isNewest && row.content.kind !== 'gone' ? row : 'skipped';
  }
}

/** Rows and snapshots use the same encoding. */
export function writeContent(out: ByteWriter, content: LeaseContent): void {
  if (content.kind === 'lease') out.u8(LEASE).u64(content.granted).u64(content.ttl);
  else if (content.kind === 'key') out.u8(KEY).raw(fromBinaryString(content.key));
  else out.u8(GONE);
}

/** Returns undefined for bytes that `writeContent` cannot have written. */
export function readContent(from: ByteReader): LeaseContent | undefined {
  const kind = from.u8();
  if (kind === LEASE) return { kind: 'lease', granted: from.u64(), ttl: from.u64() };
  if (kind === KEY) return { kind: 'key', key: toBinaryString(from.rawView(from.remaining)) };
  return kind === GONE ? { kind: 'gone' } : undefined;
}

const flushOf = (at: Uint8Array): number => Number(INVERTED_FROM - viewOf(at).getBigUint64(16));

/** Throws CorruptRecordError. */
export function decodeRow(borrowed: Uint8Array, value: Uint8Array, salt: number): StoredLeaseRow {
  const at = copyOf(borrowed);
  const end = value.length - CRC_BYTES;
  const whole =
    at.length === KEY_BYTES &&
    end > 0 &&
    new ByteReader(value.subarray(end)).u32() === crc32c(value.subarray(0, end), crc32c(at, salt));
  const content = whole ? readContent(new ByteReader(value.subarray(0, end))) : undefined;
  if (content === undefined) throw new CorruptRecordError(LEASES, at, 'a lease with a wrong checksum');
  const view = viewOf(at);
  return { id: view.getBigInt64(0), ordinal: Number(view.getBigUint64(8)), content, flush: flushOf(at), at };
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
