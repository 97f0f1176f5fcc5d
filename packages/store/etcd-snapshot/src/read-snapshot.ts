import { MalformedBytesError, printable, toBinaryString, toHex, utf8Decode } from '@reknit/base';
import { decodeAlarmMember, decodeRole, decodeUser } from '@reknit/etcd-api';
import { BoltReader, type Bucket } from './bbolt/reader.js';
import { damaged, SnapshotFileError, USE_ANOTHER } from './errors.js';
import { decodeLease, decodeRevision, decodeVersion, HASH_BYTES, readBigEndian, STORAGE_VERSION_MAX } from './records.js';
import { NO_AUTH, type ReadableFile, type SnapshotAuth, type SnapshotFile, type Version } from './types.js';

/** etcd's tools recognise the hash by the size of the file, because a database is a multiple of this. */
const SECTOR_BYTES = 512;
/** The buckets other than `key` are held in memory. This allows three million leases. */
const SMALL_BUCKET_BYTES_MAX = 256 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 56;

/**
 * Reads everything except the versions, which `versions` then streams. It does not verify the hash. Both throw
 * SnapshotFileError.
 */
export function readSnapshot(file: ReadableFile): SnapshotFile {
  const bolt = new BoltReader(file);
  const keys = bolt.bucket('key');
  if (keys === undefined || bolt.bucket('meta') === undefined) {
    throw new SnapshotFileError(
      'foreign',
      "the file is a bbolt database of another program: it lacks etcd's buckets `key` and `meta`",
      'name a file that  etcdctl snapshot save  has written',
    );
  }
  const meta = new Map(readBucket(bolt, 'meta', namedValue));
  const storageVersion = checkedStorageVersion(meta.get('storageVersion'));
  const revisionOf = (bytes: Uint8Array | undefined): number =>
    bytes === undefined ? -1 : decoding('a revision', () => decodeRevision(bytes));
  // A compaction counts from the moment at which it is scheduled.
  const compactRevision = Math.max(revisionOf(meta.get('finishedCompactRev')), revisionOf(meta.get('scheduledCompactRev')));
  const databaseBytes = file.size % SECTOR_BYTES === HASH_BYTES ? file.size - HASH_BYTES : file.size;
  return {
    revision: Math.max(1, compactRevision, revisionOf(bolt.lastKey(keys))),
    compactRevision,
    leases: readBucket(bolt, 'lease', decodeLease),
    auth: readAuth(bolt),
    alarms: readBucket(bolt, 'alarm', decodeAlarmMember),
    storageVersion,
    databaseBytes,
    sha256: databaseBytes < file.size ? toHex(file.read(databaseBytes, HASH_BYTES)) : undefined,
    versions: () => readVersions(bolt, keys),
  };
}

function* readVersions(bolt: BoltReader, keys: Bucket): Generator<Version> {
  let revision = 0;
  let sub = 0;
  try {
    for (const { key, value } of bolt.entries(keys)) {
      const version = decodeVersion(key, value);
      if (version === undefined) continue;
      if (version.revision === revision && version.sub === sub) throw damaged(`revision ${revision}.${sub} occurs twice`);
      revision = version.revision;
      sub = version.sub;
      yield version;
    }
  } catch (error) {
    const found = error instanceof MalformedBytesError ? damaged(`a version of a key is unreadable (${error.message})`) : error;
    if (!(found instanceof SnapshotFileError)) throw error;
    throw new SnapshotFileError(found.code, `${found.message}, after revision ${revision}`, USE_ANOTHER);
  }
}

function readAuth(bolt: BoltReader): SnapshotAuth {
  const settings = new Map(readBucket(bolt, 'auth', namedValue));
  const revision = settings.get('authRevision');
  return {
    enabled: settings.get('authEnabled')?.[0] === 1,
    revision: revision === undefined ? NO_AUTH.revision : decoding('the auth revision', () => readBigEndian(revision, 0)),
    users: readBucket(bolt, 'authUsers', (_, value) => decodeUser(new Uint8Array(value))),
    roles: readBucket(bolt, 'authRoles', (_, value) => decodeRole(new Uint8Array(value))),
  };
}

const namedValue = (key: Uint8Array, value: Uint8Array): [string, Uint8Array] => [toBinaryString(key), new Uint8Array(value)];

/** A missing bucket counts as empty. */
function readBucket<T>(bolt: BoltReader, name: string, decode: (key: Uint8Array, value: Uint8Array) => T): T[] {
  const bucket = bolt.bucket(name);
  const items: T[] = [];
  let bytes = 0;
  for (const { key, value } of bucket === undefined ? [] : bolt.entries(bucket)) {
    bytes += ENTRY_OVERHEAD_BYTES + key.length + value.length;
    if (bytes > SMALL_BUCKET_BYTES_MAX) throw damaged(`its bucket ${name} is larger than ${SMALL_BUCKET_BYTES_MAX} bytes`);
    items.push(decoding(`an entry of its bucket ${name}`, () => decode(key, value)));
  }
  return items;
}

function decoding<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw error instanceof MalformedBytesError ? damaged(`${what} is unreadable (${error.message})`) : error;
  }
}

function checkedStorageVersion(bytes: Uint8Array | undefined): string | undefined {
  if (bytes === undefined) return undefined;
  const version = printable(utf8Decode(bytes.subarray(0, 32)));
  if (!/^\d+\.\d+\.\d+/.test(version)) throw damaged(`its storage version is "${version}"`);
  if (minorVersionRank(version) <= minorVersionRank(STORAGE_VERSION_MAX)) return version;
  throw new SnapshotFileError(
    'newer',
    `the snapshot has etcd's storage version ${version}, and this version of Reknit reads up to ${STORAGE_VERSION_MAX}`,
    'use a newer Reknit, or restore it with etcdutl, run  etcdutl migrate --target-version 3.7 , and restore its member/snap/db with --skip-hash-check',
  );
}

function minorVersionRank(version: string): number {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major * 1000 + minor;
}
