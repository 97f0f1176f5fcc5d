// A unary call sends its request on an HTTP/2 stream, collects the response, and has its outcome when the stream closes.

import { type ClientHttp2Session, type ClientHttp2Stream, constants, type IncomingHttpHeaders } from 'node:http2';
import { concatBytes } from '@reknit/base';
import { Code } from '../errors.js';
import type { CallOutcome, CallRequest, PendingCall } from '../transport.js';
import { FramingError, frame, MessageFrames } from './message-frames.js';
import { endOf } from './status.js';

interface CallEvents {
  /** It is called once, when the request has been written or will never be. */
  onWritten(): void;
  /** The session calls `reset` when it has room for that frame. */
  onCancelled(call: StreamCall, reason: 'expired' | 'aborted'): void;
  /** It is called once when the call is over, however it ended. */
  onClosed(call: StreamCall): void;
}

export class StreamCall implements PendingCall {
  readonly #stream: ClientHttp2Stream;
  readonly #done: (outcome: CallOutcome) => void;
  readonly #events: CallEvents;
  readonly #body: Uint8Array[] = [];
  #headers: IncomingHttpHeaders = {};
  #trailers: IncomingHttpHeaders | undefined;
  #cause = 'the connection was lost';
  #cancelled = false;
  #isWritten = false;
  #isReset = false;
  #isClosed = false;

  constructor(session: ClientHttp2Session, request: CallRequest, done: (outcome: CallOutcome) => void, events: CallEvents) {
    this.#done = done;
    this.#events = events;
    const stream = session.request({
      ':method': 'POST',
      ':path': request.path,
      'content-type': 'application/grpc',
      te: 'trailers',
      'grpc-timeout': `${Math.min(Math.ceil(request.timeoutMs), 99_999_999)}m`,
      ...request.metadata,
    });
    this.#stream = stream;
    stream.on('response', (headers) => {
      this.#headers = headers;
    });
    stream.on('trailers', (trailers) => {
      this.#trailers = trailers;
    });
    stream.on('data', (chunk: Uint8Array) => this.#body.push(chunk));
    stream.on('error', (error) => {
      this.#cause = error.message;
    });
    stream.on('finish', () => this.#written());
    stream.on('close', () => this.#closed());
    stream.end(frame(request.message));
  }

  get answering(): boolean {
    return this.#body.length > 0;
  }

  get isReset(): boolean {
    return this.#isReset;
  }

  cancel(reason: 'expired' | 'aborted'): 'sent' {
    if (this.#cancelled || this.#isClosed) return 'sent';
    this.#cancelled = true;
    this.#events.onCancelled(this, reason);
    return 'sent';
  }

  reset(): void {
    this.#isReset = true;
    this.#stream.close(constants.NGHTTP2_CANCEL);
  }

  #written(): void {
    if (this.#isWritten) return;
    this.#isWritten = true;
    this.#events.onWritten();
  }

  #closed(): void {
    this.#isClosed = true;
    this.#written();
    this.#events.onClosed(this);
    if (!this.#cancelled) this.#done(this.#outcome());
  }

  #outcome(): CallOutcome {
    const end = endOf({ headers: this.#headers, trailers: this.#trailers, rstCode: this.#stream.rstCode, cause: this.#cause });
    return end.kind === 'status' && end.code === 0 ? responseOf(this.#body) : end;
  }
}

function responseOf(body: readonly Uint8Array[]): CallOutcome {
  const [message, ...more] = messagesOf(concatBytes(body));
  if (message !== undefined && more.length === 0) return { kind: 'response', message };
  return { kind: 'status', code: Code.internal, message: 'the response is not one uncompressed message' };
}

function messagesOf(body: Uint8Array): readonly Uint8Array[] {
  try {
    const frames = new MessageFrames();
    const messages = frames.push(body);
    return frames.isBetweenMessages ? messages : [];
  } catch (error) {
    if (error instanceof FramingError) return [];
    throw error;
  }
}
