// The scheduler decides which stream sends next. A stream with queued bytes is blocked until its client gives it a window. Then
// it is ready, and waits for the connection's window and for room in the socket. Ready streams take turns and send a little
// each. Blocked streams cost nothing, however many there are.
import { DEFAULT_FRAME_BYTES_MAX, DEFAULT_WINDOW_BYTES } from './protocol.js';

export interface ScheduledStream {
  /** The bytes that the stream has sent, less those that its client has acknowledged with window updates. */
  readonly spent: number;
  /** Sends the next part of what the stream has queued. Once that is empty, its service may go on. */
  pump(): void;
}

/** A 'full' socket takes nothing that a client could leave unread. On a 'paused' one, queued bytes wait for the next turn. */
export type SocketState = 'open' | 'paused' | 'full';

export class SendScheduler {
  /** The bytes that all streams together may still send. */
  window: number = DEFAULT_WINDOW_BYTES;
  /** The window of each stream is computed from this value, so that a new setting is one assignment. */
  initialWindow: number = DEFAULT_WINDOW_BYTES;
  frameBytesMax: number = DEFAULT_FRAME_BYTES_MAX;
  socket: SocketState = 'open';
  readonly #ready: Set<ScheduledStream> = new Set();
  readonly #blocked: Set<ScheduledStream> = new Set();

  /** Returns how many bytes one DATA frame may hold now, for a stream that has `spent` so much of its window. */
  room(spent: number): number {
    return this.socket === 'full' ? 0 : Math.min(this.initialWindow - spent, this.window, this.frameBytesMax);
  }

  /** Puts the stream behind the other ready ones, or blocks it if its window is used up. */
  enqueue(stream: ScheduledStream): void {
    this.leave(stream);
    if (this.initialWindow > stream.spent) this.#ready.add(stream);
    else this.#blocked.add(stream);
  }

  /** The client enlarged this stream's window. */
  opened(stream: ScheduledStream): void {
    if (this.#blocked.has(stream)) this.enqueue(stream);
  }

  /** The client enlarged the windows of all streams. */
  allOpened(): void {
    for (const stream of this.#blocked) if (this.initialWindow > stream.spent) this.enqueue(stream);
  }

  /** The stream has queued nothing, but its service waits. It takes its turn like the others, so that neither kind starves. */
  awaitDrain(stream: ScheduledStream): void {
    this.#ready.add(stream);
  }

  leave(stream: ScheduledStream): void {
    if (this.#ready.size + this.#blocked.size === 0) return;
    this.#ready.delete(stream);
    this.#blocked.delete(stream);
  }

  /** Lets streams send while there is room. A stream that is enqueued again gets another turn. */
  serve(): void {
    if (this.#ready.size === 0) return;
    for (const stream of this.#ready) {
      if (this.socket !== 'open' || this.window <= 0) return;
      stream.pump();
    }
  }
}
