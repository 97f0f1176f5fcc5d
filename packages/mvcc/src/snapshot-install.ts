// Writes a snapshot into a new generation of pages, which stays invisible until it is complete, verified and promoted. `finish`
// reports any error along the way, and the old generation is then unharmed.
//
// Records arrive in the order of their table and are written at once. Their index entries are collected and written sorted.
import { toBinaryString } from '@reknit/base';
import { copyOf } from './copy.js';
import { SnapshotError } from './errors.js';
import { INSTALLED, leaseRowWrite } from './leases/lease-rows.js';
import { LongKeys } from './long-keys.js';
import { compactedWrite, type StoredState, stateWrite } from './meta.js';
import { INDEX, indexKey, isLong, LONG, longIndexKey, RECORDS, recordKey } from './page-keys.js';
import type { Pages, PagesHome, PageWrite } from './pages.js';
import { encodeIndexValue, headOfRecord, recordKeyView } from './record-codec.js';
import { SnapshotDecoder } from './snapshot.js';
import { SortedWrites } from './sorted-writes.js';
import type { AppliedPosition, SnapshotSink } from './types.js';

/** This holds the index entries of about half a million records. */
const INDEX_BYTES_MAX = 32 * 1024 * 1024;
/** Pieces that arrive while this many batches are being written share the next batch, and so its syncs. */
const BATCHES_UNDER_WAY_MAX = 2;

export interface Installed {
  readonly pages: Pages;
  readonly state: StoredState;
  readonly longKeys: LongKeys;
}

export interface InstallOptions {
  readonly home: PagesHome;
  readonly position: AppliedPosition;
  readonly salt: number;
  /** Called when the new generation is current and durable. */
  adopt(installed: Installed): void;
}

export class SnapshotInstall implements SnapshotSink {
  readonly #options: InstallOptions;
  readonly #pages: Pages;
  readonly #longKeys = new LongKeys();
  readonly #decoder: SnapshotDecoder;
  #batch: PageWrite[] = [];
  #index = new SortedWrites();
  /** The callbacks of the pieces in `#batch`. */
  #waiting: (() => void)[] = [];
  #batchesUnderWay = 0;
  #failure: Error | undefined;
  #ended = false;
  #underWay = true;

  constructor(options: InstallOptions) {
    this.#options = options;
    this.#pages = options.home.create();
    this.#decoder = new SnapshotDecoder(options.salt, {
      record: (main, sub, record) => this.#take(main, sub, record),
      lease: (row) => this.#batch.push(leaseRowWrite(row, INSTALLED, options.salt)),
    });
  }

  /** The home's created generation belongs to this install until it has succeeded, failed or been aborted. */
  get underWay(): boolean {
    return this.#underWay;
  }

  add(piece: Uint8Array, written: () => void = () => undefined): void {
    if (this.#failure !== undefined || this.#ended) return written();
    try {
      this.#decoder.add(copyOf(piece));
    } catch (error) {
      this.#failure = error instanceof Error ? error : new SnapshotError(String(error));
      return written();
    }
    this.#waiting.push(written);
    if (this.#batchesUnderWay < BATCHES_UNDER_WAY_MAX) this.#writeBatch();
  }

  finish(done: (error: Error | undefined) => void): void {
    this.#ended = true;
    const state = this.#decoder.state;
    this.#failure ??= this.#mismatch(state);
    if (this.#waiting.length > 0) this.#writeBatch();
    const last = state === undefined || this.#failure !== undefined ? [] : this.#lastWrites(state);
    this.#pages.write(last, (error) => {
      const failure = this.#failure ?? error;
      if (failure === undefined && state !== undefined) return this.#promote(state, done);
      this.#close();
      done(failure);
    });
  }

  abort(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#close();
    for (const written of this.#waiting.splice(0)) written();
  }

  #writeBatch(): void {
    const [batch, waiting] = [this.#batch, this.#waiting];
    const index = this.#index.bytes >= INDEX_BYTES_MAX ? this.#takeIndex() : [];
    this.#batch = [];
    this.#waiting = [];
    this.#batchesUnderWay++;
    this.#pages.write(chain(batch, index), (error) => {
      this.#batchesUnderWay--;
      this.#failure ??= error;
      if (this.#waiting.length > 0) this.#writeBatch();
      for (const written of waiting) written();
    });
  }

  #takeIndex(): Iterable<PageWrite> {
    const index = this.#index;
    this.#index = new SortedWrites();
    return index.take();
  }

  #close(): void {
    this.#underWay = false;
    this.#pages.close();
  }

  #promote(state: StoredState, done: (error: Error | undefined) => void): void {
    this.#options.home.promote((error) => {
      this.#underWay = false;
      if (error === undefined) this.#options.adopt({ pages: this.#pages, state, longKeys: this.#longKeys });
      else this.#pages.close();
      done(error);
    });
  }

  #mismatch(state: StoredState | undefined): Error | undefined {
    if (state === undefined) return new SnapshotError('a snapshot ends before its last piece');
    const { position } = this.#options;
    const same =
      state.position.branch === position.branch &&
      state.position.epoch === position.epoch &&
      state.position.index === position.index &&
      state.position.round === position.round;
    return same ? undefined : new SnapshotError('a snapshot is of another position than announced');
  }

  /** The state is written last. Until then the generation opens as an empty one. */
  #lastWrites(state: StoredState): Iterable<PageWrite> {
    const { salt } = this.#options;
    return chain(this.#takeIndex(), [compactedWrite(state.compactRevision, salt), stateWrite(state, salt)]);
  }

  #take(main: number, sub: number, record: Uint8Array): void {
    const { salt } = this.#options;
    const key = toBinaryString(recordKeyView(record));
    const at = isLong(key) ? longIndexKey(this.#longKeys.idFor(key), main, sub) : indexKey(key, main, sub);
    const value = encodeIndexValue(at, headOfRecord(main, sub, record), salt);
    this.#batch.push({ table: RECORDS, key: recordKey(main, sub).slice(), value: record });
    this.#index.add({ table: isLong(key) ? LONG : INDEX, key: at, value });
  }
}

function* chain(first: Iterable<PageWrite>, second: Iterable<PageWrite>): Generator<PageWrite> {
  yield* first;
  yield* second;
}
