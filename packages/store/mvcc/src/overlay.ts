// The layers of recent versions over one generation of pages, and the read view that joins them.
//
// A flush freezes the growing layer and writes it while a fresh one takes the new versions. Once it is durable, readers move to a
// view of the pages that has it, and the frozen layer is dropped. Jobs that are already running keep their read view.
import { assert } from '@reknit/base';
import { hashOfKey } from './key-hash.js';
import { Layer } from './layer.js';
import { hasVersions, type LongKeys } from './long-keys.js';
import type { PagesView } from './pages.js';
import { ReadView, SharedView } from './read-view.js';
import type { Work } from './slicing.js';
import { VersionCache } from './version-cache.js';

export class Overlay {
  /** Flushes add to this table. Readers use the snapshot in their view. */
  readonly longKeys: LongKeys;
  readonly #salt: number;
  readonly #newest: VersionCache;
  #active: Layer;
  #frozen: Layer | undefined;
  #readView: ReadView;

  /** @param view holds everything up to `flushedRevision`. The overlay closes this and all later views */
  constructor(view: PagesView, flushedRevision: number, longKeys: LongKeys, salt: number, cachedKeysMax?: number) {
    this.#newest = new VersionCache(cachedKeysMax);
    this.longKeys = longKeys;
    this.#salt = salt;
    this.#active = new Layer(salt);
    this.#readView = this.#newReadView(new SharedView(view), flushedRevision);
  }

  /** The layer that takes new versions. */
  get active(): Layer {
    return this.#active;
  }

  /** The layer that is being flushed, if any. */
  get frozen(): Layer | undefined {
    return this.#frozen;
  }

  get readView(): ReadView {
    return this.#readView;
  }

  freeze(): Layer {
    assert(this.#frozen === undefined, 'one flush at a time');
    const frozen = this.#active;
    this.#frozen = frozen;
    this.#active = new Layer(this.#salt);
    this.#replaceReadView(this.#readView.pages, this.#readView.flushedRevision);
    return frozen;
  }

  /** @param view holds the frozen layer */
  flushed(view: PagesView, revision: number): void {
    this.#frozen = undefined;
    this.#replaceReadView(new SharedView(view), revision);
  }

  /** Moves readers to a newer view of the same revision, so that the old view's pages can be reused. */
  refresh(view: PagesView): void {
    this.#replaceReadView(new SharedView(view), this.#readView.flushedRevision);
  }

  /** A flush that is under way may already have stored a key under its number, although no view shows that yet. */
  sweepLongKeys(removed: number): Work<void> | undefined {
    const isFlushing = (key: string): boolean =>
      this.#frozen?.newestAt(key, hashOfKey(key), Number.MAX_SAFE_INTEGER) !== undefined;
    return this.longKeys.sweep(removed, (key, id) => isFlushing(key) || hasVersions(this.#readView.view, id));
  }

  close(): void {
    this.#readView.release();
  }

  #replaceReadView(pages: SharedView, flushedRevision: number): void {
    const old = this.#readView;
    this.#readView = this.#newReadView(pages, flushedRevision);
    old.release();
  }

  #newReadView(pages: SharedView, flushedRevision: number): ReadView {
    const layers = this.#frozen === undefined ? [this.#active] : [this.#active, this.#frozen];
    const longKeys = this.longKeys.snapshot();
    const parts = { layers, pages, flushedRevision, longKeys, newest: this.#newest, salt: this.#salt };
    return new ReadView(parts).retain();
  }
}
