// Checks the pieces of a snapshot and gives their rows to the builder of a new generation. Records and leases arrive in the order of
// their tables, and the index is made as they arrive. It runs in the copy thread if the home has one.
import { SnapshotError } from './errors.js';
import { INSTALLED, type LeaseRow, leaseRowWrite } from './leases/lease-rows.js';
import type { LongKeys } from './long-keys.js';
import { compactedWrite, type StoredState, stateWrite } from './meta.js';
import type { Pages, PagesBuilder, PagesHome, PageWrite } from './pages.js';
import { RecordBuilder } from './record-builder.js';
import { SnapshotDecoder } from './snapshot.js';
import type { AppliedPosition } from './types.js';

type Done = (error: Error | undefined) => void;

export interface LoadOptions {
  readonly position: AppliedPosition;
  readonly salt: number;
  /** These take what a keyspace keeps in memory, so that nothing has to be read back in the turn that adopts the generation. */
  readonly longKeys: Pick<LongKeys, 'idFor'>;
  lease(row: LeaseRow): void;
}

export interface Loaded<Built = Pages> {
  readonly pages: Built;
  readonly state: StoredState;
}

/** After an error the caller must call `abort`. */
export interface SnapshotLoader<Built = Pages> {
  /** @param done called once the piece no longer takes memory */
  add(piece: Uint8Array, done: Done): void;
  /** @param done gets the verified and durable generation */
  finish(done: (loaded: Loaded<Built> | Error) => void): void;
  /** Gives the generation up, unless `finish` has passed it on. */
  abort(): void;
}

/** A home whose generations another thread can build. */
export interface ThreadLoadingHome extends PagesHome {
  /** Begins a generation as `build` does. Returns undefined if there is no thread. */
  loadInThread(options: LoadOptions): SnapshotLoader | undefined;
}

export class PieceLoader<Built> implements SnapshotLoader<Built> {
  readonly #options: LoadOptions;
  readonly #builder: PagesBuilder<Built>;
  readonly #decoder: SnapshotDecoder;

  constructor(builder: PagesBuilder<Built>, options: LoadOptions) {
    const records = new RecordBuilder(builder, options.salt, options.longKeys);
    this.#options = options;
    this.#builder = builder;
    this.#decoder = new SnapshotDecoder(options.salt, {
      record: (main, sub, record) => records.add(main, sub, record),
      lease: (row) => {
        this.#append(leaseRowWrite(row, INSTALLED, options.salt));
        options.lease(row);
      },
    });
  }

  add(piece: Uint8Array, done: Done): void {
    try {
      this.#decoder.add(piece);
    } catch (error) {
      return done(error instanceof Error ? error : new SnapshotError(String(error)));
    }
    this.#builder.drain(done);
  }

  finish(done: (loaded: Loaded<Built> | Error) => void): void {
    const { salt, position } = this.#options;
    const { state } = this.#decoder;
    if (state === undefined) return done(new SnapshotError('a snapshot ends before its last piece'));
    if (!isSame(state.position, position)) return done(new SnapshotError('a snapshot is not at the announced position'));
    this.#append(compactedWrite(state.compactRevision, salt));
    this.#append(stateWrite(state, salt));
    this.#builder.finish((pages) => done(pages instanceof Error ? pages : { pages, state }));
  }

  abort(): void {
    this.#builder.abort();
  }

  #append({ table, key, value }: PageWrite): void {
    this.#builder.append(table, key, value!);
  }
}

const isSame = (left: AppliedPosition, right: AppliedPosition): boolean =>
  left.branch === right.branch && left.epoch === right.epoch && left.index === right.index && left.round === right.round;
