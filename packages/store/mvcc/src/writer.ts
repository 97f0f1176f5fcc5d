// Collects one entry's changes, which share a main revision and are numbered by sub revisions. Later operations of the entry see
// them at once. If anything was written, `main` becomes the keyspace's revision when the entry is done.
import { toBinaryString } from '@reknit/base';
import type { KeyCounts } from './key-counts.js';
import { KeyFilter } from './key-filter.js';
import { hashOfKey } from './key-hash.js';
import type { Layer } from './layer.js';
import type { LeaseTable } from './leases/lease-table.js';
import type { ReadView } from './read-view.js';
import type { Head } from './record-codec.js';
import type { ImportedKey, OperationCounts, PutRequest, PutResult } from './types.js';

/** One writer is reused for all entries, so that a put allocates nothing but its version. */
export class Writer {
  readonly counts: OperationCounts;
  readonly keyCounts: KeyCounts;
  /** It sees every creation, because a keyspace has only one writer that writes. */
  readonly #filter = new KeyFilter();
  readView: ReadView;
  main = 0;
  #layer: Layer;
  #leases: LeaseTable;
  #changes = 0;
  #keysAdded = 0;
  /** This object is reused: `Layer.add` reads it at once and does not keep it. */
  readonly #head: { -readonly [Field in keyof Head]: Head[Field] } = {
    main: 0,
    sub: 0,
    create: 0,
    version: 0,
    lease: 0n,
    deleted: false,
  };

  constructor(readView: ReadView, layer: Layer, leases: LeaseTable, counts: OperationCounts, keyCounts: KeyCounts) {
    this.keyCounts = keyCounts;
    this.counts = counts;
    this.readView = readView;
    this.#layer = layer;
    this.#leases = leases;
  }

  /** Resets the writer for the next entry. */
  begin(readView: ReadView, layer: Layer, leases: LeaseTable, main: number): this {
    this.readView = readView;
    this.#layer = layer;
    this.#leases = leases;
    this.main = main;
    this.#changes = 0;
    this.#keysAdded = 0;
    return this;
  }

  get changes(): number {
    return this.#changes;
  }

  /** It grows with each change by about its size. */
  get layerBytes(): number {
    return this.#layer.bytes;
  }

  /** The change in the number of live keys. It is negative after deletions. */
  get keysAdded(): number {
    return this.#keysAdded;
  }

  /** The revision that operations of this entry read at when they ask for the newest. */
  get readRevision(): number {
    return this.#changes > 0 ? this.main : this.main - 1;
  }

  put(request: PutRequest): PutResult {
    this.counts.puts++;
    const key = toBinaryString(request.key);
    const hash = hashOfKey(key);
    const before = this.liveHead(key, hash);
    const prevKv = request.prevKv && before !== undefined ? this.readView.keyValue(key, before, true) : undefined;
    const value = request.ignoreValue && before !== undefined ? this.readView.value(key, before) : request.value;
    const head = this.#head;
    head.create = before === undefined ? this.main : before.create;
    head.version = before === undefined ? 1 : before.version + 1;
    head.lease = request.ignoreLease && before !== undefined ? before.lease : request.lease;
    head.deleted = false;
    this.#leases.move(key, before === undefined ? 0n : before.lease, head.lease);
    this.#add(key, hash, value);
    if (before === undefined) this.#count(key, hash, 1);
    return prevKv === undefined ? NO_PREVIOUS : { prevKv };
  }

  /** @param imported a key that does not exist */
  import(imported: ImportedKey): void {
    const key = toBinaryString(imported.key);
    const hash = hashOfKey(key);
    const head = this.#head;
    head.create = imported.createRevision;
    head.version = imported.version;
    head.lease = this.#leases.has(imported.lease) ? imported.lease : 0n;
    head.deleted = false;
    this.#leases.move(key, 0n, head.lease);
    this.#add(key, hash, imported.value);
    this.#count(key, hash, 1);
  }

  /** Returns the key's newest version, unless that is a tombstone. */
  liveHead(key: string, hash: number = hashOfKey(key)): Head | undefined {
    if (this.#filter.excludes(key, hash)) return undefined;
    const head = this.readView.headAt(key, this.main, hash);
    if (head === undefined) this.#filter.missed(this.readView);
    return head === undefined || head.deleted ? undefined : head;
  }

  /** @param keys the keys that are attached to this lease */
  deleteAttached(keys: readonly string[], lease: bigint): void {
    for (const key of keys) this.delete(key, lease);
  }

  /**
   * @param key a live key
   * @param attachedTo its lease, or 0 if it has none
   */
  delete(key: string, attachedTo: bigint): void {
    this.#leases.move(key, attachedTo, 0n);
    const head = this.#head;
    head.create = 0;
    head.version = 0;
    head.lease = 0n;
    head.deleted = true;
    const hash = hashOfKey(key);
    this.#add(key, hash, NO_BYTES);
    this.#count(key, hash, -1);
  }

  #count(key: string, hash: number, change: 1 | -1): void {
    this.#keysAdded += change;
    this.keyCounts.note(key, this.main, change);
    if (change === 1) this.#filter.created(hash);
    else this.#filter.deleted();
  }

  #add(key: string, hash: number, value: Uint8Array): void {
    this.#head.main = this.main;
    this.#head.sub = this.#changes;
    this.#layer.add(key, hash, this.#head, value);
    this.#changes++;
  }
}

const NO_BYTES = new Uint8Array(0);
const NO_PREVIOUS: PutResult = { prevKv: undefined };
