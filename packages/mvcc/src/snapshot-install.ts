// Writes a snapshot into a new generation of pages, which stays invisible until it is complete, verified and promoted. `finish`
// reports any error along the way, and the old generation is then unharmed.
//
// Records and leases arrive in the order of their tables. The index and the leases in memory are made as they arrive, so that
// nothing has to be read back in the turn that adopts the new generation.
import { builderOf } from './batch-builder.js';
import { SnapshotError } from './errors.js';
import { INSTALLED, type LeaseRow, leaseRowWrite } from './leases/lease-rows.js';
import { LeaseTable } from './leases/lease-table.js';
import type { LongKeys } from './long-keys.js';
import { compactedWrite, type StoredState, stateWrite } from './meta.js';
import type { Pages, PagesBuilder, PagesHome, PageWrite } from './pages.js';
import { RecordBuilder } from './record-builder.js';
import { SnapshotDecoder } from './snapshot.js';
import type { AppliedPosition, SnapshotSink } from './types.js';

type Done = (error: Error | undefined) => void;

export interface Installed {
  readonly pages: Pages;
  readonly state: StoredState;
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
  readonly #builder: PagesBuilder;
  readonly #records: RecordBuilder;
  readonly #leases: LeaseTable;
  readonly #decoder: SnapshotDecoder;
  #failure: Error | undefined;
  #ended = false;
  #underWay = true;

  constructor(options: InstallOptions) {
    this.#options = options;
    this.#builder = builderOf(options.home);
    this.#records = new RecordBuilder(this.#builder, options.salt);
    this.#leases = new LeaseTable(options.salt);
    this.#decoder = new SnapshotDecoder(options.salt, {
      record: (main, sub, record) => this.#records.add(main, sub, record),
      lease: (row) => this.#addLease(row),
    });
  }

  /** The home's created generation belongs to this install until it has succeeded, failed or been aborted. */
  get underWay(): boolean {
    return this.#underWay;
  }

  add(piece: Uint8Array, written: () => void = () => undefined): void {
    if (this.#failure !== undefined || this.#ended) return written();
    try {
      this.#decoder.add(piece);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new SnapshotError(String(error)));
      return written();
    }
    this.#builder.drain((error) => {
      if (error !== undefined) this.#fail(error);
      written();
    });
  }

  finish(done: Done): void {
    this.#ended = true;
    const { salt } = this.#options;
    const state = this.#decoder.state;
    const failure = this.#failure ?? this.#mismatch(state);
    if (state === undefined || failure !== undefined) return done(this.#fail(failure));
    this.#append(compactedWrite(state.compactRevision, salt));
    this.#append(stateWrite(state, salt));
    this.#builder.finish((built) => (built instanceof Error ? done(this.#fail(built)) : this.#promote(built, state, done)));
  }

  /** A generation that is being promoted becomes current all the same. */
  abort(): void {
    if (this.#ended) this.#builder.abort();
    else this.#fail(new SnapshotError('the snapshot was given up'));
  }

  #addLease(row: LeaseRow): void {
    this.#append(leaseRowWrite(row, INSTALLED, this.#options.salt));
    this.#leases.restore(row, INSTALLED);
  }

  /** Gives the generation up without waiting for the last piece, because the disk may be full. Returns the first failure. */
  #fail(error: Error | undefined): Error | undefined {
    this.#failure ??= error;
    this.#underWay = false;
    this.#builder.abort();
    return this.#failure;
  }

  #promote(pages: Pages, state: StoredState, done: Done): void {
    this.#options.home.promote((error) => {
      this.#underWay = false;
      if (error === undefined) this.#options.adopt({ pages, state, longKeys: this.#records.longKeys, leases: this.#leases });
      else {
        pages.close();
        this.#options.home.discard?.();
      }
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

  #append({ table, key, value }: PageWrite): void {
    this.#builder.append(table, key, value!);
  }
}
