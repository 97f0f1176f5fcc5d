// One watcher of a client. It encodes the watcher's events as etcd's messages.
import { assert } from '@reknit/base';
import type { ResponseHeader, WatchCreateRequest, WatchResponse } from '@reknit/etcd-api';
import type { WatchBatch, Watcher, WatcherSink, WatchRequest, WatchStream } from '@reknit/mvcc';
import { type AnswerMark, encodeBatch, encodeFragments, markOf } from './answers.js';

/** The stream that carries a watcher's answers. */
export interface WatcherOwner {
  readonly fragmentBytesMax: number;
  header(revision: number): ResponseHeader;
  send(answer: Uint8Array): boolean;
  answer(answer: Partial<WatchResponse>): void;
  drop(watcher: ClientWatcher): void;
}

/** A watcher keeps its keys in memory. Against the limits it counts once more for every so many of their bytes. */
const KEY_BYTES_PER_WATCHER = 1024;

export class ClientWatcher implements WatcherSink {
  readonly id: bigint;
  readonly weight: number;
  readonly #call: WatcherOwner;
  readonly #mark: AnswerMark;
  readonly #wantsProgress: boolean;
  readonly #fragments: boolean;
  #watcher: Watcher | undefined;
  /** There have been no events since the last progress notification was due. */
  #quiet = true;

  constructor(call: WatcherOwner, id: bigint, { key, rangeEnd, progressNotify, fragment }: WatchCreateRequest) {
    this.#call = call;
    this.id = id;
    this.weight = 1 + Math.floor((key.length + rangeEnd.length) / KEY_BYTES_PER_WATCHER);
    this.#mark = markOf(id);
    this.#wantsProgress = progressNotify;
    this.#fragments = fragment;
  }

  begin(stream: WatchStream, request: WatchRequest): void {
    this.#watcher = stream.watch(request, this);
    assert(this.#watcher !== undefined, 'an empty range is refused before');
  }

  cancel(): void {
    this.#watcher?.cancel();
  }

  events(batch: WatchBatch): boolean {
    this.#quiet = false;
    const whole = encodeBatch(batch, () => this.#call.header(batch.revision), this.#mark);
    const bytesMax = this.#call.fragmentBytesMax;
    if (!this.#fragments || whole.length < bytesMax || batch.events.length === 1) return this.#call.send(whole);
    let room = true;
    const header = this.#call.header(batch.revision);
    for (const piece of encodeFragments(batch, header, this.id, bytesMax)) room = this.#call.send(piece);
    return room;
  }

  /** etcd's answer has no revision in its header. */
  compacted(compactRevision: number): void {
    this.#call.drop(this);
    this.#call.answer({ header: this.#call.header(0), watchId: this.id, canceled: true, compactRevision });
  }

  /** Sends the periodic progress notification, unless there have been events since the last one. */
  notifyProgress(revision: number): void {
    if (!this.#wantsProgress) return;
    if (this.#quiet && this.#watcher?.upToDate === true) {
      this.#call.answer({ header: this.#call.header(revision), watchId: this.id });
    }
    this.#quiet = true;
  }
}
