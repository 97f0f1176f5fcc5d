// A stream is the wire of one call. It controls the flow of the response and ends both directions. What fits into the windows is
// written at once, and the rest waits here in order until the client makes room.

import { copyOf, Fifo, utf8Encode } from '@reknit/base';
import type { CallWire } from '../call.js';
import { CONTENT_TYPE, encodeStatusMessage } from '../headers.js';
import type { HttpOutput, HttpReceiver } from '../http-exchange.js';
import { isWholeMessage, messageBytes, PREFIX_BYTES, writePrefix } from '../message-reader.js';
import type { RequestHead } from '../request-head.js';
import { type Failure, type HttpResponse, Status, undecidedOf } from '../server.js';
import type { Backlog } from './backlog.js';
import type { Frame } from './frame-assembler.js';
import type { FrameWriter } from './frame-writer.js';
import type { HeaderEncoder } from './header-encoder.js';
import { ErrorCode, Flag } from './protocol.js';
import type { SendScheduler } from './send-scheduler.js';

/** A call or a plain HTTP request, which receives the request's frames. */
export interface RequestReceiver extends HttpReceiver {
  /** The server ends the stream; what was sent before still arrives. */
  ended?(failure: Failure): void;
  /** Takes a whole message without its prefix, instead of `received`. Returns false if it needs the bytes as they came. */
  receivedMessage?(message: Uint8Array): boolean;
}

/** The part of a connection that its streams use. */
export interface StreamConnection {
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly writer: FrameWriter;
  readonly encoder: HeaderEncoder;
  readonly backlog: Backlog;
  readonly scheduler: SendScheduler;
  spend(bytes: number): void;
  sendReset(id: number, code: number): void;
  remove(stream: FramedStream): void;
  flushSoon(): void;
}

/** Above this many queued bytes the service is told to wait. */
const QUEUED_BYTES_MAX = 64 * 1024;

/** A stream sends this many bytes before the next one gets its turn. */
const TURN_BYTES = 16 * 1024;

/** A queued message is copied if it is less than this share of its buffer. */
const PINNED_SHARE_MIN = 0.25;

export class FramedStream implements CallWire, HttpOutput {
  readonly id: number;
  readonly head: RequestHead;
  readonly #connection: StreamConnection;
  /** The connection sets this before it passes on the first frame. */
  receiver: RequestReceiver | undefined;
  /** The bytes that were sent, less those that the client has acknowledged with window updates. */
  spent = 0;
  /** The bytes that were received and not yet acknowledged with a window update. */
  unreturnedBytes = 0;
  requestEnded = false;
  /** The body is counted only if the request has a content-length. */
  #bodyBytes = 0;
  #headersSent = false;
  /** The queue is created on demand, because most responses leave at once. */
  #queue: Fifo<Uint8Array> | undefined;
  #queuedBytes = 0;
  /** How the response ends once the queue is empty. */
  #ending: 'not-yet' | 'status' | 'http' | 'sent' = 'not-yet';
  #failure: Failure | undefined;
  #toldToWait = false;

  constructor(connection: StreamConnection, id: number, head: RequestHead) {
    this.#connection = connection;
    this.id = id;
    this.head = head;
  }

  get authority(): string {
    return this.head.authority;
  }

  get peer(): string {
    return this.#connection.peer;
  }

  get commonName(): string | undefined {
    return this.#connection.commonName;
  }

  metadata(name: string): string | undefined {
    return this.head.get(name);
  }

  /** Counts a part of the request's body. Returns false if the body contradicts its content-length. */
  countBody(bytes: number, flags: number): boolean {
    const declared = this.head.contentLength;
    if (declared === undefined) return true;
    this.#bodyBytes += bytes;
    return (flags & Flag.endStream) === 0 ? this.#bodyBytes <= declared : this.#bodyBytes === declared;
  }

