// Takes the pieces of a snapshot from the copy thread, which reads a few ahead.
import { noteCrc32c } from '@reknit/base';
import { type PieceReader, roomForPiece } from '../../snapshot.js';
import type { CopyJob } from './thread.js';

/** With this many pieces asked for, the thread reads while the caller sends. */
const AHEAD = 3;

type Piece = Uint8Array | undefined | Error;

export class ThreadReader implements PieceReader {
  readonly #job: CopyJob;
  readonly #explain: (error: Error) => Error;
  readonly #ready: Piece[] = [];
  #asked = 0;
  #waiting: ((piece: Piece) => void) | undefined;

  /** @param explain makes the error that is passed on instead */
  constructor(job: CopyJob, explain: (error: Error) => Error) {
    this.#job = job;
    this.#explain = explain;
  }

  read(bytesMax: number, done: (piece: Piece) => void): void {
    this.#waiting = done;
    for (; this.#asked + this.#ready.length <= AHEAD; this.#asked++) this.#ask(bytesMax);
    this.#deliver();
  }

  recycle({ buffer }: Uint8Array): void {
    if (buffer instanceof SharedArrayBuffer) this.#job.buffers.giveBack(buffer);
  }

  close(): void {
    this.#job.end();
  }

  #ask(bytesMax: number): void {
    const into = this.#job.buffers.take(roomForPiece(bytesMax));
    this.#job.call({ kind: 'next', bytesMax, into }, (result) => {
      this.#asked--;
      if (result instanceof Error || result.piece === undefined) this.#job.buffers.giveBack(into);
      else noteCrc32c(result.piece, result.checksum);
      this.#ready.push(result instanceof Error ? this.#explain(result) : result.piece);
      this.#deliver();
    });
  }

  #deliver(): void {
    const done = this.#waiting;
    if (done === undefined || this.#ready.length === 0) return;
    this.#waiting = undefined;
    done(this.#ready.shift());
  }
}
