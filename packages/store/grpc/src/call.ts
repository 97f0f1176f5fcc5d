// A call connects a transport (its wire) with a service. It splits the request into messages, keeps the deadline, and ends
// exactly once. It is context and reply in one object, because every further object per request costs throughput.
//
// A call ends with the service's reply, with a refusal by the server (malformed, too large, deadline), or when the client goes
// away. In the last two cases the service's reply is dropped. A second reply is a bug in the service.
import { assert, unreachable } from '@reknit/base';
import type { Deadline, Deadlines, Expiring } from './deadlines.js';
import { MessageReader, type MessageSink, messageBytes } from './message-reader.js';
import type { MethodCounters } from './method-counters.js';
import type { RequestBudget } from './request-budget.js';
import {
  type CallContext,
  type Failure,
  type Method,
  type RequestStream,
  Status,
  type StatusCode,
  type StreamReply,
  type UnaryReply,
  undecidedOf,
} from './server.js';

/** The transport of one call. It is not used after `sendStatus`, `sendUnary` or `abandoned`. */
export interface CallWire {
  readonly authority: string;
  readonly peer: string;
  readonly commonName?: string | undefined;
  metadata(name: string): string | undefined;
  /** Sends the headers, the message, and trailers with status 0. */
  sendUnary(message: Uint8Array, more?: readonly Uint8Array[]): void;
  /** Sends headers before the first message. Returns false when the buffer is full; `Call.drained` is called later. */
  sendMessage(message: Uint8Array, more?: readonly Uint8Array[]): boolean;
  /** Ends the response with this status, or with status 0 if there is no failure. */
  sendStatus(failure: Failure | undefined): void;
}

/** All calls of a server share this object. */
export interface CallEnvironment {
  readonly receiveBytesMax: number;
  readonly deadlines: Deadlines;
  readonly room: RequestBudget;
  callBegan(): void;
  callEnded(): void;
}

type Phase = 'open' | 'replied' | 'gone';

const CARDINALITY: Failure = { code: Status.unimplemented, message: 'a call of this method carries exactly one request message' };
const TRUNCATED: Failure = { code: Status.internal, message: 'the request ended within a message' };
const DEADLINE: Failure = { code: Status.deadlineExceeded, message: 'context deadline exceeded' };

const NO_REQUESTS: RequestStream = { onMessage: () => undefined, onEnd: () => undefined };

export class Call implements CallContext, UnaryReply, StreamReply, MessageSink, Expiring {
  readonly timeout: number | undefined;
  readonly #wire: CallWire;
  readonly #method: Method;
  readonly #environment: CallEnvironment;
  /** The reader is created only when a chunk is not one whole message, which is rare. */
  #reader: MessageReader | undefined;
  readonly #deadline: Deadline | undefined;
  readonly #counters: MethodCounters | undefined;
  readonly #startedAt: number;
  #phase: Phase = 'open';
  /** The request of a unary or server-streaming method. */
  #request: Uint8Array | undefined;
  /** The receiver of the requests of a bidirectional method. */
  #requests: RequestStream = NO_REQUESTS;
  #onCancel: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  /** @param timeout in milliseconds; the call expires by itself */
  constructor(
    wire: CallWire,
    method: Method,
    timeout: number | undefined,
    environment: CallEnvironment,
    counters?: MethodCounters,
  ) {
    this.#wire = wire;
    this.#method = method;
    this.timeout = timeout;
    this.#environment = environment;
    this.#deadline = timeout === undefined ? undefined : environment.deadlines.set(this, timeout);
    this.#counters = counters;
    this.#startedAt = counters?.handling?.now() ?? 0;
    if (counters !== undefined) counters.started++;
    environment.callBegan();
  }

  // The wire calls these methods.

