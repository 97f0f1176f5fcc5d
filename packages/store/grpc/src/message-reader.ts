// The reader splits the bytes of a request stream into gRPC messages. Each has a prefix of five bytes: the compressed flag and a
// big-endian length. A message that arrives in one chunk, as nearly all do, is passed on as a view of that chunk. One that
// arrives in pieces is joined once, when it is complete. An announced length alone allocates nothing.
import { BUDGET_EXHAUSTED, PartialRequest, type RequestBudget } from './request-budget.js';
import { type Failure, Status } from './server.js';

export const PREFIX_BYTES = 5;

export interface MessageSink {
  /** Returns false if no more messages are wanted. */
  onMessage(message: Uint8Array): boolean;
  /** The rest of the stream cannot be read. */
  onUnreadable(failure: Failure): void;
  /** The `grpc-encoding` to which the compressed flag refers. */
  readonly encoding: string | undefined;
}

export class MessageReader {
  readonly #sink: MessageSink;
  readonly #bytesMax: number;
  readonly #held: PartialRequest;
  #needed = 0;

  constructor(sink: MessageSink, bytesMax: number, room: RequestBudget) {
    this.#sink = sink;
    this.#bytesMax = bytesMax;
    this.#held = new PartialRequest(room);
  }

  /** Whether the stream may end here. */
  get complete(): boolean {
    return this.#held.bytes === 0;
  }

  /** @param chunk kept until its last message is complete; the caller must not change it */
  push(chunk: Uint8Array): void {
    if (this.#held.bytes === 0) {
      this.#split(chunk);
      return;
    }
    if (this.#keep(chunk) && this.#held.bytes >= this.#needed) this.#split(this.#held.join());
  }

  /** Frees what it holds. It may be called more than once. */
  release(): void {
    this.#held.release();
  }

  #split(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      const end = this.#endOfMessage(bytes, at);
      if (end === undefined) return;
      const message = new Uint8Array(bytes.buffer, bytes.byteOffset + at + PREFIX_BYTES, end - at - PREFIX_BYTES);
      if (!this.#sink.onMessage(message)) return;
      at = end;
    }
  }

  /** Returns undefined if the message is refused, or incomplete and therefore held. */
  #endOfMessage(bytes: Uint8Array, at: number): number | undefined {
    const available = bytes.length - at;
    const length = available < PREFIX_BYTES ? 0 : readLength(bytes, at);
    const refusal = available < PREFIX_BYTES ? undefined : this.#refusal(bytes[at]!, length);
    if (refusal !== undefined) this.#sink.onUnreadable(refusal);
    else if (available >= PREFIX_BYTES + length) return at + PREFIX_BYTES + length;
    else this.#hold(bytes, at, PREFIX_BYTES + length);
    return undefined;
  }

  #refusal(compressed: number, length: number): Failure | undefined {
    if (compressed !== 0) return compressionRefusal(compressed, this.#sink.encoding);
    return length <= this.#bytesMax ? undefined : messageTooLarge(length, this.#bytesMax);
  }

  #hold(bytes: Uint8Array, at: number, needed: number): void {
    this.#needed = needed;
    this.#keep(at === 0 ? bytes : bytes.subarray(at));
  }

  /** Returns false if the budget does not suffice. */
  #keep(part: Uint8Array): boolean {
    if (this.#held.add(part)) return true;
    this.#sink.onUnreadable(BUDGET_EXHAUSTED);
    return false;
  }
}

/** Tells whether the `length` bytes from `start` on are exactly one uncompressed message. */
export const isWholeMessage = (bytes: Uint8Array, start: number, length: number): boolean =>
  length >= PREFIX_BYTES && bytes[start] === 0 && readLength(bytes, start) === length - PREFIX_BYTES;

const readLength = (bytes: Uint8Array, at: number): number =>
  bytes[at + 1]! * 0x100_0000 + ((bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!);

export const messageTooLarge = (bytes: number, bytesMax: number): Failure => ({
  code: Status.resourceExhausted,
  message: `grpc: received message larger than max (${bytes} vs. ${bytesMax})`,
});

/** These are the texts of grpc-go, which etcd's clients know. */
function compressionRefusal(flag: number, encoding: string | undefined): Failure {
  if (flag !== 1) return { code: Status.internal, message: `grpc: received unexpected payload format ${flag}` };
  if (encoding === undefined || encoding === 'identity') {
    return { code: Status.internal, message: 'grpc: compressed flag set with identity or empty encoding' };
  }
  return { code: Status.unimplemented, message: `grpc: Decompressor is not installed for grpc-encoding "${encoding}"` };
}

/** @param more what follows `first` in the same message */
export function messageBytes(first: Uint8Array, more: readonly Uint8Array[] = []): number {
  let bytes = first.length;
  for (const piece of more) bytes += piece.length;
  return bytes;
}

export function writePrefix(into: Uint8Array, at: number, length: number): void {
  into[at] = 0;
  into[at + 1] = length >>> 24;
  into[at + 2] = length >>> 16;
  into[at + 3] = length >>> 8;
  into[at + 4] = length;
}
