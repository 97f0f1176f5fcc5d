// This is the server side of one HTTP/2 connection, without a socket. It passes incoming frames to their streams, and writes its
// output at the end of the turn. It has no push and no priorities. A malformed request, or a frame after the end of a request,
// resets only that stream. Every other breach of the protocol ends the connection with a GOAWAY.
//
// Receive windows are large and refilled at half. Services take every message at once, so nothing is gained by checking that the
// client keeps to the windows. The limit on messages bounds memory instead.
import { concatBytes, RisingIdMap } from '@reknit/base';
import type { RequestHead } from '../request-head.js';
import type { Backlog } from './backlog.js';
import { type Frame, FrameAssembler } from './frame-assembler.js';
import { FrameWriter } from './frame-writer.js';
import { HEADERS_BYTES_MAX, HeaderDecoder } from './header-decoder.js';
import { HeaderEncoder } from './header-encoder.js';
import {
  checkGoaway,
  checkLength,
  checkOfConnection,
  checkPriorityFrame,
  checkWindow,
  headerFragment,
  readU32,
  withoutPadding,
} from './payload.js';
import type { PingLimit } from './ping-limit.js';
import {
  DEFAULT_FRAME_BYTES_MAX,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FrameType,
  Http2Error,
  Setting,
  WINDOW_BYTES_MAX,
} from './protocol.js';
import { SendScheduler, type SocketState } from './send-scheduler.js';
import { FramedStream, type RequestReceiver } from './stream.js';

/** A stream may send this much before it must wait, which is enough for most messages. */
const STREAM_WINDOW_BYTES = 1024 * 1024;
/** All streams together may send this much. */
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;
/** Streams may write this much before a flush, so that responses of usual size share one write. */
const UNFLUSHED_BYTES_MAX = 256 * 1024;
/** A peer that reads nothing may provoke this many answers to pings, settings and resets. */
const UNREAD_ANSWERS_MAX = 10_000;

export interface ConnectionHost {
  readonly peer: string;
  readonly commonName?: string | undefined;
  /** The most streams that may be open at once. Without it there is no limit, as in etcd. */
  readonly streamsMax?: number | undefined;
  readonly pingLimit?: PingLimit | undefined;
  readonly backlog: Backlog;
  interpret(headers: readonly string[]): RequestHead;
  /** Starts serving a new request. */
  open(stream: FramedStream): RequestReceiver;
  /** Takes all chunks. Unless it returns 'open', `drained` is called later. */
  write(chunks: readonly Uint8Array[]): SocketState;
  /** Calls back at the end of the turn. */
  soon(callback: () => void): void;
  /** Closes the socket once everything has been sent. */
  end(): void;
}

export class FramedConnection {
  readonly writer: FrameWriter = new FrameWriter();
  readonly encoder: HeaderEncoder = new HeaderEncoder();
  readonly backlog: Backlog;
  readonly scheduler: SendScheduler = new SendScheduler();
  readonly #host: ConnectionHost;
  readonly #streams: RisingIdMap<FramedStream> = new RisingIdMap();
  readonly #assembler: FrameAssembler = new FrameAssembler((frame) => this.#frame(frame));
  readonly #decoder: HeaderDecoder<RequestHead>;
  #flushPlanned = false;
  #receiving = false;
  /** The highest stream number that was seen, and the highest that was accepted. */
  #lastStream = 0;
  #lastAccepted = 0;
  /**
   * The highest stream that this side has reset. The client may have sent more before it saw the reset, so frames on closed streams
   * up to this one are dropped, as RFC 9113 (section 5.1) allows. Unlike a list of such streams, one number cannot overflow.
   */
  #highestReset = 0;
  /** The only type that the next frame may have: SETTINGS after the preface, CONTINUATION within a header block. */
  #requiredType: number | undefined = FrameType.settings;
  #unflushedBytes = 0;
  /** Whether the input that is being read has enlarged the windows of all streams. */
  #allOpened = false;
  #unreturnedBytes = 0;
  #unreadAnswers = 0;
  #answeredSincePing = false;
  /** The parts of a header block that still awaits CONTINUATION frames. */
  #headerParts: { readonly stream: number; readonly flags: number; readonly parts: Uint8Array[]; bytes: number } | undefined;
  #state: 'open' | 'draining' | 'ended' = 'open';

