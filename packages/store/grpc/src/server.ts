// These interfaces separate gRPC services from the transport. Messages are bytes, which the services decode. As in `Runtime`,
// everything uses callbacks: a call needs no promise, and services run unchanged in the simulator.

/** The status codes of gRPC (google.rpc.Code). */
export const Status = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type StatusCode = (typeof Status)[keyof typeof Status];

export interface Failure {
  readonly code: StatusCode;
  readonly message: string;
  /** Names a refusal more exactly than its status does. It is sent in the trailer `reknit-code`. */
  readonly detailCode?: string;
}

/** The metadata, the deadline and the state of a call. */
export interface CallContext {
  /** Takes a name in lower case, and returns the first value if there are several. */
  metadata(name: string): string | undefined;
  readonly authority: string;
  /** How many milliseconds the client waits from the arrival of the call, or undefined if it has no deadline. */
  readonly timeout: number | undefined;
  /** The client's address as `host:port`, or `unix:N` for the Nth connection to a Unix socket. No two open connections share it. */
  readonly peer: string;
  /** The common name of the client's verified certificate. A call through the JSON gateway never has one. */
  readonly commonName?: string | undefined;
  /** This is false once the client cancelled, timed out or went away. Replies are then dropped silently. */
  readonly open: boolean;
  /** Sets the one callback that runs when the call is cancelled, at once if it already is. It does not run after a reply. */
  onCancel(callback: () => void): void;
}

/** Exactly one of the two is called, once. A response must not change after it was given: it may leave later, uncopied. */
export interface UnaryReply {
  /** @param more what follows `response` in the same message: a large one need not be joined in memory */
  ok(response: Uint8Array, more?: readonly Uint8Array[]): void;
  fail(failure: Failure): void;
}

export type UnaryHandler = (request: Uint8Array, context: CallContext, reply: UnaryReply) => void;

export interface StreamReply {
  /** Never drops the message. Returns false when the client reads too slowly; then wait for `onDrain`. */
  send(response: Uint8Array): boolean;
  /** Sends one message without joining its parts in memory. Where this is missing, a service joins them and uses `send`. */
  sendParts?(response: Uint8Array, more: readonly Uint8Array[]): boolean;
  /** Sets the one callback that runs each time there is room again after `send` returned false. */
  onDrain(callback: () => void): void;
  end(): void;
  fail(failure: Failure): void;
}

export type ServerStreamHandler = (request: Uint8Array, context: CallContext, reply: StreamReply) => void;

/** These methods are called one at a time and in order. */
export interface RequestStream {
  onMessage(request: Uint8Array): void;
  /** The client half-closed; the response stream goes on until it is ended. */
  onEnd(): void;
}

export type BidirectionalHandler = (context: CallContext, reply: StreamReply) => RequestStream;

export interface UnaryMethod {
  readonly kind: 'unary';
  readonly handle: UnaryHandler;
  /**
   * A method that changes something gives the failure with which its calls end at their deadline. Some clients take
   * DeadlineExceeded to mean that nothing was done, and send the change again.
   */
  readonly undecided?: Failure;
}

export type Method =
  | UnaryMethod
  | { readonly kind: 'server-stream'; readonly handle: ServerStreamHandler }
  | { readonly kind: 'bidirectional'; readonly handle: BidirectionalHandler };

export const undecidedOf = (method: Method): Failure | undefined => (method.kind === 'unary' ? method.undecided : undefined);

/** Maps a full path (`/etcdserverpb.KV/Put`) to its method. Unknown paths answer Unimplemented. */
export type Services = ReadonlyMap<string, Method>;

export interface HttpHead {
  readonly method: string;
  /** The path includes the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly peer?: string;
  /** Whether the request came over TLS. */
  readonly secure?: boolean;
  /** The common name of the client's verified certificate. */
  readonly commonName?: string | undefined;
}

export interface HttpRequest extends HttpHead {
  readonly body: Uint8Array;
  /** Begins a response that is written piece by piece. The handler must then not call `respond`. */
  readonly openStream?: (status: number, headers: HttpResponse['headers']) => HttpStream;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

export interface HttpStream {
  /** Returns false if the response has ended, because the client is gone or does not read. */
  write(text: string): boolean;
  end(): void;
}

/** Answers requests that are not gRPC, such as /health, /version and /metrics. */
export type HttpHandler = (request: HttpRequest, respond: (response: HttpResponse) => void) => void;

/** Where an HTTP request goes. The `headers` are added to its response. */
export type HttpRoute =
  | { readonly to: 'response'; readonly response: HttpResponse }
  | { readonly to: 'handler'; readonly headers: HttpResponse['headers'] }
  | { readonly to: 'gateway'; readonly path: string; readonly headers: HttpResponse['headers'] };

export type HttpRouter = (head: HttpHead) => HttpRoute;

/** A gRPC method with the translation of its messages from and to JSON. */
export interface JsonMethod {
  /** The gRPC path of the method. */
  readonly path: string;
  /** Encodes the first JSON value in these bytes as a request. Throws `MalformedBytesError` with a text for the client. */
  parseRequest(json: Uint8Array): Uint8Array;
  /** @param pieces the parts of one response message */
  printResponse(pieces: readonly Uint8Array[]): JsonText;
}

/** JSON text that is produced in parts, so that a large response does not block the event loop. */
export interface JsonText {
  next(): string;
  readonly done: boolean;
}

export interface ServerOptions {
  /** Each is `host:port` or `unix:PATH`, and serves gRPC and `http` without TLS. `localhost` binds both loopback addresses. */
  readonly addresses: readonly string[];
  readonly services: Services;
  readonly http: HttpHandler;
  /** gRPC messages above this are refused with ResourceExhausted. */
  readonly receiveBytesMax: number;
}

export interface ServerStatistics {
  readonly connections: number;
  readonly openCalls: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export interface GrpcServer {
  /** Rejects with the cause when an address cannot be bound; nothing listens then. */
  listen(): Promise<void>;
  statistics(): ServerStatistics;
  /** Refuses new calls, waits for open ones up to `graceMs`, then ends all connections. */
  close(graceMs: number): Promise<void>;
}
