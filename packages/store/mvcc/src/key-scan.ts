// All live keys of a range at one revision, in order, merged from the layers, the pages' index and the long keys.
import { hashOfKey } from './key-hash.js';
import type { Layer } from './layer.js';
import { INDEX, indexCeiling, indexFloor, isSameKey, keyOfIndex, mainOfIndex } from './page-keys.js';
import type { ReadView } from './read-view.js';
import { decodeIndexEntry, type Head } from './record-codec.js';
import type { SortedCursor } from './sorted-map.js';

/** A half-open interval of keys as binary strings; no `to` means: all from `from` on. */
export interface KeyInterval {
  readonly from: string;
  readonly to: string | undefined;
}

interface KeySource {
  /** It is undefined at the end. */
  readonly key: string | undefined;
  /** Returns the head of the current key, if this source has a version of it at the revision. */
  head(): Head | undefined;
  advance(): void;
  close(): void;
}

export class KeyScan {
  readonly #sources: readonly KeySource[];
  #key = '';
  #head: Head | undefined;

  constructor(readView: ReadView, interval: KeyInterval, revision: number) {
    const layers = readView.layers.map((layer) => new LayerSource(layer, interval, revision));
    const pages = new PagesSource(readView, interval, revision);
    this.#sources = [...layers, pages, new LongSource(readView, interval, revision)];
  }

  /** The key that `step` found or skipped. */
  get key(): string {
    return this.#key;
  }

  get head(): Head {
    return this.#head!;
  }

  /** Moves to the next key. It is skipped if it is deleted or not yet created, and any number of those may follow each other. */
  step(): 'live' | 'skipped' | 'end' {
    const key = this.#smallest();
    if (key === undefined) return 'end';
    const head = this.#take(key);
    this.#key = key;
    if (head === undefined || head.deleted) return 'skipped';
    this.#head = head;
    return 'live';
  }

  close(): void {
    for (const source of this.#sources) source.close();
  }

  #smallest(): string | undefined {
    let smallest: string | undefined;
    for (const source of this.#sources) {
      const key = source.key;
      if (key !== undefined && (smallest === undefined || key < smallest)) smallest = key;
    }
    return smallest;
  }

  /** Newer sources come first and hide the older ones. */
  #take(key: string): Head | undefined {
    let head: Head | undefined;
    for (const source of this.#sources) {
      if (source.key !== key) continue;
      head ??= source.head();
      source.advance();
    }
    return head;
  }
}

class LayerSource implements KeySource {
  readonly #layer: Layer;
  readonly #keys: Iterator<readonly [string, number], undefined>;
  readonly #to: string | undefined;
  readonly #revision: number;
  key: string | undefined;

  constructor(layer: Layer, interval: KeyInterval, revision: number) {
    this.#layer = layer;
    this.#keys = layer.keys(interval.from);
    this.#to = interval.to;
    this.#revision = revision;
    this.advance();
  }

  head(): Head | undefined {
    return this.#layer.newestAt(this.key!, hashOfKey(this.key!), this.#revision);
  }

  advance(): void {
    this.key = within(this.#keys.next().value?.[0], this.#to);
  }

  close(): void {}
}

class LongSource implements KeySource {
  readonly #readView: ReadView;
  readonly #cursor: SortedCursor<number>;
  readonly #to: string | undefined;
  readonly #revision: number;

  constructor(readView: ReadView, interval: KeyInterval, revision: number) {
    this.#readView = readView;
    this.#cursor = readView.longKeys.cursor(interval.from);
    this.#to = interval.to;
    this.#revision = revision;
  }

  get key(): string | undefined {
    return within(this.#cursor.key, this.#to);
  }

  head(): Head | undefined {
    return this.#readView.pagesHeadAt(this.#cursor.key!, this.#revision);
  }

  advance(): void {
    this.#cursor.advance();
  }

  close(): void {}
}

const within = (key: string | undefined, to: string | undefined): string | undefined =>
  key !== undefined && (to === undefined || key < to) ? key : undefined;

/** After stepping over this many entries that are too old or too new, the scan seeks. */
const STEPS_BEFORE_SEEK = 8;
/**
 * After this many keys without a seek, the scan reads the checked pages directly, which costs more to begin and less for each key.
 * A batch that this shows early adds only later versions, and removes only those that no reader of the view may ask for.
 */
const KEYS_BEFORE_DIRECT = 64;

const NO_ENTRY = new Uint8Array(0);

type Reading = 'by-view' | 'direct';
type IndexIterator = IterableIterator<readonly [Uint8Array, Uint8Array]>;

class PagesSource implements KeySource {
  readonly #readView: ReadView;
  readonly #revision: number;
  readonly #end: Uint8Array | undefined;
  #iterator: IndexIterator;
  /** The entry that was taken last. Further entries of its key are of no interest. */
  #passed: Uint8Array = NO_ENTRY;
  #key: string | undefined = undefined;
  #head: Head | undefined = undefined;
  #keysSinceSeek = 0;

  constructor(readView: ReadView, interval: KeyInterval, revision: number) {
    this.#readView = readView;
    this.#revision = Math.min(revision, readView.flushedRevision);
    this.#end = interval.to === undefined ? undefined : indexFloor(interval.to);
    this.#iterator = this.#open(indexFloor(interval.from), 'by-view');
    this.advance();
  }

  get key(): string | undefined {
    return this.#key;
  }

  head(): Head | undefined {
    return this.#head;
  }

  /** Moves to a later key, and passes none that has a version at the revision. */
  advance(): void {
    if (this.#keysSinceSeek++ === KEYS_BEFORE_DIRECT && this.#key !== undefined) this.#seek(indexCeiling(this.#key), 'direct');
    let steps = 0;
    for (let next = this.#iterator.next(); next.done !== true; next = this.#iterator.next()) {
      const [at, value] = next.value;
      const passed = isSameKey(at, this.#passed);
      if (!passed && mainOfIndex(at) <= this.#revision) return this.#take(at, value);
      if (++steps < STEPS_BEFORE_SEEK) continue;
      steps = 0;
      if (!passed) return this.#lookUp(at);
      this.#keysSinceSeek = 0;
      this.#seek(indexCeiling(keyOfIndex(at)), 'by-view');
    }
    this.#key = undefined;
    this.#head = undefined;
  }

  close(): void {
    this.#iterator.return?.();
  }

  #take(at: Uint8Array, value: Uint8Array): void {
    this.#head = decodeIndexEntry(this.#pass(at), at, value, this.#readView.salt);
  }

  /** Stops at this entry's key even if it has no version at the revision, so that the caller can pause among many new keys. */
  #lookUp(at: Uint8Array): void {
    this.#head = this.#readView.pagesHeadAt(this.#pass(at), this.#revision);
  }

  /** Makes this entry's key the current one. Neighbours often have the same length, so the copy reuses its bytes. */
  #pass(at: Uint8Array): string {
    if (this.#passed.length !== at.length) this.#passed = new Uint8Array(at.length);
    this.#passed.set(at);
    this.#key = keyOfIndex(at);
    return this.#key;
  }

  #seek(from: Uint8Array, reading: Reading): void {
    this.#iterator.return?.();
    this.#iterator = this.#open(from, reading);
  }

  #open(from: Uint8Array, reading: Reading): IndexIterator {
    const range = reading === 'direct' ? { from, verified: true, direct: true } : { from };
    return this.#readView.view.range(INDEX, this.#end === undefined ? range : { ...range, to: this.#end });
  }
}
