// The keys and values of etcd's buckets.
//
//   key        revision → KeyValue. A revision is main u64, `_`, sub u64, big-endian, followed by `t` for a deletion.
//   lease      id u64, big-endian → protobuf with ID = 1, TTL = 2, RemainingTTL = 3
//   meta       `finishedCompactRev` and `scheduledCompactRev` → revision; `storageVersion` → text
//   auth       `authEnabled` → one byte; `authRevision` → u64, big-endian
//   authUsers  name → User
//   authRoles  name → Role
//   alarm      AlarmMember → nothing
//
// A record of `key` without a user's key only raises the revision. `etcdutl snapshot restore --bump-revision` writes one.
import { EMPTY_BYTES, MalformedBytesError } from '@reknit/base';
import { decodeKeyValue } from '@reknit/etcd-api';
import { viewOf } from './bbolt/layout.js';
import type { TreeWriter } from './bbolt/tree-writer.js';
import type { SnapshotLease, Version } from './types.js';

export const STORAGE_VERSION = '3.6.0';
/** etcd 3.7 has the same records. It restores a snapshot that is marked 3.6.0, so that mark serves both versions. */
export const STORAGE_VERSION_MAX = '3.7.0';
export const HASH_BYTES = 32;

const REVISION_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION_MARK = 0x74;
const TWO_32 = 0x1_0000_0000;
/** Half of the safe integers stay free for the revisions that follow a restore. */
const REVISION_MAX = 2 ** 52;
/** etcd's limit, in seconds. */
const TTL_MAX = 9_000_000_000;
/** The protobuf tags of a KeyValue. */
const Tag = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;
const LeaseTag = { id: 0x08, ttl: 0x10 } as const;

const deletionKey = new Uint8Array(REVISION_BYTES + 1);
const putKey = deletionKey.subarray(0, REVISION_BYTES);
const keyView = viewOf(deletionKey);
deletionKey[8] = SEPARATOR;
deletionKey[REVISION_BYTES] = DELETION_MARK;

/** Returns a view of scratch space, which is valid until the next call. */
export function revisionKey(revision: number, sub: number): Uint8Array {
  keyView.setUint32(0, Math.floor(revision / TWO_32));
  keyView.setUint32(4, revision % TWO_32);
  keyView.setUint32(13, sub);
  return putKey;
}

/** Like the other decoders of this file, it throws MalformedBytesError. */
export function decodeRevision(key: Uint8Array): number {
  const marked = key.length === REVISION_BYTES + 1 && key[REVISION_BYTES] === DELETION_MARK;
  if (!(marked || key.length === REVISION_BYTES) || key[8] !== SEPARATOR) throw new MalformedBytesError('it is not a revision');
  const revision = readBigEndian(key, 0);
  if (revision > REVISION_MAX) throw new MalformedBytesError(`revision ${revision} is above 2^52`);
  return revision;
}

export function readBigEndian(from: Uint8Array, at: number): number {
  if (at + 8 > from.length) throw new MalformedBytesError('a number is cut off');
  let value = 0;
  for (let index = at; index < at + 8; index++) value = value * 256 + from[index]!;
  return value;
}

export function bigEndian(value: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  viewOf(bytes).setBigUint64(0, BigInt.asUintN(64, value));
  return bytes;
}

/** Returns undefined for a record that only raises the revision. */
export function decodeVersion(at: Uint8Array, record: Uint8Array): Version | undefined {
  const revision = decodeRevision(at);
  const sub = readBigEndian(at, 9);
  const { key, value, createRevision, modRevision, version, lease } = decodeKeyValue(record);
  if (key.length === 0) return undefined;
  if (revision === 0 || sub >= TWO_32) throw new MalformedBytesError(`revision ${revision}.${sub} cannot exist`);
  const deleted = at.length > REVISION_BYTES;
  if (deleted) return { revision, sub, deleted, key, value: EMPTY_BYTES, createRevision: 0, version: 0, lease: 0n };
  if (modRevision !== revision || createRevision < 1 || createRevision > revision || version < 1 || version > REVISION_MAX) {
    throw new MalformedBytesError(`the record at revision ${revision} has inconsistent revisions or an invalid version`);
  }
  return { revision, sub, deleted, key, value, createRevision, version, lease };
}

/** Encodes the KeyValue directly into the open leaf, which saves a copy of every value. */
export function addVersion(tree: TreeWriter, version: Version): void {
  const { key, value, revision, createRevision, lease } = version;
  revisionKey(revision, version.sub);
  if (version.deleted) {
    const at = tree.reserve(deletionKey, bytesFieldSize(key));
    writeBytesField(tree.data, at, Tag.key, key);
    return;
  }
  const leaseField = lease === 0n ? EMPTY_BYTES : bigField(Tag.lease, lease);
  const numbers = 3 + varintSize(createRevision) + varintSize(revision) + varintSize(version.version);
  let at = tree.reserve(putKey, bytesFieldSize(key) + numbers + bytesFieldSize(value) + leaseField.length);
  if (tree.measuring) return;
  const { data } = tree;
  at = writeBytesField(data, at, Tag.key, key);
  at = writeField(data, at, Tag.createRevision, createRevision);
  at = writeField(data, at, Tag.modRevision, revision);
  at = writeField(data, at, Tag.version, version.version);
  at = writeBytesField(data, at, Tag.value, value);
  if (leaseField.length > 0) data.set(leaseField, at);
}

export const encodeLease = ({ id, ttl }: SnapshotLease): Uint8Array =>
  Uint8Array.of(...bigField(LeaseTag.id, id), ...bigField(LeaseTag.ttl, BigInt(ttl)));

/** The remaining time of a checkpoint is ignored: a restored lease begins with its whole time to live. */
export function decodeLease(key: Uint8Array, record: Uint8Array): SnapshotLease {
  if (key.length !== 8) throw new MalformedBytesError('the id of a lease has eight bytes');
  let ttl = 0;
  // Every field of a lease is a varint with a tag of one byte.
  for (let at = 0; at < record.length;) {
    const tag = record[at++]!;
    let value = 0;
    for (let factor = 1, more = true; more; factor *= 0x80) {
      const byte = record[at++];
      if (byte === undefined || tag % 8 !== 0) throw new MalformedBytesError('a lease has a field that is not a number');
      value += (byte & 0x7f) * factor;
      more = byte >= 0x80;
    }
    if (tag === LeaseTag.ttl) ttl = value;
  }
  if (!(ttl <= TTL_MAX)) throw new MalformedBytesError(`a lease has a time to live of ${ttl} seconds`);
  return { id: viewOf(key).getBigInt64(0), ttl };
}

function bigField(tag: number, value: bigint): Uint8Array {
  const bytes = [tag];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(rest));
}

function varintSize(value: number): number {
  let size = 1;
  for (let limit = 0x80; value >= limit; limit *= 0x80) size++;
  return size;
}

const bytesFieldSize = ({ length }: Uint8Array): number => (length === 0 ? 0 : 1 + varintSize(length) + length);

/** Returns the offset behind the field. */
function writeField(out: Uint8Array, start: number, tag: number, value: number): number {
  let at = start;
  let rest = value;
  out[at++] = tag;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) out[at++] = (rest & 0x7f) | 0x80;
  out[at++] = rest;
  return at;
}

function writeBytesField(out: Uint8Array, start: number, tag: number, bytes: Uint8Array): number {
  if (bytes.length === 0) return start;
  const at = writeField(out, start, tag, bytes.length);
  out.set(bytes, at);
  return at + bytes.length;
}
