// A fast path for the usual put: a key and a value in protobuf's canonical order, and nothing else. It is recognised by its
// bytes, so validating costs nothing and applying costs two views. Anything else is decoded as usual. This code may miss a plain
// put, but never mistakes another request for one.
import { EMPTY_BYTES } from '@reknit/base';
import type { PutRequest } from '@reknit/mvcc';

const KEY_TAG = 10;
const VALUE_TAG = 18;

/** One instance is reused. It is valid until the next `read`, which is enough because the state machine copies what it keeps. */
export class PlainPut implements PutRequest {
  key: Uint8Array = EMPTY_BYTES;
  value: Uint8Array = EMPTY_BYTES;
  readonly lease = 0n;
  readonly prevKv = false;
  readonly ignoreValue = false;
  readonly ignoreLease = false;

  /** Returns false, and reads nothing, if the bytes at `from` are not a plain put. */
  read(bytes: Uint8Array, from: number): boolean {
    const keyEnd = fieldEnd(bytes, from, KEY_TAG);
    if (keyEnd < 0) return false;
    const valueEnd = keyEnd === bytes.length ? keyEnd : fieldEnd(bytes, keyEnd, VALUE_TAG);
    if (valueEnd !== bytes.length) return false;
    this.key = bytes.subarray(contentAt(bytes, from), keyEnd);
    this.value = keyEnd === valueEnd ? EMPTY_BYTES : bytes.subarray(contentAt(bytes, keyEnd), valueEnd);
    return true;
  }
}

/** Tells whether `PlainPut.read` accepts the request. Such a put has a key, so it needs no further validation. */
export function isPlainPut(request: Uint8Array): boolean {
  const keyEnd = fieldEnd(request, 0, KEY_TAG);
  return keyEnd > 0 && (keyEnd === request.length || fieldEnd(request, keyEnd, VALUE_TAG) === request.length);
}

/** Returns a view of the key, or undefined unless the request is a plain put. */
export const plainPutKey = (request: Uint8Array): Uint8Array | undefined =>
  isPlainPut(request) ? request.subarray(contentAt(request, 0), fieldEnd(request, 0, KEY_TAG)) : undefined;

/** Returns the end of the field at `at`, or -1 unless it has this tag, a length of at most three bytes, and content. */
function fieldEnd(bytes: Uint8Array, at: number, tag: number): number {
  if (bytes[at] !== tag) return -1;
  const lengthBytes = varintBytes(bytes, at + 1);
  if (lengthBytes === 0) return -1;
  const length = varint(bytes, at + 1, lengthBytes);
  const end = at + 1 + lengthBytes + length;
  return length > 0 && end <= bytes.length ? end : -1;
}

const contentAt = (bytes: Uint8Array, at: number): number => at + 1 + varintBytes(bytes, at + 1);

/** Returns the size of the varint, or 0 if it is cut off or longer than three bytes. */
function varintBytes(bytes: Uint8Array, at: number): number {
  for (let count = 1; count <= 3; count++) {
    const byte = bytes[at + count - 1];
    if (byte === undefined) return 0;
    if (byte < 0x80) return count;
  }
  return 0;
}

function varint(bytes: Uint8Array, at: number, count: number): number {
  let value = 0;
  for (let index = count - 1; index >= 0; index--) value = (value << 7) | (bytes[at + index]! & 0x7f);
  return value;
}
