// Walks the buckets of a bbolt file from its root, so that stale pages are never read. The file is not trusted: every offset is
// checked, the depth and the size of a page are limited, and one walk reads no more pages than the file has.
import { compareBytes, EMPTY_BYTES, toBinaryString } from '@reknit/base';
import { damaged } from '../errors.js';
import type { ReadableFile } from '../types.js';
import {
  BUCKET_BYTES,
  ELEMENT_BYTES,
  HEADER_BYTES,
  IS_BUCKET,
  KEY_BYTES_MAX,
  META_PAGES,
  PageFlag,
  readU16,
  readU32,
  readU64,
} from './layout.js';
import { type MetaPage, readMeta } from './read-meta.js';

export interface BoltEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isBucket: boolean;
}

/** A bucket is the number of its root page, or its only leaf if that is inline. */
export type Bucket = number | Uint8Array;

const DEPTH_MAX = 32;
const BUCKETS_MAX = 1000;
/** A leaf holds up to four values of any size, and etcd advises against requests above 10 MiB. */
const LEAF_BYTES_MAX = 256 * 1024 * 1024;
const READ_AHEAD_BYTES = 256 * 1024;
/** A read that begins at most this far behind the previous one counts as sequential. */
const GAP_BYTES_MAX = 16 * 1024;

/** Every method throws SnapshotFileError. */
export class BoltReader {
  readonly #file: ReadableFile;
  readonly #meta: MetaPage;
  readonly #buckets = new Map<string, Bucket>();
  #window: Uint8Array = EMPTY_BYTES;
  #windowAt = 0;

  constructor(file: ReadableFile) {
    this.#file = file;
    this.#meta = readMeta(file);
    for (const { key, value, isBucket } of this.entries(this.#meta.root)) {
      if (!isBucket || value.length < BUCKET_BYTES) throw damaged('its root holds something that is not a bucket');
      if (this.#buckets.size === BUCKETS_MAX) throw damaged(`it has more than ${BUCKETS_MAX} buckets`);
      const root = readU64(value, 0);
      if (root === 0 && value.length > BUCKET_BYTES + this.#meta.pageBytes) throw damaged('an inline bucket exceeds a page');
      this.#buckets.set(toBinaryString(key), root === 0 ? new Uint8Array(value.subarray(BUCKET_BYTES)) : root);
    }
  }

  bucket(name: string): Bucket | undefined {
    return this.#buckets.get(name);
  }

  /** Yields the entries in the order of their keys. */
  *entries(bucket: Bucket): Generator<BoltEntry> {
    let previous: Uint8Array = EMPTY_BYTES;
    for (const leaf of this.#leaves(bucket)) {
      for (const entry of entriesOf(leaf)) {
        if (compareBytes(previous, entry.key) >= 0) throw damaged(`the keys of ${nameOf(leaf)} are out of order`);
        previous = entry.key;
        yield entry;
      }
    }
  }

  lastKey(bucket: Bucket): Uint8Array | undefined {
    const [leaf] = this.#leaves(bucket, 'descending');
    return entriesOf(leaf!).at(-1)?.key;
  }

  *#leaves(bucket: Bucket, order: 'ascending' | 'descending' = 'ascending'): Generator<Uint8Array> {
    if (typeof bucket !== 'number') return yield bucket;
    let pagesLeft = this.#meta.pages;
    // Each level lists the pages that are still to be visited, the next one last.
    const levels = [[bucket]];
    while (levels.length > 0) {
      const id = levels.at(-1)!.pop();
      if (id === undefined) {
        levels.pop();
        continue;
      }
      const page = this.#page(id);
      pagesLeft -= page.length / this.#meta.pageBytes;
      if (pagesLeft < 0 || levels.length > DEPTH_MAX) throw damaged(`its pages refer to each other in a loop at page ${id}`);
      if (readU16(page, 8) !== PageFlag.branch) yield page;
      else levels.push(order === 'ascending' ? childrenOf(page).reverse() : childrenOf(page));
    }
  }

  /** Returns a page together with its overflow. */
  #page(id: number): Uint8Array {
    const { pageBytes, pages } = this.#meta;
    if (id < META_PAGES || id >= pages) throw damaged(`it refers to page ${id}, and has ${pages} pages`);
    const first = this.#read(id * pageBytes, pageBytes);
    if (readU64(first, 0) !== id) throw damaged(`page ${id} carries the number ${readU64(first, 0)}`);
    const span = 1 + readU32(first, 12);
    if (span === 1) return first;
    if (id + span > pages || span * pageBytes > LEAF_BYTES_MAX) throw damaged(`page ${id} claims to span ${span} pages`);
    return this.#read(id * pageBytes, span * pageBytes);
  }

  #read(position: number, length: number): Uint8Array {
    const from = position - this.#windowAt;
    if (from >= 0 && from + length <= this.#window.length) return this.#window.subarray(from, from + length);
    const sequential = from >= 0 && from <= this.#window.length + GAP_BYTES_MAX;
    const ahead = sequential ? Math.min(2 * this.#window.length, READ_AHEAD_BYTES, this.#file.size - position) : 0;
    this.#window = this.#file.read(position, Math.max(length, ahead));
    this.#windowAt = position;
    return this.#window.subarray(0, length);
  }
}

const nameOf = (page: Uint8Array): string =>
  page.length < HEADER_BYTES || readU64(page, 0) === 0 ? 'an inline bucket' : `page ${readU64(page, 0)}`;

/** Returns where the page's elements end. */
function elementsEnd(page: Uint8Array): number {
  const end = HEADER_BYTES + readU16(page, 10) * ELEMENT_BYTES;
  if (end > page.length) throw damaged(`${nameOf(page)} has more elements than fit into it`);
  return end;
}

function childrenOf(page: Uint8Array): number[] {
  const children: number[] = [];
  for (let at = HEADER_BYTES, end = elementsEnd(page); at < end; at += ELEMENT_BYTES) children.push(readU64(page, at + 8));
  if (children.length === 0) throw damaged(`${nameOf(page)} is a branch without children`);
  return children;
}

function entriesOf(page: Uint8Array): BoltEntry[] {
  if (readU16(page, 8) !== PageFlag.leaf) throw damaged(`${nameOf(page)} is neither a leaf nor a branch`);
  const entries: BoltEntry[] = [];
  const end = elementsEnd(page);
  let used = end;
  for (let at = HEADER_BYTES; at < end; at += ELEMENT_BYTES) {
    const keyAt = at + readU32(page, at + 4);
    const valueAt = keyAt + readU32(page, at + 8);
    const valueEnd = valueAt + readU32(page, at + 12);
    if (keyAt < used || valueEnd > page.length || valueAt - keyAt > KEY_BYTES_MAX) {
      throw damaged(`an element of ${nameOf(page)} is out of bounds`);
    }
    used = valueEnd;
    const isBucket = (readU32(page, at) & IS_BUCKET) !== 0;
    entries.push({ key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, valueEnd), isBucket });
  }
  return entries;
}