  /** @param unpadded the frame's data, if it has padding */
  deliver(frame: Frame, unpadded: Uint8Array | undefined): void {
    const isWhole = unpadded === undefined && isWholeMessage(frame.bytes, frame.start, frame.length);
    if (isWhole && this.receiver?.receivedMessage?.(frame.payloadFrom(PREFIX_BYTES)) === true) return;
    const data = unpadded ?? frame.payload;
    if (data.length > 0) this.receiver?.received(data);
  }

  sendUnary(message: Uint8Array, more?: readonly Uint8Array[]): void {
    const length = messageBytes(message, more);
    const refusal = this.#leavesAtOnce(length) ? undefined : this.#refusal(length);
    if (refusal === undefined) {
      this.#sendHeaders();
      if (more === undefined) this.#queueMessage(message);
      else this.#queuePieces(length, message, more);
    }
    this.sendStatus(refusal);
  }

  sendMessage(message: Uint8Array, more?: readonly Uint8Array[]): boolean {
    const length = more === undefined ? message.length : messageBytes(message, more);
    const refusal = this.#leavesAtOnce(length) ? undefined : this.#connection.backlog.refusal(length);
    if (refusal !== undefined && this.receiver?.ended !== undefined) {
      this.receiver.ended({ ...refusal, code: Status.unavailable });
      return false;
    }
    if (!this.#headersSent) this.#sendHeaders();
    if (more === undefined) this.#queueMessage(message);
    else this.#queuePieces(length, message, more);
    return this.#hasRoom();
  }

  /** Plans a flush. Once it has returned false, it does so until the receiver's `drained` is called. */
  #hasRoom(): boolean {
    const { scheduler } = this.#connection;
    this.#toldToWait ||= this.#queuedBytes > QUEUED_BYTES_MAX || scheduler.socket === 'full';
    if (this.#toldToWait && this.#queuedBytes === 0) scheduler.awaitDrain(this);
    this.#connection.flushSoon();
    return !this.#toldToWait;
  }

  sendStatus(failure: Failure | undefined): void {
    this.#failure = failure;
    this.#ending = 'status';
    this.#finishWhenSent();
    this.#connection.flushSoon();
  }

  // These methods send a response that is not gRPC.

  respond({ status, headers, body }: HttpResponse): void {
    this.begin(status, headers);
    if (this.head.method !== 'HEAD') this.#enqueue(typeof body === 'string' ? utf8Encode(body) : body);
    this.end();
  }

  begin(status: number, headers: HttpResponse['headers']): void {
    const lowerCase = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
    const block = this.#connection.encoder.other({ ':status': String(status), ...Object.fromEntries(lowerCase) });
    this.#connection.writer.headers(this.id, block, 0);
  }

  write(text: string): boolean {
    this.#enqueue(utf8Encode(text));
    this.#sendQueued();
    return this.#hasRoom();
  }

  end(): void {
    this.#ending = 'http';
    this.#sendQueued();
    this.#finishWhenSent();
    this.#connection.flushSoon();
  }

  /** Sends the next part of the queue when it is this stream's turn. */
  pump(): void {
    this.#sendQueued(TURN_BYTES);
    if (this.#queuedBytes > 0) return;
    if (this.#ending !== 'not-yet') this.#finishWhenSent();
    else if (this.#connection.scheduler.socket === 'full') this.#connection.scheduler.awaitDrain(this);
    else this.#resumeSender();
  }

  /** Both the queue and the socket have room again. */
  #resumeSender(): void {
    if (!this.#toldToWait) return;
    this.#toldToWait = false;
    this.receiver?.drained();
  }

  /** Checks the backlog for a unary response. A write may have been applied, so its code must not suggest that it was not. */
  #refusal(length: number): Failure | undefined {
    const refusal = this.#connection.backlog.refusal(length);
    const { request } = this.head;
    const undecided = request.kind === 'call' ? undecidedOf(request.method) : undefined;
    return refusal && { ...refusal, code: undecided?.code ?? refusal.code };
  }

  #sendHeaders(): void {
    this.#headersSent = true;
    this.#connection.writer.headers(this.id, this.#connection.encoder.headers(), 0);
  }

  #queueMessage(message: Uint8Array): void {
    if (this.#leavesAtOnce(message.length)) {
      this.#spend(message.length + PREFIX_BYTES);
      this.#connection.writer.message(this.id, message);
    } else {
      // A small message would keep its encoder's whole slab in memory while it waits, and the backlog does not count that.
      const isSliver = message.length < PINNED_SHARE_MIN * message.buffer.byteLength;
      this.#queuePieces(message.length, isSliver ? copyOf(message) : message, []);
    }
  }

  #queuePieces(length: number, first: Uint8Array, more: readonly Uint8Array[]): void {
    const prefix = new Uint8Array(PREFIX_BYTES);
    writePrefix(prefix, 0, length);
    this.#enqueue(prefix);
    this.#enqueue(first);
    for (const piece of more) this.#enqueue(piece);
    this.#sendQueued();
  }

