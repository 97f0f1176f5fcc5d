// The requests and receivers of watchers. The wire format and the watch ids belong to the transport.
import type { WatchEvent } from '../types.js';

export interface WatchRequest {
  readonly key: Uint8Array;
  /** It has the same meaning as in a range request. */
  readonly rangeEnd: Uint8Array;
  /** The first revision of interest, past or future. 0 means the next revision. */
  readonly startRevision: number;
  readonly filters: WatchFilters;
  /** Whether events carry what the key was before them. */
  readonly previous: 'with-previous' | 'without-previous';
}

export interface WatchFilters {
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** A batch in some transport's bytes. */
export interface BatchEncoding {
  readonly bytes: Uint8Array;
  /** The offset at which a receiver's watch id is inserted, if it has one. */
  readonly gap: number;
  /** Complete messages for the watch ids that many receivers share, indexed by a number for each id. */
  readonly marked: (Uint8Array | undefined)[];
}

/** Consecutive changes for all watchers with the same request. A revision is never split. */
export class WatchBatch {
  readonly events: readonly WatchEvent[];
  /** Everything of this interest up to here is in this batch or in earlier ones. */
  readonly revision: number;
  /** The approximate size of the events. */
  readonly bytes: number;
  /** The events of a large batch, as a sink has encoded them while they were collected. */
  readonly parts: readonly Uint8Array[] | undefined;
  /** The transport caches its encoding here, so that a shared batch is encoded once. */
  encoded: BatchEncoding | undefined;

  constructor(events: readonly WatchEvent[], revision: number, bytes: number, parts?: readonly Uint8Array[]) {
    this.events = events;
    this.revision = revision;
    this.bytes = bytes;
    this.parts = parts;
  }
}

/** One watcher's receiver. No call may block; `events` and `compacted` may cancel any watcher. */
export interface WatcherSink {
  /** The batch is always taken. False means that there is no room for more until the stream's `resume`. */
  events(batch: WatchBatch): boolean;
  /** Encodes a part of a large batch, for all watchers that will share it. */
  encodeAhead?(events: readonly WatchEvent[]): Uint8Array;
  /** The watcher was cancelled because revisions that it needs are compacted. */
  compacted(compactRevision: number): void;
}

/** Receives the notifications that concern all watchers of one stream. */
export interface StreamSink {
  /** Every event up to `revision` that a watcher of the stream asked for was given to it before. */
  progress(revision: number): void;
  /** All watchers are gone: the hub was closed, or a record of the history is damaged. */
  ended(cause: 'closed' | 'damaged'): void;
}

export interface WatchStatistics {
  readonly streams: number;
  readonly watchers: number;
  /** Watchers that still read history, or whose client does not read. */
  readonly slowWatchers: number;
  /** The number of events delivered since the start. */
  readonly events: number;
}
