// The JSON gateway serves gRPC methods to HTTP clients. It is one more wire for `Call`, so a service cannot tell the difference,
// and no second connection lies in between.
import { concatBytes, MalformedBytesError } from '@reknit/base';
import { Call, type CallEnvironment, type CallWire } from '../call.js';
import { Backlog, UNREAD } from '../framed/backlog.js';
import { parseTimeout } from '../headers.js';
import { DISCARD, type HttpOutput, type HttpReceiver } from '../http-exchange.js';
import { messageBytes, messageTooLarge } from '../message-reader.js';
import type { MethodCounters } from '../method-counters.js';
import type { MethodTable } from '../method-table.js';
import { BUDGET_EXHAUSTED, PartialRequest } from '../request-budget.js';
import { type Failure, type HttpHead, type HttpResponse, type JsonMethod, type Method, Status, undecidedOf } from '../server.js';
import { DocumentSplitter } from './document-splitter.js';
import { failureResponse, GatewayResponse } from './gateway-response.js';

/** Base64 makes a message a third larger, and the names of fields add more. */
export const JSON_BYTES_PER_MESSAGE_BYTE = 2;

const NOT_FOUND: Failure = { code: Status.notFound, message: 'Not Found' };
const NOT_POST: Failure = { code: Status.unimplemented, message: 'Method Not Allowed' };

export interface GatewayOptions {
  /** The methods by their HTTP paths. */
  readonly methods: ReadonlyMap<string, JsonMethod>;
  /**
   * The names of the metadata that a client may set with a header `Grpc-Metadata-NAME`. It is a list because any web page can
   * make a browser send requests to a gateway. `Authorization` is always passed on.
   */
  readonly metadata: readonly string[];
  /** Those of the metadata that a header of the same name sets too. */
  readonly unprefixed?: readonly string[];
}

interface GatewayContext extends GatewayOptions {
  readonly table: MethodTable;
  readonly environment: CallEnvironment;
  /** Calls back in a later turn of the event loop. */
  soon(callback: () => void): void;
}

export interface GatewayReceiver extends HttpReceiver {
  /** Takes one whole request from a transport that has messages of its own, as WebSocket has. */
  receivedDocument(json: Uint8Array): void;
}

const REFUSED: GatewayReceiver = { ...DISCARD, receivedDocument: () => undefined };

type Headers = HttpResponse['headers'];

export class Gateway {
  readonly #context: GatewayContext;
  readonly #backlog: Backlog;
  /** The calls that have had to queue an answer. */
  readonly #waiting: Set<GatewayCall> = new Set();
  /** A router passes the same few objects of headers again and again. */
  readonly #headers: WeakMap<Headers, Headers> = new WeakMap();

  constructor(context: GatewayContext, backlog: Backlog = Backlog.ofServer()) {
    this.#context = context;
    this.#backlog = backlog;
  }

  /** Call this periodically. */
  dropStalledClients(): void {
    for (const call of this.#backlog.stalledClients(this.#waiting)) call.cutOff();
    for (const call of this.#waiting) if (call.backlog.bytes === 0) this.#waiting.delete(call);
  }

  open(head: HttpHead, route: { readonly path: string; readonly headers: Headers }, output: HttpOutput): GatewayReceiver {
    const headers = this.#withContentType(route.headers);
    const refuse = (failure: Failure): GatewayReceiver => {
      output.respond(failureResponse(failure, headers));
      return REFUSED;
    };
    const json = this.#context.methods.get(route.path);
    if (json === undefined) return refuse(NOT_FOUND);
    if (head.method !== 'POST') return refuse(NOT_POST);
    const lookup = this.#context.table.find(json.path);
    if (!lookup.found) return refuse(lookup.failure);
    const timeoutText = head.headers['grpc-timeout'];
    const timeout = timeoutText === undefined ? undefined : parseTimeout(timeoutText);
    if (timeoutText !== undefined && timeout === undefined) {
      return refuse({ code: Status.invalidArgument, message: `invalid grpc-timeout: ${timeoutText}` });
    }
    const { method, counters } = lookup;
    const backlog = this.#backlog.ofConnection();
    return new GatewayCall(this.#context, { head, output, headers, json, method, counters, timeout, backlog }, this.#waiting);
  }

  #withContentType(added: Headers): Headers {
    let headers = this.#headers.get(added);
    if (headers === undefined) {
      headers = { ...added, 'Content-Type': 'application/json', 'Grpc-Metadata-Content-Type': 'application/grpc' };
      this.#headers.set(added, headers);
    }
    return headers;
  }
}

interface GatewayRequest {
  readonly head: HttpHead;
  readonly output: HttpOutput;
  readonly headers: Headers;
  readonly json: JsonMethod;
  readonly method: Method;
  readonly counters: MethodCounters;
  readonly timeout: number | undefined;
  readonly backlog: Backlog;
}

class GatewayCall implements CallWire, GatewayReceiver {
  readonly #context: GatewayContext;
  readonly #request: GatewayRequest;
  readonly #call: Call;
  readonly #response: GatewayResponse;
  /** Only a bidirectional method takes more than one document. */
  readonly #splitter: DocumentSplitter | undefined;
  readonly #held: PartialRequest;
  readonly #waiting: Set<GatewayCall>;
  #requestEnded = false;

  constructor(context: GatewayContext, request: GatewayRequest, waiting: Set<GatewayCall>) {
    const { output, headers, method, backlog } = request;
    this.#context = context;
    this.#request = request;
    this.#waiting = waiting;
    this.#held = new PartialRequest(context.environment.room);
    this.#splitter = method.kind === 'bidirectional' ? new DocumentSplitter() : undefined;
    const kind = method.kind === 'unary' ? 'unary' : 'stream';
    this.#response = new GatewayResponse({
      output,
      headers,
      kind,
      backlog,
      soon: context.soon,
      drained: () => this.#call.drained(),
    });
    this.#call = new Call(this, method, request.timeout, context.environment, request.counters);
    this.#call.begin();
  }

