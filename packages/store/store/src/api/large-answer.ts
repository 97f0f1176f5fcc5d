// Encodes the answer to a transaction or a deletion in slices, if it holds many keys or large values. As in range-answer.ts, the
// pieces are messages of their own that are sent one after the other. A nested message gets its tag and length as a further piece.
import { unreachable } from '@reknit/base';
import {
  createRangeResponse,
  createResponseHeader,
  encodeDeleteRangeResponse,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  type RangeResponse,
  type ResponseHeader,
} from '@reknit/etcd-api';
import type { Job, KeyValue, OpResult } from '@reknit/mvcc';
import { PIECE_BYTES, sizeOf } from './range-answer.js';
import { putResponse } from './responses.js';
import type { Served } from './serving.js';

/** Up to this size an answer is encoded at once, in a few milliseconds. */
const AT_ONCE_BYTES_MAX = 512 * 1024;

/** The tags of TxnResponse's `responses`, and of each kind within a ResponseOp. */
const Tag = { responses: 26, range: 10, put: 18, delete: 26, txn: 34 } as const;

type Pieces = Generator<undefined, Uint8Array[]>;

export const isLarge = (answer: OpResult): boolean => bytesLeft(answer, AT_ONCE_BYTES_MAX) < 0;

/** It stops counting below zero. */
function bytesLeft(answer: OpResult, bytes: number): number {
  let left = bytes;
  if (answer.kind === 'put') return answer.result.prevKv === undefined ? left : left - sizeOf(answer.result.prevKv);
  if (answer.kind === 'txn') {
    for (const response of answer.result.responses) left = bytesLeft(response, left);
    return left;
  }
  for (const kv of answer.kind === 'range' ? answer.result.kvs : answer.result.prevKvs) {
    left -= sizeOf(kv);
    if (left < 0) break;
  }
  return left;
}

export function largeAnswerJob(header: ResponseHeader, answer: OpResult): Job<Served> {
  const encoding = piecesOf(header, answer);
  const step = (): Served | undefined => {
    const { value: pieces } = encoding.next();
    return pieces && { ok: true, response: pieces[0]!, more: pieces.slice(1) };
  };
  return { step, cancel: () => undefined };
}

function* piecesOf(header: ResponseHeader, answer: OpResult): Pieces {
  switch (answer.kind) {
    case 'put':
      return [encodePutResponse(putResponse(header, answer.result))];
    case 'range': {
      // Fields stand in their order, which the gateway's JSON keeps.
      const { kvs, more, count } = answer.result;
      const encode = (some: Partial<RangeResponse>): Uint8Array => encodeRangeResponse(createRangeResponse(some));
      const pieces = yield* withKeys(encode({ header }), kvs, (some) => encode({ kvs: some }));
      pieces.push(encode({ more, count }));
      return pieces;
    }
    case 'delete': {
      const first = encodeDeleteRangeResponse({ header, deleted: answer.result.deleted, prevKvs: [] });
      return yield* withKeys(first, answer.result.prevKvs, (prevKvs) =>
        encodeDeleteRangeResponse({ header: undefined, deleted: 0, prevKvs }),
      );
    }
    case 'txn': {
      const pieces = [encodeTxnResponse({ header, succeeded: answer.result.succeeded, responses: [] })];
      const inner = createResponseHeader({ revision: header.revision });
      for (const response of answer.result.responses) {
        const own = yield* piecesOf(inner, response);
        const length = own.reduce((sum, piece) => sum + piece.length, 0);
        const kind = [Tag[response.kind], ...varint(length)];
        pieces.push(Uint8Array.of(Tag.responses, ...varint(kind.length + length), ...kind));
        for (const piece of own) pieces.push(piece);
        yield;
      }
      return pieces;
    }
    default:
      return unreachable(answer);
  }
}

function* withKeys(first: Uint8Array, kvs: readonly KeyValue[], encode: (some: readonly KeyValue[]) => Uint8Array): Pieces {
  const pieces = [first];
  let [from, bytes] = [0, 0];
  for (const [at, kv] of kvs.entries()) {
    bytes += sizeOf(kv);
    const next = kvs[at + 1];
    if (next !== undefined && bytes + sizeOf(next) <= PIECE_BYTES) continue;
    pieces.push(encode(kvs.slice(from, at + 1)));
    [from, bytes] = [at + 1, 0];
    yield;
  }
  return pieces;
}

const varint = (value: number): number[] => (value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))]);