  constructor(host: ConnectionHost) {
    this.#host = host;
    this.backlog = host.backlog.ofConnection();
    this.#decoder = new HeaderDecoder((headers) => host.interpret(headers));
    this.writer.settings([
      [Setting.initialWindowSize, STREAM_WINDOW_BYTES],
      [Setting.maxHeaderListSize, HEADERS_BYTES_MAX],
      ...(host.streamsMax === undefined ? [] : [[Setting.maxConcurrentStreams, host.streamsMax] as const]),
    ]);
    this.writer.windowUpdate(0, CONNECTION_WINDOW_BYTES - DEFAULT_WINDOW_BYTES);
  }

  get peer(): string {
    return this.#host.peer;
  }

  get commonName(): string | undefined {
    return this.#host.commonName;
  }

  // The socket calls these methods.

  /** @param bytes input, beginning with the preface; the caller must not change it afterwards */
  receive(bytes: Uint8Array): void {
    if (this.#state === 'ended') return;
    this.#receiving = true;
    try {
      this.#assembler.push(bytes);
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#fail(error);
    } finally {
      this.#receiving = false;
    }
    this.#serveStreams();
  }

  drained(): void {
    if (this.scheduler.socket === 'open') return;
    this.scheduler.socket = 'open';
    this.#unreadAnswers = 0;
    this.#serveStreams();
  }

  /** The socket is gone. */
  closed(): void {
    this.#state = 'ended';
    const streams = Array.from(this.#streams.values());
    this.#streams.clear();
    for (const stream of streams) {
      this.#discard(stream);
      stream.receiver?.abandoned();
    }
  }

  /** Takes no new streams and ends after the last open one. */
  goAway(): void {
    if (this.#state !== 'open') return;
    this.#state = 'draining';
    this.writer.goaway(this.#lastAccepted, ErrorCode.noError, '');
    this.#endIfIdle();
    this.flushSoon();
  }

  ping(): void {
    if (this.#state === 'ended') return;
    this.writer.ping();
    this.flushSoon();
  }

  // The streams call these methods.

  /** Is called before a DATA frame is written. It flushes a large output early, so that a full socket is noticed in time. */
  spend(bytes: number): void {
    this.#answeredSincePing = true;
    this.scheduler.window -= bytes;
    this.#unflushedBytes += bytes;
    if (this.#unflushedBytes > UNFLUSHED_BYTES_MAX) this.#flush();
  }

  sendReset(id: number, code: number): void {
    this.#highestReset = Math.max(this.#highestReset, id);
    this.writer.reset(id, code);
  }

  remove(stream: FramedStream): void {
    this.#answeredSincePing = true;
    this.#streams.delete(stream.id);
    this.#discard(stream);
    this.#endIfIdle();
  }

  flushSoon(): void {
    if (this.#receiving || this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.#host.soon(() => {
      this.#flushPlanned = false;
      this.#flush();
    });
  }

  /** Runs once for each read, however many window updates the read held. */
  #serveStreams(): void {
    if (this.#allOpened) this.scheduler.allOpened();
    this.#allOpened = false;
    this.scheduler.serve();
    this.#flush();
  }

  #flush(): void {
    this.#unflushedBytes = 0;
    if (this.writer.empty) return;
    const room = this.#host.write(this.writer.take());
    if (room !== 'open') this.scheduler.socket = room;
  }

  #discard(stream: FramedStream): void {
    this.scheduler.leave(stream);
    stream.discard();
  }

  #endIfIdle(): void {
    if (this.#state !== 'draining' || this.#streams.size > 0) return;
    this.#state = 'ended';
    this.#flush();
    this.#host.end();
  }

  #fail(error: Http2Error): void {
    this.writer.goaway(this.#lastAccepted, error.code, error.message);
    this.#flush();
    this.#host.end();
    this.closed();
  }

  /** Ends one stream, open or not. The other streams go on. */
  #failStream(id: number, code: number): void {
    this.#countAnswer();
    this.sendReset(id, code);
    this.#abandon(id);
  }

  #abandon(id: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.remove(stream);
    stream.receiver?.abandoned();
  }

  // These methods handle the frames.

  #frame(frame: Frame): void {
    if (this.#requiredType !== undefined && frame.type !== this.#requiredType) {
      const what = this.#headerParts === undefined ? 'the first frame is not SETTINGS' : 'a header block is interrupted';
      throw new Http2Error(ErrorCode.protocolError, what);
    }
    switch (frame.type) {
      case FrameType.data:
        this.#onData(frame);
        return;
      case FrameType.headers:
        this.#onHeaders(frame);
        return;
      case FrameType.continuation:
        this.#onContinuation(frame);
        return;
      case FrameType.windowUpdate:
        this.#onWindowUpdate(frame);
        return;
      case FrameType.rstStream:
        this.#onReset(frame);
        return;
      case FrameType.settings:
        this.#onSettings(frame);
        return;
      case FrameType.ping:
        this.#onPing(frame);
        return;
      case FrameType.priority:
        checkPriorityFrame(frame);
        return;
      case FrameType.goaway:
        checkGoaway(frame);
        return;
      case FrameType.pushPromise:
        throw new Http2Error(ErrorCode.protocolError, 'a client cannot push');
      default:
      // Frames of unknown types are ignored.
    }
  }

