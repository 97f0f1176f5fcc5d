// The assembler cuts the bytes that follow the client's preface into frames. A frame that arrives in pieces is joined once.
import { concatBytes, EMPTY_BYTES } from '@reknit/base';
import { DEFAULT_FRAME_BYTES_MAX, ErrorCode, FRAME_HEADER_BYTES, Http2Error } from './protocol.js';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

/** All frames of a connection share one object, which is valid until the handler returns. */
export class Frame {
  type = 0;
  flags = 0;
  stream = 0;
  /** The payload is `length` of these bytes, from `start` on. A usual request is read in place, because views are costly. */
  bytes: Uint8Array = EMPTY_BYTES;
  start = 0;
  length = 0;
  #buffer: ArrayBufferLike = EMPTY_BYTES.buffer;
  #offset = 0;

  /** The frames that follow lie in these bytes. */
  enter(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#offset = bytes.byteOffset;
  }

  /** A new view of what was received. */
  get payload(): Uint8Array {
    return this.payloadFrom(0);
  }

  payloadFrom(at: number): Uint8Array {
    return new Uint8Array(this.#buffer, this.#offset + this.start + at, this.length - at);
  }
}

export class FrameAssembler {
  readonly #frame: Frame = new Frame();
  readonly #onFrame: (frame: Frame) => void;
  #parts: Uint8Array[] = [];
  #held = 0;
  #needed = PREFACE.length;
  #prefaceSeen = false;

  constructor(onFrame: (frame: Frame) => void) {
    this.#onFrame = onFrame;
  }

  push(chunk: Uint8Array): void {
    if (this.#held === 0 && this.#prefaceSeen) {
      this.#cut(chunk, 0);
      return;
    }
    // Only the held frame is joined. Its length is known once its header is complete, so this may take two rounds.
    const taken = Math.min(chunk.length, this.#needed - this.#held);
    this.#parts.push(chunk.subarray(0, taken));
    this.#held += taken;
    if (this.#held < this.#needed) return;
    const joined = concatBytes(this.#parts);
    this.#parts = [];
    this.#held = 0;
    this.#cut(joined, this.#prefaceSeen ? 0 : this.#passPreface(joined));
    if (taken < chunk.length) this.push(chunk.subarray(taken));
  }

  #passPreface(bytes: Uint8Array): number {
    for (let at = 0; at < PREFACE.length; at++) {
      if (bytes[at] !== PREFACE.charCodeAt(at)) throw new Http2Error(ErrorCode.protocolError, 'this is not HTTP/2');
    }
    this.#prefaceSeen = true;
    return PREFACE.length;
  }

  #cut(bytes: Uint8Array, start: number): void {
    const frame = this.#frame;
    frame.enter(bytes);
    let at = start;
    while (bytes.length - at >= FRAME_HEADER_BYTES) {
      const length = lengthAt(bytes, at);
      const begin = at + FRAME_HEADER_BYTES;
      const end = begin + length;
      if (end > bytes.length) break;
      frame.type = bytes[at + 3]!;
      frame.flags = bytes[at + 4]!;
      frame.stream = ((bytes[at + 5]! & 0x7f) << 24) | (bytes[at + 6]! << 16) | (bytes[at + 7]! << 8) | bytes[at + 8]!;
      frame.start = begin;
      frame.length = length;
      this.#onFrame(frame);
      at = end;
    }
    if (at < bytes.length) this.#hold(bytes, at);
  }

  #hold(bytes: Uint8Array, at: number): void {
    const available = bytes.length - at;
    const length = available < 3 ? 0 : lengthAt(bytes, at);
    this.#parts.push(bytes.subarray(at));
    this.#held = available;
    this.#needed = FRAME_HEADER_BYTES + length;
  }
}

/** Reads the length of the frame at this offset. A frame that is too long is refused before it arrives. */
function lengthAt(bytes: Uint8Array, at: number): number {
  const length = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
  if (length > DEFAULT_FRAME_BYTES_MAX) throw new Http2Error(ErrorCode.frameSizeError, `a frame of ${length} bytes`);
  return length;
}
