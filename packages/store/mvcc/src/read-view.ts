// A consistent read view of a keyspace: a view of the pages at the flushed revision, and the layers above it. A job that uses it
// over several turns retains it. The view of the pages is closed when the last user has released it.
import { assert, fromBinaryString, sharedCopyOf } from '@reknit/base';
import { CorruptRecordError } from './errors.js';
import { hashOfKey } from './key-hash.js';
import { Entry, type Layer } from './layer.js';
import type { LongKeys } from './long-keys.js';
import { INDEX, indexKey, isLong, isSameKey, LONG, longIndexKey, RECORDS, recordKey, SUB_MAX } from './page-keys.js';
import type { PagesView } from './pages.js';
import { checkRecord, decodeIndexEntry, type Head, isRecordOf, recordValueView } from './record-codec.js';
import type { KeyValue } from './types.js';
import type { VersionCache } from './version-cache.js';

/** A reference-counted view of the pages. */
export class SharedView {
  readonly view: PagesView;
  #holders = 0;

  constructor(view: PagesView) {
    this.view = view;
  }

  retain(): void {
    this.#holders++;
  }

  release(): void {
    this.#holders--;
    assert(this.#holders >= 0, 'a view is released no more often than it is retained');
    if (this.#holders === 0) this.view.close();
  }
}

export interface ReadViewParts {
  /** The newest layer comes first, and only that one still grows. */
  readonly layers: readonly Layer[];
  readonly pages: SharedView;
  /** Versions above this revision in the pages are leftovers of an unfinished flush and are ignored. */
  readonly flushedRevision: number;
  readonly longKeys: LongKeys;
  /** All views of one generation share it. */
  readonly newest: VersionCache;
  readonly salt: number;
}

export class ReadView {
  readonly layers: readonly Layer[];
  readonly pages: SharedView;
  readonly flushedRevision: number;
  readonly longKeys: LongKeys;
  readonly newest: VersionCache;
  readonly salt: number;

  constructor(parts: ReadViewParts) {
    this.layers = parts.layers;
    this.pages = parts.pages;
    this.flushedRevision = parts.flushedRevision;
    this.longKeys = parts.longKeys;
    this.newest = parts.newest;
    this.salt = parts.salt;
  }

  retain(): this {
    this.pages.retain();
    return this;
  }

  release(): void {
    this.pages.release();
  }

  get view(): PagesView {
    return this.pages.view;
  }

  /** The newest version of `key` at `revision`, a tombstone included. */
  headAt(key: string, revision: number, hash: number = hashOfKey(key)): Head | undefined {
    return this.#layersHeadAt(key, hash, revision) ?? this.pagesHeadAt(key, revision);
  }

  /** Like `headAt`, for a reader that needs the value too. It asks the cache before the index. */
  headForValueAt(key: string, revision: number): Head | undefined {
    const hash = hashOfKey(key);
    const known = this.#layersHeadAt(key, hash, revision) ?? this.#cachedEntryAt(key, hash, revision);
    if (known !== undefined) return known;
    const head = this.pagesHeadAt(key, revision);
    if (head !== undefined && revision >= this.flushedRevision) this.newest.found(hash, head, this.flushedRevision);
    return head;
  }

  pagesHeadAt(key: string, revision: number): Head | undefined {
    const main = Math.min(revision, this.flushedRevision);
    const entry = isLong(key) ? this.#seekLong(key, main) : this.#seekShort(key, main);
    return entry === undefined ? undefined : decodeIndexEntry(key, entry[0], entry[1], this.salt);
  }

  /** The bytes never change, and may share their buffer with others. */
  value(key: string, head: Head): Uint8Array {
    return head instanceof Entry ? recordValueView(head.record) : sharedCopyOf(recordValueView(this.record(key, head)));
  }

  /** The whole record, checked; borrowed until the next read. */
  record(key: string, head: Head): Uint8Array {
    if (head instanceof Entry) return head.record;
    const record = this.view.get(RECORDS, recordKey(head.main, head.sub));
    if (record === undefined) throw missing(head, 'a record that the index names is missing');
    checkRecord(head.main, head.sub, record, this.salt);
    if (!isRecordOf(key, record)) throw missing(head, 'a record of another key');
    return record;
  }

  keyValue(key: string, head: Head, withValue: boolean): KeyValue {
    return {
      key: fromBinaryString(key),
      createRevision: head.create,
      modRevision: head.main,
      version: head.version,
      value: withValue ? this.value(key, head) : NO_VALUE,
      lease: head.lease,
    };
  }

  #layersHeadAt(key: string, hash: number, revision: number): Entry | undefined {
    for (const layer of this.layers) {
      const entry = layer.newestAt(key, hash, revision);
      if (entry !== undefined) return entry;
    }
    return undefined;
  }

  /** A compaction may have removed the record, if it was a tombstone. */
  #cachedEntryAt(key: string, hash: number, revision: number): Entry | undefined {
    const version = this.view.damageKnown === true ? undefined : this.newest.get(hash);
    if (version === undefined || version.main > Math.min(revision, this.flushedRevision)) return undefined;
    const { main, sub } = version;
    const record = this.view.get(RECORDS, recordKey(main, sub));
    if (record === undefined) return undefined;
    checkRecord(main, sub, record, this.salt);
    return isRecordOf(key, record) ? new Entry(main, sub, sharedCopyOf(record)) : undefined;
  }

  #seekShort(key: string, main: number): readonly [Uint8Array, Uint8Array] | undefined {
    const from = indexKey(key, main, SUB_MAX);
    const entry = this.view.first(INDEX, { from });
    return entry !== undefined && isSameKey(entry[0], from) ? entry : undefined;
  }

  #seekLong(key: string, main: number): readonly [Uint8Array, Uint8Array] | undefined {
    const id = this.longKeys.idOf(key);
    if (id === undefined) return undefined;
    const from = longIndexKey(id, main, SUB_MAX);
    const entry = this.view.first(LONG, { from });
    return entry !== undefined && isSameKey(entry[0], from) ? entry : undefined;
  }
}

const NO_VALUE = new Uint8Array(0);

const missing = (head: Head, what: string): CorruptRecordError =>
  new CorruptRecordError(RECORDS, recordKey(head.main, head.sub), what);
