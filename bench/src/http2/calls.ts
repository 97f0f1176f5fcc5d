// This is the client side of one HTTP/2 connection that makes unary calls of one method, without a socket. It must be cheap,
// because the load generator shares the processors with the servers, so it does not decode response headers. A reply is good if
// it carries a message, because gRPC's refusals consist of trailers alone.

import { ClientSession } from './client-session.js';
import {
  DEFAULT_HEADER_TABLE_BYTES,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  GRPC_PREFIX_BYTES,
  readU32,
  Setting,
  writeFrameHeader,
  writeU32,
} from './frames.js';
import type { HeaderBlocks } from './request-headers.js';

/** The stream number selects the slot, so this is a power of two far above the number of calls in flight. */
const SLOTS = 1 << 16;
const slotOf = (stream: number): number => (stream >>> 1) & (SLOTS - 1);
const STREAM_ID_MAX = 0x7fff_fff0;

/** @param bytes The size of the reply's messages with their prefixes, or 0 for a refusal. */
export type OnReply = (sentAt: number, bytes: number) => void;
/** Gets each reply that came in one frame, as a view that is valid only during the call. */
export type OnMessage = (message: Uint8Array) => void;

const readable = (block: Uint8Array): string =>
  Buffer.from(block)
    .toString('latin1')
    .replaceAll(/[^ -~]+/g, ' ')
    .trim();

export class Calls extends ClientSession {
  readonly #headers: HeaderBlocks;
  readonly #onReply: OnReply;
  readonly #onMessage: OnMessage | undefined;
  /** Each slot holds the send time of its call (NaN if it is free), and the bytes that have come back. */
  readonly #sentAt: Float64Array = new Float64Array(SLOTS).fill(Number.NaN);
  readonly #replyBytes: Float64Array = new Float64Array(SLOTS);
  #streamsMax: number = Number.POSITIVE_INFINITY;
  #inFlight = 0;
  #firstRefusal: string | undefined;

  constructor(headers: HeaderBlocks, onReply: OnReply, onMessage?: OnMessage) {
    super();
    this.#headers = headers;
    this.#onReply = onReply;
    this.#onMessage = onMessage;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** The number of calls that the server allows in flight. */
  get streamsMax(): number {
    return this.#streamsMax;
  }

  /** The readable part of the first refusal's trailers. Reknit does not compress them. */
  get firstRefusal(): string | undefined {
    return this.#firstRefusal;
  }

  mayCall(messageBytes: number): boolean {
    return (
      this.ready &&
      this.#inFlight < this.#streamsMax &&
      this.window >= messageBytes + GRPC_PREFIX_BYTES &&
      this.nextStream < STREAM_ID_MAX
    );
  }

  /** Call it only after `mayCall`. The message is copied. */
  call(message: Uint8Array, now: number): void {
    const stream = this.nextStream;
    const slot = slotOf(stream);
    if (!Number.isNaN(this.#sentAt[slot]!)) throw new Error(`${SLOTS} calls after it, a call is still without a reply`);
    this.#sentAt[slot] = now;
    this.#replyBytes[slot] = 0;
    this.nextStream += 2;
    this.#inFlight++;
    this.window -= message.length + GRPC_PREFIX_BYTES;
    this.#writeRequest(stream, stream === 1 ? this.#headers.first : this.#headers.later, message);
  }

  protected override onData(stream: number, bytes: Uint8Array, start: number, end: number): void {
    const isFirst = this.#replyBytes[slotOf(stream)] === 0;
    this.#replyBytes[slotOf(stream)]! += end - start;
    if (this.#onMessage !== undefined && isFirst && readU32(bytes, start + 1) === end - start - GRPC_PREFIX_BYTES)
      this.#onMessage(bytes.subarray(start + GRPC_PREFIX_BYTES, end));
  }

  protected override onTrailers(stream: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#replyBytes[slotOf(stream)] === 0) this.#firstRefusal ??= readable(bytes.subarray(start, end));
  }

  protected override onEnd(stream: number, how: 'finished' | 'reset'): void {
    const slot = slotOf(stream);
    if (how === 'reset') this.#replyBytes[slot] = 0;
    const sentAt = this.#sentAt[slot]!;
    if (Number.isNaN(sentAt)) return;
    this.#sentAt[slot] = Number.NaN;
    this.#inFlight--;
    this.#onReply(sentAt, this.#replyBytes[slot]!);
  }

  /** Requests are far smaller than any usual stream window, so a window that is too small is an error and is not tracked. */
  protected override onSetting(id: number, value: number): void {
    if (id === Setting.maxConcurrentStreams) this.#streamsMax = value;
    if (id === Setting.headerTableSize && value < DEFAULT_HEADER_TABLE_BYTES)
      throw new Error(`the server's header table of ${value} bytes is smaller than this client can use`);
    if (id === Setting.initialWindowSize && value < 4096)
      throw new Error(`the server's window of ${value} bytes per request is smaller than this client can use`);
  }

  #writeRequest(stream: number, headers: Uint8Array, message: Uint8Array): void {
    const bodyLength = GRPC_PREFIX_BYTES + message.length;
    let at = this.output.reserve(2 * FRAME_HEADER_BYTES + headers.length + bodyLength);
    const { slab } = this.output;
    writeFrameHeader(slab, at, { length: headers.length, type: FrameType.headers, flags: Flag.endHeaders, stream });
    slab.set(headers, at + FRAME_HEADER_BYTES);
    at += FRAME_HEADER_BYTES + headers.length;
    writeFrameHeader(slab, at, { length: bodyLength, type: FrameType.data, flags: Flag.endStream, stream });
    at += FRAME_HEADER_BYTES;
    slab[at] = 0;
    writeU32(slab, at + 1, message.length);
    slab.set(message, at + GRPC_PREFIX_BYTES);
  }
}
