// Waits until all candidates older than a revision are gone. It watches only the newest of them at a time, so a deletion wakes
// one waiter instead of all.
import type { Failure } from '@reknit/grpc';
import type { StreamSink, WatchBatch, Watcher, WatcherSink, WatchStream } from '@reknit/mvcc';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import { lastCandidateBefore, undamaged } from './inner-calls.js';

export interface PredecessorsCallbacks {
  /** 'at-once' means that there was no predecessor at the first look. */
  gone(when: 'at-once' | 'later'): void;
  failed(failure: Failure): void;
}

const ONLY_DELETIONS = { noPut: true, noDelete: false };

export class Predecessors implements StreamSink, WatcherSink {
  readonly #group: Group;
  readonly #name: Uint8Array;
  readonly #createRevision: number;
  readonly #callbacks: PredecessorsCallbacks;
  readonly #stream: WatchStream;
  #watched: Watcher | undefined;
  #waited = false;

  /** No callback runs before `begin`. @param createRevision the create revision of the waiting candidate */
  constructor(group: Group, name: Uint8Array, createRevision: number, callbacks: PredecessorsCallbacks) {
    this.#group = group;
    this.#name = name;
    this.#createRevision = createRevision;
    this.#callbacks = callbacks;
    this.#stream = group.watches.openStream(this);
  }

  begin(): void {
    this.#look();
  }

  /** No callback runs after this. Calling it twice does no harm. */
  cancel(): void {
    this.#stream.close();
  }

  events(_batch: WatchBatch): boolean {
    this.#look();
    return true;
  }

  /** The deletion may lie in the compacted revisions, so the state is read again. */
  compacted(): void {
    this.#look();
  }

  progress(): void {}

  ended(cause: 'closed' | 'damaged'): void {
    this.#callbacks.failed(cause === 'closed' ? EtcdErrors.stopped : EtcdErrors.damagedHere);
  }

  /** The read and the watch use the same revision, so no deletion falls between them. */
  #look(): void {
    undamaged(
      this.#group,
      () => this.#lookNow(),
      (failure) => {
        this.cancel();
        this.#callbacks.failed(failure);
      },
    );
  }

  #lookNow(): void {
    this.#watched?.cancel();
    const before = lastCandidateBefore(this.#group, this.#name, this.#createRevision);
    if (before === undefined) {
      this.cancel();
      return this.#callbacks.gone(this.#waited ? 'later' : 'at-once');
    }
    this.#waited = true;
    const request = { key: before.key, rangeEnd: NOTHING, startRevision: 0, filters: ONLY_DELETIONS } as const;
    this.#watched = this.#stream.watch({ ...request, previous: 'without-previous' }, this);
  }
}

const NOTHING = new Uint8Array(0);
