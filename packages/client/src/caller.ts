// Sends a call until it has an answer, its time is up, or repeating it could do harm. A read is repeated after any failure that may
// not occur on another member or later. A write is repeated only if it is idempotent, or if the last attempt provably had no effect.

import { unreachable } from '@reknit/base';
import { ROUTE_METADATA } from '@reknit/etcd-api';
import { onAbort } from './abort.js';
import { AuthToken, type Credentials, isStaleToken, TOKEN_RENEWALS_MAX } from './auth-token.js';
import { type Balance, Endpoints } from './endpoints.js';
import { abortedError, Code, closedError, detailed, EtcdError, errorOf, isIndefinite, isLearnersRefusal } from './errors.js';
import { LateRevocations } from './lease/late-revocations.js';
import { SuspendDetector } from './lease/suspend-detector.js';
import { type Metadata, type MetadataHook, metadataFrom } from './metadata.js';
import { type RetryEvent, RetryReports } from './retries.js';
import { Routes } from './routes.js';
import type { CallOutcome, ConnectFailure, OpenStream, StreamHandlers, StreamRequest, Timer, Transport } from './transport.js';
import { CALL_OPTIONS, warnOfUnknown } from './unknown-options.js';

export interface CallOptions {
  /** The call goes to this endpoint only, and is attempted once. */
  readonly endpoint?: string | undefined;
  /** The time for all attempts together. */
  readonly timeoutMs?: number | undefined;
  /** Aborting it ends the call with the reason `aborted`. A write that was sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

export interface Operation {
  readonly path: string;
  readonly effect: 'read' | 'write' | 'idempotent-write';
  /** A member without a leader refuses it at once if the client has one endpoint, which leaves time for another connection. */
  readonly isUrgent?: boolean;
}

export interface CallerOptions {
  readonly endpoints: readonly string[];
  readonly balance: Balance;
  readonly metadata: Metadata;
  readonly metadataHook: MetadataHook | undefined;
  readonly auth: Credentials | undefined;
  readonly timeoutMs: number;
  readonly retry: 'reads' | 'none';
  readonly transport: Transport;
}

export interface Exchange {
  readonly endpoint: string;
  readonly message: Uint8Array;
  /** The time at which the answered attempt began. The server acted no earlier. */
  readonly sentAt: number;
}

interface AttemptRequest {
  readonly endpoint: string;
  readonly operation: Operation;
  readonly message: Uint8Array;
  readonly token: string | undefined;
}

/** An attempt ends with an outcome of the transport, or because the client has ended it. */
type Attempt = CallOutcome | { readonly kind: 'ended'; readonly why: 'expired' | 'aborted'; readonly reached: 'unsent' | 'sent' };

/** An attempt gets at least this time, which is enough for a quorum read across a slow network. */
const ATTEMPT_MS_MIN = 200;

/** A log-in changes no data, so it is repeated like a read. */
const AUTHENTICATE: Operation = { path: '/etcdserverpb.Auth/Authenticate', effect: 'read' };

export class Caller {
  /** It is undefined for a client without a user. */
  readonly token: AuthToken | undefined;
  readonly suspensions: SuspendDetector;
  readonly retries: RetryReports;
  readonly revocations: LateRevocations;
  readonly #options: CallerOptions;
  readonly #endpoints: Endpoints;
  /** Only a caller that spreads the calls of a sharded keyspace over several endpoints has routes. */
  readonly #routes: Routes | undefined;
  readonly #fixedMetadata: Metadata;
  /** All callers of one client share it. */
  readonly #life: { closed: boolean; readonly closing: Set<() => void> };
  /** Why a connection last failed, until a member answers again. A call whose time is up while it connects reports this. */
  #connectFailure: ConnectFailure | undefined;