  /** Drops the queue, because the client or the connection is gone. */
  discard(): void {
    this.#queue = undefined;
    this.#countQueued(-this.#queuedBytes);
  }

  #leavesAtOnce(bytes: number): boolean {
    return this.#queuedBytes === 0 && bytes + PREFIX_BYTES <= this.#connection.scheduler.room(this.spent);
  }

  #enqueue(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#queue ??= new Fifo();
    this.#queue.push(bytes);
    this.#countQueued(bytes.length);
  }

  #countQueued(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#connection.backlog.add(bytes);
  }

  #sendQueued(bytesMax: number = Number.POSITIVE_INFINITY): void {
    const { scheduler } = this.#connection;
    const until = this.spent + bytesMax;
    while (this.#queuedBytes > 0 && this.spent < until && scheduler.socket === 'open' && this.#sendFrame());
    if (this.#queuedBytes > 0) scheduler.enqueue(this);
    else scheduler.leave(this);
  }

  /** Returns false if there is no room. */
  #sendFrame(): boolean {
    const room = this.#connection.scheduler.room(this.spent);
    const next = this.#queue?.first;
    if (room <= 0 || next === undefined) return false;
    const piece = next.length <= room ? next : next.subarray(0, room);
    this.#spend(piece.length);
    this.#countQueued(-piece.length);
    this.#connection.writer.data(this.id, piece);
    if (piece.length === next.length) this.#queue!.shift();
    else this.#queue!.replaceFirst(next.subarray(room));
    return true;
  }

  #spend(bytes: number): void {
    this.spent += bytes;
    this.#connection.spend(bytes);
  }

  #finishWhenSent(): void {
    if (this.#queuedBytes > 0 || this.#ending === 'sent') return;
    const connection = this.#connection;
    if (this.#ending === 'http') connection.writer.emptyEnd(this.id);
    else connection.writer.headers(this.id, this.#statusBlock(), Flag.endStream);
    this.#ending = 'sent';
    // The client still sends: it is told to stop, and that nothing was wrong.
    if (!this.requestEnded) connection.sendReset(this.id, ErrorCode.noError);
    connection.remove(this);
  }

  #statusBlock(): Uint8Array {
    const { encoder } = this.#connection;
    const failure = this.#failure;
    if (failure === undefined && this.#headersSent) return encoder.ok();
    const fields =
      failure === undefined
        ? { 'grpc-status': '0' }
        : {
            'grpc-status': String(failure.code),
            'grpc-message': encodeStatusMessage(failure.message),
            ...(failure.detailCode !== undefined && { 'reknit-code': failure.detailCode }),
          };
    return encoder.other(this.#headersSent ? fields : { ':status': '200', 'content-type': CONTENT_TYPE, ...fields });
  }
}