  // The transport calls these methods.

  received(chunk: Uint8Array): void {
    let at = 0;
    while (this.#takesInput && at < chunk.length) {
      const end = this.#splitter?.nextEnd(chunk, at);
      const piece = at === 0 && end === undefined ? chunk : chunk.subarray(at, end);
      at = end ?? chunk.length;
      if (end !== undefined) this.#deliver(this.#held.bytes === 0 ? piece : concatBytes([this.#held.join(), piece]));
      else if (this.#splitter?.isInside !== false) this.#hold(piece);
    }
  }

  receivedEnd(): void {
    if (!this.#takesInput) return;
    if (this.#splitter?.isInside !== false) this.#deliver(this.#held.join());
    this.#endRequest();
  }

  receivedDocument(json: Uint8Array): void {
    if (!this.#takesInput) return;
    if (this.#splitter !== undefined) {
      this.received(json);
      return;
    }
    this.#deliver(json);
    this.#endRequest();
  }

  drained(): void {
    this.#response.drained();
  }

  abandoned(): void {
    this.#waiting.delete(this);
    this.#held.release();
    this.#response.abandon();
    this.#call.abandoned();
  }

  // The gateway uses these.

  get backlog(): Backlog {
    return this.#request.backlog;
  }

  cutOff(): void {
    this.#response.cutOff({ ...UNREAD, code: Status.unavailable });
    this.abandoned();
  }

  // The call uses these.

  get authority(): string {
    return this.#request.head.headers.host ?? '';
  }

  get peer(): string {
    return this.#request.head.peer ?? '';
  }

  metadata(name: string): string | undefined {
    const { headers } = this.#request.head;
    const plain = this.#context.unprefixed?.includes(name) === true ? headers[name] : undefined;
    const value = this.#context.metadata.includes(name) ? (headers[`grpc-metadata-${name}`] ?? plain) : undefined;
    return name === 'authorization' ? (headers.authorization ?? value) : value;
  }

  sendUnary(message: Uint8Array, more: readonly Uint8Array[] = []): void {
    const { backlog, method } = this.#request;
    const bytes = messageBytes(message, more);
    const refusal = backlog.refusal(bytes);
    if (refusal === undefined) this.#send([message, ...more], bytes);
    // A write may have been applied, so its code must not suggest that it was not.
    this.sendStatus(refusal && { ...refusal, code: undecidedOf(method)?.code ?? refusal.code });
  }

  sendMessage(message: Uint8Array, more: readonly Uint8Array[] = []): boolean {
    const bytes = messageBytes(message, more);
    const refusal = this.#request.backlog.refusal(bytes);
    if (refusal === undefined) return this.#send([message, ...more], bytes);
    this.#call.ended({ ...refusal, code: Status.unavailable });
    return false;
  }

  sendStatus(failure: Failure | undefined): void {
    this.#held.release();
    this.#response.end(failure);
  }

  get #takesInput(): boolean {
    return this.#call.open && !this.#requestEnded;
  }

  #send(pieces: readonly Uint8Array[], bytes: number): boolean {
    const hasRoom = this.#response.send(this.#request.json.printResponse(pieces), bytes);
    if (!hasRoom) this.#waiting.add(this);
    return hasRoom;
  }

  #endRequest(): void {
    this.#requestEnded = true;
    this.#call.receivedEnd();
  }

  #hold(piece: Uint8Array): void {
    const bytesMax = this.#context.environment.receiveBytesMax * JSON_BYTES_PER_MESSAGE_BYTE;
    const bytes = this.#held.bytes + piece.length;
    if (bytes > bytesMax) this.#call.ended(messageTooLarge(bytes, bytesMax));
    else if (!this.#held.add(piece)) this.#call.ended(BUDGET_EXHAUSTED);
  }

  #deliver(json: Uint8Array): void {
    const { receiveBytesMax } = this.#context.environment;
    const message = this.#parse(json);
    if (message === undefined) return;
    if (message.length > receiveBytesMax) this.#call.ended(messageTooLarge(message.length, receiveBytesMax));
    else this.#call.onMessage(message);
  }

  /** Ends the call and returns undefined if the document is malformed. */
  #parse(json: Uint8Array): Uint8Array | undefined {
    try {
      return this.#request.json.parseRequest(json);
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error;
      this.#call.ended({ code: Status.invalidArgument, message: error.message });
      return undefined;
    }
  }
}