  constructor(options: CallerOptions, root?: Caller) {
    this.#options = options;
    this.#endpoints = new Endpoints(options.endpoints, options.balance);
    // A member that still joins then refuses a call at once instead of holding it, and the next one is asked.
    this.#fixedMetadata = options.endpoints.length > 1 ? { ...options.metadata, 'reknit-failover': 'true' } : options.metadata;
    this.#routes = usesRoutes(options) ? new Routes() : undefined;
    if (this.#routes !== undefined) this.#fixedMetadata = { ...this.#fixedMetadata, [ROUTE_METADATA]: 'true' };
    this.#life = root === undefined ? { closed: false, closing: new Set() } : root.#life;
    this.suspensions = root?.suspensions ?? new SuspendDetector(options.transport);
    this.retries = root?.retries ?? new RetryReports();
    this.revocations = root?.revocations ?? new LateRevocations(options.transport);
    this.token =
      root?.token ??
      (options.auth && new AuthToken(options.auth, (request, timeoutMs) => this.call(AUTHENTICATE, request, { timeoutMs })));
  }

  /** Returns a caller for a keyspace or a shard. It shares the connections and the token, but judges the endpoints by itself. */
  forKeyspace(address: string): Caller {
    return new Caller({ ...this.#options, metadata: { 'reknit-keyspace': address } }, this);
  }

  async call(operation: Operation, message: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return (await this.exchange(operation, message, options)).message;
  }

  /** Like `call`, but tries the leader of the key's shard first, unless the last call to it has failed. */
  async callLeader(
    key: Uint8Array | undefined,
    operation: Operation,
    request: Uint8Array,
    options: CallOptions,
  ): Promise<Uint8Array> {
    const routes = options.endpoint === undefined ? this.#routes : undefined;
    const { endpoint, message } = await this.exchange(operation, request, options, key && routes?.endpointOf(key));
    routes?.learn(endpoint, message);
    return message;
  }

  async exchange(operation: Operation, message: Uint8Array, options: CallOptions, preferred?: string): Promise<Exchange> {
    warnOfUnknown(operation.path, options, CALL_OPTIONS);
    const { transport, timeoutMs } = this.#options;
    const deadline = transport.now() + (options.timeoutMs ?? timeoutMs);
    let endpoint = options.endpoint ?? this.#endpoints.pick(transport.now(), preferred).endpoint;
    const auth = operation === AUTHENTICATE ? undefined : this.token;
    let reached = false;
    let tokenRenewals = 0;
    try {
      for (;;) {
        const token = auth?.current ?? (auth && (await this.#waitForToken(auth, deadline, options.signal)));
        const sentAt = transport.now();
        const attempt = await this.#attempt({ endpoint, operation, message, token }, deadline, options);
        this.#learn(endpoint, attempt, sentAt, options);
        if (attempt.kind === 'response') {
          auth?.noteAnswer();
          return { endpoint, message: attempt.message, sentAt };
        }
        if (isTimeout(attempt)) auth?.noteTimeout(transport.now(), timeoutMs);
        reached ||= mayHaveReached(attempt);
        if (auth !== undefined && needsNewToken(attempt, token) && tokenRenewals++ < TOKEN_RENEWALS_MAX) {
          auth.invalidate(token);
          continue;
        }
        const next = this.#mayRepeat(operation, attempt, options) ? this.#pickBefore(deadline) : undefined;
        if (next === undefined) throw this.#failure(endpoint, attempt, reached);
        if (next.waitMs > 0) await this.sleep(next.waitMs, options.signal);
        endpoint = next.endpoint;
      }
    } catch (error) {
      throw withOutcome(error, operation, reached);
    }
  }

  get closed(): boolean {
    return this.#life.closed;
  }

  /** It is true while the last attempt at each endpoint has failed. */
  get isUnserved(): boolean {
    return !this.#endpoints.oneWorks;
  }

  /** The time of a call that names none. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  now(): number {
    return this.#options.transport.now();
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.#options.transport.after(delayMs, callback);
  }

  /** Returns the endpoint for the next stream, and how long to wait before opening it. */
  nextEndpoint(): { readonly endpoint: string; readonly waitMs: number } {
    return this.#endpoints.pick(this.now());
  }

  /** The opener reports how it went, by `succeeded` or `failed`. Throws an EtcdError if the metadata hook fails. */
  stream(given: StreamRequest, token: string | undefined, handlers: StreamHandlers): OpenStream {
    const { endpoint, path, metadata } = given;
    const request = { ...given, metadata: { ...this.#metadata(endpoint, path, token), ...metadata } };
    return this.#options.transport.stream(request, handlers);
  }

  succeeded(endpoint: string): void {
    this.#endpoints.succeeded(endpoint);
  }

  failed(endpoint: string, openedAt: number = this.now()): void {
    this.#endpoints.failed(endpoint, this.now(), 0);
    this.#seekOtherMember(endpoint, openedAt);
  }

  reportRetry(recipe: RetryEvent['recipe'], error: EtcdError): void {
    if (!this.closed) this.retries.report({ type: 'retrying', recipe, error }, this.now());
  }

  /** Returns a function that removes the callback. */
  onClose(callback: () => void): () => void {
    this.#life.closing.add(callback);
    return () => this.#life.closing.delete(callback);
  }

  close(): void {
    this.#life.closed = true;
    for (const callback of this.#life.closing) callback();
    this.#life.closing.clear();
    this.revocations.close();
    this.#options.transport.close();
  }

  /** Returns undefined if the wait for the next endpoint would outlast the deadline. */
  #pickBefore(deadline: number): ReturnType<Endpoints['pick']> | undefined {
    const next = this.nextEndpoint();
    return this.now() + next.waitMs < deadline ? next : undefined;
  }

  #failure(endpoint: string, attempt: Exclude<Attempt, { kind: 'response' }>, reached: boolean): EtcdError {
    return this.#life.closed && !reached ? closedError() : failure(endpoint, attempt, this.#connectFailure);
  }

  #metadata(endpoint: string, path: string, token: string | undefined): Metadata {
    const { metadataHook } = this.#options;
    const metadata = this.#fixedMetadata;
    const added = metadataHook === undefined ? metadata : { ...metadataFrom(metadataHook, endpoint, path), ...metadata };
    return token === undefined || token === '' ? added : { ...added, token };
  }

  /** Other calls may wait for the same log-in, so it goes on when this call's time is up or its signal is aborted. */
  #waitForToken(auth: AuthToken, deadline: number, signal: AbortSignal | undefined): Promise<string> {
    if (signal?.aborted) return Promise.reject(abortedError('refused'));
    const remainingMs = Math.max(deadline - this.now(), 0);
    return new Promise((resolve, reject) => {
      const stopWaiting = (): void => {
        timer.cancel();
        forgetAbort();
      };
      const fail = (error: unknown): void => {
        stopWaiting();
        reject(error);
      };
      auth.obtain(Math.max(remainingMs, this.timeoutMs)).then((token) => {
        stopWaiting();
        resolve(token);
      }, fail);
      const timer = this.after(remainingMs, () => {
        const cause = this.#connectFailure === undefined ? '' : ` (${this.#connectFailure.cause})`;
        const message = `the log-in got no answer in time${cause}`;
        fail(detailed(new EtcdError(Code.deadlineExceeded, message, 'refused', 'timeout'), this.#connectFailure));
      });
      const forgetAbort = onAbort(signal, () => fail(abortedError('refused')));
    });
  }

  #attempt(
    { endpoint, operation, message, token }: AttemptRequest,
    deadline: number,
    { signal, endpoint: pinned }: CallOptions,
  ): Promise<Attempt> {
    const { transport } = this.#options;
    if (this.#life.closed) return Promise.resolve({ kind: 'unsent', cause: 'the client is closed' });
    if (signal?.aborted) return Promise.resolve({ kind: 'ended', why: 'aborted', reached: 'unsent' });
    const timeoutMs = Math.max(deadline - transport.now(), 0);
    const shareMs = this.#attemptTimeout(operation, timeoutMs, pinned);
    const usual = this.#metadata(endpoint, operation.path, token);
    const failsFast =
      operation.isUrgent === true &&
      pinned === undefined &&
      this.#options.endpoints.length === 1 &&
      this.#options.retry !== 'none';
    const metadata = failsFast ? { hasleader: 'true', ...usual } : usual;
    return new Promise((resolve) => {
      const settle = (attempt: Attempt): void => {
        timer.cancel();
        forgetAbort();
        resolve(attempt);
      };
      const end = (why: 'expired' | 'aborted'): void => settle({ kind: 'ended', why, reached: pending.cancel(why) });
      const connectWithinMs = this.#hasNoAlternative(pinned) ? undefined : shareMs / 2;
      const request = { endpoint, path: operation.path, message, metadata, timeoutMs, connectWithinMs };
      const pending = transport.call(request, settle);
      let timer = transport.after(shareMs, () => {
        if (pending.answering === true && shareMs < timeoutMs) timer = transport.after(timeoutMs - shareMs, () => end('expired'));
        else end('expired');
      });
      const forgetAbort = onAbort(signal, () => end('aborted'));
    });
  }

  /** A member that hangs gives no sign, so a call that could go elsewhere spends only half of its time on one. */
  #attemptTimeout({ effect }: Operation, remainingMs: number, pinned: string | undefined): number {
    if (effect === 'write' || this.#hasNoAlternative(pinned)) return remainingMs;
    return Math.min(remainingMs, Math.max(remainingMs / 2, ATTEMPT_MS_MIN));
  }

  /** Whether the call has no other endpoint to go to. */
  #hasNoAlternative(pinned: string | undefined): boolean {
    return pinned !== undefined || this.#options.retry === 'none' || this.#options.endpoints.length === 1;
  }

  #learn(endpoint: string, attempt: Attempt, sentAt: number, { endpoint: pinned }: CallOptions): void {
    if (attempt.kind !== 'ended')
      this.#connectFailure = attempt.kind === 'unsent' ? { ...attempt, cause: `${endpoint}: ${attempt.cause}` } : undefined;
    if (isEndpointFault(attempt)) {
      this.#endpoints.failed(endpoint, this.now(), this.now() - sentAt);
      if (pinned === undefined) this.#seekOtherMember(endpoint, sentAt);
    } else if (attempt.kind !== 'ended') this.#endpoints.succeeded(endpoint);
  }

  /** An endpoint may be a Service or a load balancer, where a new connection leads to another member. */
  #seekOtherMember(endpoint: string, sentAt: number): void {
    if (!this.#endpoints.oneWorks && !this.closed) this.#options.transport.redial?.(endpoint, sentAt);
  }

  #mayRepeat({ effect }: Operation, attempt: Attempt, { endpoint }: CallOptions): boolean {
    if (this.#life.closed || endpoint !== undefined || this.#options.retry === 'none') return false;
    if (hadNoEffect(attempt)) return true;
    return effect !== 'write' && isEndpointFault(attempt);
  }

  /** Ends early if the signal is aborted or the client is closed, which the next attempt then reports. */
  sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        forget();
        forgetAbort();
        resolve();
      };
      const timer = this.after(delayMs, wake);
      const forget = this.onClose(wake);
      const forgetAbort = onAbort(signal, wake);
    });
  }
}

