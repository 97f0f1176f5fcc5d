// The client's interface to the network and the clock. `node/` implements it for Node.js, and the simulator has its own.

export type CallOutcome =
  | { readonly kind: 'response'; readonly message: Uint8Array }
  /** The server answered with this status. */
  | { readonly kind: 'status'; readonly code: number; readonly message: string; readonly detailCode?: string }
  /** No server has seen the request, and none will. */
  | { readonly kind: 'unsent'; readonly cause: string; readonly detailCode?: string }
  /** The request may have reached a server; nothing came back. */
  | { readonly kind: 'lost'; readonly cause: string };

export type ConnectFailure = Omit<Extract<CallOutcome, { kind: 'unsent' }>, 'kind'>;

export interface CallRequest {
  /** The endpoint as it was given to `createClient`. */
  readonly endpoint: string;
  /** The method, for example `/etcdserverpb.KV/Put`. */
  readonly path: string;
  /** The encoded request, without gRPC's framing. */
  readonly message: Uint8Array;
  /** The gRPC headers to send. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The transport passes it on to the server. The caller enforces it. */
  readonly timeoutMs: number;
  /** If there is no connection by then, the call ends as unsent, so that it can try another endpoint. */
  readonly connectWithinMs?: number | undefined;
}

export interface PendingCall {
  /** The response has begun to arrive, so the call should not be given up for another endpoint. */
  readonly answering?: boolean;
  /** Ends the call without calling back, and returns whether a server may have seen it. */
  cancel(reason: 'expired' | 'aborted'): 'unsent' | 'sent';
}

export interface StreamRequest {
  /** The endpoint as it was given to `createClient`. */
  readonly endpoint: string;
  /** The method, for example `/etcdserverpb.Watch/Watch`. */
  readonly path: string;
  /** The gRPC headers to send. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The request of a method in which only the server streams. The client's side ends after it. */
  readonly onlyMessage?: Uint8Array;
}

/** How a stream ends by itself. A status of code 0 is its regular end. */
export type StreamEnd = Exclude<CallOutcome, { readonly kind: 'response' }>;

export interface StreamHandlers {
  /** Messages come in order. While the stream is paused, only those come that had arrived before. */
  onMessage(message: Uint8Array): void;
  /** It is the last call, and is not made after `cancel`. */
  onEnd(end: StreamEnd): void;
}

/** A bidirectional stream. No handler is called from within one of these, nor from within the call that opened it. */
export interface OpenStream {
  /** Messages are sent in order, once there is a connection. They are ignored after the stream has ended. */
  send(message: Uint8Array): void;
  /** Nothing more is taken from the connection, so that the server stops sending. */
  pause(): void;
  /** Takes messages from the connection again after `pause`. */
  resume(): void;
  /** Ends it without calling back. */
  cancel(): void;
}

export interface Timer {
  /** Keeps the callback from running. It has no effect once that has run. */
  cancel(): void;
  /** Lets the process exit before the callback has run. */
  unref?(): void;
}

/** A change of the connection to one endpoint. A first attempt that fails counts as `disconnected`. */
export interface ConnectionEvent {
  /** The new state of the connection. */
  readonly type: 'connected' | 'disconnected';
  /** The endpoint as it was given to `createClient`. */
  readonly endpoint: string;
  /** Why the connection was lost or could not be made. */
  readonly cause?: string;
}

export interface Transport {
  /**
   * Calls back once, later, unless cancelled. The path may be that of a bidirectional method: one message, then the end of the
   * request stream; the answer must be one message too.
   */
  call(request: CallRequest, done: (outcome: CallOutcome) => void): PendingCall;
  /** Opens a stream, and connects first if it has to. */
  stream(request: StreamRequest, handlers: StreamHandlers): OpenStream;
  /** The member has not served what was sent at that time. Later calls should use a new connection, while open ones go on. */
  redial?(endpoint: string, sentAt: number): void;
  /** The monotonic clock in milliseconds. */
  now(): number;
  /** The wall clock in milliseconds. Without it, leases do not notice that the machine was suspended. */
  wallNow?(): number;
  /** Returns a function that removes the listener. */
  onConnectionEvent?(listener: (event: ConnectionEvent) => void): () => void;
  /** Calls back once, when the delay has passed on the clock of `now`. */
  after(delayMs: number, callback: () => void): Timer;
  /** Open calls and streams end as lost or unsent. */
  close(): void;
}