  #onData(frame: Frame): void {
    this.#checkStreamKnown(frame);
    const { stream: id, flags } = frame;
    this.#countReceived(frame.length);
    const unpadded = (flags & Flag.padded) === 0 ? undefined : withoutPadding(flags, frame.payload);
    const stream = this.#streams.get(id);
    if (stream === undefined && id <= this.#highestReset) return;
    if (stream === undefined || stream.requestEnded) this.#failStream(id, ErrorCode.streamClosed);
    else if (!stream.countBody(unpadded?.length ?? frame.length, flags)) this.#failStream(id, ErrorCode.protocolError);
    else this.#deliver(stream, frame, unpadded);
  }

  #deliver(stream: FramedStream, frame: Frame, unpadded: Uint8Array | undefined): void {
    const ends = (frame.flags & Flag.endStream) !== 0;
    if (ends) stream.requestEnded = true;
    else this.#returnToStream(stream, frame.length);
    stream.deliver(frame, unpadded);
    if (ends) stream.receiver?.receivedEnd();
  }

  #countReceived(bytes: number): void {
    this.#unreturnedBytes += bytes;
    if (this.#unreturnedBytes < CONNECTION_WINDOW_BYTES / 2) return;
    this.writer.windowUpdate(0, this.#unreturnedBytes);
    this.#unreturnedBytes = 0;
  }

  #returnToStream(stream: FramedStream, bytes: number): void {
    stream.unreturnedBytes += bytes;
    if (stream.unreturnedBytes < STREAM_WINDOW_BYTES / 2) return;
    this.writer.windowUpdate(stream.id, stream.unreturnedBytes);
    stream.unreturnedBytes = 0;
  }

  #onHeaders(frame: Frame): void {
    if (frame.stream % 2 === 0) throw new Http2Error(ErrorCode.protocolError, `a client cannot open stream ${frame.stream}`);
    const known = frame.flags === Flag.endHeaders ? this.#decoder.recall(frame.bytes, frame.start, frame.length) : undefined;
    if (known !== undefined) {
      this.#headersComplete(frame.stream, frame.flags, known);
      return;
    }
    const block = headerFragment(frame);
    if ((frame.flags & Flag.endHeaders) !== 0) {
      this.#headersComplete(frame.stream, frame.flags, this.#decoder.decode(block));
      return;
    }
    this.#requiredType = FrameType.continuation;
    this.#headerParts = { stream: frame.stream, flags: frame.flags, parts: [block], bytes: block.length };
  }

  #onContinuation({ stream, flags, payload }: Frame): void {
    const held = this.#headerParts;
    if (held === undefined || held.stream !== stream)
      throw new Http2Error(ErrorCode.protocolError, 'a CONTINUATION frame without a header block');
    held.parts.push(payload);
    held.bytes += payload.length + 1;
    if (held.bytes > HEADERS_BYTES_MAX) throw new Http2Error(ErrorCode.enhanceYourCalm, 'the headers are too large');
    if ((flags & Flag.endHeaders) === 0) return;
    this.#headerParts = undefined;
    this.#requiredType = undefined;
    this.#headersComplete(stream, held.flags, this.#decoder.decode(concatBytes(held.parts)));
  }

  /** The block is decoded even for a stream that is refused, because the header table depends on it. */
  #headersComplete(id: number, flags: number, head: RequestHead | undefined): void {
    if (id <= this.#lastStream) {
      this.#trailers(id, flags, head);
      return;
    }
    this.#lastStream = id;
    if (this.#state !== 'open' || this.#streams.size === this.#host.streamsMax) {
      this.#failStream(id, ErrorCode.refusedStream);
      return;
    }
    const ends = (flags & Flag.endStream) !== 0;
    if (head === undefined || !head.isRequest || (ends && (head.contentLength ?? 0) > 0)) {
      this.#failStream(id, ErrorCode.protocolError);
      return;
    }
    this.#lastAccepted = id;
    const stream = new FramedStream(this, id, head);
    this.#streams.add(id, stream);
    stream.requestEnded = ends;
    stream.receiver = this.#host.open(stream);
    if (ends) stream.receiver.receivedEnd();
  }

  #trailers(id: number, flags: number, head: RequestHead | undefined): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#headersOfClosed(id);
    } else if (stream.requestEnded) {
      this.#failStream(id, ErrorCode.streamClosed);
    } else if ((flags & Flag.endStream) === 0) {
      throw new Http2Error(ErrorCode.protocolError, 'headers in the middle of a request');
    } else if (head?.isTrailers && stream.countBody(0, flags)) {
      stream.requestEnded = true;
      stream.receiver?.receivedEnd();
    } else {
      this.#failStream(id, ErrorCode.protocolError);
    }
  }

  #headersOfClosed(id: number): void {
    if (id <= this.#highestReset) return;
    if (id === this.#lastStream) throw new Http2Error(ErrorCode.streamClosed, `stream ${id} is closed`);
    throw new Http2Error(ErrorCode.protocolError, `stream ${id} cannot be opened after stream ${this.#lastStream}`);
  }

  #onWindowUpdate(frame: Frame): void {
    checkLength(frame, 4);
    const increment = readU32(frame.payload, 0) & WINDOW_BYTES_MAX;
    if (frame.stream !== 0) this.#checkStreamKnown(frame);
    if (increment === 0) throw new Http2Error(ErrorCode.protocolError, 'a window update of zero bytes');
    const { scheduler } = this;
    if (frame.stream === 0) {
      scheduler.window += increment;
      checkWindow(scheduler.window);
      return;
    }
    const stream = this.#streams.get(frame.stream);
    if (stream === undefined) return;
    stream.spent -= increment;
    if (scheduler.initialWindow - stream.spent > WINDOW_BYTES_MAX) this.#failStream(stream.id, ErrorCode.flowControlError);
    else scheduler.opened(stream);
  }

  #onReset(frame: Frame): void {
    checkLength(frame, 4);
    this.#checkStreamKnown(frame);
    this.#abandon(frame.stream);
  }

  #onSettings(frame: Frame): void {
    checkOfConnection(frame, 'SETTINGS');
    this.#requiredType = undefined;
    const { flags, payload } = frame;
    if ((flags & Flag.ack) !== 0) {
      checkLength(frame, 0);
      return;
    }
    if (payload.length % 6 !== 0) throw new Http2Error(ErrorCode.frameSizeError, 'settings are cut short');
    for (let at = 0; at < payload.length; at += 6) this.#apply((payload[at]! << 8) | payload[at + 1]!, readU32(payload, at + 2));
    this.#countAnswer();
    this.writer.settingsAcknowledged();
  }

  #apply(setting: number, value: number): void {
    switch (setting) {
      case Setting.headerTableSize:
        this.encoder.tableSizeOffered(value);
        return;
      case Setting.enablePush:
        if (value > 1) throw new Http2Error(ErrorCode.protocolError, 'ENABLE_PUSH is neither 0 nor 1');
        return;
      case Setting.initialWindowSize:
        this.#resizeWindows(value);
        return;
      case Setting.maxFrameSize:
        if (value < DEFAULT_FRAME_BYTES_MAX || value > 0xff_ffff) throw new Http2Error(ErrorCode.protocolError, 'frame size');
        this.scheduler.frameBytesMax = Math.min(value, UNFLUSHED_BYTES_MAX);
        return;
      default:
      // The others limit what this side never does.
    }
  }

  #resizeWindows(bytes: number): void {
    checkWindow(bytes);
    if (bytes > this.scheduler.initialWindow) this.#allOpened = true;
    this.scheduler.initialWindow = bytes;
  }

  #onPing(frame: Frame): void {
    checkOfConnection(frame, 'PING');
    checkLength(frame, 8);
    if ((frame.flags & Flag.ack) !== 0) return;
    this.#countAnswer();
    this.writer.pingAcknowledged(frame.payload);
    this.#host.pingLimit?.count(this.#answeredSincePing ? 'answered' : 'quiet');
    this.#answeredSincePing = false;
  }

  /** A peer that provokes answers and reads none could fill the memory. */
  #countAnswer(): void {
    if (this.scheduler.socket === 'full' && ++this.#unreadAnswers > UNREAD_ANSWERS_MAX) {
      throw new Http2Error(ErrorCode.enhanceYourCalm, 'answers are not read');
    }
  }

  #checkStreamKnown({ stream }: Frame): void {
    if ((stream & 1) === 0 || stream > this.#lastStream)
      throw new Http2Error(ErrorCode.protocolError, `stream ${stream} is not open`);
  }
}