const usesRoutes = ({ endpoints, balance, metadata }: CallerOptions): boolean =>
  endpoints.length > 1 && balance !== 'sticky' && ![undefined, 'default', '_system'].includes(metadata['reknit-keyspace']);

/** Whether it is certain that no member has acted on the attempt. */
const hadNoEffect = (attempt: Attempt): boolean =>
  attempt.kind === 'unsent' || (attempt.kind === 'status' && isLearnersRefusal(attempt));

/** Once authentication is turned on, a call without a token counts as one of the certificate's user, who may have no permissions. */
const needsNewToken = (attempt: Attempt, token: string | undefined): boolean =>
  attempt.kind === 'status' &&
  !isIndefinite(attempt.code) &&
  (isStaleToken(attempt.message) || (token === '' && attempt.code === Code.permissionDenied));

/** Whether another member may do better. */
const isEndpointFault = (attempt: Attempt): boolean =>
  hadNoEffect(attempt) ||
  attempt.kind === 'lost' ||
  (attempt.kind === 'status' && attempt.code === Code.unavailable) ||
  isTimeout(attempt);

/** The member knows the attempt's time-out, and may report it before the client's own timer fires. */
const isTimeout = (attempt: Attempt): boolean =>
  (attempt.kind === 'status' && attempt.code === Code.deadlineExceeded) ||
  (attempt.kind === 'ended' && attempt.why === 'expired');

