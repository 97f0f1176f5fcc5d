// Loads a snapshot into a new generation of pages, which stays invisible until it is complete, verified and promoted. `finish`
// reports any error along the way, and the old generation is then unharmed.
import { builderOf } from './batch-builder.js';
import { SnapshotError } from './errors.js';
import { INSTALLED } from './leases/lease-rows.js';
import { LeaseTable } from './leases/lease-table.js';
import { LongKeys } from './long-keys.js';
import type { PagesHome } from './pages.js';
import { type Loaded, type LoadOptions, PieceLoader, type SnapshotLoader, type ThreadLoadingHome } from './snapshot-loader.js';
import type { AppliedPosition, SnapshotSink } from './types.js';

type Done = (error: Error | undefined) => void;

export interface Installed extends Loaded {
  readonly longKeys: LongKeys;
  readonly leases: LeaseTable;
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
  readonly #longKeys = new LongKeys();
  readonly #leases: LeaseTable;
  readonly #loader: SnapshotLoader;
  #failure: Error | undefined;
  #ended = false;
  #underWay = true;

  constructor(options: InstallOptions) {
    const { home, position, salt } = options;
    this.#options = options;
    this.#leases = new LeaseTable(salt);
    this.#loader = loaderOf(home, {
      position,
      salt,
      longKeys: this.#longKeys,
      lease: (row) => this.#leases.restore(row, INSTALLED),
    });
  }

  /** The home's created generation belongs to this install until it has succeeded, failed or been aborted. */
  get underWay(): boolean {
    return this.#underWay;
  }

  add(piece: Uint8Array, written: () => void = () => undefined): void {
    if (this.#failure !== undefined || this.#ended) return written();
    this.#loader.add(piece, (error) => {
      if (error !== undefined) this.#fail(error);
      written();
    });
  }

  finish(done: Done): void {
    this.#ended = true;
    if (this.#failure !== undefined) return done(this.#failure);
    this.#loader.finish((loaded) => (loaded instanceof Error ? done(this.#fail(loaded)) : this.#promote(loaded, done)));
  }

  /** A generation that is being promoted becomes current all the same. */
  abort(): void {
    if (this.#ended) this.#loader.abort();
    else this.#fail(new SnapshotError('the snapshot was given up'));
  }

  /** Gives the generation up without waiting for the last piece, because the disk may be full. Returns the first failure. */
  #fail(error: Error): Error {
    this.#failure ??= error;
    this.#underWay = false;
    this.#loader.abort();
    return this.#failure;
  }

  #promote(loaded: Loaded, done: Done): void {
    this.#options.home.promote((error) => {
      this.#underWay = false;
      if (error === undefined) this.#options.adopt({ ...loaded, longKeys: this.#longKeys, leases: this.#leases });
      else {
        loaded.pages.close();
        this.#options.home.discard?.();
      }
      done(error);
    });
  }
}

const loadsInThread = (home: PagesHome): home is ThreadLoadingHome => 'loadInThread' in home;

const loaderOf = (home: PagesHome, options: LoadOptions): SnapshotLoader =>
  (loadsInThread(home) ? home.loadInThread(options) : undefined) ?? new PieceLoader(builderOf(home), options);
