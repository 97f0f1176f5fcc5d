// Finds the meta page that counts: the valid one with the higher transaction number.
import { toBinaryString } from '@reknit/base';
import { damaged, SnapshotFileError, USE_ANOTHER } from '../errors.js';
import type { ReadableFile } from '../types.js';
import { FORMAT_VERSION, MAGIC, META_PAGES, Meta, metaChecksum, readU32, readU64, viewOf } from './layout.js';

export interface MetaPage {
  readonly pageBytes: number;
  readonly root: number;
  readonly pages: number;
  readonly transaction: number;
}

const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** The first bytes of files that are often mistaken for a snapshot. */
const OTHER_FORMATS: readonly (readonly [start: string, name: string])[] = [
  ['\x1f\x8b', 'gzip'],
  ['\x28\xb5\x2f\xfd', 'zstd'],
  ['PK\x03\x04', 'zip'],
  ['\xfd7zXZ', 'xz'],
];

/** Throws SnapshotFileError. */
export function readMeta(file: ReadableFile): MetaPage {
  const first = metaAt(file, 0);
  const valid = isValid(first) ? [first] : [];
  // If the first page is damaged, the page size is unknown, and the second page is searched for.
  for (const position of isValid(first) ? [readU32(first, Meta.pageBytes)] : pageSizes()) {
    const second = metaAt(file, position);
    if (isValid(second) && readU32(second, Meta.pageBytes) === position) valid.push(second);
  }
  const [meta] = valid.map(decode).sort((left, right) => right.transaction - left.transaction);
  if (meta === undefined) throw first === undefined ? foreign(file) : damaged('both of its meta pages have a wrong checksum');
  if (meta.pageBytes < PAGE_BYTES_MIN || meta.pageBytes > PAGE_BYTES_MAX) throw damaged(`its page size is ${meta.pageBytes}`);
  if (meta.pages <= META_PAGES) throw damaged(`it has only ${meta.pages} pages`);
  const bytes = meta.pages * meta.pageBytes;
  if (file.size >= bytes) return meta;
  throw new SnapshotFileError(
    'truncated',
    `the snapshot is truncated: it has ${file.size} of at least ${bytes} bytes`,
    `if it was copied or downloaded, do that again; otherwise ${USE_ANOTHER}`,
  );
}

function* pageSizes(): Generator<number> {
  for (let bytes = PAGE_BYTES_MIN; bytes <= PAGE_BYTES_MAX; bytes *= 2) yield bytes;
}

function metaAt(file: ReadableFile, position: number): Uint8Array | undefined {
  if (position + Meta.end > file.size) return undefined;
  const page = file.read(position, Meta.end);
  return readU32(page, Meta.magic) === MAGIC ? page : undefined;
}

const isValid = (page: Uint8Array | undefined): page is Uint8Array =>
  page !== undefined && viewOf(page).getBigUint64(Meta.checksum, true) === metaChecksum(page);

function decode(page: Uint8Array): MetaPage {
  const version = readU32(page, Meta.version);
  if (version !== FORMAT_VERSION) {
    throw new SnapshotFileError(
      version > FORMAT_VERSION ? 'newer' : 'foreign',
      `the snapshot has bbolt format ${version}, and this version of Reknit reads format ${FORMAT_VERSION}`,
      'restore it with the program that wrote it, or with a newer Reknit',
    );
  }
  return {
    pageBytes: readU32(page, Meta.pageBytes),
    root: readU64(page, Meta.root),
    pages: readU64(page, Meta.pages),
    transaction: readU64(page, Meta.transaction),
  };
}

function foreign(file: ReadableFile): SnapshotFileError {
  if (file.size < Meta.end) return new SnapshotFileError('truncated', `the file has only ${file.size} bytes`, USE_ANOTHER);
  const start = toBinaryString(file.read(0, 8));
  const packed = OTHER_FORMATS.find(([magic]) => start.startsWith(magic))?.[1];
  if (packed !== undefined) {
    return new SnapshotFileError('foreign', `the file is a ${packed} archive, not an etcd snapshot`, 'unpack it first');
  }
  return new SnapshotFileError(
    'foreign',
    'the file is not an etcd snapshot: it does not begin as a bbolt database does',
    'name a file that  etcdctl snapshot save  has written',
  );
}
