// One watcher of a client. It encodes the watcher's events as etcd's messages.
import { assert } from '@reknit/base';
import type { ResponseHeader, WatchCreateRequest, WatchResponse } from '@reknit/etcd-api';
import type { WatchBatch, WatchEvent, Watcher, WatcherSink, WatchRequest, WatchStream } from '@reknit/mvcc';
import { type AnswerMark, encodeAnswer, encodeBatch, encodeEvents, encodeFragments, markOf } from './answers.js';

/** The stream that carries a watcher's answers. */
export interface WatcherOwner {
  readonly fragmentBytesMax: number;
  header(revision: number): ResponseHeader;
  send(answer: Uint8Array, more?: readonly Uint8Array[]): boolean;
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
  /** The client would resume after this revision at the latest. A notification below it would repeat events. */
  #position: number;

  constructor(call: WatcherOwner, id: bigint, { key, rangeEnd, progressNotify, fragment, startRevision }: WatchCreateRequest) {
    this.#call = call;
    this.id = id;
    this.weight = 1 + Math.floor((key.length + rangeEnd.length) / KEY_BYTES_PER_WATCHER);
    this.#mark = markOf(id);
    this.#wantsProgress = progressNotify;
    this.#fragments = fragment;
    this.#position = startRevision - 1;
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
    this.#position = batch.revision;
    const header = (): ResponseHeader => this.#call.header(batch.revision);
    const bytesMax = this.#call.fragmentBytesMax;
    if (batch.parts === undefined) {
      const whole = encodeBatch(batch, header, this.#mark);
      if (!this.#fragments || whole.length < bytesMax) return this.#call.send(whole);
    } else if (!this.#fragments) return this.#call.send(encodeAnswer({ header: header(), watchId: this.id }), batch.parts);
    let room = true;
    for (const { start, events } of encodeFragments(batch, header(), this.id, bytesMax)) room = this.#call.send(start, events);
    return room;
  }

  encodeAhead(events: readonly WatchEvent[]): Uint8Array {
    return encodeEvents(events);
  }

  /** etcd's answer has no revision in its header. */
  compacted(compactRevision: number): void {
    this.#call.drop(this);
    this.#call.answer({ header: this.#call.header(0), watchId: this.id, canceled: true, compactRevision });
  }

  /** Tells whether the client may resume right after this revision of the hub. */
  isAt(revision: number): boolean {
    return this.#watcher?.upToDate === true && this.#position <= revision;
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
