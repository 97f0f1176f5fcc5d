// One gRPC stream that carries many watches, and is opened again on another endpoint when it breaks. The server answers requests to
// create a watch in their order and gives each an id, by which all later messages are routed.
import { backOffMs, Fifo, MalformedBytesError } from '@reknit/base';
import {
  createWatchCancelRequest,
  createWatchProgressRequest,
  createWatchRequest,
  decodeWatchResponse,
  encodeWatchRequest,
  type WatchResponse,
} from '@reknit/etcd-api';
import { isStaleToken, TOKEN_RENEWALS_MAX } from '../auth-token.js';
import type { Caller } from '../caller.js';
import { Code, EtcdError, errorOf, isOutage, RETRY_BACK_OFF_MS } from '../errors.js';
import type { OpenStream, StreamEnd, Timer } from '../transport.js';

const PATH = '/etcdserverpb.Watch/Watch';
/** A member that has lost its leader ends the stream instead of leaving it silent. */
const METADATA = { hasleader: 'true' };
/** The answer to a request for progress has this id. */
const ALL_WATCHES = -1n;
const PROGRESS_REQUEST = encodeWatchRequest(createWatchRequest({ progressRequest: createWatchProgressRequest() }));
/** A stream that ends with one of these codes may work on another member, or later. */
const TRANSIENT_CODES: ReadonlySet<number> = new Set([0, Code.canceled, Code.internal, Code.unavailable]);

/** What a stream needs of each of its watches. */
export interface StreamedWatch {
  /** Returns the request that creates the watch from the first revision which it has not delivered. */
  createRequest(): Uint8Array;
  /** The server has refused to create the watch. */
  onRefused(response: WatchResponse): void;
  /** Receives the confirmation of the watch, and every later message with its id. */
  onResponse(response: WatchResponse): void;
  /** The server has answered a request for progress, which any watch of the stream may have sent. */
  onProgressAnswer(revision: number): void;
  onFailed(error: EtcdError): void;
}

/** The id is undefined until the server has confirmed the watch on the present connection. */
interface Registration {
  readonly watch: StreamedWatch;
  id: bigint | undefined;
}

interface OpenState {
  readonly kind: 'open';
  readonly endpoint: string;
  readonly openedAt: number;
  readonly token: string | undefined;
  readonly stream: OpenStream;
  readonly unconfirmed: Fifo<Registration>;
  readonly confirmed: Map<bigint, Registration>;
}

type State = { readonly kind: 'connecting'; readonly timer?: Timer } | OpenState | { readonly kind: 'ended' };

export class WatchStream {
  readonly #caller: Caller;
  readonly #onEnded: () => void;
  readonly #watches: Map<StreamedWatch, Registration> = new Map();
  #state: State | undefined;
  #paused = false;
  #tokenRenewals = 0;
  #failedLogIns = 0;

  /** The stream connects when its first watch is added, and ends when its last one is removed. */
  constructor(caller: Caller, onEnded: () => void) {
    this.#caller = caller;
    this.#onEnded = onEnded;
  }

  get size(): number {
    return this.#watches.size;
  }

