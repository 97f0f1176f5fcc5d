// Decides which stream carries a watch. Watches share streams, except those that are read slowly: flow control pauses a whole stream.
import type { Caller } from '../caller.js';
import { WatchStream } from './watch-stream.js';

/** All watches of a stream are created at once after a reconnect, and a member lets only 10,000 answers wait unread. */
const WATCHES_PER_STREAM_MAX = 1000;
/** The limit for streams that take no more watches. A member allows 1000 streams on a connection. */
const RESERVED_STREAMS_MAX = 100;

export class StreamPool {
  readonly #caller: Caller;
  readonly #shared: Set<WatchStream> = new Set();
  /** Each of these carries one slow watch. */
  readonly #exclusive: Set<WatchStream> = new Set();
  /** These were opened with a token that has expired. Their watches go on, but the server refuses new ones. */
  readonly #expired: Set<WatchStream> = new Set();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns the stream to which the caller must now add its watch. */
  streamFor(reader: 'fast' | 'slow'): WatchStream {
    if (reader === 'slow' && this.#exclusive.size < RESERVED_STREAMS_MAX) return this.#create(this.#exclusive);
    for (const stream of this.#shared) if (stream.size < WATCHES_PER_STREAM_MAX) return stream;
    return this.#create(this.#shared);
  }

  /** Reserves a stream for its only watch, so that it may be paused. Returns false if that is not possible. */
  makeExclusive(stream: WatchStream): boolean {
    if (this.#exclusive.has(stream)) return true;
    if (stream.size > 1 || this.#exclusive.size >= RESERVED_STREAMS_MAX) return false;
    this.#forget(stream);
    this.#exclusive.add(stream);
    return true;
  }

  /** New watches go to a stream with a new token. Those of the old stream stay, since a watch that resumes may meet a compaction. */
  expire(stream: WatchStream): void {
    stream.invalidateToken();
    if (!this.#shared.delete(stream)) return;
    this.#expired.add(stream);
    const [oldest] = this.#expired;
    if (oldest === undefined || this.#expired.size <= RESERVED_STREAMS_MAX) return;
    this.#expired.delete(oldest);
    this.#shared.add(oldest);
    oldest.reconnect();
  }

  #create(group: Set<WatchStream>): WatchStream {
    const stream: WatchStream = new WatchStream(this.#caller, () => this.#forget(stream));
    group.add(stream);
    return stream;
  }

  #forget(stream: WatchStream): void {
    for (const group of [this.#shared, this.#exclusive, this.#expired]) group.delete(stream);
  }
}