  /** Must be called once, before any other method. */
  begin(): void {
    if (this.#method.kind === 'bidirectional') this.#requests = this.#method.handle(this, this);
  }

  /** Returns false if the message must go through `received` with its prefix, because it is too large or follows other bytes. */
  receivedMessage(message: Uint8Array): boolean {
    if (this.#reader !== undefined || message.length > this.#environment.receiveBytesMax) return false;
    if (this.#phase === 'open') this.onMessage(message);
    return true;
  }

  received(chunk: Uint8Array): void {
    if (this.#phase !== 'open') return;
    const { receiveBytesMax, room } = this.#environment;
    this.#reader ??= new MessageReader(this, receiveBytesMax, room);
    this.#reader.push(chunk);
  }

  /** The client half-closed. */
  receivedEnd(): void {
    if (this.#phase !== 'open') return;
    if (this.#reader?.complete === false) this.#refuse(TRUNCATED);
    else if (this.#method.kind === 'bidirectional') this.#requests.onEnd();
    else if (this.#request === undefined) this.#refuse(CARDINALITY);
    else this.#dispatch(this.#request);
  }

  /** The server takes no more of the reply. */
  ended(failure: Failure): void {
    if (this.#phase === 'open') this.#refuse(failure);
  }

  drained(): void {
    if (this.#phase === 'open') this.#onDrain?.();
  }

  /** The client cancelled or its connection is gone. This does nothing if the call has already ended. */
  abandoned(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'gone';
    this.#release(Status.canceled);
    this.#tellService();
  }

  // The message reader and the deadline call these methods.

  get encoding(): string | undefined {
    return this.#wire.metadata('grpc-encoding');
  }

  onMessage(message: Uint8Array): boolean {
    this.#counters?.countReceived(message.length);
    if (this.#method.kind === 'bidirectional') this.#requests.onMessage(message);
    else if (this.#request === undefined) this.#request = message;
    else this.#refuse(CARDINALITY);
    return this.#phase === 'open';
  }

  onUnreadable(failure: Failure): void {
    this.#refuse(failure);
  }

  expire(): void {
    if (this.#phase === 'open') this.#refuse(undecidedOf(this.#method) ?? DEADLINE);
  }

  // The service calls these methods.

  get open(): boolean {
    return this.#phase === 'open';
  }

  get authority(): string {
    return this.#wire.authority;
  }

  get peer(): string {
    return this.#wire.peer;
  }

  get commonName(): string | undefined {
    return this.#wire.commonName;
  }

  metadata(name: string): string | undefined {
    return this.#wire.metadata(name);
  }

  onCancel(callback: () => void): void {
    if (this.#phase === 'gone') callback();
    else this.#onCancel = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  ok(response: Uint8Array, more?: readonly Uint8Array[]): void {
    if (!this.#endWithReply(Status.ok)) return;
    this.#counters?.countSent(more === undefined ? response.length : messageBytes(response, more));
    this.#wire.sendUnary(response, more);
  }

  send(response: Uint8Array): boolean {
    return this.sendParts(response);
  }

  sendParts(response: Uint8Array, more?: readonly Uint8Array[]): boolean {
    assert(this.#phase !== 'replied', 'a service sends nothing after the end of its reply');
    if (this.#phase !== 'open') return false;
    this.#counters?.countSent(more === undefined ? response.length : messageBytes(response, more));
    return this.#wire.sendMessage(response, more);
  }

  end(): void {
    if (this.#endWithReply(Status.ok)) this.#wire.sendStatus(undefined);
  }

  fail(failure: Failure): void {
    if (this.#endWithReply(failure.code)) this.#wire.sendStatus(failure);
  }

  #dispatch(request: Uint8Array): void {
    const method = this.#method;
    switch (method.kind) {
      case 'unary':
        method.handle(request, this, this);
        return;
      case 'server-stream':
        method.handle(request, this, this);
        return;
      case 'bidirectional':
        return;
      default:
        unreachable(method);
    }
  }

  /** Returns false when the client no longer waits. */
  #endWithReply(code: StatusCode): boolean {
    assert(this.#phase !== 'replied', 'a service replies once');
    if (this.#phase === 'gone') return false;
    this.#phase = 'replied';
    this.#release(code);
    return true;
  }

  /** Ends the call without a reply from the service, which sees a cancellation. */
  #refuse(failure: Failure): void {
    this.#phase = 'gone';
    this.#wire.sendStatus(failure);
    this.#release(failure.code);
    this.#tellService();
  }

  #tellService(): void {
    const callback = this.#onCancel;
    this.#onCancel = undefined;
    callback?.();
  }

  #release(code: StatusCode): void {
    const counters = this.#counters;
    if (counters !== undefined) {
      counters.handled[code]!++;
      counters.handling?.observeSince(this.#startedAt);
    }
    this.#reader?.release();
    if (this.#deadline !== undefined) this.#environment.deadlines.clear(this.#deadline);
    this.#environment.callEnded();
  }
}
