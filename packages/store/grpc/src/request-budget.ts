// A budget bounds the memory of all requests that have arrived only in part. Without it a client could begin any number of large
// requests and end none.
import { concatBytes } from '@reknit/base';
import { type Failure, Status } from './server.js';

const BYTES_MAX = 256 * 1024 * 1024;

/** Each piece is charged this much beyond its size, because a message may arrive byte by byte. */
const PIECE_OVERHEAD_BYTES = 256;

export const BUDGET_EXHAUSTED: Failure = {
  code: Status.resourceExhausted,
  message: 'grpc: too many requests have begun and not ended: send them again, fewer at a time',
};

export class RequestBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  static ofShare(memoryShare: number = 1): RequestBudget {
    return new RequestBudget(BYTES_MAX * memoryShare);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns false, and takes nothing, if the budget does not suffice. */
  take(bytes: number): boolean {
    if (this.#bytes + bytes > this.#bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  giveBack(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/** Holds the pieces of one request until the rest has arrived. */
export class PartialRequest {
  readonly #room: RequestBudget;
  /** The list is created on demand, because most requests arrive whole. */
  #pieces: Uint8Array[] | undefined;
  #bytes = 0;
  #taken = 0;

  constructor(room: RequestBudget) {
    this.#room = room;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns false, and does not hold the piece, if the budget does not suffice. */
  add(piece: Uint8Array): boolean {
    const cost = piece.length + PIECE_OVERHEAD_BYTES;
    if (!this.#room.take(cost)) return false;
    this.#taken += cost;
    this.#bytes += piece.length;
    this.#pieces ??= [];
    this.#pieces.push(detached(piece));
    return true;
  }

  /** Joins the pieces and releases them. */
  join(): Uint8Array {
    const joined = concatBytes(this.#pieces ?? []);
    this.release();
    return joined;
  }

  /** It may be called more than once. */
  release(): void {
    this.#room.giveBack(this.#taken);
    this.#taken = 0;
    this.#bytes = 0;
    this.#pieces = undefined;
  }
}

/** A small view is copied, because it would keep the whole buffer of its read alive. */
const detached = (piece: Uint8Array): Uint8Array => (piece.length * 4 < piece.buffer.byteLength ? piece.slice() : piece);