/** This includes a status whose code does not say whether the request took effect. */
const mayHaveReached = (attempt: Attempt): boolean =>
  attempt.kind === 'lost' ||
  (attempt.kind === 'status' && isIndefinite(attempt.code) && !hadNoEffect(attempt)) ||
  (attempt.kind === 'ended' && attempt.reached === 'sent');

/** However a call ends, a write may have taken effect if any of its attempts may have reached a member. */
function withOutcome(error: unknown, { effect }: Operation, reached: boolean): unknown {
  if (!reached || effect === 'read' || !(error instanceof EtcdError)) return error;
  return detailed(new EtcdError(error.code, error.message, 'unknown', error.reason), error);
}

/** A compaction is recognised by its text, because etcd has no separate code for it. */
const COMPACTED = 'required revision has been compacted';

function failure(
  endpoint: string,
  attempt: Exclude<Attempt, { kind: 'response' }>,
  connectFailure: ConnectFailure | undefined,
): EtcdError {
  switch (attempt.kind) {
    case 'status': {
      const error = new EtcdError(
        attempt.code,
        attempt.message,
        'refused',
        attempt.message.includes(COMPACTED) ? 'compacted' : 'status',
      );
      return detailed(error, attempt);
    }
    case 'unsent':
    case 'lost':
      return errorOf(endpoint, attempt);
    case 'ended': {
      if (attempt.why === 'aborted') return abortedError('refused');
      const origin = attempt.reached === 'unsent' ? connectFailure : undefined;
      const cause = origin === undefined ? '' : ` (${origin.cause})`;
      return detailed(
        new EtcdError(Code.deadlineExceeded, `${endpoint}: no answer in time${cause}`, 'refused', 'timeout'),
        origin,
      );
    }
    default:
      return unreachable(attempt);
  }
}
