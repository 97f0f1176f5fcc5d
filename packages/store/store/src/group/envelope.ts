// A log entry's payload is the request's original bytes behind a small header, which names the operation and the member that was
// asked. That member answers its client when it applies the entry.
//
// `u8 version | u8 operation | u32 origin | u64 sequence | request bytes`
import { CARRIED_BYTES_MIN, EMPTY_BYTES, MalformedBytesError, rememberCrc32c } from '@reknit/base';

const ENVELOPE_VERSION = 1;
export const HEADER_BYTES = 14;
const TWO_32 = 0x1_0000_0000;

/** Numbers are part of the log's format: never change or reuse one. */
export const Operation = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  leaseGrant: 5,
  leaseRevoke: 6,
  /** The leader proposes this, and it names that leader's epoch and round. */
  leaseExpiry: 7,
  /** Changes the cluster's configuration. It occurs only in `_system`, and no client can send it. */
  configure: 8,
  /** Raises or disarms an alarm of the keyspace. */
  alarm: 9,
  /** Changes users and roles, or announces a simple token. It occurs only in `default`: see auth/changes.ts. */
  auth: 10,
  /** Wraps a client's write together with its caller while authentication is on: see auth/caller.ts. */
  withCaller: 11,
  /** Fills a new shard from elsewhere: see apply-fill.ts. */
  fill: 12,
} as const;
export type Operation = (typeof Operation)[keyof typeof Operation];

/** Reads a payload in place. One instance is reused for all entries, so opening one allocates nothing. */
export class Envelope {
  #payload: Uint8Array = EMPTY_BYTES;

  /** Throws MalformedBytesError for bytes that no version of ours wrote. */
  open(payload: Uint8Array): this {
    checkEnvelope(payload);
    this.#payload = payload;
    return this;
  }

  get operation(): Operation {
    // `open` has checked that the operation is known.
    return this.#payload[1] as Operation;
  }

  /** The random number of the process that the client asked. After a restart, older entries match no waiter. */
  get origin(): number {
    return getU32(this.#payload, 2);
  }

  get sequence(): number {
    return sequenceOf(this.#payload);
  }

  /** The whole payload, including the header. */
  get payload(): Uint8Array {
    return this.#payload;
  }

  /** A view of the request's bytes. */
  get request(): Uint8Array {
    return this.#payload.subarray(HEADER_BYTES);
  }
}

/**
 * The small envelopes of all groups share slabs: an array buffer of its own costs ten times as much as its content. Neighbours are of one time,
 * so they are let go together too.
 */
const SLAB_BYTES = 64 * 1024;
const SHARED_BYTES_MAX = 8 * 1024;
let slab = new ArrayBuffer(0);
let slabUsed = SLAB_BYTES;

export class EnvelopeSealer {
  readonly #origin: number;

  constructor(origin: number) {
    this.#origin = origin;
  }

  seal(operation: Operation, sequence: number, request: Uint8Array): Uint8Array {
    const bytes = this.#take(HEADER_BYTES + request.length);
    bytes[0] = ENVELOPE_VERSION;
    bytes[1] = operation;
    putU32(bytes, 2, this.#origin);
    putU32(bytes, 6, sequence % TWO_32);
    putU32(bytes, 10, Math.floor(sequence / TWO_32));
    bytes.set(request, HEADER_BYTES);
    if (bytes.length >= CARRIED_BYTES_MIN) rememberCrc32c(bytes);
    return bytes;
  }

  #take(length: number): Uint8Array {
    if (length > SHARED_BYTES_MAX) return new Uint8Array(length);
    if (slabUsed + length > SLAB_BYTES) {
      slab = new ArrayBuffer(SLAB_BYTES);
      slabUsed = 0;
    }
    const bytes = new Uint8Array(slab, slabUsed, length);
    slabUsed += length;
    return bytes;
  }
}

/** Throws MalformedBytesError unless `Envelope.open` takes it. */
export function checkEnvelope(payload: Uint8Array): void {
  const version = payload[0];
  const operation = payload[1] ?? 0;
  const known = version === ENVELOPE_VERSION && operation >= Operation.put && operation <= Operation.fill;
  // The sequence is a safe integer: its highest eleven bits are zero.
  if (known && payload.length >= HEADER_BYTES && payload[13] === 0 && payload[12]! < 0x20) return;
  throw new MalformedBytesError(`an entry of version ${version}, operation ${operation}, ${payload.length} bytes`);
}

/** The payload need not have been checked. */
export const operationOf = (payload: Uint8Array): number | undefined => payload[1];

/** @param payload an envelope that has passed `checkEnvelope` */
export const sequenceOf = (payload: Uint8Array): number => getU32(payload, 6) + getU32(payload, 10) * TWO_32;

const getU32 = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;

function putU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}
