// The answer to a large range, encoded piece by piece as the range is read: messages of protobuf that follow each other are
// one message, so each piece is a RangeResponse of its own. Objects of a piece are garbage before the next is read, and what
// waits is bytes outside the heap. They are never joined: to allocate and fill hundreds of megabytes would hold up the loop.
import { encodeRangeResponse, type ResponseHeader } from '@reknit/etcd-api';
import { type Failure, Status } from '@reknit/grpc';
import type { Job, KeyValue, KeyValueSink, Outcome, RangeResult } from '@reknit/mvcc';
import { mvccFailure } from '../errors.js';
import type { GrowingJob } from './growing-answer.js';
import type { Served } from './serving.js';

/** gRPC clients accept no message whose length needs more than 31 bits. */
const ANSWER_BYTES_MAX = 2 ** 31 - 1;

/**
 * A piece is just smaller than the encoder's slab. Otherwise half of each slab would stay empty, yet be kept alive by its piece.
 */
export const PIECE_BYTES: number = 60 * 1024;
/** This is the usual size of a record's tags, lengths and revisions. */
const OVERHEAD_BYTES = 32;

/** Returns about the size of a record once it is encoded. */
export const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length + OVERHEAD_BYTES;

export class RangeAnswerJob implements GrowingJob {
  readonly #job: Job<Outcome<RangeResult>>;
  readonly #header: ResponseHeader;
  readonly #pieces: Uint8Array[] = [];
  /** The records for the next piece. */
  #gathered: KeyValue[] = [];
  #gatheredBytes = 0;
  #bytes = 0;

  /**
   * @param begin gets the sink for the records
   * @param header must be from the start of the range. Clients watch from the next revision, and would otherwise miss what was
   * written during the read.
   */
  constructor(begin: (sink: KeyValueSink) => Job<Outcome<RangeResult>>, header: ResponseHeader) {
    this.#header = header;
    this.#job = begin((kvs) => this.#add(kvs));
  }

  get bytes(): number {
    return this.#bytes + this.#gatheredBytes;
  }

  step(): Served | undefined {
    const outcome = this.#job.step();
    if (outcome !== undefined) this.#encode();
    if (this.#bytes > ANSWER_BYTES_MAX) {
      this.#job.cancel();
      return { ok: false, failure: tooLarge(this.#bytes) };
    }
    if (outcome === undefined) return undefined;
    if (!outcome.ok) return { ok: false, failure: mvccFailure(outcome.error) };
    const { more, count } = outcome.value;
    const response = encodeRangeResponse({ header: this.#header, kvs: [], more, count });
    return { ok: true, response, more: this.#pieces };
  }

  cancel(): void {
    this.#job.cancel();
  }

  #add(kvs: readonly KeyValue[]): void {
    for (const kv of kvs) {
      const bytes = sizeOf(kv);
      if (this.#gatheredBytes + bytes > PIECE_BYTES) this.#encode();
      this.#gathered.push(kv);
      this.#gatheredBytes += bytes;
    }
  }

  #encode(): void {
    if (this.#gathered.length === 0) return;
    const piece = encodeRangeResponse({ header: undefined, kvs: this.#gathered, more: false, count: 0 });
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    this.#gathered = [];
    this.#gatheredBytes = 0;
  }
}

/** This is the text of grpc-go. */
const tooLarge = (bytes: number): Failure => ({
  code: Status.resourceExhausted,
  message: `grpc: trying to send message larger than max (${bytes} vs. ${ANSWER_BYTES_MAX})`,
});