  add(watch: StreamedWatch): void {
    const registration = { watch, id: undefined };
    this.#watches.set(watch, registration);
    if (this.#state === undefined) this.#connect();
    else if (this.#state.kind === 'open') create(this.#state, registration);
  }

  remove(watch: StreamedWatch): void {
    const id = this.#watches.get(watch)?.id;
    if (!this.#watches.delete(watch)) return;
    if (this.#watches.size === 0) {
      this.#disconnect();
      this.#state = { kind: 'ended' };
      this.#onEnded();
    } else if (this.#state?.kind === 'open' && id !== undefined && this.#state.confirmed.delete(id)) cancel(this.#state, id);
  }

  requestProgress(): void {
    if (this.#state?.kind === 'open') this.#state.stream.send(PROGRESS_REQUEST);
  }

  pause(): void {
    this.#paused = true;
    if (this.#state?.kind === 'open') this.#state.stream.pause();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (this.#state?.kind === 'open') this.#state.stream.resume();
  }

  /** Makes the client log in again, unless it has done so since this stream was opened. */
  invalidateToken(): void {
    if (this.#state?.kind === 'open') this.#caller.token?.invalidate(this.#state.token);
  }

  /** Opens the stream anew, with the client's present token. Its watches resume where they were. */
  reconnect(): void {
    this.#disconnect();
    this.#connect();
  }

  #disconnect(): void {
    if (this.#state?.kind === 'open') this.#state.stream.cancel();
    if (this.#state?.kind === 'connecting') this.#state.timer?.cancel();
  }

  #connect(): void {
    const { endpoint, waitMs } = this.#caller.nextEndpoint();
    if (waitMs > 0) return this.#connectAfter(waitMs);
    const connecting: State = { kind: 'connecting' };
    this.#state = connecting;
    if (this.#caller.token === undefined) return this.#open(endpoint, undefined);
    this.#caller.token.obtain(this.#caller.timeoutMs).then(
      (token) => {
        this.#failedLogIns = 0;
        if (this.#state === connecting) this.#open(endpoint, token);
      },
      (error: unknown) => {
        if (this.#state !== connecting) return;
        if (!isOutage(error))
          return this.#fail(error instanceof EtcdError ? error : protocolError('a token that cannot be read'));
        this.#caller.reportRetry('watch', error);
        this.#connectAfter(backOffMs(RETRY_BACK_OFF_MS, this.#failedLogIns++));
      },
    );
  }

  #connectAfter(delayMs: number): void {
    this.#state = { kind: 'connecting', timer: this.#caller.after(delayMs, () => this.#connect()) };
  }

  #open(endpoint: string, token: string | undefined): void {
    let stream: OpenStream;
    try {
      stream = this.#caller.stream({ endpoint, path: PATH, metadata: METADATA }, token, {
        onMessage: (message) => this.#state === open && this.#received(open, message),
        onEnd: (end) => this.#state === open && this.#lost(open, end),
      });
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return this.#fail(error);
    }
    const open: OpenState = {
      kind: 'open',
      endpoint,
      openedAt: this.#caller.now(),
      token,
      stream,
      unconfirmed: new Fifo(),
      confirmed: new Map(),
    };
    this.#state = open;
    if (this.#paused) stream.pause();
    for (const registration of this.#watches.values()) create(open, registration);
  }

  #received(open: OpenState, message: Uint8Array): void {
    const response = decode(message);
    if (response === undefined) return this.#fail(protocolError('a message that cannot be read'));
    if (response.created) return this.#created(open, response);
    if (response.watchId === ALL_WATCHES) {
      for (const { watch } of open.confirmed.values()) watch.onProgressAnswer(response.header?.revision ?? 0);
      return;
    }
    const registration = open.confirmed.get(response.watchId);
    if (response.canceled) open.confirmed.delete(response.watchId);
    registration?.watch.onResponse(response);
  }

  #created(open: OpenState, response: WatchResponse): void {
    const registration = open.unconfirmed.shift();
    if (registration === undefined) return this.#fail(protocolError('a confirmation that was not asked for'));
    this.#caller.succeeded(open.endpoint);
    this.#tokenRenewals = 0;
    const { watch } = registration;
    if (this.#watches.get(watch) !== registration) {
      // The watch was removed before it had an id by which to cancel it.
      if (!response.canceled) cancel(open, response.watchId);
    } else if (response.canceled) watch.onRefused(response);
    else {
      registration.id = response.watchId;
      open.confirmed.set(response.watchId, registration);
      watch.onResponse(response);
    }
  }

  #lost(open: OpenState, end: StreamEnd): void {
    const error = errorOf(open.endpoint, end);
    const { code, message } = error;
    if (TRANSIENT_CODES.has(code) || isOutage(error)) {
      this.#caller.failed(open.endpoint, open.openedAt);
      this.#caller.reportRetry('watch', error);
    } else if (this.#caller.token !== undefined && isStaleToken(message) && this.#tokenRenewals++ < TOKEN_RENEWALS_MAX) {
      this.invalidateToken();
    } else return this.#fail(error);
    this.#connect();
  }

  #fail(error: EtcdError): void {
    // A handler may start another watch, which must not join this stream.
    this.#onEnded();
    for (const watch of this.#watches.keys()) watch.onFailed(error);
  }
}

function create(open: OpenState, registration: Registration): void {
  registration.id = undefined;
  open.unconfirmed.push(registration);
  open.stream.send(registration.watch.createRequest());
}

function cancel({ stream }: OpenState, watchId: bigint): void {
  stream.send(encodeWatchRequest(createWatchRequest({ cancelRequest: createWatchCancelRequest({ watchId }) })));
}

function decode(message: Uint8Array): WatchResponse | undefined {
  try {
    return decodeWatchResponse(message);
  } catch (error) {
    if (error instanceof MalformedBytesError) return undefined;
    throw error;
  }
}

export const protocolError = (what: string): EtcdError =>
  new EtcdError(Code.internal, `the server sent ${what} on a watch`, 'refused');
