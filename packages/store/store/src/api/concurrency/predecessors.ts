// Waits until all candidates older than a revision are gone. It watches only the newest of them at a time, so a deletion wakes
// one waiter instead of all.
import type { RangeRequest } from '@reknit/etcd-api';
import type { Failure } from '@reknit/grpc';
import type { StreamSink, WatchBatch, Watcher, WatcherSink, WatchStream } from '@reknit/mvcc';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import type { ApiMember } from '../context.js';
import { type Finding, search } from './candidate-search.js';

export interface PredecessorsCallbacks {
  gone(): void;
  failed(failure: Failure): void;
}

const ONLY_DELETIONS = { noPut: true, noDelete: false };

export class Predecessors implements StreamSink, WatcherSink {
  readonly #member: ApiMember;
  readonly #group: Group;
  readonly #request: RangeRequest;
  readonly #callbacks: PredecessorsCallbacks;
  readonly #stream: WatchStream;
  #watched: Watcher | undefined;
  #cancelled = false;

  /** No callback runs before `begin`. @param request selects the newest predecessor */
  constructor(member: ApiMember, group: Group, request: RangeRequest, callbacks: PredecessorsCallbacks) {
    this.#member = member;
    this.#group = group;
    this.#request = request;
    this.#callbacks = callbacks;
    this.#stream = group.watches.openStream(this);
  }

  begin(first: Finding): void {
    this.#found(first);
  }

  /** No callback runs after this. Calling it twice does no harm. */
  cancel(): void {
    this.#cancelled = true;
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
    this.#fail(cause === 'closed' ? EtcdErrors.stopped : EtcdErrors.damagedHere);
  }

  #look(): void {
    this.#watched?.cancel();
    search(this.#member, this.#group, this.#request, {
      wanted: () => !this.#cancelled,
      found: (finding) => this.#found(finding),
      failed: (failure) => this.#fail(failure),
    });
  }

  #found({ kv, revision }: Finding): void {
    if (kv === undefined) {
      this.cancel();
      return this.#callbacks.gone();
    }
    const request = { key: kv.key, rangeEnd: NOTHING, startRevision: revision + 1, filters: ONLY_DELETIONS };
    this.#watched = this.#stream.watch({ ...request, previous: 'without-previous' }, this);
  }

  #fail(failure: Failure): void {
    this.cancel();
    this.#callbacks.failed(failure);
  }
}

const NOTHING = new Uint8Array(0);
